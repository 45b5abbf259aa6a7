"""A made-up month of three services, and its report."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from msgspec import structs

from cfa.config.slow import SlowObjective
from cfa.incidents.incident import Incident
from cfa.reports.generating.build import ReportTerms
from cfa.reports.model.period import Period
from cfa.reports.model.report import Report, ReportedIncident
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.excuses import Excuse
from cfa.uptime.record import RecordedOutage, WatchedTime
from fivenines_core.model.inventory import Inventory, MonitoredCheck, MonitoredService
from fivenines_core.model.spans import Span, Stretch
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.incident import AffectedService, FailureExample, IncidentEvidence, TimelineEntry
from fivenines_core.wire.series import Series
from tests.cfa.reports.from_rows import build_report
from tests.collector.samples import make_series

WEEK = Period.parse("2026-W50", "Europe/Berlin")
OBJECTIVES = {"shop": 0.999, "payments": 0.9995, "search": 0.995}


def at(day: int, hour: int, minute: int = 0) -> int:
    """Day 0 is the week's Monday."""
    return WEEK.start + day * 86400 + hour * 3600 + minute * 60


FAILURES = {
    "shop": {
        at(-19, 3): 150,
        at(-5, 9): 280,
        at(1, 14, 40): 100,
        at(1, 14, 45): 100,
        at(1, 14, 50): 40,
        at(3, 8, 40): 24,
    },
    "payments": {at(-9, 11): 60, at(4, 18): 300, at(4, 18, 5): 210},
    "search": {at(2, 4): 1},
}


def rows(service: str) -> Iterator[IntervalRow]:
    """A check a second; Thursday morning is slow, and the canary is off for a while on Saturday."""
    series = Series(
        source=Source.CANARY,
        host="canary",
        zone="local",
        operation=OperationClass.CHECK,
        resource=service,
        check=service,
    )
    for start in range(at(-23, 0), WEEK.end, 300):
        if not at(5, 2) <= start < at(5, 2, 25):
            bad, slow = FAILURES[service].get(start, 0), 200 * (at(3, 8) <= start < at(3, 9))
            latency = (0, 0, 0, 0, 0, 0, 300 - bad - slow, 0, 0, 0, slow, 0, 0)
            counts = {Outcome.SUCCESS: 300 - bad, Outcome.SERVER_FAULT: bad}
            yield IntervalRow(series=series, start=start, version=1, counts=counts, latency=latency)


def table_rows(service: str) -> Iterator[IntervalRow]:
    """The same counts as probes of the service's DynamoDB table, which has no uptime."""
    series = make_series(resource=f"{service}/orders")
    return (structs.replace(row, series=series) for row in rows(service))


def outage(
    began: int, seconds: int, failures: int, note: str, status: int = 500, *, asked: str = "GET /health", **scope: str
) -> Incident:
    """A page that was acknowledged within a few minutes if it lasted, and closed 40 s after its last failure."""
    service, paged_at = scope["service"], began + 2.4 * seconds / failures
    events = {"paged": paged_at, "acknowledged": began + seconds / 4, "noted": began + seconds / 2}
    timeline = [TimelineEntry(at=time, event=event, severity="page", reason=event) for event, time in events.items()]
    burned = failures / ((1 - OBJECTIVES.get(service, 0.999)) * 30 * 86400)
    method, path = asked.split()
    example = FailureExample(
        at=began,
        host="canary",
        reason="unexpected_status",
        check=service,
        operation="check",
        status=status,
        asked=f"{method} https://{service}.example{path}",
    )
    own = AffectedService(
        service=service,
        state="recovered",
        scope=scope,
        checks=(service,),
        summary=f"HTTP {status} on {asked}",
        since=began,
        until=began + seconds,
        budget_burned=burned,
        reason=example.reason,
        status=status,
    )
    return Incident(
        id=f"i-{began}",
        state="closed",
        severity="page",
        scope=scope,
        operations=("check",),
        side="client",
        opened_at=began + 2,
        first_failure_at=began,
        paged_at=paged_at,
        closed_at=began + seconds + 40,
        closed_reason="recovered",
        reason="failing",
        summary="",
        evidence=IncidentEvidence(failures=failures, attempts=seconds, budget_burned=burned),
        reasons={example.reason: failures},
        examples=(example,),
        affected=(own,),
        timeline=(*timeline[:2], replace(timeline[2], by="on-call", note=note)),
    )


INCIDENTS = (
    outage(at(-19, 3), 150, 150, "", service="shop"),
    outage(at(-5, 9), 280, 280, "", service="shop"),
    outage(at(1, 14, 40), 720, 240, "The database's disk was full.", asked="POST /orders", service="shop", zone="az1"),
    outage(at(3, 8, 40), 40, 24, "Release 2.14.0, rolled back.", 503, service="shop"),
    outage(at(4, 18), 510, 510, "The provider's gateway was down.", 502, service="payments"),
)


def record_of(
    services: Sequence[str], incidents: Sequence[Incident], watched: list[Span], windows: Sequence[Excuse] = ()
) -> UptimeRecord:
    """What an engine would have recorded of these incidents."""
    record = UptimeRecord(watched=WatchedTime(watched, dict.fromkeys(services, watched)), windows=windows)
    return record.with_outages(
        RecordedOutage(
            id=one.id,
            service=each.service,
            started_at=each.since,
            stretches=(Stretch(each.since, each.until, one.evidence.failures / one.evidence.attempts),),
            incident=one.id,
            summary=each.summary,
            scope=each.scope,
            is_blip=one.closed_reason == "blip",
        )
        for one in incidents
        for each in one.affected
        if each.since and each.until
    )


def sample(*services: str, of_tables: bool = False) -> Report:
    """The report of these services."""
    check = MonitoredCheck(id="check", interval_seconds=1, timeout_seconds=1)
    inventory = Inventory(
        {
            name: MonitoredService(
                name=name,
                objective=OBJECTIVES[name],
                checks={} if of_tables else {name: check},
                page_after_seconds=2,
                probes_per_second=1,
            )
            for name in services
        }
    )
    terms = ReportTerms(
        region="local",
        objective=0.9999,
        resources=OBJECTIVES,
        slow={"shop": SlowObjective(limit_ms=500)},
        inventory=inventory,
    )
    incidents = [ReportedIncident.of(one, inventory) for one in INCIDENTS if one.scope["service"] in services]
    record = record_of(services, INCIDENTS, [(at(-23, 0), at(5, 2)), (at(5, 2, 25), at(7, 8))])
    return build_report(
        terms,
        WEEK,
        [row for name in services for row in (table_rows if of_tables else rows)(name)],
        (),
        incidents,
        now=at(7, 8),
        record=record,
    )
