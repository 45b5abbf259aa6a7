"""Choose the kind and the reason of the one message that carries the steps of all alerts to a destination (pure).

``step.kind`` is the kind of message that one alert is due, if any, and ``step.reason`` says why. The kind ``trigger``
is a page. ``record.open`` lists the alerts whose end the destination has yet to hear.
"""

from typing import NamedTuple

from cfa.delivery.planning.comparison import Steps, services_still_open
from cfa.delivery.planning.record import Record
from cfa.delivery.planning.tracked import PlanningContext
from cfa.incidents.incident import CENTRE_CUT_OFF
from cfa.incidents.notification import ACKNOWLEDGED, CHANGED, FOLLOWS, JOINED, REMINDER, NotificationKind
from fivenines_core.wire.flapping import RETURNED

ANNOUNCING_REASONS = (RETURNED, JOINED, FOLLOWS)
"""The reasons of the updates that announce a failing service in place of a page.

The service fails again soon after a recovery (``RETURNED``), is added to a page that the destination already has
(``JOINED``), or fails because a service that it needs is down (``FOLLOWS``).
"""
_ANY_OTHER_REASON = "*"
_REASONS_BY_IMPORTANCE = (*ANNOUNCING_REASONS, ACKNOWLEDGED, _ANY_OTHER_REASON, CHANGED, REMINDER)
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
