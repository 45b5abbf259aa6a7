"""The extra requests of all checks on a host: related checks, first probes, pauses, and independence of services."""

from pathlib import Path
from typing import Any

import pytest

from canary.config import CanaryConfig
from canary.kinds.http import HttpCheck
from canary.schedule.check_retries import CheckRetries
from canary.schedule.confirmations import Confirmer
from canary.schedule.known_checks import record_checks
from canary.schedule.plan import cells
from canary.schedule.retry_policy import Trigger
from canary.web.retry_after import pause_seconds
from fivenines_core.model.inventory import Inventory, MonitoredService
from fivenines_core.wire.categories import Connection, Level, OperationClass
from fivenines_core.wire.confirmation import ConfirmationRequest
from tests.canary.kinds.check_runs import site
from tests.canary.running.fake_stack import free_ports
from tests.canary.running.fake_stack import running as canary
from tests.canary.world import collector_server, config, dns_server, store_server


def http(name: str, **settings: Any) -> HttpCheck:
    return HttpCheck(kind="http", name=name, **{"url": f"http://{name}.test/", "cadence_seconds": 3600.0} | settings)


def record(retries: CheckRetries, name: str, at: float, address: str | None = None, *, is_bad: bool = True) -> None:
    retries.record_result(name, address, is_bad=is_bad, started=at, ended=at, is_planned=False)


def due(retries: CheckRetries, at: float) -> list[str]:
    return sorted(probe.cell.check for probe in retries.due(at))


def retry_times(failing_before: int) -> list[float]:
    """Return the retries of a service that fails just after this many others at its address."""
    checks = (*(http(f"other{n}") for n in range(failing_before)), http("shop"))
    retries, times = CheckRetries(CanaryConfig(checks=checks)), list[float]()
    for check in checks:
        record(retries, check.name, 0.0, "192.0.2.1:80")
    while (at := retries.next_due()) < 40:
        for name in due(retries, at):
            record(retries, name, at, "192.0.2.1:80")
            times += [at] * (name == "shop")
    return times


@pytest.mark.slow
def test_a_thousand_failing_services_do_not_delay_the_retries_of_another() -> None:
    assert retry_times(1000) == retry_times(0) != []


def test_failing_checks_do_not_use_up_the_budget_for_other_locations() -> None:
    checks = tuple(http(f"shop{n}") for n in range(100))
    confirmer = Confirmer("az1", cells(CanaryConfig(checks=checks)), 60)
    common: dict[str, Any] = {"number": 1, "at": 0.0, "zone": "az2", "host": "az2-canary-1"}
    common |= {"operation": OperationClass.CHECK, "connection": Connection.FRESH}
    assert all(confirmer.accept(ConfirmationRequest(check=check.name, **common), (), 0.0) for check in checks)


def test_a_first_failure_probes_the_same_address_and_needed_services() -> None:
    needs = {"shop": ("api",), "api": ("db",)}
    inventory = Inventory({name: MonitoredService(name=name, objective=0.999, needs=needs[name]) for name in needs})
    checks = (
        *(http(name) for name in ("shop", "api", "db", "same-ip", "other-port", "unrelated")),
        http("same-name", url="http://shop.test/cart"),
        http("order", url="http://shop.test/orders", method="POST"),
    )
    retries = CheckRetries(CanaryConfig(checks=checks, inventory=inventory))
    record(retries, "same-ip", 0.0, "192.0.2.1:80", is_bad=False)
    record(retries, "other-port", 0.0, "192.0.2.1:81", is_bad=False)
    record(retries, "shop", 100.0, "192.0.2.1:80")
    assert due(retries, 100.0) == ["api", "db", "same-ip", "same-name"]


def test_without_a_budget_nothing_is_retried() -> None:
    checks = (http("shop"), http("cart", url="http://shop.test/cart"))
    retries = CheckRetries(CanaryConfig(checks=checks, close_probes_per_second=0))
    record(retries, "shop", 0.0)
    assert due(retries, 5.0) == []


def test_first_probes_are_spread_and_give_way_to_planned_ones() -> None:
    checks = (http("frequent", cadence_seconds=1.0), *(http(f"shop{n}") for n in range(500)))
    retries = CheckRetries(CanaryConfig(checks=checks))
    retries.request_soon((check.name for check in checks), Trigger.NEW_CHECK, 0.0)
    assert due(retries, 0.0) == ["shop0"]
    assert len(due(retries, 1.01)) == 50
    retries.record_result("shop499", "192.0.2.1:80", is_bad=False, started=2.0, ended=2.0, is_planned=True)
    assert len(due(retries, 60.0)) == 448


def test_only_new_and_changed_checks_are_new(tmp_path: Path) -> None:
    path, kept = tmp_path / "checks.json", (http("shop"), http("order", method="POST"))
    assert record_checks((*kept, http("changed")), path) == ["shop", "order", "changed"]
    assert record_checks((*kept, http("changed", method="PUT"), http("new")), path) == ["changed", "new"]


def test_a_write_is_never_new_where_nothing_can_be_recorded(tmp_path: Path) -> None:
    for path in (tmp_path / "missing" / "checks.json", None):
        assert record_checks((http("shop"), http("order", method="POST")), path) == ["shop"]


def test_a_retry_that_was_not_sent_is_not_spent() -> None:
    retries = CheckRetries(CanaryConfig(checks=(http("order", method="POST", retries=1, cadence_seconds=60.0),)))
    retries.record_result("order", None, is_bad=True, started=0.0, ended=0.0, is_planned=True)
    assert due(retries, 4.0) == ["order"]
    retries.record_no_result("order", None, "still_running", 4.0, is_planned=False)
    assert (due(retries, 5.0), due(retries, 59.0)) == (["order"], [])


@pytest.mark.parametrize(
    ("status", "retry_after", "seconds"),
    [
        (429, "", 60),
        (429, "soon", 60),
        (429, "7", 7),
        (503, "9" * 5000, 300),
        (503, "Thu, 01 Jan 1970 00:02:00 GMT", 20),
        (503, "Thu, 01 Jan 1970 00:00:00 GMT", 0),
        (503, "-5", 0),
        (500, "", 0),
        (200, "7", 0),
    ],
    ids=lambda value: str(value)[:30],
)
def test_a_service_can_ask_for_a_pause(status: int, retry_after: str, seconds: float) -> None:
    assert pause_seconds(status, {"retry-after": retry_after}, 100.0) == seconds


@pytest.mark.slow
async def test_a_failed_check_is_retried_at_its_address_and_counted_separately() -> None:
    """One of two addresses refuses. The extra attempts count in no availability."""
    async with dns_server() as dns, store_server() as store, site() as served, collector_server() as collector:
        check = HttpCheck(
            kind="http",
            name="shop",
            url=f"http://shop.test:{served.port}/",
            addresses=("127.0.0.1", "127.0.0.9"),
            cadence_seconds=1.0,
        )
        alone = {"endpoints": (), "checks": (check,), "zones": ("az1",), "hosts_per_zone": 1}
        async with canary(config(dns, store, (collector.url,), free_ports(), **alone), "az1"):

            def probed(level: Level) -> list[str | None]:
                return [one.series.address for one in collector.readings() if one.series.level is level]

            both = {"127.0.0.1", "127.0.0.9"}
            await collector.until(lambda: len(probed(Level.CONFIRM)) >= 2 and set(probed(Level.ATTEMPT)) == both, 30.0)
    assert set(probed(Level.CONFIRM)) == {"127.0.0.9"}
