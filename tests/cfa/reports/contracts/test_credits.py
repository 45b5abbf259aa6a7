"""Verdicts and credits equal those worked out with fractions, from lengths of time that are written out here."""

import datetime as dt
from fractions import Fraction

import pytest

from cfa.customers.releasing import needs_review
from cfa.migrations.readers.traffic_outages import OldOutage
from cfa.reports.generating.customers import CustomerFigures
from cfa.reports.model.period import Period
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.record import RecordedOutage, WatchedTime
from fivenines_core.model.contracts import CreditTier, Customer, Sla
from fivenines_core.model.spans import Stretch
from tests.cfa.migrations.old_outages import with_migrated
from tests.cfa.reports.sample_tenants import CONFIG
from tests.cfa.sample_company import Ledger

HOUR = 3600
DAY = 24 * HOUR
TIERS = {"0.9995": 5, "0.999": 10, "0.99": 25, "0.95": 100}
SLA = Sla(
    name="standard", target=0.9995, credits=tuple(CreditTier(float(at), percent) for at, percent in TIERS.items())
)
APRIL = Period.parse("2026-04")


async def rows_of(month, *down, line="shop", since=None, watched_from=None, now=None):
    """Return the list for one customer, whose line was down in these spans."""
    now = now or month.end + DAY
    customer = Customer(name="acme", title="Acme", sla=SLA, services=(line,), since=since)
    watched = [(watched_from or month.start - DAY, now)]
    outages = []
    for start, end in down:
        stretches = (Stretch(start, end),)
        fields = {"id": str(start), "started_at": start, "stretches": stretches}
        if line == "shop":
            outages.append(RecordedOutage(service="shop", **fields))
        else:
            outages.append(OldOutage(service="api", source="servers", parts={"acme": stretches}, **fields))
    record = UptimeRecord(watched=WatchedTime(watched, {"shop": watched, "api": watched}, {"api": watched}))
    record = with_migrated(record, outages)
    figures = CustomerFigures(CONFIG.model_copy(update={"customers": (customer,)}), record, now)
    return await figures.rows(Ledger([]), month)


@pytest.mark.slow
@pytest.mark.parametrize("line", ["shop", "api/acme"])
@pytest.mark.parametrize(
    ("name", "zone", "since", "seconds"),
    [
        ("2026-01", "UTC", None, 31 * DAY),
        ("2026-02", "UTC", None, 28 * DAY),
        ("2028-02", "UTC", None, 29 * DAY),
        ("2026-03", "Europe/Berlin", None, 31 * DAY - HOUR),
        ("2026-10", "Europe/Berlin", None, 31 * DAY + HOUR),
        ("2026-04", "UTC", dt.date(2026, 4, 16), 15 * DAY),
        ("2026-03", "America/New_York", dt.date(2026, 3, 8), 24 * DAY - HOUR),
    ],
)
async def test_credits_change_exactly_at_each_tiers_edge(name, zone, since, seconds, line):
    month = Period.parse(name, zone)
    start = month.end - 5 * DAY
    for edge in TIERS:
        for milliseconds in (-1, 0, 1):
            down = (1 - Fraction(edge)) * seconds + Fraction(milliseconds, 1000)
            uptime = 1 - down / seconds
            credit = max((percent for below, percent in TIERS.items() if uptime < Fraction(below)), default=0)

            # The tenant makes no request after its outage, so its run of failures stays open for a week.
            now = month.end + 7 * DAY
            (row,) = await rows_of(month, (start, float(start + down)), line=line, since=since, now=now)
            (shown,) = row.lines
            assert (shown.credit_percent, shown.uptime_verdict) == (credit, "missed" if credit else "met")
            assert shown.uptime == pytest.approx(float(uptime), abs=1e-12)
            assert shown.time_left_seconds == float(Fraction(5, 10_000) * seconds - down)
            assert not needs_review(row)


async def test_only_downtime_between_the_first_day_and_the_months_end_counts():
    began = APRIL.start + 15 * DAY
    (row,) = await rows_of(
        APRIL, (began - DAY, began + 100), (APRIL.end - 20, APRIL.end + HOUR), since=dt.date(2026, 4, 16)
    )
    assert row.lines[0].downtime_seconds == 120


async def test_a_customer_who_begins_later_is_not_listed():
    assert await rows_of(APRIL, since=dt.date(2026, 5, 1)) == []


@pytest.mark.parametrize(("seconds", "verdict", "credit"), [(1000, "not_enough_watched", 0), (HOUR, "missed", 10)])
async def test_with_too_little_watched_nothing_is_met_and_a_credit_is_a_minimum(seconds, verdict, credit):
    (row,) = await rows_of(APRIL, (APRIL.end - seconds, APRIL.end), watched_from=APRIL.end - DAY)
    (line,) = row.lines
    assert (line.uptime_verdict, line.credit_percent, line.credit_is_minimum) == (verdict, credit, True)
    assert needs_review(row)


async def test_the_running_month_has_the_whole_months_allowance():
    (row,) = await rows_of(APRIL, (APRIL.start, APRIL.start + 360), now=APRIL.start + HOUR)
    (line,) = row.lines
    assert (line.time_left_seconds, line.credit_percent, line.credit_is_minimum) == (1296 - 360, 0, True)


async def test_a_misspelt_tenant_has_no_uptime_and_needs_a_review():
    (row,) = await rows_of(APRIL, line="api/amce")
    assert row.lines[0].uptime is None
    assert needs_review(row)
