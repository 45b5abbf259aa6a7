"""A check that is asked seldom is asked again at once when it fails: so often that it is paged in seconds, and no more."""

import itertools

import pytest

from canary.config.checks import HttpCheck
from canary.schedule.plan import Cell
from canary.schedule.rechecks import RECOVERY_SECONDS, Rechecks
from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from fivenines_core.wire.observation import Connection, Level, Observation, OperationClass, Outcome, Phase, Vantage
from fivenines_core.wire.series import FeedEntry, Health, Reading, Series
from tests.canary.test_checks import site
from tests.canary.test_process import collector_server, config, dns_server, free_ports, store_server
from tests.canary.test_process import running as canary

CELL = Cell(0, "shop", OperationClass.CHECK, Connection.FRESH)
START = 1_795_000_000.0
STEP = 0.125


def rechecks() -> Rechecks:
    return Rechecks({"shop": 2.0}, 4.0)


def asked_again(watch: Rechecks, start: float, seconds: float, *, is_bad: bool) -> int:
    """How often, if all these attempts come to the same."""
    count = 0
    for at in (start + STEP * n for n in range(1, round(seconds / STEP) + 1)):
        for look in watch.due(at):
            watch.record_result(look.cell, look.address, is_bad=is_bad, at=at)
            count += 1
    return count


def test_what_is_down_is_asked_again_at_once_and_then_ever_more_seldom() -> None:
    """Twenty times in five seconds, less than 200 times in an hour; the end is looked at as closely; then the plan is enough."""
    watch = rechecks()
    assert asked_again(watch, 0.0, 60.0, is_bad=False) == 0
    watch.record_result(CELL, "10.0.0.1:443", is_bad=True, at=60.0)
    assert 16 <= asked_again(watch, 60.0, 5.0, is_bad=True) <= 20
    assert asked_again(watch, 65.0, 3600.0, is_bad=True) < 200
    watch.record_result(CELL, "10.0.0.1:443", is_bad=False, at=3665.0)
    assert 16 <= asked_again(watch, 3665.0, 5.0, is_bad=False) <= 20
    asked_again(watch, 3670.0, RECOVERY_SECONDS + STEP, is_bad=False)
    assert len(watch) == 0


def test_what_comes_and_goes_all_the_time_gets_no_storm() -> None:
    """Every third attempt fails, for an hour."""
    watch, failing = rechecks(), itertools.cycle((True, False, False))
    watch.record_result(CELL, None, is_bad=True, at=0.0)
    count = sum(asked_again(watch, STEP * n, STEP, is_bad=next(failing)) for n in range(round(3600 / STEP)))
    assert count < 1000


def test_other_addresses_that_are_well_are_no_news_of_the_one_that_fails() -> None:
    """It is asked again where it failed, until it is well there."""
    watch = rechecks()
    watch.record_result(CELL, "10.0.0.1:443", is_bad=True, at=0.0)
    watch.record_result(CELL, "10.0.0.2:443", is_bad=False, at=1.0)
    assert [look.address for look in watch.due(2.0)] == ["10.0.0.1:443"]
    assert asked_again(watch, 2.0, RECOVERY_SECONDS * 2, is_bad=True) > 20


def test_without_a_budget_nothing_is_asked_again() -> None:
    """`close_probes_per_second: 0`."""
    watch = Rechecks({"shop": 2.0}, 0.0)
    watch.record_result(CELL, None, is_bad=True, at=0.0)
    assert asked_again(watch, 0.0, 60.0, is_bad=True) == 0


@pytest.mark.slow
@pytest.mark.parametrize("cadence", [10.0, 60.0, 300.0])
def test_a_service_that_one_canary_asks_seldom_is_paged_within_seconds(cadence: float) -> None:
    """Virtual time, the whole judgement: well for an hour, then all attempts fail; the page is there five seconds after the first."""
    judgement, watch, cursor = Evaluator(CfaConfig()), rechecks(), itertools.count(1)
    first_failure = 0.0
    for at in (STEP * n for n in range(round((3600 + cadence + 10) / STEP))):
        is_bad = at >= 3600
        levels = [Level.ATTEMPT] * (at % cadence == 0) + [Level.CONFIRM] * len(watch.due(at))
        for _ in levels:
            watch.record_result(CELL, None, is_bad=is_bad, at=at)
        if not levels and at % 1.0:
            continue
        first_failure = first_failure or (at if is_bad and levels else 0.0)
        events = judgement.step(entry(next(cursor), at, tuple(reading(level, at, is_bad=is_bad) for level in levels)))
        if any(event.event == "paged" for event in events):
            assert is_bad
            assert at - first_failure <= 5.0
            return
    pytest.fail("nobody was paged")


def entry(cursor: int, at: float, readings: tuple[Reading, ...]) -> FeedEntry:
    health = (Health(host="here-1", zone="here", at=START + at, recused=False),)
    return FeedEntry(
        cursor=cursor,
        received_at=START + at,
        host="here-1",
        zone="here",
        vantage=Vantage.CANARY,
        readings=readings,
        health=health,
    )


def reading(level: Level, at: float, *, is_bad: bool) -> Reading:
    series = Series(
        vantage=Vantage.CANARY,
        host="here-1",
        zone="here",
        operation=OperationClass.CHECK,
        table="shop",
        endpoint="shop",
        connection=Connection.FRESH,
        level=level,
    )
    if not is_bad:
        return Reading(series=series, at=int(START + at), counts={Outcome.SUCCESS: 1})
    failure = Observation(
        at=START + at,
        endpoint="shop",
        connection=Connection.FRESH,
        operation=OperationClass.CHECK,
        table="shop",
        outcome=Outcome.SERVER_FAULT,
        reason="unexpected_status",
        phase=Phase.HTTP,
    )
    return Reading(series=series, at=int(START + at), counts={Outcome.SERVER_FAULT: 1}, failures=(failure,))


async def test_a_canary_asks_a_check_again_where_it_failed_and_counts_that_apart() -> None:
    """Without a store; of two addresses one refuses. No availability has the attempts that were made because of the failure."""
    async with dns_server() as dns, store_server() as store, site() as served, collector_server() as told:
        check = HttpCheck(
            kind="http",
            name="shop",
            url=f"http://shop.test:{served.port}/",
            addresses=("127.0.0.1", "127.0.0.9"),
            cadence_seconds=1.0,
        )
        alone = {"endpoints": (), "checks": (check,), "zones": ("az1",), "hosts_per_zone": 1}
        async with canary(config(dns, store, (told.url,), free_ports(), **alone), "az1"):

            def asked(level: Level) -> list[str | None]:
                return [one.series.router for one in told.readings() if one.series.level is level]

            both = {"127.0.0.1", "127.0.0.9"}
            await told.until(lambda: len(asked(Level.CONFIRM)) >= 3 and set(asked(Level.ATTEMPT)) == both, 30.0)
    assert set(asked(Level.CONFIRM)) == {"127.0.0.9"}
