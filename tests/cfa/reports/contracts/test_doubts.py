"""A statement says what could make its verdict wrong, and is then not sent automatically."""

import json

import pytest
from msgspec import structs

from cfa.customers.releasing import needs_review
from cfa.reports.contracts.periods import periods_for
from cfa.reports.generating.customers import CustomerFigures
from cfa.reports.model.period import Period
from fivenines.config import parse
from fivenines_core.model import customer_wording
from tests.cfa.uptime.quiet_weeks import DAY, HOUR, QuietLog, recorded

WEEK = Period.parse("2026-W40")
DEAD = (WEEK.start + DAY + 10 * HOUR, WEEK.start + DAY + 11 * HOUR)
CREDITS = {"target": "99.9 %", "every": "week", "credits": {"99.9 %": "10 %", "99 %": "25 %"}}
BY_MINUTES = {"down_at": "5 %", "uptime_from": ["requests"]}


def requests_of_oak(dead=(0, 0), until=WEEK.end + HOUR, pause=150):
    return [(at, "oak", True) for at in range(WEEK.start - DAY, until, pause) if not dead[0] <= at < dead[1]]


async def row_of(tenant, requests, terms, *recorded_times):
    settings = {
        "services": {"api": {"clients": {"log": "/var/log/access.log", "part": "host"}}},
        "slas": {"standard": CREDITS | terms},
        "customers": {tenant: {"sla": "standard", "services": [f"api/{tenant}"]}},
    }
    log = QuietLog(requests, now=max(at for at, _, _ in requests) + 1)
    record = structs.replace(log.record, recorded_times=recorded_times)
    figures = CustomerFigures(parse(json.dumps(settings), "fivenines.yaml").cfa, record, log.now)
    contracts = periods_for(figures.config.customers, figures.history, WEEK, log.now)
    (row,) = [row async for row, _ in figures.reports(log.ledger, contracts)]
    return row


@pytest.mark.slow
@pytest.mark.parametrize("terms", [{}, BY_MINUTES, {"interval": "5m"}, {"interval": "period"}])
async def test_a_gap_holds_a_statement_back_until_it_is_recorded_or_marked_as_idle(terms):
    requests = requests_of_oak(DEAD)
    row = await row_of("oak", requests, terms)
    assert (row.lines[0].gaps, row.lines[0].uptime_verdict, row.longest_silence) == ((DEAD,), "met", None)
    assert needs_review(row)

    for kind, seconds, credit in (("downtime", HOUR, 10), ("idle", 0, 0)):
        row = await row_of("oak", requests, terms, recorded("api", *DEAD, kind))
        (line,) = row.lines
        assert (line.gaps, line.downtime_seconds, line.credit) == ((), seconds, credit)
        assert not needs_review(row)


@pytest.mark.parametrize("terms", [{"hours": "Mon-Fri 12:00-18:00"}, BY_MINUTES | {"min_outage": "2h"}])
async def test_what_a_contract_would_not_count_is_neither_a_gap_nor_downtime(terms):
    assert (await row_of("oak", requests_of_oak(DEAD), terms)).lines[0].gaps == ()
    assert (await row_of("oak", requests_of_oak(DEAD), terms, recorded("api", *DEAD))).lines[0].downtime_seconds == 0


@pytest.mark.parametrize(("minutes", "is_decisive"), [(50, True), (20, False)])
async def test_after_a_miss_a_long_gap_is_named_but_holds_a_statement_back_only_for_the_credit(minutes, is_decisive):
    earlier = recorded("api", WEEK.start, WEEK.start + minutes * 60)
    row = await row_of("oak", requests_of_oak(DEAD), BY_MINUTES, earlier)
    (line,) = row.lines
    assert (line.gaps, line.long_gaps) == (((DEAD,), ()) if is_decisive else ((), (DEAD,)))
    assert (needs_review(row), row.longest_silence) == (is_decisive, None)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("terms", "seconds", "is_decisive"),
    [
        pytest.param({}, 620, True, id="longer than its empty interval"),
        pytest.param({}, 580, False, id="within the allowed 605 s"),
        pytest.param(BY_MINUTES, 580, True, id="eleven minutes are touched"),
        pytest.param(BY_MINUTES | {"down_at": "100 %"}, 620, False, id="nine minutes are whole"),
        pytest.param(BY_MINUTES | {"min_outage": "11m"}, 580, True, id="long enough"),
        pytest.param(BY_MINUTES | {"min_outage": "12m"}, 580, False, id="too short"),
    ],
)
async def test_a_gap_is_judged_by_the_most_that_the_contract_could_count(terms, seconds, is_decisive):
    dead = (DEAD[0] + 32, DEAD[0] + 32 + seconds)
    hours = [each for each in requests_of_oak(dead, pause=2) if 9 * HOUR <= each[0] % DAY < 11 * HOUR]
    row = await row_of("oak", [*hours, (WEEK.end + HOUR, "oak", True)], terms)
    assert row.lines[0].gaps == ((dead,) if is_decisive else ())


@pytest.mark.parametrize("idle", [DEAD, (WEEK.start + DAY, DEAD[1] - 300)])
async def test_a_silence_with_idle_time_is_not_the_longest_one(idle):
    row = await row_of("oak", requests_of_oak(DEAD), BY_MINUTES, recorded("api", *idle, "idle"))
    assert (row.lines[0].gaps, row.longest_silence) == ((), None)


async def test_the_operator_is_told_of_a_long_run_that_a_contract_by_minutes_does_not_count():
    failures = [(WEEK.start + day * DAY, "elm", False) for day in range(6)]
    row = await row_of("elm", requests_of_oak() + failures, BY_MINUTES)
    assert row.lines[0].uptime_verdict == "met"
    assert customer_wording.uncounted_run(row, row.lines[0]).startswith(
        "No request of api/elm succeeded from 28 Sep 00:00 to 3 Oct 00:00 UTC; 6 failed."
    )
    assert needs_review(row)


@pytest.mark.parametrize(
    ("failed_before_end", "works_again", "is_open"), [(DAY, False, True), (DAY, True, False), (300, False, False)]
)
async def test_an_open_run_that_could_change_the_verdict_keeps_a_draft(failed_before_end, works_again, is_open):
    requests = [*requests_of_oak(), (WEEK.start, "elm", True), (WEEK.end - failed_before_end, "elm", False)]
    if works_again:
        requests.append((WEEK.end + 600, "elm", True))
    row = await row_of("elm", requests, {})
    assert (row.lines[0].has_open_run, needs_review(row)) == (is_open, is_open)
