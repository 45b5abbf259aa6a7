"""Write a simple page or all-clear, for when the normal planning of a message has raised an exception (pure).

A bug in :mod:`cfa.delivery.comparison` or :mod:`cfa.delivery.packing` must not lose a page, so this module depends on
as little code as possible. Its message shows the whole incident, not only the destination's own services. A service
that has not been announced yet always gets a new page, even where the normal rules would send only an update.
"""

from cfa.delivery.pager import OPEN_PAGE, close_all
from cfa.delivery.tracked import PlanningContext
from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.notification import PAGE_SUFFIX, Notification, NotificationKind, Reported
from cfa.messages.labels import alert_labels


def plain_message(context: PlanningContext) -> Notification | None:
    """Return a page if the destination lacks one, or the end of an incident that it has heard of, or else None."""
    incident = context.tracked.incident
    record = context.record
    paging = _paging_alerts(context)
    announced = {told.service for told in record.open if told.stage != "ticket"}

    kind: NotificationKind
    held: tuple[str, ...]  # the alerts that a pager, such as PagerDuty, has open afterwards, by their key's suffix
    if any(alert.service not in announced for alert in paging):
        kind = "trigger"
        # A trigger for an open alert wakes nobody, so the pager's old alerts are closed first.
        events = (*close_all(record.held), OPEN_PAGE)
        held = (PAGE_SUFFIX,)
    elif record.open and incident.state == "closed":
        kind = "resolve"
        events = close_all(record.held)
        held = ()
    else:
        return None

    return Notification(
        incident=incident,
        notify=kind,
        n=record.counts[kind] + 1,
        destination=context.destination,
        at=context.at,
        reason=incident.closed_reason or incident.reason,
        labels=record.last.labels if record.last else alert_labels(incident, context.region),
        announces=tuple(alert.service for alert in paging),
        events=events,
        told=tuple(Reported(alert.service, "page", context.now, alert.pages, alert.changes) for alert in paging),
        held=held,
    )


def _paging_alerts(context: PlanningContext) -> list[AlertStatus]:
    alerts = context.tracked.alerts
    owed = [alerts[service] for service in context.routings if service in alerts]
    return [alert for alert in owed if alert.is_firing_unmuted and alert.has_paged]
