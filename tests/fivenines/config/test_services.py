"""``services`` and ``notify`` expand into the settings of the canaries and the alarm engine."""

from pathlib import Path

import pytest

from cfa.delivery.planning.routes import Routes
from fivenines.config import Config, ConfigError, parse
from fivenines.embedded.resolved import read_resolved, save
from fivenines_core.wire.incident import BlastRadius
from tests.cfa.shell_world import incident

SHOP = """
services:
  shop:
    objective: 99.9 %
    checks:
      - https://shop.example/health
      - {post: https://shop.example/orders, json: {item: canary}, expect: {accepted: canary}, every: 5s}
      - tcp://db.example:5432
      - {url: "dns://shop.example", expect: 192.0.2.1}
  home: https://www.example/
"""


def problem(text: str) -> str:
    with pytest.raises(ConfigError) as caught:
        parse(text, "my.yaml")
    return str(caught.value)


def check(text: str):
    """The only check of a file with one service."""
    (found,) = parse(f"services: {{shop: {{checks: [{text}]}}}}", "my.yaml").canary.checks
    return found


def test_each_url_is_a_check_that_carries_its_services_name() -> None:
    """Names are made of the service and the URL's path."""
    checks = parse(SHOP, "my.yaml").canary.checks
    assert [(one.service, one.name, one.kind) for one in checks] == [
        ("shop", "shop-health", "http"),
        ("shop", "shop-orders", "http"),
        ("shop", "shop-tcp-5432", "tcp"),
        ("shop", "shop-dns", "dns"),
        ("home", "home", "http"),
    ]


def test_a_request_with_a_body_is_sent_as_json_and_may_be_answered_with_201() -> None:
    """What is expected is looked for in the answer's JSON."""
    order = parse(SHOP, "my.yaml").canary.checks[1]
    assert (order.method, order.body, order.cadence_seconds) == ("POST", '{"item": "canary"}', 5.0)
    assert order.headers == {"Content-Type": "application/json"}
    assert order.expect_json == {"accepted": "canary"}
    assert 201 in order.expect_status


@pytest.mark.parametrize(
    ("expect", "setting", "value"),
    [
        ("204", "expect_status", (204,)),
        ("[200, 301]", "expect_status", (200, 301)),
        ("welcome", "expect_body", ("welcome",)),
        ("{a: 1}", "expect_json", {"a": 1}),
    ],
)
def test_the_form_of_expect_decides_its_meaning(expect: str, setting: str, value: object) -> None:
    assert getattr(check(f"{{get: 'https://a.example/', expect: {expect}}}"), setting) == value


def test_any_setting_of_a_check_can_be_given_beside_the_shorthand() -> None:
    """Also a whole check, as canary.checks takes it."""
    assert check("{get: 'https://a.example/', headers: {X-Canary: '1'}, pooled: true, name: mine}").name == "mine"
    assert check("{kind: tls, host: a.example, min_days: 30}").min_days == 30


@pytest.mark.parametrize("text", ["99.9 %", "99.9%", '"99,9 %"', "99.9", "0.999"])
def test_an_objective_is_read_as_people_write_it(text: str) -> None:
    config = parse(f"services: {{shop: {{objective: {text}, checks: 'https://a.example/'}}}}", "my.yaml")
    assert config.cfa.objectives.tables == {"shop": 0.999}


def test_each_zones_addresses_are_probed_in_place_of_the_names() -> None:
    """A check's own addresses win, and a DNS check has none."""
    checks = "[https://shop.example/, tcp://shop.example:1, {get: 'https://b.example/', addresses: [10.9.9.9]}, dns://shop.example]"
    config = parse(
        f"services: {{shop: {{zones: {{az1: 10.0.1.5, az2: [10.0.2.5, '::1']}}, checks: {checks}}}}}", "my.yaml"
    )
    page, port, other, record = config.canary.checks
    assert page.addresses == port.addresses == ("10.0.1.5", "10.0.2.5", "::1")
    assert other.addresses == ("10.9.9.9",)
    assert not hasattr(record, "addresses")
    assert [(hop.address, hop.router, hop.zone) for hop in config.canary.path_hops] == [
        ("10.0.1.5", "10.0.1.5", "az1"),
        ("10.0.2.5", "10.0.2.5", "az2"),
        ("::1", "::1", "az2"),
    ]


def test_a_dynamodb_service_is_an_endpoint_with_a_table_of_its_own() -> None:
    """Beside a check that is part of it; its objective is that of both."""
    text = "services: {carts: {dynamodb: 'http://db.example:8000', table: asked, objective: 99.9, zones: {az1: 10.0.1.5}, checks: 'tcp://db.example:8000'}}"
    config = parse(text, "my.yaml")
    (store,), (port,) = config.canary.endpoints, config.canary.checks
    assert (store.name, store.service, store.table) == ("carts", "carts", "asked")
    assert (store.host, store.port, store.tls, store.addresses) == ("db.example", 8000, False, ("10.0.1.5",))
    assert (port.name, port.service) == ("carts-tcp-8000", "carts")
    assert config.cfa.objectives.tables == {"carts": 0.999, "carts/asked": 0.999}
    (amazon,) = parse("services: {carts: {dynamodb: 'https://dynamodb.eu-west-1.amazonaws.com'}}", "").canary.endpoints
    assert (amazon.port, amazon.tls, amazon.table) == (443, True, "canary")


@pytest.mark.parametrize("zones", ["10.0.1.5", "[10.0.1.5]"])
def test_addresses_need_no_zones(zones: str) -> None:
    config = parse(f"services: {{shop: {{zones: {zones}, checks: 'https://a.example/'}}}}", "my.yaml")
    assert config.canary.checks[0].addresses == ("10.0.1.5",)
    assert config.canary.path_hops == ()


def test_names_are_unique_and_valid_whatever_the_urls() -> None:
    """Long, foreign and equal paths, and a name that a check of one's own already has."""
    urls = ["https://a.example/", "https://b.example/", "https://a.example/ö/ü?x=1", f"https://a.example/{'x' * 99}"]
    by_hand = "canary: {checks: [{kind: http, name: shop, url: 'https://old.example/'}]}"
    names = [one.name for one in parse(f"services: {{shop: {urls}}}\n{by_hand}", "my.yaml").canary.checks]
    assert names[:3] == ["shop", "shop-2", "shop-3"]
    assert len(set(names)) == len(names) == 5


def test_explicit_settings_are_kept_and_win() -> None:
    """Zones, objectives and destinations of the file are kept beside what follows from services."""
    by_hand = """
canary: {zones: [here, there]}
cfa:
  objectives: {default: 0.99, tables: {shop: 0.95}}
  destinations: [{kind: webhook, url: "http://127.0.0.1:9001/"}]
  routes: [{to: [webhook, slack]}]
notify: {slack: slack_url}
"""
    config = parse(SHOP + by_hand, "my.yaml")
    assert (config.canary.zones, config.canary.hosts_per_zone) == (("here", "there"), 1)
    assert (config.cfa.objectives.default, config.cfa.objectives.tables) == (0.99, {"shop": 0.95})
    assert [one.kind for one in config.cfa.destinations] == ["webhook", "slack"]


def test_the_shorthand_is_expanded_only_once(tmp_path: Path) -> None:
    """The settings that a running stack has written are read as they are."""
    given = parse(f"{SHOP}\nnotify: {{slack: slack_url}}\nstate_dir: {tmp_path}", "my.yaml")
    save(tmp_path, given, given)
    found = read_resolved(given)
    assert (found.canary, found.cfa) == (given.canary, given.cfa)


def test_without_services_nothing_is_derived() -> None:
    assert parse("services: {}\nnotify: []\n", "my.yaml") == Config()


def test_notify_destinations_get_pages_and_tickets() -> None:
    """Each kind with its address alone, or with its settings."""
    text = """
notify:
  - {slack: {url_file: slack_url, group_seconds: 30}}
  - webhook: http://127.0.0.1:9000/
  - mail: {to: ops@example.org, server: "mail.example.org:465"}
  - {mail: [ops@example.org, boss@example.org]}
  - {pagerduty: routing_key}
"""
    slack, webhook, mail, local, pagerduty = parse(text, "my.yaml").cfa.destinations
    assert {one.accepted_severities for one in (slack, webhook, mail, local, pagerduty)} == {
        frozenset({"page", "ticket"})
    }
    assert (slack.group_seconds, webhook.url, str(pagerduty.routing_key_file)) == (30, "http://127.0.0.1:9000/", "routing_key")  # fmt: skip
    assert (mail.smtp.host, mail.smtp.port, mail.smtp.security) == ("mail.example.org", 465, "tls")
    assert (mail.smtp.sender, mail.smtp.recipients) == ("fivenines@example.org", ("ops@example.org",))
    assert (local.smtp.host, local.smtp.security, len(local.smtp.recipients)) == ("127.0.0.1", "plain", 2)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("services:\n  shop: shop.example/health\n", "my.yaml:2: services.shop: 'shop.example/health' cannot be checked; write https://"),
        ("services: https://a.example/\n", "my.yaml:1: services: each service has a name: {shop: https://"),
        ("services:\n  my shop: https://a.example/\n", "my.yaml:2: services.my shop: a service's name has letters"),
        ("services:\n  shop:\n", "my.yaml:2: services.shop: a service is a URL, or has checks"),
        ("services:\n  shop:\n    checks: []\n", "my.yaml:3: services.shop.checks: name at least one"),
        ("services:\n  shop:\n    zones: {az1: shop.example}\n    checks: https://a.example/\n", "my.yaml:3: services.shop.zones.az1: not an IP address: shop.example"),
        ("services:\n  shop:\n    zones: {az1: 10.0.1.5, az2: [10.0.2.5, 10.0.1.5]}\n    checks: https://a.example/\n", "my.yaml:3: services.shop.zones: 10.0.1.5 is listed twice"),
        ("services:\n  shop:\n    objective: 99.9 %\n", "my.yaml:2: services.shop: there is nothing to monitor"),
        ("services:\n  carts:\n    dynamodb: https://db.example:70000\n", "my.yaml:3: services.carts.dynamodb: Port out of range"),
        ("services:\n  carts:\n    dynamodb: db.example\n", "my.yaml:3: services.carts.dynamodb: write the endpoint's address, such as https://"),
        ("services:\n  shop:\n    objective: 100 %\n    checks: https://a.example/\n", "my.yaml:3: services.shop.objective: 100 % is not an objective; write a share below 100 %"),
        ("services:\n  shop:\n    - get: https://a.example/\n      evry: 5s\n", "my.yaml:4: services.shop.0.evry: no such key; did you mean 'every'?"),
        ("services:\n  shop:\n    url: https://a.example/\n    slo: 99.9 %\n", "my.yaml:4: services.shop.slo: no such key; did you mean 'objective'?"),
        ("services:\n  shop:\n    - https://a.example/\n    - {get: 'https://a.example/', every: often}\n", "my.yaml:4: services.shop.1.every: write a number, or a duration"),
        ("services:\n  shop:\n    - {json: {a: 1}}\n", "my.yaml:3: services.shop.0: a check names one URL"),
        ("services:\n  shop:\n    - {url: 'tcp://a.example:1', json: {a: 1}}\n", "my.yaml:3: services.shop.0: json is the body of an HTTP request"),
        ("notify:\n  - {slak: file}\n", "my.yaml:2: notify.0.slak: no such key; did you mean 'slack'?"),
        ("notify:\n  - ops@example.org\n", "my.yaml:2: notify.0: write one of mail, slack,"),
        ("notify:\n  - {mail: {server: mail.example.org}}\n", "my.yaml:2: notify.0.mail: name a recipient"),
        ("notify:\n  - {mail: ops}\n", "my.yaml:2: notify.0.mail: 'ops' is not a mail address"),
    ],
)  # fmt: skip
def test_a_mistake_is_reported_where_it_was_written(text: str, expected: str) -> None:
    """File, line, the key as the user wrote it, and what would be right; once."""
    assert problem(text).startswith(expected)
    assert len(problem(text).splitlines()) == 1


def test_a_secret_address_is_refused_and_not_repeated() -> None:
    """Slack's address lets anybody post: it belongs in a file of its own."""
    message = problem("notify:\n  - slack: https://hooks.slack.example/T0/secret\n")
    assert "write it to a file of its own" in message
    assert "T0/secret" not in message


def test_a_services_own_destinations_get_only_its_pages_and_the_others_get_all() -> None:
    """A page about carts does not wake the shop's people."""
    cfa = parse(
        """
services:
  shop: {checks: ["https://shop.example/"], notify: {webhook: "http://127.0.0.1:9001/"}}
  carts: {dynamodb: "https://db.example", notify: [{webhook: "http://127.0.0.1:9002/"}]}
  home: https://www.example/
notify: {webhook: "http://127.0.0.1:9000/"}
""",
        "my.yaml",
    ).cfa
    routes = Routes.from_config(cfa.destinations, cfa.routes)

    def recipients(*tables: str) -> set[str]:
        return set(routes.destinations_for(incident(scope={}, blast_radius=BlastRadius(resources=tables)), "page"))

    assert recipients("shop") == recipients("shop/checkout") == {"log", "webhook", "shop-webhook"}
    assert recipients("carts/canary") == {"log", "webhook", "carts-webhook"}
    assert recipients("home") == {"log", "webhook"}
    assert recipients("shop", "home", "carts/canary") == {"log", "webhook", "shop-webhook", "carts-webhook"}
