"""Choose the services that a message shows: the destination's own, and the cause that they share (pure).

``steps`` says, by service, what this message does for the destination: ``step.kind`` is set if there is news of the
service, and ``step.told`` is what the destination knows of its alert afterwards (None if it has never heard of it). A
message of the kind ``trigger`` is a page.

``context.tracked`` holds the incident that the message is about, with its alerts and its ``affected_services``,
which describe how each service fails.
"""

from dataclasses import replace

from cfa.delivery.planning.comparison import Steps, services_still_open
from cfa.delivery.planning.tracked import PlanningContext
from cfa.incidents.alert_status import WHOLE_INCIDENT, AlertStatus, last_acknowledged
from cfa.incidents.incident import CENTRE_CUT_OFF, Incident
from cfa.incidents.lifecycle import close_incident, with_leads_of
from cfa.incidents.needed_tables import services_of
from cfa.incidents.notification import REMINDER, NotificationKind
from cfa.messages.narrowing import narrowed


def shown_incident(context: PlanningContext, incident: Incident, steps: Steps, kind: NotificationKind) -> Incident:
    """Return the ``incident`` as the destination should see it in a message of this ``kind``."""
    incident = with_leads_of(incident, own_services=steps.keys())
    # A service that recovered earlier in this incident may now be down in another incident. It is left out, so that
    # this message does not call it healthy.
    failing_elsewhere = _failing_in_other_incidents(context)
    steps = {
        service: step
        for service, step in steps.items()
        if step.kind or step.stays_open or service not in failing_elsewhere
    }
    if services_still_open(steps):
        incident = replace(incident, related=_still_failing(context, incident.related))
        return _shown_while_open(context, incident, steps, kind)
    return _shown_at_end(context, incident, steps)


def _failing_in_other_incidents(context: PlanningContext) -> set[str]:
    services = set()
    for other in context.all_incidents.values():
        if other is not context.tracked and other.incident.severity == "page":
            services |= {service for service, alert in other.alerts.items() if alert.phase != "ended"}
    return services - {WHOLE_INCIDENT}


def _still_failing(context: PlanningContext, related: tuple[str, ...]) -> tuple[str, ...]:
    """Return the ``related`` services that fail now. The list was made when the incident opened."""
    if not related:
        return ()
    failing = set()
    for other in context.all_incidents.values():
        for alert in other.alerts.values():
            if alert.phase == "firing" and context.is_failing(other.incident, alert.service):
                failing |= services_of(other.incident, alert, context.inventory)
    return tuple(service for service in related if service in failing)


def _shown_while_open(context: PlanningContext, incident: Incident, steps: Steps, kind: NotificationKind) -> Incident:
    shown = set()
    is_reminder = any(step.reason == REMINDER for step in steps.values())
    for service, alert in context.tracked.alerts.items():
        # Two kinds of service are shown even without news, because they help to understand the failure: the incident's
        # cause, and the destination's own services that are down but not yet for long enough to page.
        is_routed_here = service in context.routings
        is_own_and_pending = is_routed_here and alert.phase == "pending"
        if (is_own_and_pending or service == incident.cause) and not alert.muted_by:
            shown.add(service)
        # The first page after a mute stands for all the services that the mute has held back.
        if is_routed_here and alert.is_being_released and context.is_failing(incident, service):
            shown.add(service)

        step = steps.get(service)
        if step is None:
            continue
        if step.kind:
            is_shown = True
        elif kind == "trigger" and not context.is_for_alertmanager:
            # Besides its news, a page names only what fails now. Alertmanager is sent every open alert each time.
            is_shown = step.stays_open and alert.is_firing_unmuted and context.is_failing(incident, service)
        elif is_reminder and alert.muted_by and not context.is_for_alertmanager:
            is_shown = False
        else:
            has_ended_earlier = step.told is not None and alert.phase == "ended"
            is_shown = step.stays_open or has_ended_earlier
        if is_shown:
            shown.add(service)

    with_shown_services_only = narrowed(incident, shown, context.at)
    acknowledged = _acknowledgement_here(context, steps)
    return replace(
        with_shown_services_only,
        acknowledged_at=acknowledged.acknowledged_at if acknowledged else None,
        acknowledged_by=acknowledged.acknowledged_by if acknowledged else None,
    )


def _acknowledgement_here(context: PlanningContext, steps: Steps) -> AlertStatus | None:
    """Return the most recently acknowledged alert, or None while any of this destination's alerts is unacknowledged."""
    alerts = []
    for service, step in steps.items():
        # The stage "named" is for a service that fails because a service that it needs is down. It has no page of its
        # own, and so needs no acknowledgement.
        if step.told is None or step.told.stage in ("resolved", "named"):
            continue
        if step.told.stage != "acknowledged":
            return None
        alerts.append(context.tracked.alerts[service])
    return last_acknowledged(alerts)


def _shown_at_end(context: PlanningContext, incident: Incident, steps: Steps) -> Incident:
    """Return the incident for a message that ends the destination's last open alerts.

    A message says either that its services have recovered, or that they were closed without a recovery. So it shows the
    services that end now, and only those of the earlier ones that ended in the same way.
    """
    alerts = context.tracked.alerts
    affected_services = context.tracked.affected_services
    ended = [service for service in steps if service in alerts and alerts[service].phase == "ended"]

    # If the destination has heard of none of the ended services, then those that it did hear of are no longer in the
    # incident. They were taken out as a false alarm, raised while the central fivenines machine had lost its own
    # network. The incident is then shown as it was last sent, but closed.
    last_message = context.record.last
    if last_message and not any(steps[service].told for service in ended):
        return close_incident(last_message.incident, context.at, CENTRE_CUT_OFF).incident

    # The services with news are those that end now. If none has news, all ended services count.
    ending_now = [service for service in ended if steps[service].kind] or ended
    # The ways in which they end: True for a recovery, and False for a closing without one. The set may hold both.
    ways_of_ending = {
        affected_services[service].has_recovered for service in ending_now if service in affected_services
    }
    shown = set()
    for service in ended:
        # A service that was muted throughout is left out, unless the last message named it. The first page after a mute
        # names the services that still wait for a probe, and one of them may then prove to be healthy.
        was_named = last_message is not None and service in last_message.incident.services
        was_muted_throughout = steps[service].told is None and alerts[service].muted_by and not was_named
        has_ended_alike = service in affected_services and affected_services[service].has_recovered in ways_of_ending
        if has_ended_alike and not was_muted_throughout:
            shown.add(service)
    return narrowed(incident, shown, context.at)
