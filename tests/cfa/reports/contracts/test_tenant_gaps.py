"""A tenant whose requests are refused for an hour or more has a gap of its own."""

import json
from collections import Counter

import numpy as np
import pytest
from msgspec import structs

from cfa.customers.releasing import needs_review
from cfa.reports.contracts.periods import periods_for
from cfa.reports.generating.customers import CustomerFigures
from cfa.reports.model.period import Period
from cfa.reports.model.public_fields import to_document
from cfa.reports.rendering.gaps import gap_note
from collector.logs.lines.columns import Column
from fivenines.config import parse
from tests.cfa.uptime.quiet_weeks import DAY, HOUR, QuietLog, recorded

WEEK = Period.parse("2026-W40")
TUESDAY = WEEK.start + DAY
LOCKED = (TUESDAY + 10 * HOUR, TUESDAY + 12 * HOUR)
CREDITS = {"target": "99.9 %", "every": "week", "credits": {"99.9 %": "10 %", "99 %": "25 %"}}
ALL_THE_TIME = range(WEEK.start - 4 * DAY, WEEK.end + HOUR, 300)


def outside(*spans):
    return [at for at in ALL_THE_TIME if not any(start <= at < end for start, end in spans)]


def every_minute(*spans):
    return [at for span in spans for at in range(*span, 60)]


def daily(start, end):
    return [(start + days * DAY, end + days * DAY) for days in range(-5, 6)]


def log_of(successes, refusals):
    """Return a log with these times of oak's requests. Those of elm succeed all the time."""
    requests = [*((at, "oak", True) for at in successes), *((at, "elm", True) for at in ALL_THE_TIME)]
    log = QuietLog(requests, now=WEEK.end + HOUR)
    log.sums.refusals.add(Column.of(["oak"] * len(refusals)), np.array(refusals, float))
    return log


async def judged(log, *recorded_times, terms=frozendict()):
    """Return the row and the statement of each customer."""
    lines = {"oak": ["api/oak"], "elm": ["api/elm"], "both": ["api/elm", "api/oak"], "all": ["api"]}
    settings = {
        "services": {"api": {"clients": {"log": "/var/log/access.log", "part": "host"}}},
        "slas": {"standard": CREDITS | dict(terms)},
        "customers": {name: {"sla": "standard", "services": own} for name, own in lines.items()},
    }
    record = structs.replace(log.record, recorded_times=recorded_times)
    figures = CustomerFigures(parse(json.dumps(settings), "fivenines.yaml").cfa, record, log.now)
    contracts = periods_for(figures.config.customers, figures.history, WEEK, log.now)
    return {row.name: (row, report) async for row, report in figures.reports(log.ledger, contracts)}


async def gaps_of_oak(log, *recorded_times):
    row, _ = (await judged(log, *recorded_times))["oak"]
    return row.lines[0].refused_gaps


@pytest.mark.parametrize("terms", [{}, {"down_at": "5 %", "uptime_from": ["requests"]}])
async def test_a_lock_out_holds_back_only_that_tenants_statement_and_leaves_the_verdict(terms):
    customers = await judged(log_of(outside(LOCKED), every_minute(LOCKED)), terms=terms)
    row, report = customers["oak"]
    (line,) = row.lines
    assert (line.gaps, line.refused_gaps, line.uptime_verdict, line.credit) == ((LOCKED,), (LOCKED,), "met", 0)
    assert needs_review(row)
    assert gap_note(report.uptime[0], report).replace("\xa0", " ") == (
        "oak had requests refused (4xx), and none that succeeded, for 2 h, from 29 Sep 10:00 to 12:00 UTC, when some "
        "usually succeed. That time is not counted as downtime. If it was an outage, it could change the result."
    )

    untroubled = await judged(log_of(ALL_THE_TIME, []), terms=terms)
    for name in ("elm", "all"):
        assert not needs_review(customers[name][0])
        assert to_document(customers[name][1]) == to_document(untroubled[name][1])


@pytest.mark.parametrize(
    ("name", "kind", "seconds", "gaps"),
    [
        ("api/oak", "downtime", 2 * HOUR, ()),
        ("api/oak", "idle", 0, ()),
        ("api", "idle", 0, ()),
        ("api/elm", "idle", 0, (LOCKED,)),
    ],
)
async def test_recording_the_time_or_marking_it_as_idle_settles_it(name, kind, seconds, gaps):
    row, _ = (await judged(log_of(outside(LOCKED), every_minute(LOCKED)), recorded(name, *LOCKED, kind)))["oak"]
    assert (row.lines[0].downtime_seconds, row.lines[0].gaps, needs_review(row)) == (seconds, gaps, bool(gaps))


async def test_a_combined_line_says_which_of_its_parts_was_refused():
    row, report = (await judged(log_of(outside(LOCKED), every_minute(LOCKED)), terms={"combined": True}))["both"]
    assert [each.refused_gaps for each in row.single_lines] == [(), (LOCKED,)]
    assert needs_review(row)
    assert gap_note(report.uptime[0], report).startswith("oak had requests refused")


@pytest.mark.parametrize(
    ("minutes", "refused_each_minute", "is_gap"),
    [
        pytest.param(60, {0: 2, 5: 2, 10: 2, 15: 2, 20: 2}, True, id="just enough"),
        pytest.param(55, {0: 2, 5: 2, 10: 2, 15: 2, 20: 2}, False, id="under an hour"),
        pytest.param(60, {0: 2, 5: 2, 10: 2, 15: 2, 20: 1}, False, id="nine requests"),
        pytest.param(60, {0: 50, 5: 50, 10: 50, 15: 50}, False, id="four intervals"),
        pytest.param(600, {}, False, id="plain silence"),
    ],
)
async def test_a_gap_needs_an_hour_and_ten_refusals_in_five_intervals(minutes, refused_each_minute, is_gap):
    start = LOCKED[0] + 1_800  # it does not have a whole hour of the clock
    refusals = [start + 60 * minute for minute in Counter(refused_each_minute).elements()]
    gaps = await gaps_of_oak(log_of(outside((start, start + 60 * minutes)), refusals))
    assert gaps == (((start, start + 1_500),) if is_gap else ())


@pytest.mark.parametrize(("more", "gaps"), [(129, ()), (130, (LOCKED,))])
async def test_a_gap_has_twice_the_usual_refusals_and_ten_more(more, gaps):
    refusals = [*every_minute(*daily(*LOCKED)), *[LOCKED[0]] * more]
    assert await gaps_of_oak(log_of(outside(LOCKED), refusals)) == gaps


async def test_refusals_at_a_time_that_usually_has_no_success_are_no_gap():
    assert await gaps_of_oak(log_of(outside(*daily(*LOCKED)), every_minute(LOCKED))) == ()


async def test_a_lock_out_of_many_days_does_not_become_usual():
    for_good = (LOCKED[0], WEEK.end + HOUR)
    assert await gaps_of_oak(log_of(outside(for_good), every_minute(for_good))) == ((LOCKED[0], WEEK.end),)


async def test_a_lock_out_that_began_before_the_period_is_cut_at_its_start():
    locked = (WEEK.start - 9 * HOUR, WEEK.start + HOUR)
    assert await gaps_of_oak(log_of(outside(locked), every_minute(locked))) == ((WEEK.start, WEEK.start + HOUR),)


async def test_what_hits_all_tenants_is_a_gap_of_the_service():
    log = QuietLog([(at, name, True) for at in outside(LOCKED) for name in ("oak", "elm")], now=WEEK.end + HOUR)
    log.sums.refusals.add(Column.of(["oak"] * 120), np.array(every_minute(LOCKED), float))
    row, _ = (await judged(log))["oak"]
    assert (len(row.lines[0].gaps), row.lines[0].refused_gaps) == (1, ())


async def test_single_intervals_are_read_only_where_a_tenant_may_have_a_gap():
    async def hours_read(log):
        await judged(log)
        return (
            sum(end - start for kind, parts, start, end in log.ledger.asked if (kind, parts) == ("tables", "all"))
            / HOUR
        )

    assert await hours_read(log_of(ALL_THE_TIME, list(ALL_THE_TIME))) == 0
    # These are two hours on each of eleven days, and the two on each side of the lock-out.
    assert await hours_read(log_of(outside(LOCKED), every_minute(LOCKED))) == 2 * 11 + 4
