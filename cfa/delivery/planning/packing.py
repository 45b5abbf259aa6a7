"""Pack the steps of an incident's alerts into one notification for one destination (pure).

Each alert has a step: ``step.kind`` is the kind of message that is due for it, if any, and ``step.told`` is what the
destination will know of it afterwards. The kind ``trigger`` is a page. ``context.record`` holds what the destination
knew before, and ``record.open`` lists the alerts whose end it has yet to hear.

For example, if shop is due a page and blog an update, the destination gets one page that has the news of both.
"""

from copy import replace

from cfa.delivery.planning.comparison import Steps, services_still_open
from cfa.delivery.planning.explanation import explain
from cfa.delivery.planning.heading import ANNOUNCING_REASONS, Heading
from cfa.delivery.planning.pager import PagerAction, pager_action
from cfa.delivery.planning.pager_keys import PagerChange, change_in_pager
from cfa.delivery.planning.record import Record
from cfa.delivery.planning.tracked import PlanningContext
from cfa.incidents.alert_status import RESTORED
from cfa.incidents.incident import Incident
from cfa.incidents.notification import REMINDER, Change, Notification, NotificationKind, Reported
from cfa.messages.labels import alert_labels
from cfa.messages.titles import title_of


def pack(context: PlanningContext, steps: Steps, heading: Heading, shown: Incident) -> Notification:
    """Return the notification for these steps. ``shown`` is the incident, narrowed to what the destination sees."""
    record = context.record
    if heading.kind == "trigger":
        steps = _with_followers_paged(steps, shown, context.now)
    announced = _announced_services(steps)
    explanation = explain(context, steps, announced, heading, shown)
    continued = _continued_message(record, heading.kind, shown)
    labels = continued.labels if continued else alert_labels(shown, context.region)

    # A pager needs the heading's reason, because the explanation's may have been reworded for a person.
    action = pager_action(record, heading.kind, heading.reason, steps, context.tracked.alerts)
    in_pager = change_in_pager(context, action, steps, shown, labels)
    # A message about an alert that was restored from a backup reminds people of it too.
    is_reminder = explanation.reason in (REMINDER, RESTORED)
    return Notification(
        incident=replace(shown, alerts=()),
        notify=heading.kind,
        n=_next_number(record, heading.kind, shown),
        destination=context.destination,
        at=context.at,
        reason=explanation.reason,
        labels=labels,
        title=continued.title if continued else title_of(shown, context.inventory),
        origin=explanation.origin,
        remark=explanation.remark,
        announces=announced,
        changes=tuple(Change(service, step.reason) for service, step in steps.items() if step.kind),
        services=_services_for_link(context, steps, shown),
        events=in_pager.events,  # the alerts that a pager must open, update or resolve
        ended=in_pager.ended,  # the alerts that end, which Alertmanager must be told service by service
        # The destination's record is rebuilt from the last three fields after a restart.
        told=_reported_alerts(context, steps, in_pager, action, is_reminder=is_reminder),
        held=in_pager.held,  # the keys of the pager's alerts that stay open
        latest_page=in_pager.latest_page,  # the number in the latest page's key, so that the next page gets a new key
    )


def _announced_services(steps: Steps) -> tuple[str, ...]:
    """Return the services that are due a page, or an update that takes the place of one."""
    return tuple(
        service
        for service, step in steps.items()
        if step.kind == "trigger" or (step.kind and step.reason in ANNOUNCING_REASONS)
    )


def _with_followers_paged(steps: Steps, shown: Incident, now: float) -> Steps:
    """Return the steps, with each follower that appears in this page marked as paged.

    A follower normally gets only an update, which leaves it in the stage ``named``. Once a page has listed it, it needs
    no later page of its own.
    """
    steps = dict(steps)
    for service, step in steps.items():
        is_in_page = step.kind is not None or service in shown.services
        if step.told and step.told.stage == "named" and is_in_page:
            steps[service] = step._replace(told=replace(step.told, stage="page", at=now))
    return steps


def _continued_message(record: Record, kind: NotificationKind, shown: Incident) -> Notification | None:
    """Return the earlier message whose labels and title this one keeps, so that receivers see the same alert."""
    last = record.last
    if last is None:
        return None
    # A ticket and a page are different alerts.
    was_ticket = last.notify == "ticket"
    is_ticket = kind == "ticket"
    if was_ticket != is_ticket:
        return None
    if record.open:
        return last
    # After an all-clear, the same services continue the old alert, and others begin a new one.
    if last.incident.services == shown.services:
        return last
    return None


def _next_number(record: Record, kind: NotificationKind, shown: Incident) -> int:
    number = record.counts[kind] + 1
    # Receivers take ticket message number 1 to open a ticket. An outage that was over before it could be announced has
    # only a closing message, which therefore gets number 2.
    if kind == "ticket" and shown.state == "closed":
        return max(number, 2)
    return number


def _services_for_link(context: PlanningContext, steps: Steps, shown: Incident) -> tuple[str, ...]:
    """Return the services that the message's acknowledgement link covers. An empty tuple means all services."""
    # A pending alert counts, because it may have paged by the time that somebody follows the link.
    not_ended = {service for service, alert in context.tracked.alerts.items() if alert.phase != "ended"}
    open_or_owed_here = {*services_still_open(steps), *context.routings}
    covered = not_ended & open_or_owed_here
    if shown.state == "closed" or covered == not_ended:
        return ()
    return tuple(sorted(covered))


def _reported_alerts(
    context: PlanningContext, steps: Steps, in_pager: PagerChange, action: PagerAction, *, is_reminder: bool
) -> tuple[Reported, ...]:
    """Return what the destination will know of each alert: its step's ``told``, with the effects of the message."""
    is_page_in_pager = action in (PagerAction.OPEN_PAGE, PagerAction.REPEAT_PAGE)
    reported = []
    for service, step in steps.items():
        if step.told is None:
            continue
        told = replace(step.told, entries=in_pager.entries.get(service, ()))
        if is_page_in_pager and told.awaits_acknowledgement:
            # A flapping service's failures are numbered by its count of returns. Recording the number keeps the same
            # failure from waking anybody twice.
            failure_number = context.tracked.alerts[told.service].returns
            told = replace(told, woken_for=failure_number)
        elif is_reminder:
            told = replace(told, reminded_at=context.now)  # the wait for the next reminder begins
        reported.append(told)
    return tuple(reported)
