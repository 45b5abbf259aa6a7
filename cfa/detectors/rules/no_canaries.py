"""Open a ticket when no canary reports any more (pure).

This is a problem of the monitoring, not an outage, so it never pages. The ticket opens when all canaries or the
collector go silent, and closes when a canary reports again. Its times derive from the last canary report rather than
from when the silence was noticed, so a replay gives the same incident.
"""

from cfa.config.policy import BLIND_SECONDS
from cfa.incidents.lifecycle import AlarmSignal, Detection, IncidentDetails
from cfa.incidents.open_incidents import OpenIncidents
from cfa.incidents.source import DetectorKind
from fivenines_core.model.formatting import time_of_day
from fivenines_core.model.spans import Span
from fivenines_core.wire.incident import RecoveryEvidence, ServerAssessment
from fivenines_core.wire.scope import Scope

KEY, REASON, OVER = "monitoring", "no_canary_heard", "canaries_heard_again"
REPEATED = "monitoring_keeps_stopping"
"""The key and the reason of the one ticket for all the gaps of a process that keeps restarting."""
STEADY_SECONDS = 600.0
TIMER_GRACE_SECONDS = 5.0
"""The extra wait when a timer rather than a feed entry triggers the check, so that in-flight results arrive first."""
COLLECTOR_LEAD_SECONDS = 5.0
"""The collector starts before the engine, so the first entries of a run may be this much older than its start."""


def awaits_first_report(at: float, started_at: float) -> bool:
    """Return whether it is too soon after the engine's start to call the canaries silent.

    They start last, and scraped counters may arrive long before their first report. They could not report while
    fivenines was off, so they get as long from the start as they otherwise get from their last report.
    """
    return started_at - COLLECTOR_LEAD_SECONDS < at < started_at + BLIND_SECONDS


def detect_silence(
    region: str, at: float, canary_at: float, servers: ServerAssessment, *, ends_now: bool = False
) -> Detection:
    """Return a ticket if the last canary report (``canary_at``) is too old, or else a clear signal.

    ``servers`` is the servers' status since that report. ``ends_now`` is true if a canary's report is just arriving, as
    after a restart of fivenines. The ticket then tells of a gap that is over.
    """
    if at - canary_at <= BLIND_SECONDS:
        return Detection(AlarmSignal.CLEAR, OVER, at, key=KEY)
    since = time_of_day(canary_at)
    of_servers = f"servers {servers.verdict}{': ' + servers.detail if servers.detail else ''}"
    details = _details(region, canary_at, f"monitoring down: no canary has reported since {since} UTC; {of_servers}")
    details["servers"] = servers
    if ends_now:
        details["recovery"] = RecoveryEvidence(last_failure_at=at, quiet_seconds=0.0, successes=0)
    return Detection(AlarmSignal.TICKET, REASON, canary_at + BLIND_SECONDS, details, KEY)


def detect_repeated_gap(region: str, gap: Span, previous_end: float, tickets: OpenIncidents) -> Detection | None:
    """Open or extend the ticket about repeated gaps, if the gap that ends now is short and soon after another."""
    since, until = gap
    if KEY in tickets.open or until - since > STEADY_SECONDS or since - previous_end >= STEADY_SECONDS:
        return None
    ticket = tickets.open.get(REPEATED)
    details = _details(region, ticket.first_failure_at if ticket else since, "monitoring keeps stopping")
    details["recovery"] = RecoveryEvidence.reported_end(until, quiet_seconds=0.0)
    return Detection(AlarmSignal.NEWS if ticket else AlarmSignal.TICKET, REPEATED, until, details, REPEATED)


def detect_steadiness(at: float, gap_ended_at: float, tickets: OpenIncidents) -> Detection | None:
    """End the ticket about repeated gaps, if there has been none for ten minutes."""
    if REPEATED in tickets.open and at - gap_ended_at >= STEADY_SECONDS:
        return Detection(AlarmSignal.CLEAR, OVER, at, key=REPEATED)
    return None


def _details(region: str, since: float, problem: str) -> IncidentDetails:
    return IncidentDetails(
        source=DetectorKind.RULE,
        scope=Scope(region=region),
        category="monitoring",
        finding="monitoring_blind",
        operations=(),
        side="client",
        first_failure_at=since,
        summary=f"region {region}: {problem}",
    )
