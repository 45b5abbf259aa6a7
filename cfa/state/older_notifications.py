"""Decode a stored notification, and complete one that release 7a433890 or an earlier one stored (pure).

Those releases did not record what a message does in a pager, or what the destination knows afterwards.
"""

from dataclasses import replace

import msgspec

from cfa.incidents.incident import alerts_of
from cfa.incidents.notification import PAGE_SUFFIX, REMINDER, TICKET_SUFFIX, Notification, PagerEvent, Reported, Stage
from fivenines_core.wire.marks import NEVER

_HELD_AFTER: dict[Stage, tuple[str, ...]] = {
    # These releases sent a ticket under either key, so its end must close both.
    "ticket": (PAGE_SUFFIX, TICKET_SUFFIX),
    "page": (PAGE_SUFFIX,),
    "acknowledged": (PAGE_SUFFIX,),
    "returned": (),
    "resolved": (),
}


def decode_notification(body: bytes) -> Notification:
    """Return the notification in a row of the outbox."""
    stored = msgspec.json.decode(body)
    if stored.get("events") is None:
        return complete_older(msgspec.convert(stored | {"events": []}, Notification))
    return msgspec.convert(stored, Notification)


def complete_older(notification: Notification) -> Notification:
    """Return a notification with the ``events``, ``told`` and ``held`` that follow from its kind and its incident."""
    stage = _stage_after(notification)
    return replace(
        notification,
        events=_pager_events(notification),
        told=_told_after(notification, stage),
        held=_HELD_AFTER[stage],
        is_from_older_release=True,
    )


def _pager_events(notification: Notification) -> tuple[PagerEvent, ...]:
    if notification.is_end:
        return PagerEvent("resolve", PAGE_SUFFIX), PagerEvent("resolve", TICKET_SUFFIX)
    if notification.notify == "ticket":
        return (PagerEvent("trigger", TICKET_SUFFIX),)
    if notification.notify == "trigger":
        return (PagerEvent("trigger", PAGE_SUFFIX),)
    if notification.reason == REMINDER or notification.incident.paged_at is None:
        return ()
    return (PagerEvent("update", PAGE_SUFFIX),)


def _stage_after(notification: Notification) -> Stage:
    if notification.is_end:
        return "resolved"
    if notification.notify == "ticket":
        return "ticket"
    if notification.incident.acknowledged_at:
        return "acknowledged"
    if notification.incident.paged_at:
        return "page"
    return "returned"


def _told_after(notification: Notification, stage: Stage) -> tuple[Reported, ...]:
    incident = notification.incident
    return tuple(
        Reported(
            alert.service,
            stage,
            at=incident.paged_at or notification.at,
            reminded_at=notification.at if notification.reason == REMINDER else NEVER,
            woken_for=0,
            page_sent_at=incident.paged_at or NEVER,
        )
        for alert in alerts_of(incident)
        if alert.phase == "firing" or notification.is_end
    )
