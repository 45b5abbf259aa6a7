"""``fivenines import``: what it writes, keeps and reports, whatever the source."""

import re
import socket
import stat
from pathlib import Path

import pytest

from fivenines.config import load
from tests.fivenines.importing.importer import imported, reasons, run, services, statuses, write, written

GUIDE = Path(__file__).parents[3] / "docs" / "guide" / "moving.md"


def endpoint(name, **keys):
    return {"name": name, "url": f"https://{name}.example/", "conditions": ["[STATUS] == 200"]} | keys


def gatus(*endpoints, **keys):
    return {"gatus.yaml": {"endpoints": list(endpoints), **keys}}


def test_the_example_of_the_guide(monkeypatch):
    source, console, result = re.findall(r"(?s)```\w+\n(.*?)```", GUIDE.read_text())
    command, _, output = console.partition("\n")
    write({"gatus.yaml": source})
    assert run(*command.split()[2:]).output == output
    assert Path("fivenines.yaml").read_text() == result
    monkeypatch.setenv("SLACK_URL", "http://127.0.0.1:9/hook")
    assert run("config", "check").exit_code == 0


def test_nothing_is_resolved_or_probed(monkeypatch):
    for name in ("socket", "getaddrinfo"):
        monkeypatch.setattr(socket, name, lambda *_, **__: pytest.fail("the import used the network"))
    assert imported(gatus(endpoint("shop")))["added"] == ["shop"]


def test_what_is_common_goes_to_defaults():
    imported(gatus(endpoint("a"), endpoint("b"), endpoint("c", interval="5m", client={"ignore-redirect": True})))
    assert written() == {
        "defaults": {"every": "1m", "within": "10s", "page_after": "2m", "follow": True},
        "services": {
            "a": {"get": "https://a.example/", "notify": "none"},
            "b": {"get": "https://b.example/", "notify": "none"},
            "c": {"get": "https://c.example/", "follow": False, "every": "5m", "page_after": "10m", "notify": "none"},
        },
    }


@pytest.mark.parametrize(
    "old",
    [
        "# mine\ndefaults: {every: 5s, follow: true}\nservices:\n  shop: https://old.example/  # keep\n",
        "# mine\r\nservices: {shop: 'https://old.example/'}  # keep\r\nnotify: {webhook: 'http://127.0.0.1:9/'}\r\n",
        "# mine\nx-common: &c {every: 5s}\nservices:\n    shop:\n        <<: *c\n        url: https://old.example/ # keep",
    ],
)
def test_an_existing_file_keeps_its_text_and_meaning(old):
    Path("fivenines.yaml").write_bytes(old.encode())
    (before,) = load(None).canary.checks
    imported(gatus(endpoint("shop", client={"ignore-redirect": True}), endpoint("api")))
    text = Path("fivenines.yaml").read_text()
    assert "# mine" in text
    assert "# keep" in text
    kept, shop, api = load(None).canary.checks
    assert kept == before
    assert (shop.service, shop.cadence_seconds, bool(shop.follow), bool(api.follow)) == ("shop-2", 60, False, True)


@pytest.mark.slow
def test_a_second_import_adds_only_what_is_new():
    secret = {"headers": {"X-Api-Key": "k3y-k3y"}, "alerts": [{"type": "slack"}]}
    alerting = {"slack": {"webhook-url": "https://hooks.example/T0"}}
    endpoints = [
        endpoint("a", **secret),
        endpoint("a", url="https://other.example/", **secret),
        endpoint("b", **secret),
    ]
    imported(gatus(*endpoints, alerting=alerting))
    files = {path: path.read_bytes() for path in Path().rglob("*") if path.is_file()}
    again = imported({}, "gatus.yaml", ".")
    assert [(check["status"], check["present"]) for check in again["checks"]] == [("same", True)] * 3
    assert {path: path.read_bytes() for path in Path().rglob("*") if path.is_file()} == files
    assert imported(gatus(endpoint("c", **secret), *endpoints, alerting=alerting))["added"] == ["c"]
    assert len(load(None).cfa.destinations) == 1


@pytest.mark.slow
def test_renamed_edited_and_included_services_are_recognised():
    imported(gatus(endpoint("a"), endpoint("b", interval="2m"), endpoint("c")))
    text = Path("fivenines.yaml").read_text().replace("  a:", "  mine:").replace("every: 2m", "every: 3m")
    write({"fivenines.yaml": "include: [more.yaml]\n" + text.partition("  c:\n")[0]})
    write({"more.yaml": "services: {c: 'https://c.example/'}"})
    report = imported({}, "gatus.yaml")
    assert [(check["service"], check["status"]) for check in report["checks"]] == [
        ("mine", "same"),
        ("b", "changed"),
        ("c", "same"),
    ]
    assert not report["written"]


def test_secrets_go_to_private_files_and_into_no_output():
    write({"secrets/slack-url": "mine\n"})
    login = endpoint("a", url="https://bob:hunter%32@a.example/", headers={"X-Token": "t0ps3cret"})
    proxied = endpoint("b", client={"proxy-url": "socks5://bob:pr0xyw0rd@127.0.0.1:1080"}, alerts=[{"type": "slack"}])
    write(gatus(login, proxied, alerting={"slack": {"webhook-url": "https://hooks.example/h00k"}}))
    output = run("import", "gatus.yaml", "--dry-run").output
    assert not Path("fivenines.yaml").exists()
    assert [path.name for path in Path("secrets").iterdir()] == ["slack-url"]
    files = [Path(name) for name in imported({}, "gatus.yaml")["secret_files"]]
    assert {file.read_text() for file in files} == {
        "hunter2\n",
        "t0ps3cret\n",
        "pr0xyw0rd\n",
        "https://hooks.example/h00k\n",
    }
    assert {stat.S_IMODE(file.stat().st_mode) for file in files} == {0o600}
    assert not re.search("hunter|t0ps3cret|pr0xyw0rd|h00k", output + Path("fivenines.yaml").read_text())
    assert Path("secrets/slack-url").read_text() == "mine\n"
    assert services()["b"]["proxy"] == "socks5h://bob@127.0.0.1:1080"
    assert run("config", "check").exit_code == 0


def test_broken_entries_and_files_do_not_stop_the_rest():
    broken = [endpoint("a", interval="soon"), "text", endpoint("b", url="https://"), endpoint("c", headers=[1]), None]
    write(
        {
            "in/good.yaml": {"endpoints": [*broken, endpoint("good")]},
            "in/bad.yaml": "endpoints:\n  - [",
            "in/x.yml": "[",
        }
    )
    result = run("import", "in", "missing.yaml")
    assert result.exit_code == 1
    assert "6 checks: 1 same, 0 changed, 5 left out" in result.stdout
    assert re.findall(r"Not imported: ([\w/.]+)", result.stderr) == ["missing.yaml", "in/bad.yaml"]
    assert list(services()) == ["good"]


def test_files_without_checks_and_an_invalid_target_file_are_refused():
    write({"other.yaml": "services: {web: {image: nginx}}"} | gatus(endpoint("a")))
    result = run("import", "other.yaml")
    assert (result.exit_code, "no checks found" in result.stderr) == (2, True)
    result = run("import", "gatus.yaml", "--config", "other.yaml")
    assert (result.exit_code, "Fix other.yaml first" in result.stderr) == (2, True)


def test_any_name_becomes_a_valid_service_and_stays_text():
    names = ["Café Süd", "서버", "저장소", "x" * 200, "no", "1.10", "a\x1b[2Jb", "$${HOME}"]
    write(
        gatus(*(endpoint("a", url=f"https://a.example/{index}") | {"name": name} for index, name in enumerate(names)))
    )
    assert "\x1b" not in run("import", "gatus.yaml").output
    loaded = load(None).services
    assert len(loaded) == len(names)
    assert loaded["cafe-sud"].title == "Café Süd"


@pytest.mark.slow
def test_an_upptime_file_is_imported(monkeypatch):
    report = imported({".upptimerc.yml": """
        workflowSchedule: {uptime: "*/10 * * * *"}
        sites:
          - {name: Home, url: shop.example, maxResponseTime: 1500, icon: x}
          - {name: hidden, url: $SECRET_SITE, expectedStatusCodes: [200, 401], maxRedirects: 0}
          - name: order
            url: https://shop.example/orders?$filter=1
            method: post
            headers: ["Authorization: Bearer $TOKEN"]
            body: a=1
            __dangerous__insecure: true
            __dangerous__body_down: sold out
          - {name: db, check: tcp-ping, url: db.example, port: 5432}
          - {name: cert, check: ssl, url: shop.example}
          - {name: degraded, url: "https://shop.example", __dangerous__body_degraded: slow}
          - {name: socket, check: ws, url: "wss://shop.example"}
        """})  # fmt: skip
    assert list(statuses(report).values()) == ["same"] * 5 + ["changed", "left out"]
    assert "__dangerous__body_degraded" in reasons(report["checks"][5])
    assert report["variables"] == ["SECRET_SITE", "TOKEN"]
    monkeypatch.setenv("SECRET_SITE", "https://hidden.example/")
    monkeypatch.setenv("TOKEN", "abcd")
    home, hidden, order, database, certificate, _ = load(None).canary.checks
    assert (home.url, home.follow, home.cadence_seconds, home.deadline_seconds) == ("http://shop.example", 3, 600, 60)
    assert (services()["home"]["status"], services()["home"]["slow"]) == (["200-208", 226, "300-308"], "1.5s")
    assert (hidden.url, bool(hidden.follow)) == ("https://hidden.example/", False)
    assert (order.method, order.verify, order.lacks) == ("POST", False, ("sold out",))
    assert order.url.endswith("?$filter=1")
    assert order.headers == {"Authorization": "Bearer abcd", "Content-Type": "application/x-www-form-urlencoded"}
    assert (database.kind, database.port, certificate.kind, certificate.min_days) == ("tcp", 5432, "tls", 7)


def test_upptime_on_globalping_keeps_its_ip_version():
    imported({"u.yml": {"sites": [{"name": "a", "url": "a.example", "type": "globalping", "ipv6": True}]}})
    assert services()["a"]["ip"] == 6


@pytest.mark.parametrize(
    "source",
    [
        "endpoints: [{name: a, url: 'http://a.example', conditions: ['[STATUS] == any(301, 308)']}]",
        "sites: [{name: a, url: 'http://a.example', expectedStatusCodes: [301]}]",
        "modules: {http_2xx: {prober: http, http: {valid_status_codes: [301, 302, 303]}}}\nserviceMonitor: {targets: [{url: a.example}]}",
    ],
)
def test_a_check_that_follows_the_redirect_it_expects_is_reported(source):
    (check,) = imported({"source.yml": source})["checks"]
    assert (check["status"], "not followed" in reasons(check)) == ("changed", True)
    assert not load(None).canary.checks[0].follow


def test_what_the_file_does_to_a_check_is_reported():
    write({"fivenines.yaml": """
        defaults: {verify: false, every: 1m, within: 10s, follow: true}
        services: {lax: {get: "https://lax.example/", status: any}}
        """})  # fmt: skip
    port = endpoint("port", url="tcp://a.example:22", conditions=["[CONNECTED] == true"])
    report = imported(gatus(endpoint("lax"), endpoint("strict"), endpoint("own", client={"insecure": True}), port))
    assert statuses(report) == {"lax": "changed", "strict": "changed", "own": "same", "port": "same"}
    assert ("status" in reasons(report["checks"][0]), "verify" in reasons(report["checks"][1])) == (True, True)


def test_a_shell_variable_in_a_prometheus_target_is_named():
    targets = {"staticConfig": {"static": ["https://$SHOP/$metadata"]}}
    report = imported({"probe.yaml": {"kind": "Probe", "spec": {"targets": targets}}})
    assert (report["variables"], "https://${SHOP}/$metadata" in report["yaml"]) == (["SHOP"], True)
