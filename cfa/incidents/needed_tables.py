"""Decide whether an incident about database tables explains the failure of a service that needs them (pure).

Such an incident is often about a part, such as one zone or endpoint, whose loss a client survives by retrying. So it
explains only a failure that began with it, or a later one that is not much worse than its own.
"""

from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.counter_inputs import MAX_RATIO_FACTOR
from cfa.incidents.incident import Incident
from cfa.incidents.source import Source
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.subject import STORE, service_of
from fivenines_core.wire.incident import AffectedService

SAME_TIME_SECONDS = 10.0
"""Two failures begin together if they are this close, plus the time until the service's next probe or run."""
MAX_INTERVAL_SECONDS = 120.0
"""The most time that is allowed for that next probe or run."""
MAX_WAIT_SECONDS = 30.0
"""A page waits for that of the failing tables until at most this long after its own first failure."""


def owner_of_table(table: str, inventory: Inventory) -> str:
    """Return the name under which services need a table, or "" if they cannot need it."""
    if service := service_of(table):
        return service
    # Tables without a service go by the name "store", unless the user has given that name to a service of their own.
    return "" if STORE in inventory.services else STORE


def services_of(incident: Incident, alert: AlertStatus, inventory: Inventory) -> set[str]:
    """Return the services that fail in an alert. One about a zone or an endpoint has those of its tables."""
    if service := incident.service_of(alert):
        return {service}
    is_about_canaries = "observer" in incident.scope or "observer_zone" in incident.scope
    if incident.category != "availability" or is_about_canaries:
        return set()
    owners = {owner_of_table(table, inventory) for table in incident.blast_radius.tables}
    if incident.source is Source.COUNTERS:
        # The failures of one route do not stand for the service that it belongs to.
        return owners & {STORE}
    return owners


def can_explain(cause: Incident, incident: Incident, part: AffectedService | None, inventory: Inventory) -> bool:
    """Return whether the incident of a needed service, the ``cause``, fits the failure of an alert."""
    is_of_whole_service = "service" in cause.scope
    if cause.source in (Source.CHECKS, Source.JOB):
        return True
    if cause.source is Source.COUNTERS and is_of_whole_service:
        return True

    seconds_later = incident.failing_since(part) - cause.first_failure_at
    if seconds_later < -SAME_TIME_SECONDS:
        return False
    if seconds_later <= SAME_TIME_SECONDS + _probe_interval(part, inventory):
        return True

    # The service survived the start of the cause. Only probes say how much of the store fails, to compare with.
    if cause.source is Source.COUNTERS:
        return False
    own_ratio = part.failures / part.attempts if part and part.attempts else 1.0
    share_of_store = 1.0 if is_of_whole_service else cause.blast_radius.share_of_operations
    return own_ratio < MAX_RATIO_FACTOR * cause.evidence.share * share_of_store


def _probe_interval(part: AffectedService | None, inventory: Inventory) -> float:
    """Return the shortest interval of a service's failing checks, but at most ``MAX_INTERVAL_SECONDS``."""
    intervals = [MAX_INTERVAL_SECONDS]
    if part and part.service in inventory.services:
        checks = inventory.services[part.service].checks.values()
        intervals += [check.interval_seconds for check in checks if check.id in part.checks]
    return min(intervals)
