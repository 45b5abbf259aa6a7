"""Decide whether an incident about database tables explains the failure of a service that needs them (pure).

Such an incident is often about a part, such as one zone or endpoint, whose loss a client survives by retrying. So it
explains only a failure that began with it, or a later one that is not much worse than its own.
"""

from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.counter_inputs import MAX_RATIO_FACTOR
from cfa.incidents.incident import Incident
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.subject import STORE, service_of
from fivenines_core.wire.incident import AffectedService

SAME_TIME_SECONDS, MAX_INTERVAL_SECONDS = 10.0, 120.0
"""Two failures begin together if they are this close, plus the time until the service's next probe or run."""
MAX_WAIT_SECONDS = 30.0
"""A page waits for that of the failing tables until at most this long after its own first failure."""


def owner_of_table(table: str, inventory: Inventory) -> str:
    """Return the name under which services need a table, or "" if the user has given that name to another service."""
    return service_of(table) or ("" if STORE in inventory.services else STORE)


def services_of(incident: Incident, alert: AlertStatus, inventory: Inventory) -> set[str]:
    """Return the services that fail in an alert. One about a zone or an endpoint has those of its tables."""
    if service := incident.service_of(alert):
        return {service}
    if incident.category != "availability" or {"observer", "observer_zone"} & incident.scope.keys():
        return set()
    owners = {owner_of_table(table, inventory) for table in incident.blast_radius.tables}
    return owners if incident.reasons else owners & {STORE}  # the counters of one route do not stand for its service


def failing_since(incident: Incident, part: AffectedService | None) -> float:
    """Return the start of an alert's latest failure."""
    latest = incident.returns_of(part) or part or incident.job
    return (latest.since if latest else None) or incident.first_failure_at


def can_explain(cause: Incident, incident: Incident, part: AffectedService | None, inventory: Inventory) -> bool:
    """Return whether a needed service's incident fits an alert. One about its checks, job or own counters always does."""
    is_probed, is_whole = bool(cause.reasons), "service" in cause.scope
    if cause.affected or (is_whole and not is_probed):
        return True
    checks = inventory.services[part.service].checks.values() if part and part.service in inventory.services else ()
    interval = min(
        [MAX_INTERVAL_SECONDS, *(check.interval_seconds for check in checks if part and check.id in part.checks)]
    )
    delay = failing_since(incident, part) - cause.first_failure_at
    if delay <= SAME_TIME_SECONDS + interval:
        return delay >= -SAME_TIME_SECONDS
    own_ratio = part.failures / part.attempts if part and part.attempts else 1.0
    extent = 1.0 if is_whole else cause.blast_radius.share_of_operations
    return is_probed and own_ratio < MAX_RATIO_FACTOR * cause.evidence.share * extent
