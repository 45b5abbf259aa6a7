"""Importing Gatus: conditions, mistakes, wrappers, alerts, suites and external endpoints."""

import asyncio
import json
from pathlib import Path

import apprise
import pytest
import yaml

from canary.client.trace import Trace
from canary.patterns.match import search_here
from canary.web.expectations import Mismatch, verify_response
from fivenines.config import load
from tests.fivenines.importing.importer import imported, reasons, run, services, statuses, written

OK = "[STATUS] == 200"


def one(*conditions, alerting=None, **keys):
    """Import one endpoint, and return its line of the report."""
    endpoint = {"name": "a", "url": "https://a.example/", "conditions": list(conditions) or [OK]} | keys
    (check,) = imported({"gatus.yaml": {"endpoints": [endpoint], "alerting": alerting}})["checks"]
    return check


def query(record_type, condition):
    return {
        "url": "ns.example",
        "dns": {"query-name": "a.example", "query-type": record_type},
        "conditions": [condition],
    }


def accepts(response):
    (check,) = load(None).canary.checks
    trace = Trace()
    trace.status = response if isinstance(response, int) else 200
    trace.body = (response if isinstance(response, str) else json.dumps(response)).encode()
    try:
        asyncio.run(verify_response(check, check.url, trace, {}, search_here))
    except Mismatch:
        return False
    return True


@pytest.mark.slow
@pytest.mark.parametrize(
    ("condition", "healthy", "broken"),
    [
        ("[STATUS] == any(200, 304)", [200, 304], [204, 500]),
        ("[STATUS] == pat(2*)", [200, 299], [301]),
        ("400 <= [STATUS]", [400, 503], [399]),
        ("[CONNECTED] == true", [200, 404, 503], []),
        ("[BODY] == OK", ["OK", " OK\n"], ["NOT OK", "ok"]),
        ("[BODY] == 1", ["1"], ["11"]),
        ("[BODY] == any(a.b, c)", ["a.b", "c\n"], ["axb", "cc"]),
        ("[BODY] == pat(*<h1>Shop</h1>*)", ["x\n<h1>Shop</h1>\n"], ["<h1>Down</h1>"]),
        ("[BODY] == pat(ok*)", ["ok", "ok\nfine"], ["not ok"]),
        ("[BODY] == pat(*a*b?)", ["xa\nybz"], ["ba", "ab"]),
        ("[BODY] == pat(*200*)", ["a 200 b"], ["a 500 b"]),
        ("[BODY].status == UP", [{"status": "UP"}], [{"status": "DOWN"}, {}, "UP"]),
        ('[BODY].text == it\'s [ok], "x"', [{"text": 'it\'s [ok], "x"'}], [{"text": "ok"}]),
        ("[BODY].n == 2", [{"n": 2}, {"n": "2"}], [{"n": 3}]),
        ("[BODY].ok == true", [{"ok": True}, {"ok": "true"}], [{"ok": False}, {"ok": 1}]),
        ("[BODY].n > 5", [{"n": 6}, {"n": "7"}], [{"n": 5.5}, {}]),
        ("[BODY][0].a/b == any(x, y)", [[{"a/b": "y"}]], [[{"a/b": "z"}], []]),
        ("[BODY].v == pat(1.*)", [{"v": "1.4"}], [{"v": "114"}]),
        ("[BODY].v == pat(Couldn't *)", [{"v": "Couldn't go"}], [{"v": "Couldn't"}]),
        ("[BODY].errors == []", [{"errors": []}], [{"errors": [1]}]),
        ("[BODY].fault == None", [{"fault": "None"}], [{"fault": None}]),
        ("has([BODY].id) == true", [{"id": 0}], [{"id": None}, {}]),
        ("len([BODY].items) >= 2", [{"items": [1, 2]}], [{"items": [1]}]),
        ("len([BODY]) > 0", ["text", [1]], ["", []]),
    ],
)
def test_a_condition_accepts_what_gatus_accepts(condition, healthy, broken):
    assert one(condition)["status"] == "same"
    assert [accepts(response) for response in (*healthy, *broken)] == [True] * len(healthy) + [False] * len(broken)


@pytest.mark.parametrize(
    ("conditions", "reason", "healthy", "broken"),
    [
        (["[STATUS] >= 200 && [STATUS] < 400"], "no &&", 302, 500),
        (["[STATUS] == 200 || [STATUS] == 401"], "no ||", 401, 500),
        (["[STATUS] < 500"], "unreachable", 404, 500),
        ([OK, '[BODY] != ""'], "quote marks", "text", ""),
        ([OK, "[BODY].lag < 0.5"], "fraction", {"lag": 0.4}, {"lag": 0.6}),
        ([OK, "[BODY].state != down"], "missing", {"state": "up"}, {}),
        ([OK, "[BODY].v == ${V:-a}"], "for a number", {"v": "a"}, {"v": "b"}),
        ([OK, "[BODY].tags == [a b]"], "lists and objects", {"tags": "[a b]"}, {"tags": []}),
        ([OK, "[CERTIFICATE_EXPIRATION] > 7d"], "reads 7d as 0", 200, 500),
        ([OK, "[DOMAIN_EXPIRATION] > 720h"], "[DOMAIN_EXPIRATION] > 720h is not imported", 200, 500),
        (["[STATUS]==200"], "spaces around", 200, 500),
        (["[STATUS] == 200 || [STATUS] == 999"], "no ||", 999, 500),
        (["[STATUS] == ${WANTED:-204}"], "compare with 204", 204, 500),
    ],
)
def test_a_mistake_or_difference_is_reported(conditions, reason, healthy, broken):
    check = one(*conditions)
    assert (check["status"], reason in reasons(check)) == ("changed", True)
    assert (accepts(healthy), accepts(broken)) == (True, False)


@pytest.mark.parametrize(
    ("keys", "status", "reason"),
    [
        ({"retries": 3}, "changed", "retries is not imported"),
        ({"client": {"dns-resolver": "tcp://127.0.0.1:53"}}, "changed", "client.dns-resolver"),
        ({"interval": "${UNSET_INTERVAL}"}, "changed", "UNSET_INTERVAL"),
        ({"maintenance-windows": [{"start": "23:00", "duration": "1h"}]}, "changed", "fivenines maintenance"),
        ({"url": "grpc://a.example:80", "conditions": ["[CONNECTED] == true"]}, "changed", "SERVING"),
        (query("A", "[BODY] == 192.0.2.1"), "changed", "every record"),
        (query("SRV", "[BODY] == a.example.:80"), "left out", "would accept any response"),
        (query("A", "len([BODY]) > 9"), "left out", "would accept any response"),
        ({"conditions": ["[DOMAIN_EXPIRATION] > 720h"]}, "left out", "would accept any response"),
        ({"conditions": ["[CONNECTED] == true", "[BODY].a > b"]}, "left out", "would accept any response"),
        ({"name": "${UNSET_APP}"}, "left out", "template"),
        ({"enabled": False}, "left out", "disabled"),
        ({"conditions": ["[STATUS] == pat([9-0])"]}, "left out", "invalid pattern"),
        ({"url": "wss://a.example"}, "left out", "wss://"),
        ({"conditions": ["[CONNECTED] == false"]}, "left out", "expects a failure"),
        ({"conditions": [OK, "[STATUS] == 201"]}, "left out", "no response"),
        ({"client": {"tls": {"certificate-file": "/certs/me.pem"}}}, "left out", "/certs/me.pem is not here"),
    ],
)
def test_nothing_is_dropped_silently(keys, status, reason):
    check = one(**keys)
    assert (check["status"], reason in reasons(check)) == (status, True)


@pytest.mark.parametrize(("empty", "full"), [([], [1]), ({}, {"a": 1})])
def test_a_condition_that_a_field_is_not_empty_is_imported(empty, full):
    assert one("has([BODY].nodes) == true", f"[BODY].nodes != {empty}")["status"] == "same"
    assert (accepts({"nodes": full}), accepts({"nodes": empty})) == (True, False)


@pytest.mark.parametrize(("limits", "days"), [(["0"], 0.001), (["48"], 0.001), (["240h", "48h"], 10)])
def test_a_certificate_condition_is_neither_turned_off_nor_weakened(limits, days):
    one(*(f"[CERTIFICATE_EXPIRATION] > {limit}" for limit in limits), client={"insecure": True})
    assert load(None).canary.checks[0].min_days == days


def test_client_settings_outside_client_are_ignored_as_in_gatus():
    check = one(OK, "[RESPONSE_TIME] < 20000", timeout="3s", insecure=True)
    assert check["status"] == "same"
    assert sum("outside client" in note for note in check["notes"]) == 2
    assert services()["a"] == {
        "get": "https://a.example/",
        "follow": True,
        "every": "1m",
        "within": "10s",
        "page_after": "2m",
        "notify": "none",
    }


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ({"url": "icmp://::1"}, {"url": "icmp://[::1]", "packets": 1}),
        ({"url": "starttls://mail.example:587"}, {"url": "tls://mail.example:587", "starttls": "smtp"}),
        ({"url": "tls://a.example:993", "client": {"insecure": True}}, {"verify": False}),
        ({"url": "tls://a.example:993", "body": "NOOP\r\n"}, {"tls": True, "send": "NOOP\r\n"}),
        ({"url": "ssh://a.example"}, {"url": "tcp://a.example:22"}),
        (
            {"url": "grpcs://a.example:443", "conditions": ["[BODY].status == SERVING"]},
            {"url": "grpcs://a.example:443"},
        ),
        (
            {"url": "ns.example", "dns": {"query-name": "a.example.", "query-type": "MX"}},
            {"url": "dns://a.example", "type": "MX", "server": "ns.example", "within": "2s"},
        ),
        ({"graphql": True, "method": "POST", "body": "{ a }\n"}, {"body": '{"query": "{ a }\\n"}', "status": "any"}),
    ],
)
def test_other_protocols_are_imported(keys, expected):
    assert one("[CONNECTED] == true", **keys)["status"] == "same"
    assert services()["a"].items() >= expected.items()


def test_variables_stay_variables_and_dollars_stay_dollars(monkeypatch):
    text = "endpoints: [{name: a, url: https://${HOST}/$PAGE, body: '$$5 $${x}', interval: $EVERY, conditions: ['[STATUS] == 200']}]"
    for name, value in {"HOST": "a.example", "PAGE": "health", "EVERY": "30s"}.items():
        monkeypatch.setenv(name, value)
    imported({"gatus.yaml": text})
    assert services()["a"]["get"] == "https://${HOST}/${PAGE}"
    (check,) = load(None).canary.checks
    assert (check.url, check.body, check.cadence_seconds) == ("https://a.example/health", "$5 ${x}", 30)


def test_a_folder_with_a_config_map_and_helm_values_shares_its_providers():
    def config(name):
        return {
            "endpoints": [
                {"name": name, "url": "https://a.example/", "conditions": [OK], "alerts": [{"type": "slack"}]}
            ]
        }

    files = {
        "in/alerts.yaml": {
            "alerting": {"slack": {"webhook-url": "$${HOOK}", "default-alert": {"failure-threshold": 5}}}
        },
        "in/map.yaml": {
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "data": {"config.yaml": yaml.safe_dump(config("map"))},
        },
        "in/monitor.yaml": {"kind": "ServiceMonitor", "spec": {"endpoints": [{"port": "http"}]}},
        "in/more/values.yml": {"config": config("helm")},
    }
    assert statuses(imported(files, "in")) == {"map": "same", "helm": "same"}
    assert (written()["notify"], written()["defaults"]["page_after"]) == ([{"slack": {"url": "${HOOK}"}}], "4m")


def test_each_service_notifies_whom_its_endpoint_notified():
    def endpoint(name, *alerts, **keys):
        return {"name": name, "url": "https://a.example/", "conditions": [OK], "alerts": list(alerts)} | keys

    alerting = {
        "slack": {"webhook-url": "$ALL", "overrides": [{"group": "db", "webhook-url": "$DB"}]},
        "custom": {"url": "x"},
    }
    endpoints = [
        endpoint("a", {"type": "slack", "failure-threshold": 1}, {"type": "custom"}),
        endpoint("b", {"type": "slack"}, group="db", interval="10s"),
        endpoint("c", {"type": "slack", "enabled": False}, {"type": "email"}),
    ]
    report = imported({"gatus.yaml": {"alerting": alerting, "endpoints": endpoints}})
    assert [(service.get("page_after"), service.get("notify")) for service in services().values()] == [
        ("0s", [{"slack": {"url": "${ALL}"}}]),
        ("20s", [{"slack": {"url": "${DB}"}}]),
        ("2m", "none"),
    ]
    assert [each["name"] for each in report["destinations"] if each["status"] == "left out"] == ["custom", "email"]
    assert "notify" not in written()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "provider", "expected"),
    [
        ("discord", {"webhook-url": "https://discord.com/api/webhooks/123/abc"}, {"webhook_id": "123"}),
        ("telegram", {"token": "123:abc-D", "id": "-100", "topic-id": "7"}, {"bot_token": "123:abc-D", "targets": [(-100, 7)]}),
        ("ntfy", {"url": "https://n.example/", "topic": "t", "token": "tk_a"}, {"host": "n.example", "topics": ["t"], "token": "tk_a"}),
        ("pushover", {"application-token": "app", "user-key": "user", "priority": 1}, {"token": "app", "user_key": "user", "priority": 1}),
        ("gotify", {"server-url": "http://g.example/sub", "token": "abc"}, {"token": "abc", "fullpath": "/sub/", "secure": False}),
        ("matrix", {"access-token": "syt_a", "internal-room-id": "!r:m.example"}, {"rooms": ["!r:m.example"]}),
        ("opsgenie", {"api-key": "abc"}, {"apikey": "abc"}),
    ],
)  # fmt: skip
def test_apprise_understands_the_imported_url(kind, provider, expected):
    one(alerting={kind: provider}, alerts=[{"type": kind}])
    plugin = apprise.Apprise.instantiate(Path(written()["notify"][0]["apprise"]["url_file"]).read_text().strip())
    assert {key: getattr(plugin, key) for key in expected} == expected


def test_a_key_that_must_stay_in_the_file_is_pointed_out():
    one(alerting={"telegram": {"token": "123:abc", "id": "${CHAT}"}}, alerts=[{"type": "telegram"}])
    assert "its key stays in the file" in run("import", "gatus.yaml").output


def test_mail_and_pagerduty_alerts_are_imported():
    email = {
        "from": "g@a.example",
        "to": "x@a.example, y@a.example",
        "host": "mail.example",
        "port": 465,
        "password": "pw",
    }
    one(
        alerting={"email": email, "pagerduty": {"integration-key": "k" * 32}},
        alerts=[{"type": "email"}, {"type": "pagerduty"}],
    )
    mail, pagerduty = load(None).cfa.destinations
    assert (mail.smtp.security, mail.smtp.username, len(mail.smtp.recipients)) == ("tls", "g@a.example", 2)
    assert pagerduty.routing_key_file.read_text().strip() == "k" * 32
    assert run("config", "check").exit_code == 0


def test_a_suite_becomes_steps():
    report = imported({"gatus.yaml": """
        suites:
          - name: order
            context: {shop: {item: 7}}
            endpoints:
              - name: create cart
                url: https://shop.example/carts
                method: POST
                body: '{"item": [CONTEXT].shop.item}'
                conditions: ["[STATUS] == 201"]
                store: {cart-id: "[BODY].id"}
              - name: read
                url: https://shop.example/carts/[CONTEXT].cart-id
                conditions: ["[STATUS] == 200", "[BODY].item == [CONTEXT].shop.item"]
              - name: delete
                url: https://shop.example/carts/[CONTEXT].cart-id
                method: DELETE
                always-run: true
                conditions: ["[STATUS] == 204"]
          - name: typo
            endpoints: [{name: a, url: "https://shop.example/[CONTEXT].nothing", conditions: ["[STATUS] == 200"]}]
        """})  # fmt: skip
    assert statuses(report) == {"order": "same", "typo": "left out"}
    (journey,) = load(None).canary.checks
    create, read, delete = journey.steps
    assert (journey.cadence_seconds, journey.deadline_seconds) == (600, 30)
    assert (create.body, list(create.keep), read.require) == ('{"item": 7}', ["cart_id"], ('item in [7, "7"]',))
    assert (delete.url, delete.always) == ("https://shop.example/carts/{{cart_id}}", True)


def test_external_endpoints_become_heartbeats():
    report = imported({"gatus.yaml": """
        external-endpoints:
          - {name: backup, token: 0123456789abcdef, heartbeat: {interval: 24h}}
          - {name: twin, token: 0123456789abcdef, heartbeat: {interval: 24h}}
          - {name: sync, token: short, interval: 30m}
          - {name: manual, token: 0123456789abcdeg}
        """})  # fmt: skip
    assert statuses(report) == {"backup": "same", "twin": "same", "sync": "changed", "manual": "left out"}
    assert services()["backup"]["heartbeat"] == {"every": "24h", "grace": "1h", "token_file": "secrets/backup-token"}
    assert report["variables"] == ["PING_TOKEN_SYNC", "PING_TOKEN_TWIN"]
