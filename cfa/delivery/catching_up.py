"""Condense the notifications that have piled up for a destination that was away (pure)."""

from collections.abc import Sequence
from dataclasses import replace

from cfa.incidents.incident import Incident
from cfa.incidents.notification import Notification, NotificationKind, PagerEvent

STALE_SECONDS = 5.0
"""A notification that has waited longer gives the duration at the time of sending."""
_KINDS_BY_IMPORTANCE: tuple[NotificationKind, ...] = ("trigger", "ticket", "update", "resolve")


def condensed(backlog: Sequence[Notification], at: float) -> Notification:
    """Return one notification that stands for an incident's ``backlog``: its end, or else its state at ``at``."""
    last = backlog[-1]
    incident = _with_announced_recoveries(backlog)
    events = _net_events([event for notification in backlog for event in notification.events])
    if last.is_end:
        return replace(last, incident=incident, events=events)
    is_stale = at - last.at > STALE_SECONDS
    return replace(_most_important(backlog), incident=incident, events=events, at=at if is_stale else last.at)


def _with_announced_recoveries(backlog: Sequence[Notification]) -> Incident:
    """Return the latest incident, with the recoveries that an earlier message announced and the latest leaves out."""
    incident = backlog[-1].incident
    latest_parts = {part.service: part for notification in backlog for part in notification.incident.affected}
    left_out = [part for part in latest_parts.values() if part.has_recovered and part.service not in incident.services]
    return replace(incident, affected=(*incident.affected, *left_out))


def _most_important(backlog: Sequence[Notification]) -> Notification:
    """Return the message under whose kind and number an open incident is sent, so that a page stays a page."""
    last = backlog[-1]
    # The service that paged has recovered, and only its followers are left. They page if they outlast their cause.
    open_stages = {told.stage for told in last.told if told.is_open}
    if open_stages == {"named"}:
        return last

    since_last_end: list[Notification] = []
    for notification in backlog:
        if notification.is_end:
            since_last_end.clear()
        else:
            since_last_end.append(notification)
    return min(since_last_end, key=_rank)


def _rank(notification: Notification) -> tuple[int, bool, int]:
    """Rank by kind first. Within a kind, one that announces a service comes first, and then the latest."""
    return _KINDS_BY_IMPORTANCE.index(notification.notify), not notification.announces, -notification.n


def _net_events(events: Sequence[PagerEvent]) -> tuple[PagerEvent, ...]:
    """Return the fewest events that bring each alert in a pager to the same state, and wake people at most once."""
    net: list[PagerEvent] = []
    for suffix in dict.fromkeys(event.suffix for event in events):
        own = [event for event in events if event.suffix == suffix]
        trigger = PagerEvent("trigger", suffix)
        resolve = PagerEvent("resolve", suffix)
        if trigger in own:
            # The pager has an old alert open, and must end with a new one. Without the resolve it would wake nobody.
            was_open_before = own[0] != trigger
            if was_open_before and resolve in own and own[-1] != resolve:
                net.append(resolve)
            net.append(trigger)
        if own[-1] != trigger:
            net.append(own[-1])
    return tuple(net)
