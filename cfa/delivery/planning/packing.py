"""Pack the steps of an incident's alerts into one notification for one destination (pure).

An *alert* is one service's problem within an incident. Its *step* is the result of comparing it with the destination's
``record`` of earlier messages: ``step.kind`` is the kind of message that is due, if any, and ``step.told`` is what the
destination will know of the alert afterwards. The kind ``trigger`` is a page.

Three things say how a destination stands to the incident:

* ``record.open``: the alerts that it *has been told* of, and whose end it has yet to hear.
* ``context.routings``: the alerts that it *is owed* now, each by route, fallback or escalation.
* ``tracked.routed``: the destinations that *the routes alone* choose, without fallbacks and escalations.
"""

from dataclasses import replace
from typing import NamedTuple

import msgspec

from cfa.delivery.planning.comparison import BY_ROUTE, Routing, Steps, services_still_open
from cfa.delivery.planning.pager import PagerAction, pager_action
from cfa.delivery.planning.pager_keys import PagerChange, change_in_pager
from cfa.delivery.planning.record import Record
from cfa.delivery.planning.tracked import PlanningContext
from cfa.incidents.alert_status import RESTORED
from cfa.incidents.incident import CENTRE_CUT_OFF, Incident
from cfa.incidents.notification import (
    ACKNOWLEDGED,
    CHANGED,
    FOLLOWS,
    JOINED,
    REMINDER,
    Change,
    Notification,
    NotificationKind,
    Reported,
)
from cfa.messages.labels import alert_labels
from cfa.messages.titles import title_of
from fivenines_core.model.formatting import duration
from fivenines_core.wire.flapping import RETURNED

_ANNOUNCING_REASONS = (RETURNED, JOINED, FOLLOWS)
"""The reasons of the updates that announce a failing service in place of a page.

The service fails again soon after a recovery (``RETURNED``), is added to a page that the destination already has
(``JOINED``), or fails because a service that it needs is down (``FOLLOWS``).
"""
_ANY_OTHER_REASON = "*"
_REASONS_BY_IMPORTANCE = (*_ANNOUNCING_REASONS, ACKNOWLEDGED, _ANY_OTHER_REASON, CHANGED, REMINDER)
"""The most important reason comes first. An update that has several reasons states only the most important one."""


class Heading(NamedTuple):
    """The kind and the reason of a message. If ``reason`` is empty, the message states the incident's own reason."""

    kind: NotificationKind
    reason: str = ""


def choose_heading(context: PlanningContext, steps: Steps) -> Heading | None:
    """Return the heading of the one message that carries all steps, or None if none is due."""
    if heading := _heading_of_steps(context.record, steps):
        return heading
    if _is_correction_due(context):
        return Heading("resolve")
    return None


def _heading_of_steps(record: Record, steps: Steps) -> Heading | None:
    due = [step for step in steps.values() if step.kind]
    if not due:
        return None
    # A page or a ticket outranks every update and all-clear.
    for step in due:
        if step.kind in ("trigger", "ticket"):
            return Heading(step.kind, step.reason)
    has_only_tickets = all(told.stage == "ticket" for told in record.open)
    # Everything is over. A page is closed by a "resolve", but a ticket by another message of the kind "ticket".
    if not services_still_open(steps):
        return Heading("ticket" if has_only_tickets else "resolve")
    # A ticket about several services is closed when the last has recovered, and has no updates until then.
    if has_only_tickets and all(step.kind == "resolve" for step in due):
        return None
    return Heading("update", min((step.reason for step in due), key=_importance))


def _importance(reason: str) -> int:
    return _REASONS_BY_IMPORTANCE.index(reason if reason in _REASONS_BY_IMPORTANCE else _ANY_OTHER_REASON)


def _is_correction_due(context: PlanningContext) -> bool:
    """Return whether a page that was resolved as a real outage has since proved to be a false alarm.

    ``CENTRE_CUT_OFF`` means that the probes failed only because the central fivenines machine had lost its own network.
    """
    last = context.record.last
    if last is None or last.notify != "resolve":
        return False
    is_false_alarm = context.tracked.incident.closed_reason == CENTRE_CUT_OFF
    was_told_so = last.incident.closed_reason == CENTRE_CUT_OFF
    return is_false_alarm and not was_told_so


def pack(context: PlanningContext, steps: Steps, heading: Heading, shown: Incident) -> Notification:
    """Return the notification for these steps. ``shown`` is the incident, narrowed to what the destination sees."""
    record = context.record
    if heading.kind == "trigger":
        steps = _with_followers_paged(steps, shown, context.now)
    announces = tuple(
        service
        for service, step in steps.items()
        if step.kind == "trigger" or (step.kind and step.reason in _ANNOUNCING_REASONS)
    )
    routing = _routing_to_explain(context, steps, announces)
    plain_reason = heading.reason or shown.closed_reason or shown.reason
    stated_reason, remark = _reason_and_remark(context, plain_reason, routing)
    continued = _continued_message(record, heading.kind, shown)
    labels = continued.labels if continued else alert_labels(shown, context.region)

    # A pager acts on why this message is due, which is the heading's reason. The stated reason would not do, because
    # it may be the incident's own, or be reworded for a fallback or an escalation.
    action = pager_action(record, heading.kind, heading.reason, steps, context.tracked.alerts)
    in_pager = change_in_pager(context, action, steps, shown, labels)
    return Notification(
        incident=replace(shown, alerts=()),
        notify=heading.kind,
        n=_next_number(record, heading.kind, shown),
        destination=context.destination,
        at=context.at,
        reason=stated_reason,
        labels=labels,
        title=continued.title if continued else title_of(shown, context.inventory),
        origin=_origin(context, routing),
        remark=remark,
        announces=announces,
        changes=tuple(Change(service, step.reason) for service, step in steps.items() if step.kind),
        services=_services_for_link(context, steps, shown),
        # A pager keeps each page and ticket under a *key*, and an *entry* is one service under one key.
        events=in_pager.events,  # the keys to trigger, update or resolve
        ended=in_pager.ended,  # the entries that end, which Alertmanager must be told one by one
        # The destination's record is rebuilt from the last three fields after a restart.
        told=_reported_alerts(context, steps, in_pager, stated_reason, action),
        held=in_pager.held,  # the keys that stay open
        latest_page=in_pager.latest_page,  # the number in the latest page's key, so that the next page gets a new key
    )


def _with_followers_paged(steps: Steps, shown: Incident, now: float) -> Steps:
    """Return the steps, with each follower that appears in this page marked as paged.

    A *follower* is a service that fails because a service that it needs is down, such as a shop and its database. It
    normally gets only an update (the stage ``named``). Once a page has listed it, it needs no later page of its own.
    """
    steps = dict(steps)
    for service, step in steps.items():
        is_in_page = step.kind is not None or service in shown.services
        if step.told and step.told.stage == "named" and is_in_page:
            steps[service] = step._replace(told=msgspec.structs.replace(step.told, stage="page", at=now))
    return steps


def _routing_to_explain(context: PlanningContext, steps: Steps, announces: tuple[str, ...]) -> Routing:
    """Return whether the message's new alerts came by route, fallback or escalation.

    The new alerts are those that the message announces. If it announces none and the destination has nothing open, as
    with a first ticket, every alert with a message due is new. The first of them that has a routing decides.

    A message without new alerts needs no explanation of why it was sent, and so gets ``BY_ROUTE``.
    """
    new_services = list(announces)
    knows_of_open_alert = bool(context.record.open)
    if not announces and not knows_of_open_alert:
        new_services = [service for service, step in steps.items() if step.kind]
    for service in new_services:
        if service in context.routings:
            return context.routings[service]
    return BY_ROUTE


def _reason_and_remark(context: PlanningContext, reason: str, routing: Routing) -> tuple[str, str]:
    """Return a message's reason, and the sentence that tells somebody outside the routes why they get it."""
    if routing.origin == "escalation":
        remark = f"Escalated to you: nobody has acknowledged this within {duration(routing.after_seconds)}."
        return f"not acknowledged within {routing.after_seconds:g} s", remark
    if routing.origin == "fallback":
        failing = routing.failing_destination
        remark = f"Sent to you because {context.inventory.destination_title(failing)} has not accepted it."
        return f"{reason} (second route: {failing} has not taken it)", remark
    return reason, ""


def _origin(context: PlanningContext, routing: Routing) -> str | None:
    """Return why the destination gets the message, or None if a route sends the incident there.

    ``follow`` marks a later message to a destination that first heard of the incident by fallback or escalation.
    """
    if routing != BY_ROUTE:
        return routing.origin
    is_chosen_by_route = context.destination in context.tracked.routed
    if is_chosen_by_route:
        return None
    return "follow"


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
    context: PlanningContext, steps: Steps, in_pager: PagerChange, stated_reason: str, action: PagerAction
) -> tuple[Reported, ...]:
    """Return what the destination will know of each alert, including the keys under which a pager has its service."""
    told = []
    for service, step in steps.items():
        if step.told:
            with_entries = msgspec.structs.replace(step.told, entries=in_pager.entries.get(service, ()))
            told.append(_once_sent(context, with_entries, stated_reason, action))
    return tuple(told)


def _once_sent(context: PlanningContext, told: Reported, stated_reason: str, action: PagerAction) -> Reported:
    """Return ``told``, updated with the effects of the whole message on that alert.

    If the message opens an alert in a pager, ``woken_for`` records which failure woke somebody: 0 for the first, 1 for
    the first return after a recovery, and so on. The same failure then does not wake anybody twice.

    A reminder, or a message about an alert that was restored from a backup, restarts the wait for the next reminder.
    That depends on what the reader is told, and so on the ``stated_reason``.
    """
    if action in (PagerAction.OPEN_PAGE, PagerAction.REPEAT_PAGE) and told.awaits_acknowledgement:
        returns_so_far = context.tracked.alerts[told.service].returns
        return msgspec.structs.replace(told, woken_for=returns_so_far)
    if stated_reason in (REMINDER, RESTORED):
        return msgspec.structs.replace(told, reminded_at=context.now)
    return told
