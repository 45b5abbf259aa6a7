"""Open a ticket when no canary reports any more (pure).

This is a problem of the monitoring, not an outage, so it never pages. The ticket opens when all canaries or the
collector go silent, and closes when a canary reports again. Its times derive from the last canary report rather than
from when the silence was noticed, so a replay gives the same incident.
"""

from cfa.config.policy import BLIND_SECONDS
from cfa.incidents.lifecycle import AlarmSignal, Detection, IncidentDetails
from cfa.incidents.source import Source
from fivenines_core.model.formatting import time_of_day
from fivenines_core.wire.incident import ServerAssessment

KEY, REASON, OVER = "monitoring", "no_canary_heard", "canaries_heard_again"
TIMER_GRACE_SECONDS = 5.0
"""The extra wait when a timer rather than a feed entry triggers the check, so that in-flight results arrive first."""


def detect_silence(region: str, at: float, canary_at: float, servers: ServerAssessment) -> Detection:
    """Return a ticket if the last canary report (``canary_at``) is too old, or else a clear signal.

    ``servers`` is the servers' status since that report.
    """
    if at - canary_at <= BLIND_SECONDS:
        return Detection(AlarmSignal.CLEAR, OVER, at, key=KEY)
    since = time_of_day(canary_at)
    details = IncidentDetails(
        source=Source.RULE,
        scope={"region": region},
        category="monitoring",
        finding="monitoring_blind",
        operations=(),
        side="client",
        first_failure_at=canary_at,
        summary=f"region {region}: monitoring down: no canary has reported since {since} UTC; "
        f"servers {servers.verdict}{': ' + servers.detail if servers.detail else ''}",
        servers=servers,
    )
    return Detection(AlarmSignal.TICKET, REASON, canary_at + BLIND_SECONDS, details, KEY)
