"""Decide whether an incident about database tables explains the failure of a service that needs them (pure).

A service lists what it depends on under ``needs``. If an incident of a needed service explains its failure, the service
does not have to wake the same people again.

An incident about tables is often limited to one zone or endpoint, whose loss a client survives by retrying. So it
explains a service's failure only if both began together, or if the service began to fail later and its failure ratio is
not much higher than the tables'. For example, tables that have failed 5 % of requests since 12:00 do not explain a shop
that goes down completely at 12:30.

``affected`` holds the failing service's own times and counts, and is None if the incident is not about checks.
"""

from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.counter_inputs import MAX_RATIO_FACTOR
from cfa.incidents.incident import Incident
from cfa.incidents.source import DetectorKind
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.resources import STORE, service_of
from fivenines_core.wire.incident import AffectedService

SAME_TIME_SECONDS = 10.0
"""Two failures begin together if they are this close, plus the time until the service's next probe or run."""
SLOT_SECONDS = 10.0
"""Counters date a failure by the start of the time slot in which it was counted, which may be this much too early."""
MAX_INTERVAL_SECONDS = 120.0
"""The upper limit on the time that is added to ``SAME_TIME_SECONDS`` for the next probe or run."""
MAX_WAIT_SECONDS = {DetectorKind.TABLE_PROBES: 30.0, DetectorKind.COUNTERS: 45.0}
"""How long after its first failure a service may hold back its page, to see whether its failing tables page first.

It depends on who sees them fail: counters page only after 30 s, at their next tick. :mod:`cfa.incidents.needs` applies it.
"""


def owner_of_resource(resource: str, inventory: Inventory) -> str:
    """Return the name by which a ``needs`` list refers to a resource, or "" if there is no such name.

    A name such as ``shop/checkout`` is not a database table but a route, and belongs to the service ``shop``.
    """
    if service := service_of(resource):
        return service
    # Tables without a service go by the name "store", unless the user has given that name to a service of their own.
    return "" if STORE in inventory.services else STORE


def services_of(incident: Incident, alert: AlertStatus, inventory: Inventory) -> set[str]:
    """Return the services that fail in an alert.

    An alert that names no service, such as one about a zone, gives the services that own its failing tables.
    """
    if incident.is_about_burn_rate:  # the service may work now, so this must hold back no other service's page
        return set()
    if service := incident.service_of(alert):
        return {service}
    # A scope with an observer points at the canaries, the machines that send the probes, rather than at a service.
    is_about_canaries = "observer" in incident.scope or bool(incident.scope.location)
    if incident.category != "availability" or is_about_canaries:
        return set()
    owners = {owner_of_resource(resource, inventory) for resource in incident.blast_radius.resources}
    if incident.source is DetectorKind.COUNTERS:
        # Request counters also report routes. One failing route does not mean that its whole service fails, so only the
        # database tables count here.
        return owners & {STORE}
    return owners


def can_explain(cause: Incident, incident: Incident, affected: AffectedService | None, inventory: Inventory) -> bool:
    """Return whether ``cause``, a needed service's incident, explains the failure of ``affected`` in ``incident``."""
    # A failure is worse than what a page for slow responses has said.
    if cause.is_about_slow_service:
        return incident.is_about_slow_service
    is_of_whole_service = bool(cause.scope.service)
    # Failing checks, a failing job and a whole service's failing requests always explain it. The rest is about tables.
    if cause.source in (DetectorKind.CHECKS, DetectorKind.JOB):
        return True
    if cause.source is DetectorKind.COUNTERS and is_of_whole_service:
        return True

    seconds_later = incident.failing_since(affected) - cause.first_failure_at
    if seconds_later < -SAME_TIME_SECONDS:
        return False  # the service failed before the tables did
    if cause.source is DetectorKind.COUNTERS:
        seconds_later -= SLOT_SECONDS
    # A service without counts of its own is taken to fail completely.
    own_ratio = affected.failures / affected.attempts if affected and affected.attempts else 1.0
    began_together = seconds_later <= SAME_TIME_SECONDS + _seconds_to_first_failure(affected, own_ratio, inventory)
    if began_together:
        return True

    # The service began to fail well after the cause, so the two failure ratios are compared. That needs the fraction of
    # all the database's requests that fail, which is known from probes but not from request counters.
    if cause.source is DetectorKind.COUNTERS:
        return False
    # For example, if half of the requests fail in a zone that gets a third of them, a sixth of all requests fail. The
    # service's own ratio may be higher by ``MAX_RATIO_FACTOR``, because traffic is not spread evenly.
    failure_ratio_in_scope = cause.evidence.share
    share_of_requests_in_scope = 1.0 if is_of_whole_service else cause.blast_radius.share_of_operations
    return own_ratio < MAX_RATIO_FACTOR * failure_ratio_in_scope * share_of_requests_in_scope


def _seconds_to_first_failure(affected: AffectedService | None, failure_ratio: float, inventory: Inventory) -> float:
    """Return how long a fault takes to show in a service. If one probe in ten fails, that is ten intervals."""
    interval = _probe_interval(affected, inventory)
    return min(interval / failure_ratio, MAX_INTERVAL_SECONDS) if failure_ratio else interval


def _probe_interval(affected: AffectedService | None, inventory: Inventory) -> float:
    """Return the shortest interval of a service's failing checks, but at most ``MAX_INTERVAL_SECONDS``."""
    intervals = [MAX_INTERVAL_SECONDS]
    if affected and affected.service in inventory.services:
        checks = inventory.services[affected.service].checks.values()
        intervals += [check.interval_seconds for check in checks if check.id in affected.checks]
    return min(intervals)
