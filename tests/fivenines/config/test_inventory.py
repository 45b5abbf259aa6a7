"""The inventory: what it is built from, and that it reaches the canaries and the alarm engine."""

from pathlib import Path

import pytest

from fivenines.commands.reporting.backtest_policy import apply_policy
from fivenines.config import ConfigError, json_schema, load, parse
from fivenines.embedded.reload_socket import ReloadRequest
from fivenines.embedded.reloading import Reloader
from fivenines.embedded.resolved import read_resolved, save
from fivenines.embedded.wiring import resolve_monitoring
from tests.fivenines.recording_runner import RecordingRunner

FILE = """
defaults: {objective: 99.9 %, every: "30", within: 10s, page_after: 2m, remind: 4h, ca_file: all.pem}
services:
  shop:
    url: https://shop.example/
    checks: [{get: "https://shop.example/a", every: 5s, within: 1s, ca_file: a.pem}]
    zones: [10.0.0.1, 10.0.0.2]
    every: 10s
    ca_file: shop.pem
    objective: 99.99
    needs: [db, old]
    page_after: 0
    quorum: 1
    remind: off
  db: tls://db.example
  carts: {dynamodb: "https://dynamodb.eu-west-1.amazonaws.com"}
  counted: {counters: {scrape: "http://10.0.1.5:9090/metrics", total: requests_total, bad: 'code="500"'}}
canary:
  zones: [a, b, c]
  checks:
    - {kind: tcp, name: old, host: old.example, port: 1}
    - {kind: tcp, name: port, service: older, host: old.example, port: 2, cadence_seconds: 60}
cfa: {objectives: {default: 0.9999, tables: {older: 0.99}}}
"""


def test_a_check_overrides_its_service_which_overrides_the_defaults() -> None:
    config = parse(FILE, "my.yaml")
    shop, db = (config.cfa.inventory.services[name] for name in ("shop", "db"))
    timing = [(check.interval_seconds, check.timeout_seconds) for check in (*shop.checks.values(), db.checks["db-tls"])]
    assert timing == [(10, 10), (5, 1), (30, 10)]
    assert [check.model_dump()["ca_file"].stem for check in config.canary.checks[2:]] == ["shop", "a", "all"]
    assert (shop.objective, shop.page_after_seconds, shop.quorum, shop.remind_seconds) == (0.9999, 0, 1, 0)
    assert (db.objective, db.page_after_seconds, db.quorum, db.remind_seconds) == (0.999, 120, None, 14_400)
    assert shop.needs == ("db", "old")
    assert shop.probes_per_second == pytest.approx(3 * 2 * (1 / 10 + 1 / 5))
    assert (config.cfa.services["shop"], config.cfa.services["db"]) == (5, 30)


def test_older_settings_and_services_without_checks_are_in_it() -> None:
    services = parse(FILE, "my.yaml").canary.inventory.services
    assert [name for name, service in services.items() if not service.checks] == ["carts", "counted"]
    old, older = services["old"], services["older"]
    assert (old.objective, old.page_after_seconds, old.checks["old"].interval_seconds) == (0.999, 120, 2)
    assert (older.objective, older.checks["port"].interval_seconds) == (0.99, 60)


def test_built_in_defaults_apply() -> None:
    shop = parse("services: {shop: 'http://shop.example/'}", "my.yaml").cfa.inventory.services["shop"]
    assert (shop.objective, shop.page_after_seconds, shop.quorum, shop.remind_seconds) == (0.9999, None, None, 3600)
    assert (shop.checks["shop"].interval_seconds, shop.checks["shop"].timeout_seconds) == (2, 2)


@pytest.mark.slow
def test_the_resolved_file_gives_the_same_inventory_without_containing_it(tmp_path: Path) -> None:
    config = parse(f"{FILE}state_dir: {tmp_path}", "my.yaml")
    save(tmp_path, config, resolve_monitoring(config, tmp_path))
    saved = read_resolved(config)
    assert not saved.services
    assert saved.cfa.inventory == saved.canary.inventory == config.cfa.inventory
    assert "inventory" not in saved.cfa.model_dump() | saved.canary.model_dump()
    assert '"inventory"' not in str(json_schema()).replace("'", '"')


def test_a_backtest_policy_changes_the_inventory() -> None:
    policy = "objectives: {default: 99 %}\nalerts: {default: {page_after_seconds: 5m}}"
    db = apply_policy(parse(FILE, "my.yaml").cfa, policy).inventory.services["db"]
    assert (db.objective, db.page_after_seconds, list(db.checks)) == (0.99, 300, ["db-tls"])


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("  b: {url: 'http://b', needs: shpo}", "services.b.needs: there is no service 'shpo'; did you mean 'shop'?"),
        ("  b: {url: 'http://b', needs: b}", "services.b.needs: b needs b, which is a cycle; remove"),
        ("  b: {url: 'http://b', every: 0}", "services.b.every: write a duration longer than 0"),
        ("  b: {url: 'http://b', page_after: -1}", "services.b.page_after: '-1' is negative"),
        ("  b: {url: 'http://b', remind: true}", "services.b.remind: 'True' is not a duration"),
        ("  b: {url: b.example}", "services.b.url: 'b.example' cannot be checked"),
        ("  b: {dynamodb: 'http://b', every: 5s}", "services.b: every applies to checks"),
        ("defaults: {needs: shop}", "defaults.needs: no such key"),
        ("cfa: {alerts: {services: {x: {quorum: 1}}}}", "cfa.alerts.services.x: there is no service 'x'"),
        ("cfa: {inventory: {}}", "cfa.inventory: fivenines derives this"),
        ("canary: {inventory: {}}", "canary.inventory: fivenines derives this"),
        ("cfa: 5\ndefaults: {remind: off}", "cfa: write keys and values"),
    ],
)
def test_errors_name_the_file_the_line_and_a_remedy(line: str, message: str) -> None:
    with pytest.raises(ConfigError) as raised:
        parse(f"services:\n  shop: http://shop.example/\n{line}", "my.yaml")
    assert str(raised.value).startswith(f"my.yaml:3: {message}")


def test_a_cycle_is_shown_in_the_order_of_its_dependencies() -> None:
    lines = [f"  {name}: {{url: 'http://x', needs: {needed}}}" for name, needed in ("ab", "bc", "ca")]
    with pytest.raises(ConfigError, match="a needs b needs c needs a"):
        parse("\n".join(["services:", *lines]), "my.yaml")


@pytest.mark.parametrize("kinds", [{"canary"}, {"cfa"}, {"collector"}, {"canary", "cfa", "collector"}])
async def test_a_reload_of_an_alert_setting_updates_the_canary_and_restarts_the_engine(
    tmp_path: Path, kinds: set[str]
) -> None:
    path, runner = tmp_path / "my.yaml", RecordingRunner(kinds)
    path.write_text("services: {shop: 'http://shop.example/'}\n")
    reloader = Reloader(load(path), path)
    path.write_text(path.read_text() + "defaults: {page_after: 1m}\n")
    await reloader._handle_request(runner, ReloadRequest())
    assert (runner.started.keys(), runner.updated.keys()) == (kinds & {"cfa"}, kinds & {"canary"})
    for config in (runner.started | runner.updated).values():
        assert config.canary.inventory.services["shop"].page_after_seconds == 60


@pytest.mark.slow
async def test_the_engine_returns_to_the_old_settings_if_a_canary_cannot_take_the_new(tmp_path: Path) -> None:
    class Refusing(RecordingRunner):
        async def update(self, canary, config, /):
            if canary.zone == "az2" and "blog" in config.services:
                raise ValueError("no such library")
            self.updated[canary.name] = config

    path, runner = tmp_path / "my.yaml", Refusing({"canary", "cfa"})
    path.write_text("canary: {zones: [az1, az2]}\nservices:\n  shop: tcp://shop:1\n")
    reloader = Reloader(load(path), path)
    path.write_text(path.read_text() + "  blog: tcp://blog:1\n")
    assert "no such library" in str(await reloader._handle_request(runner, ReloadRequest()))
    running = {name: list(config.services) for name, config in (runner.started | runner.updated).items()}
    assert running == {"cfa": ["shop"], "canary-az1": ["shop"], "canary-az2": ["shop"]}


DESCRIBED = """\
time_zone: europe/berlin
defaults: {owner: Platform, runbook: "https://wiki.example/on-call"}
services:
  db: tcp://db.example:5432
  shop: {url: "https://shop.example/", title: "فروش\u200cگاه 商店", owner: Checkout, runbook: "https://wiki.example/shop#down"}
"""


def test_titles_runbooks_owners_and_the_time_zone_reach_the_inventory_and_survive_saving(tmp_path):
    config = parse(DESCRIBED, "fivenines.yaml")
    save(tmp_path, config, config)
    for inventory in (config.cfa.inventory, load(tmp_path / "resolved.json").cfa.inventory):
        described = [(service.title, service.owner, service.runbook) for service in inventory.services.values()]
        assert described == [
            ("", "Platform", "https://wiki.example/on-call"),
            ("فروش\u200cگاه 商店", "Checkout", "https://wiki.example/shop#down"),
        ]
        assert inventory.time_zone == "Europe/Berlin"


@pytest.mark.parametrize(
    ("text", "report", "drill"),
    [
        ("report: {}\ncfa: {fire_drill: {}}", "UTC", "UTC"),
        ("time_zone: Asia/Tokyo\ncfa: {fire_drill: {}}", "Asia/Tokyo", "Asia/Tokyo"),
        ("time_zone: Asia/Tokyo\nreport: {every: friday}\ncfa: {fire_drill: {time_zone: UTC}}", "Asia/Tokyo", "UTC"),
        ("time_zone: Asia/Tokyo\nreport: {time_zone: UTC}\ncfa: {time_zone: UTC, fire_drill: {}}", "UTC", "Asia/Tokyo"),
    ],
)
def test_schedules_follow_the_time_zone_unless_they_have_their_own(text, report, drill):
    cfa = parse(text, "fivenines.yaml").cfa
    assert (cfa.report_zone, cfa.fire_drill.time_zone) == (report, drill)


@pytest.mark.parametrize(
    ("text", "remedy"),
    [
        ("time_zone: Tokio", "Asia/Tokyo"),
        ("time_zone: America/NewYork", "America/New_York"),
        ("defaults: {runbook: 'javascript:alert(1)'}", "https://"),
        ("defaults: {runbook: 'https://me:pw@wiki.example/'}", "password"),
        ('services: {a: {url: "tcp://a:1", title: "two\\nlines"}}', "one line"),
        ('services: {a: {url: "tcp://a:1", owner: "\\e[31mred"}}', "one line"),
        (f'services: {{a: {{url: "tcp://a:1", title: {"x" * 61}}}}}', "60"),
    ],
)
def test_a_wrong_description_or_time_zone_is_refused_with_a_remedy(text, remedy):
    with pytest.raises(ConfigError, match=r"^fivenines\.yaml:1: ") as error:
        parse(text, "fivenines.yaml")
    assert remedy in str(error.value)
    assert "\n" not in str(error.value)
