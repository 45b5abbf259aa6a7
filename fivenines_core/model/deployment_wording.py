"""Word a deployment for messages, the console and reports. It is stated as a fact, and never as the cause (pure)."""

from fivenines_core.model.formatting import duration
from fivenines_core.wire.deployment import Deployment
from fivenines_core.wire.incident import IncidentRecord


def source_text(deployment: Deployment) -> str:
    """Return ``recorded by ci`` or ``seen by its checks``."""
    return f"recorded by {deployment.by}" if deployment.by else f"seen by its {deployment.source}"


def relative_time(deployment: Deployment, began_at: float, problem: str) -> str:
    """Return a phrase such as ``15 s before the outage began``."""
    seconds = round(began_at - deployment.at)
    if seconds == 0:
        return f"as the {problem} began"
    return f"{duration(abs(seconds))} {'before' if seconds > 0 else 'after'} the {problem} began"


def time_in_incident(deployment: Deployment, incident: IncidentRecord) -> str:
    """Say how a deployment's time relates to the start of its own service's problem in an incident."""
    own_starts = [each.since for each in incident.affected if each.service == deployment.service and each.since]
    # A lone service's problem is the whole incident, which may have begun with slow responses before it failed.
    began_at = own_starts[0] if own_starts and len(incident.affected) > 1 else incident.first_failure_at
    return relative_time(deployment, began_at, "problem")
