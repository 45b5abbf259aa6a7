"""One outage is one row, under every kind of contract. START is 08:00 UTC on a Friday."""

import random
from dataclasses import replace
from functools import cache

import pytest
from msgspec import structs

from fivenines_core.model.contracts import Counting, Threshold
from tests.cfa.contracts.support import HOUR, REQUESTS, figure, work
from tests.cfa.reports.sample_contracts import report_under, sla
from tests.cfa.uptime.logged import DAY, failed, failing_time, good, ledger_of, steady
from tests.cfa.uptime.quiet_weeks import recorded
from tests.cfa.uptime.uptime_support import START, outage

BY_MINUTES = Counting(interval="1m", down_at=Threshold(0.05), uptime_from=REQUESTS)
CONTRACTS = {
    "minutes": BY_MINUTES,
    "minutes in a row": replace(BY_MINUTES, min_outage_seconds=180),
    "minutes with enough requests": replace(BY_MINUTES, min_requests=2),
    "every request": replace(BY_MINUTES, down_at=Threshold(1.0)),
    "five minutes": Counting(interval="5m", uptime_from=REQUESTS),
    "hours": Counting(interval="1h", uptime_from=REQUESTS),
    "period": Counting(interval="period", uptime_from=REQUESTS),
    "own figure": Counting(),
    "own figure with a lunch break": Counting(hours="08:00-12:00, 13:00-18:00"),
    "minutes with a lunch break": replace(BY_MINUTES, hours="08:00-12:00, 13:00-18:00"),
}
every_contract = pytest.mark.parametrize("counting", CONTRACTS.values(), ids=CONTRACTS)


def now_and_then(seed, mean_seconds, until=12 * HOUR):
    dice = random.Random(seed)
    seconds = [0]
    while seconds[-1] < until:
        seconds.append(seconds[-1] + 1 + int(dice.expovariate(1 / mean_seconds)))
    return seconds


async def rows_of(counting, lines, **options):
    outages = (await figure(counting, lines, **options)).outages()
    return [(row.began_at - START, row.ended_at - START, row.downtime_seconds) for row, _, _ in outages]


@cache
def shared_ledger(seconds, down):
    """Return the ledger of acme's requests. It is built once, and then judged under every contract."""
    return ledger_of(steady("acme", seconds, down))


async def report_on(counting, seconds, down):
    return await report_under(sla(counting), shared_ledger(tuple(seconds), tuple(down)))


@pytest.mark.slow
@every_contract
async def test_idle_minutes_and_single_successes_do_not_split_an_outage(counting):
    seconds = now_and_then(1, 60)
    during = [second for second in seconds if 2 * HOUR <= second < 7 * HOUR]
    down = [second for number, second in enumerate(during) if number % 40 != 20]
    report = await report_on(counting, seconds, down)
    (row,) = report.downtime
    assert (row.began_at - START, row.ended_at - START) == pytest.approx((down[0], down[-1]), abs=60)
    assert row.downtime_seconds == pytest.approx(report.uptime[0].downtime_seconds, abs=0.001)


@pytest.mark.slow
@every_contract
@pytest.mark.parametrize("seed", range(3))
async def test_outages_and_background_errors_add_up_to_the_downtime(counting, seed):
    dice = random.Random(seed)
    seconds = now_and_then(seed, 20)
    spans = [(HOUR, HOUR + 900), (3 * HOUR + 77, 5 * HOUR + 600), (8 * HOUR, 8 * HOUR + 1200)]
    down = [each for each in seconds if dice.random() < 0.002 or any(start <= each < end for start, end in spans)]
    report = await report_on(counting, seconds, down)
    assert sum(row.downtime_seconds for row in report.downtime) == pytest.approx(
        report.uptime[0].downtime_seconds, abs=0.005
    )
    times = [(row.began_at - START, row.ended_at - START) for row in report.downtime if row.kind != "counted"]
    assert times == [pytest.approx(span, abs=600) for span in spans]


@pytest.mark.parametrize("counting", [BY_MINUTES, Counting()])
async def test_a_success_in_a_long_silence_is_no_recovery_but_steady_successes_are(counting):
    failures = failed("acme", [*range(HOUR, HOUR + 600, 60), *range(2 * HOUR, 2 * HOUR + 600, 60)])
    assert len(await rows_of(counting, failures + good("acme", [0, HOUR + 1800]))) == 1
    assert len(await rows_of(counting, failures + good("acme", range(HOUR + 900, HOUR + 1800, 300)))) == 2


@pytest.mark.slow
@every_contract
@pytest.mark.parametrize("seed", range(3))
async def test_a_request_every_ten_minutes_of_which_most_fail_is_one_outage(counting, seed):
    seconds = now_and_then(seed, 600)
    during = [second for second in seconds if HOUR <= second < 9 * HOUR]
    down = [second for number, second in enumerate(during) if number % 4 != 2]
    report = await report_on(counting, seconds, down)
    has_downtime = bool(report.uptime[0].downtime_seconds)
    assert [row.kind != "counted" for row in report.downtime] == [True] * has_downtime


@pytest.mark.parametrize("counting", [BY_MINUTES, Counting()])
async def test_an_idle_pause_between_single_successes_is_no_recovery(counting):
    failures = failed("acme", [HOUR + 60 * minute for minute in (0, 1, 2, 3, 7, 11, 28, 32, 33, 34, 36)])
    successes = good("acme", [0, HOUR + 6 * 60, HOUR + 31 * 60, 5 * HOUR])
    assert len(await rows_of(counting, failures + successes)) == 1


async def test_an_outage_lasts_through_an_idle_night():
    lines = good("acme", [0]) + failed("acme", [*range(HOUR, 4 * HOUR, 600), *range(20 * HOUR, 22 * HOUR, 600)])
    assert await rows_of(BY_MINUTES, lines) == [(HOUR, 22 * HOUR - 540, 30 * 60)]


async def test_lone_errors_are_no_outages_and_do_not_move_the_edges_of_one():
    lines = steady("acme", range(0, 4 * HOUR, 10), [600, HOUR - 300, *range(HOUR, HOUR + 120), HOUR + 400])
    assert await rows_of(BY_MINUTES, lines) == [(HOUR, HOUR + 120, 120)]


async def test_an_hourly_contract_gives_the_true_times_and_charges_an_hour_once():
    lines = steady("acme", range(0, 4 * HOUR, 10), [*range(HOUR + 300, HOUR + 420), *range(HOUR + 2400, HOUR + 2520)])
    counting = Counting(interval="1h", down_at=Threshold(0.05))
    assert await rows_of(counting, lines) == [(HOUR + 300, HOUR + 2520, HOUR)]


@pytest.mark.parametrize("interval", [None, "period"])
async def test_passing_checks_end_an_outage_of_an_idle_customer_but_planned_work_does_not(interval):
    counting = Counting(interval=interval, uptime_from=("checks",))
    outages = [outage("checks", 600, 900), outage("checks", HOUR, 3 * HOUR)]
    rows = await rows_of(counting, [], outages=outages, windows=[work(HOUR + 600, 2 * HOUR)])
    assert rows == [(600, 900, 300), (HOUR, 3 * HOUR, HOUR + 600)]


@pytest.mark.parametrize("counting", [BY_MINUTES, Counting()])
async def test_an_outage_keeps_every_incident_and_every_public_reason(counting):
    lines = steady("acme", range(0, 4 * HOUR, 10), [*range(HOUR, HOUR + 600), *range(HOUR + 1200, HOUR + 1800)])
    times = [failing_time(HOUR, HOUR + 600), failing_time(HOUR + 1200, HOUR + 1800, incident="i-2")]
    record = structs.replace(recorded("shop", START + HOUR + 600, START + HOUR + 1200), public_reason="Power cut")
    options = {"failing_times": {"shop": {each.id: each for each in times}}, "recorded_times": [record]}
    ((row, incidents, _),) = (await figure(counting, lines, period=(0, DAY), **options)).outages()
    assert (row.kind, row.downtime_seconds, row.public_reason, incidents) == (
        "outage",
        1800,
        "Power cut",
        ("i-1", "i-2"),
    )
