"""Name the detectors that an incident can come from (pure)."""

from enum import StrEnum

from cfa.incidents.fleet_reasons import FLEET_REASONS
from fivenines_core.wire.incident import BUDGET_BURN, IncidentRecord

_RULE_REASONS = ("certificate_expires_soon", "replica_stale", BUDGET_BURN)
_ENGINE_SCOPE_KEYS = ("destination", "task", "fire_drill", "trouble")


class DetectorKind(StrEnum):
    """The kind of evidence that opened an incident."""

    CHECKS = "checks"
    """A service's checks or real traffic. Only such an incident lists its services one by one, in ``affected``."""
    JOB = "job"
    """The pings that a scheduled job, such as a nightly backup, sent or failed to send."""
    TABLE_PROBES = "table_probes"
    """The probes of DynamoDB tables by canaries, the processes that send test requests."""
    COUNTERS = "counters"
    """The failed or slow requests that servers and clients counted."""
    LOCATIONS = "locations"
    """The state of the canaries themselves, such as a location that has gone silent."""
    RULE = "rule"
    """A simple rule, such as a certificate that expires soon."""
    ENGINE = "engine"
    """A problem of the alarm engine itself, or a fire drill (a test page)."""
    NOT_RECORDED = ""
    """The value in an incident that is made from its public fields. :func:`infer_source` then replaces it."""


def infer_source(incident: IncidentRecord) -> DetectorKind:
    """Return the source of an incident from its public fields, which do not name it."""
    if incident.affected:
        return DetectorKind.CHECKS
    if incident.job:
        return DetectorKind.JOB
    if incident.category == "fire_drill":
        return DetectorKind.ENGINE
    if incident.category == "monitoring" and any(key in incident.scope for key in _ENGINE_SCOPE_KEYS):
        return DetectorKind.ENGINE
    if incident.reason in FLEET_REASONS:
        return DetectorKind.LOCATIONS
    if incident.category in ("monitoring", "durability") or incident.reason in _RULE_REASONS:
        return DetectorKind.RULE
    # A probe always knows why it failed. A counter only says how many requests did.
    return DetectorKind.TABLE_PROBES if incident.reasons else DetectorKind.COUNTERS
