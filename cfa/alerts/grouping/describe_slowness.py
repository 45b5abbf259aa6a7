"""Build the details of an incident about one service's slow responses (pure)."""

from dataclasses import replace

from cfa.alerts.model.affected import affected_service
from cfa.alerts.model.alert import Alert
from cfa.detectors.slow.report import SlowReport
from cfa.incidents.lifecycle import IncidentDetails
from cfa.incidents.source import DetectorKind
from cfa.statistics.objective import jeffreys_interval
from fivenines_core.model.formatting import failed_percent, join_names, time_of_day
from fivenines_core.wire.incident import BlastRadius, IncidentEvidence, Side
from fivenines_core.wire.marks import NEVER


def slow_details(alert: Alert, report: SlowReport) -> IncidentDetails:
    """Return the details. Their ``failures`` are the slow responses, and their ``attempts`` all successful ones."""
    counts = report.finding.counts
    low, high = jeffreys_interval(counts.slow, counts.total)
    summary = f"{failed_percent(counts.share)} of responses take over {report.limit_ms:,g} ms"
    affected = replace(
        affected_service(alert),
        summary=summary,
        reason="slow",
        failures=counts.slow,
        attempts=counts.total,
        down_since=NEVER,
    )
    side: Side = "client"
    if "servers" in report.sources:
        side = "both" if len(report.sources) > 1 else "server"
    return IncidentDetails(
        source=DetectorKind.CHECKS,
        category="latency",
        finding="slow",
        slow_ms=report.limit_ms,
        scope=alert.scope,
        operations=("read",),
        side=side,
        first_failure_at=alert.started_at,
        summary=f"{alert.service}: {summary} since {time_of_day(counts.since)}; {counts.slow:,} of {counts.total:,}; "
        f"slow for its {join_names(report.sources)}",
        evidence=IncidentEvidence(
            failures=counts.slow, attempts=counts.total, share=counts.share, share_low=low, share_high=high
        ),
        examples=report.where.examples,
        blast_radius=BlastRadius(operations=("check",), resources=(alert.service,)),
        services=(alert.service,),
        affected=(affected,),
        # An outage that has had the incident has left these.
        reasons={},
        checks=(),
        faults=(),
    )
