"""Say which alerts of an incident each destination should know of now: by route, fallback or escalation (pure).

An alert reaches a destination in one of three ways, which a ``Routing`` records: a configured *route* names the
destination; the destination is the *fallback* of another that has not accepted the page; or an escalation names it.
"""

from collections.abc import Callable, Collection, Iterable, Sequence

from cfa.config.destinations import NotifiedSeverity
from cfa.delivery.planning.comparison import BY_ROUTE, Owed, Routing
from cfa.delivery.planning.routes import Routes, concerns
from cfa.delivery.planning.tracked import Routings, TrackedIncident
from cfa.incidents.alert_status import WHOLE_INCIDENT, AlertStatus
from cfa.incidents.incident import Incident
from cfa.incidents.notification import LOG, Notification, Reported
from cfa.incidents.source import DetectorKind
from fivenines_core.model.fault_barrier import FaultBarrier
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.resources import owner_of
from fivenines_core.wire.incident import LEARNED_LATE, AffectedService

type MayEscalate = Callable[[TrackedIncident, str, float], bool]
"""A function that says whether a service's escalation, which was due at the given time, may go out now."""


def what_is_owed(incident: Incident, alert: AlertStatus, routing: Routing | None) -> Owed:
    """Return the kind of message that a destination is owed for an alert.

    ``routing`` is the way by which the alert reaches the destination, or None if it does not reach it.
    """
    if routing is None or alert.muted_by or alert.phase == "pending":
        return Owed.NOTHING
    if alert.phase == "ended":
        return Owed.CLOSED_TICKET if _was_missed(incident, routing) else Owed.NOTHING
    if incident.severity == "ticket":
        is_each_report_news = incident.internal_problem and incident.internal_problem.notifies_each_report
        has_updates = is_each_report_news or incident.is_about_standing_errors or incident.is_about_slow_service
        return Owed.TICKET_FOR_EACH_CHANGE if has_updates else Owed.TICKET
    if alert.has_paged:
        return Owed.PAGE
    # The service fails again soon after a recovery (a "return"), and has not yet failed for long enough to page.
    if alert.returns:
        return Owed.UPDATE_FOR_RETURN
    return Owed.NOTHING


def _was_missed(incident: Incident, routing: Routing) -> bool:
    """Return whether an outage that is over would have paged this destination, had there been time."""
    # ``LEARNED_LATE`` marks an outage that was over before its probe results arrived. It is announced while the latest
    # event is its closing or muting, and not again at a later event, such as somebody adding a note.
    if incident.reason == LEARNED_LATE and incident.timeline[-1].event in ("closed", "muted"):
        return True
    # If a destination has still not accepted the page, its fallback is told of the outage, unless the incident was
    # retracted as a false alarm.
    return routing.origin == "fallback" and not incident.is_retracted


# --- Routes ---


def routed_alerts(
    tracked: TrackedIncident, routes: Routes, broken: Collection[str], inventory: Inventory, faults: FaultBarrier
) -> Routings:
    """Return the destinations of an incident's alerts by the routes. ``broken`` names those that accept no pages."""
    routed: Routings = {}
    if tracked.incident.severity == "watch":  # the lowest severity, of which nobody is notified
        return routed
    for service, alert in tracked.alerts.items():
        # Such an alert is not muted, but reaches no destination. So its page never stands for another service's.
        if _notifies_nobody(tracked.incident, alert, inventory):
            continue
        destinations = _destinations_of(
            tracked.incident, tracked.affected_services.get(service), routes, broken, faults
        )
        # A service that was removed from the configuration has no routes any more, and a page without a route goes to
        # everybody. The end of its alert should go only to the destinations that were told of the alert.
        if _is_removed(tracked.incident, service, inventory):
            informed = [name for name, record in tracked.records.items() if service in record.told]
            if informed:
                destinations = [name for name in destinations if name in informed]
        for name in destinations:
            routed.setdefault(name, {})[service] = BY_ROUTE
    return routed


def _notifies_nobody(incident: Incident, alert: AlertStatus, inventory: Inventory) -> bool:
    """Return whether an alert is only about services with ``notify: none``."""
    if alert.service != WHOLE_INCIDENT:
        return not inventory.notifies(alert.service)
    if incident.finding == "monitoring_blind" and incident.internal_problem is None:
        # The checks that cannot be run are listed as examples. If no canary reports at all, there are none.
        checks = {example.check for example in incident.examples}
        of_such_services = {
            check for service in inventory.services.values() if not service.notifies for check in service.checks
        }
        return bool(checks) and checks <= of_such_services
    # A scope names at most one service, although the incident may concern several. "" stands for fivenines itself.
    services = {
        incident.scope.service or owner_of(incident.scope.resource),
        *map(owner_of, incident.blast_radius.resources),
    }
    return not any(map(inventory.notifies, services))


def _is_removed(incident: Incident, service: str, inventory: Inventory) -> bool:
    # An incident about a scheduled job lists exactly one service, the job.
    if incident.source is DetectorKind.JOB:
        service = incident.services[0]
    # A configuration may list no services at all. A missing name then does not mean a removal.
    if service == WHOLE_INCIDENT or not inventory.services:
        return False
    return service not in inventory.services


def _destinations_of(
    incident: Incident, affected: AffectedService | None, routes: Routes, broken: Collection[str], faults: FaultBarrier
) -> list[str]:
    """Return an alert's destinations. If routing raises, return every destination that accepts the severity."""
    severity: NotifiedSeverity = "page" if incident.severity == "page" else "ticket"
    try:
        destinations = list(routes.destinations_for(incident, severity, affected, broken))
        # An outage that was over before its results arrived is only a ticket, but the destinations that it would have
        # paged get that ticket too.
        if incident.reason == LEARNED_LATE:
            destinations += routes.destinations_for(incident, "page", affected)
    except Exception as error:  # noqa: BLE001 -- the barrier reports it
        faults.handle(f"incident {incident.id}", error)
        return [routes.aliases[name] for name in routes.accepting(severity)]
    return destinations


# --- Fallbacks and escalations ---


def current_routings(
    tracked: TrackedIncident, routes: Routes, overdue: Sequence[Notification], may_escalate: MayEscalate, now: float
) -> Routings:
    """Return the alerts that each destination is owed now, by routes, fallbacks and escalations together.

    ``overdue`` holds the messages that their destination has failed to accept in time, so that its fallback is due. If
    an alert reaches a destination in several ways, a route counts before a fallback, and a fallback before an
    escalation.
    """
    routings = {destination: dict(services) for destination, services in tracked.routed.items()}
    for notification in overdue:
        _add_fallback(routings, tracked, routes, notification)
    # Problems of the monitoring and test pages do not wake the next person in line.
    if tracked.incident.category not in ("monitoring", "fire_drill"):
        _add_escalations(routings, tracked, routes, may_escalate, now)
    return routings


def _add_fallback(routings: Routings, tracked: TrackedIncident, routes: Routes, overdue: Notification) -> None:
    """Add the alerts of an overdue message to those that its destination's fallback is owed."""
    # Several names may deliver to the same place. ``aliases`` maps each to the one name under which it is notified.
    failing = routes.aliases[overdue.destination]
    settings_of_failing = routes.fallbacks[failing]
    # ``fallbacks`` holds only settings that name a fallback, so ``or failing`` merely rules out None for the type.
    fallback = routes.aliases[settings_of_failing.fallback or failing]
    services = list(overdue.announces)
    # If the stuck message is a page ("trigger"), a service that fails later may be counted under it instead of getting
    # a page of its own. The fallback is then owed every alert that is open at the failing destination.
    if overdue.notify == "trigger" and failing in tracked.records:
        services += [told.service for told in tracked.records[failing].open]
    _add(routings, fallback, services, Routing("fallback", failing_destination=failing))


def _add_escalations(
    routings: Routings, tracked: TrackedIncident, routes: Routes, may_escalate: MayEscalate, now: float
) -> None:
    incident = tracked.incident
    for escalation in routes.escalations:
        for told in _unacknowledged_pages(tracked, paged_by=now - escalation.after_seconds):
            service = told.service
            if not concerns(escalation, incident, tracked.affected_services.get(service)):
                continue
            if not may_escalate(tracked, service, told.at + escalation.after_seconds):
                continue
            for name in escalation.to:
                _add(routings, routes.aliases[name], [service], Routing("escalation", escalation.after_seconds))


def _unacknowledged_pages(tracked: TrackedIncident, paged_by: float) -> list[Reported]:
    """Return the reported alerts whose latest page was planned at or before ``paged_by``, and is not acknowledged."""
    # The log destination gets every page, but wakes nobody. The wait for an escalation therefore counts from the log's
    # page only if no other destination was told of the incident.
    records = [record for name, record in tracked.records.items() if name != LOG]
    if not records:
        records = list(tracked.records.values())
    pages = []
    for record in records:
        for told in record.open:
            alert = tracked.alerts.get(told.service)
            if alert is None:
                continue
            # ``told`` is the alert as last reported to this destination. Both count the alert's pages, so equal counts
            # mean that it has not paged again since.
            is_latest_page = told.stage == "page" and told.pages == alert.pages
            if is_latest_page and told.at <= paged_by and not alert.is_acknowledged:
                pages.append(told)
    return pages


def _add(routings: Routings, destination: str, services: Iterable[str], routing: Routing) -> None:
    owed = routings.setdefault(destination, {})
    for service in services:
        owed.setdefault(service, routing)
