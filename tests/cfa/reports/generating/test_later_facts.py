"""A report says nothing of the time after its period."""

import re

import pytest
from msgspec import structs

from cfa.reports.contracts.periods import is_customer_in
from cfa.reports.generating.compute import compute_report
from cfa.reports.generating.files import write_report
from cfa.reports.model.period import Period
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.excuses import Excuse
from cfa.uptime.record import FailingTime, RecordedOutage, WatchedTime
from cfa.uptime.terms import TermsHistory
from fivenines.config import parse
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.exclusion import IncidentExclusion
from tests.cfa.reports import sample_tenants as sample
from tests.cfa.reports.report_files import text_of
from tests.cfa.sample_company import Ledger
from tests.cfa.sample_requests import reading
from tests.cfa.uptime.quiet_weeks import recorded

HOUR = 3_600
MONTH = sample.MONTH
WEEK = Period.parse("2026-W06")
LATER = WEEK.end + 50 * HOUR
NOW = MONTH.end + HOUR
CONTRACTS = """
slas:
  own: {target: 99.9 %, credits: {99.9 %: 10 %, 99 %: 25 %}}
  minutes: {target: 99.9 %, down_at: 5 %, max_maintenance: 1h, credits: {99.9 %: 10 %, 99 %: 25 %}}
  together: {target: 99.9 %, combined: true, credits: {99.9 %: 10 %, 99 %: 25 %}}
  quarter: {target: 99.97 %, every: quarter, interval: period, credits: {99.97 %: 10 %}}
customers:
  own: {sla: own, services: [api/acme]}
  minutes: {sla: minutes, services: [api/acme]}
  together: {sla: together, services: [api/acme, shop]}
  quarter: {sla: quarter, services: [api/acme]}
"""
CONFIG = parse(sample.SETTINGS + CONTRACTS, "fivenines.yaml").cfa
STEADY = [reading("api/acme", at, 10, good=10) for at in range(MONTH.start, LATER + 10 * HOUR, HOUR)]


def outage(start, end, service="api", incident=None):
    stretches = (Stretch(start, end, 1.0),)
    return RecordedOutage(id=str(start), service=service, started_at=start, stretches=stretches, incident=incident)


def record_with(*outages, terms=(), **fields):
    """Return a record in which 40 minutes of the week have put every customer at risk."""
    always = [(MONTH.start, NOW)]
    watched = WatchedTime(always, {"api": always, "shop": always}, {"api": always})
    first_terms = TermsHistory((), CONFIG.inventory.renames).changes(CONFIG, MONTH.start)
    record = UptimeRecord(**{"watched": watched, "terms": [*first_terms, *terms]} | fields)
    return record.with_outages([outage(WEEK.start + HOUR, WEEK.start + HOUR + 2_400), *outages])


async def week_of(record, config=CONFIG, readings=()):
    return await compute_report(config, WEEK, Ledger((), [*STEADY, *readings]), [], NOW, record=record)


def files_of(report, folder):
    """Return the text of each file, without the second in which a workbook was written."""
    paths = write_report(report, ["html", "json", "csv", "xlsx"], folder)
    return {path.name: re.sub(r"<dcterms:(\w+) .*?</dcterms:\1>", "", text_of(path)) for path in paths}


def with_every_later_fact():
    stricter = parse(sample.SETTINGS + CONTRACTS.replace("target: 99.9 %", "target: 99.99 %"), "fivenines.yaml").cfa
    failing = FailingTime(id="f", service="api", source="servers", started_at=LATER, ended_at=LATER + 10, incident="i")
    until_a_stop = [(MONTH.start, LATER + 9 * HOUR)]
    return record_with(
        outage(LATER, LATER + HOUR, incident="i"),
        outage(LATER + 2 * HOUR, LATER + 3 * HOUR, "shop"),
        failing_times={"api": {"f": failing}},
        recorded_times=[
            recorded("api", LATER + 4 * HOUR, LATER + 5 * HOUR),
            recorded("api/acme", LATER + 5 * HOUR, LATER + 6 * HOUR),
            recorded("api", LATER + 6 * HOUR, LATER + 7 * HOUR, "idle"),
        ],
        excluded=[IncidentExclusion(incident="i", service=None, at=NOW, by="ann", reason="a test")],
        windows=[Excuse(LATER + 2 * HOUR, LATER + 4 * HOUR, {})],
        terms=TermsHistory((), CONFIG.inventory.renames).changes(stricter, LATER),
        watched=WatchedTime(until_a_stop, {"api": until_a_stop, "shop": until_a_stop}, {"api": until_a_stop}),
    )


@pytest.mark.slow
async def test_every_file_is_the_same_whatever_happened_later(tmp_path):
    before = await week_of(record_with())
    after = await week_of(with_every_later_fact(), readings=[reading("api/acme", LATER + 60, 10, failed=500)])
    assert {row.name for row in before.customers_at_risk} == {"own", "minutes", "together", "quarter"}
    assert files_of(after, tmp_path / "after") == files_of(before, tmp_path / "before")


@pytest.mark.slow
@pytest.mark.parametrize(
    "record_until",
    [
        lambda end: record_with(recorded_times=[recorded("api", WEEK.end - 600, end)]),
        lambda end: record_with(outage(WEEK.end - 600, end)),
    ],
    ids=["recorded", "of checks"],
)
async def test_downtime_across_the_end_counts_up_to_the_end(tmp_path, record_until):
    short = await week_of(record_until(WEEK.end))
    long = await week_of(record_until(WEEK.end + 5 * HOUR))
    assert {line.downtime_seconds for row in long.customers_at_risk for line in row.lines} == {3_000}
    assert files_of(long, tmp_path / "long") == files_of(short, tmp_path / "short")


@pytest.mark.slow
async def test_downtime_of_the_week_counts_however_late_it_is_recorded():
    late = structs.replace(recorded("api", WEEK.end - 600, WEEK.end), at=NOW)
    report = await week_of(record_with(recorded_times=[late]))
    assert {line.downtime_seconds for row in report.customers_at_risk for line in row.lines} == {3_000}


@pytest.mark.parametrize(
    ("days", "expected"),
    [
        ("since: 2026-02-08", True),
        ("since: 2026-02-09", False),
        ("until: 2026-02-02", True),
        ("until: 2026-02-01", False),
    ],
)
def test_a_customer_belongs_to_the_weeks_of_their_contract(days, expected):
    config = parse(sample.SETTINGS + CONTRACTS.replace("{sla: own,", f"{{sla: own, {days},"), "fivenines.yaml").cfa
    own = next(customer for customer in config.customers if customer.name == "own")
    assert is_customer_in(own, WEEK) == expected


@pytest.mark.slow
async def test_a_customer_who_had_left_or_not_yet_joined_is_not_named():
    contracts = CONTRACTS.replace("{sla: own,", "{sla: own, until: 2026-02-01,")
    contracts = contracts.replace("{sla: minutes,", "{sla: minutes, since: 2026-02-09,")
    config = parse(sample.SETTINGS + contracts, "fivenines.yaml").cfa
    report = await week_of(record_with(outage(MONTH.start, MONTH.start + HOUR), outage(LATER, LATER + HOUR)), config)
    assert {row.name for row in report.customers_at_risk} == {"together", "quarter"}
    assert {customer.title for customer in report.customers} == {"together", "quarter"}
