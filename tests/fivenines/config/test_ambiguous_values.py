"""Values that could be misread are understood, or named with their line and the remedy."""

import pytest

from fivenines.config import ConfigError, json_schema, parse
from fivenines.embedded.config_files import find_problems


def shop(*lines, before=""):
    return parse(before + "services:\n  shop:\n" + "".join(f"    {line}\n" for line in lines), "f.yaml")


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        (("checks:", "  https://a.example/", "  https://b.example/"), "4: services.shop.checks: several URLs"),
        (("url: https://a.example/, https://b.example/",), "3: services.shop.url: several URLs"),
        (("- get: https://a.example/", "  every: soon"), "4: services.shop.0.every: write a number, or a duration"),
        (("- get: https://a.example/", "  within: 0"), "4: services.shop.0.within: write more than 0"),
        (("- get: https://a.example/", "  status: fine"), "4: services.shop.0.status: "),
        (("- name: a", "  post: ftp://a.example/"), "4: services.shop.0.post: "),
        (("get: https://a.example/", "hedaers: {}"), "4: services.shop.hedaers: no such key; did you mean 'headers'?"),
        (("url: https://a.example/", "ownr: me"), "4: services.shop.ownr: no such key; did you mean 'owner'?"),
        (("ip: 6", "checks:", "  - tcp://db:1", "  - tcp://10.0.0.1:1"), "6: services.shop.checks.1: 10.0.0.1 is not"),
        (("headers: {a: b}", "checks: https://a.example/"), "3: services.shop.headers: this is a setting of one check"),
    ],
)
def test_a_mistake_is_named_by_the_line_and_key_that_were_written(lines, expected):
    with pytest.raises(ConfigError) as caught:
        shop(*lines)
    assert str(caught.value).startswith(f"f.yaml:{expected}")


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("within: 500", "500 is read as seconds; write 500ms or 500s"),
        ("every: 30000", "30000 is read as seconds"),
        ('expect: "200"', "read as a status"),
        ("within: 500s", None),
        ("every: 3600", None),
        ('every: "30"', None),
        ("json: {within: 500}", None),
    ],
)
def test_a_doubtful_value_loads_with_a_warning(line, expected):
    warnings = shop("url: https://a.example/", line).origin.warnings
    assert [warning.startswith("f.yaml:4:") and expected in warning for warning in warnings] == [True] * bool(expected)


def test_a_single_check_stands_directly_under_its_service():
    config = shop("post: https://a.example/orders", "token: 0042", "every: 9s", "owner: me")
    (check,) = config.canary.checks
    assert (check.name, check.method, check.token, check.cadence_seconds) == ("shop-orders", "POST", "0042", 9)
    assert config.cfa.inventory.services["shop"].owner == "me"


def test_the_nearest_connection_setting_wins():
    config = shop(
        "verify: true",
        "checks:",
        "  - https://a.example/",
        "  - {get: 'https://b.example/', follow: false, proxy: null, ip: 6}",
        "  - steps: ['https://c.example/']",
        "  - dns://d.example",
        before="defaults: {follow: 3, ip: 4, proxy: 'http://proxy:3128', verify: false}\n",
    )
    first, second, journey, _ = config.canary.checks
    assert [
        (check.follow, check.ip, check.proxy, check.verify) for check in (first, second, *journey.resolved_steps())
    ] == [
        (3, 4, "http://proxy:3128", True),
        (False, 6, None, True),
        (3, 4, "http://proxy:3128", True),
    ]


def test_a_check_that_expects_a_redirect_does_not_inherit_follow():
    assert (
        not shop("url: http://a.example/", "status: 301", before="defaults: {follow: true}\n").canary.checks[0].follow
    )


@pytest.mark.slow
def test_editors_know_the_keys_of_every_kind():
    definitions = json_schema()["$defs"]
    for name in ("ShortCheck", "Service"):
        assert {"head", "status", "steps", "require", "send", "min_days"} <= definitions[name]["properties"].keys()


def test_a_setting_that_selects_another_kind_belongs_to_its_own():
    (check,) = shop("python: checks.py:depth", "options: {queue: orders}").canary.checks
    assert (check.kind, check.options) == ("python", {"queue": "orders"})


def test_a_table_beside_a_database_url_is_the_checks():
    assert shop("url: postgres://me@db/shop", "write: true", "table: probes").canary.checks[0].table == "probes"


def test_an_unusable_ping_token_is_named_once(tmp_path):
    config = shop(f"heartbeat: {{every: 1h, token_file: {tmp_path / 'token'}}}")
    (missing,) = find_problems(config, ["cfa"])
    (tmp_path / "token").write_text("abc")
    (too_short,) = find_problems(config, ["cfa"])
    assert missing.startswith("f.yaml:3: services.shop.heartbeat.token_file: ")
    assert too_short.startswith("f.yaml:3: services.shop.heartbeat: ")


@pytest.mark.parametrize(
    ("lines", "remedy"),
    [
        (("url: https://a.example/", "expect: 200, 301"), "status: [200, 301]"),
        (("url: https://a.example/", "every: 1ms"), "for minutes write 1m"),
        (("every: 1m", 'url: "https://a.example/ "'), "ends with a blank"),
    ],
)
def test_a_value_that_is_probably_a_slip_gets_a_warning(lines, remedy):
    (warning,) = shop(*lines).origin.warnings
    assert warning.startswith("f.yaml:4: services.shop.")
    assert remedy in warning
