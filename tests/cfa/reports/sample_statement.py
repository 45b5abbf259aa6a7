"""Acme's report for the sample month, under a contract that uses fivenines' own figure."""

from cfa.reports.generating.compute import compute_report
from cfa.reports.model.audience import Audience
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.record import RecordedOutage, WatchedTime
from fivenines.config import parse
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.exclusion import IncidentExclusion
from tests.cfa.migrations.old_outages import with_migrated
from tests.cfa.reports import sample_tenants as sample
from tests.cfa.reports.sample_tenants import DAY, MONTH
from tests.cfa.sample_company import Ledger
from tests.cfa.uptime import quiet_weeks

CONTRACT = """
supplier: {name: Northwind Cloud}
slas:
  standard: {target: 99.9 %, credits: {99.9 %: 10 %, 99.125 %: 25 %}}
customers:
  acme: {title: Acme Inc., sla: standard, services: [api/acme, shop], since: SINCE}
"""
ACME = Audience(services=("api/acme",), public=True)
LOGO = '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 40 40"><circle cx="20" cy="20" r="20" fill="teal"/></svg>'
EXCLUSION = IncidentExclusion(
    incident=sample.SHARED.id,
    service="api/acme",
    at=MONTH.end,
    by="marker-author",
    reason="marker-reason",
    public_reason="Your <b>firewall</b> blocked us.",
)


def down(seconds, day=24):
    start = MONTH.start + day * DAY
    return RecordedOutage(
        id=str(day), service="api", started_at=start, stretches=(Stretch(start, start + seconds, 1.0),)
    )


async def report_of(
    *outages, audience=ACME, unwatched_days=0, since="2026-01-01", rows=sample.ROWS[:3], readings=(), **recorded
):
    config = parse(sample.SETTINGS + CONTRACT.replace("SINCE", since), "fivenines.yaml").cfa
    now = MONTH.end + 3600
    spans = [(MONTH.start + unwatched_days * DAY, now)]
    watched = WatchedTime(spans, {"api": spans, "shop": spans}, {"api": spans})
    # The sample has requests on only a few days, and the others would be gaps.
    idle = [quiet_weeks.recorded("api", MONTH.start, MONTH.end, "idle")]
    recorded_times = [*idle, *recorded.pop("recorded_times", ())]
    record = with_migrated(UptimeRecord(watched=watched, recorded_times=recorded_times, **recorded), outages)
    incidents = [sample.SHARED, sample.OF_CHECKS]
    return await compute_report(config, MONTH, Ledger(rows, readings), incidents, now, record=record, audience=audience)
