"""Condense the notifications that have piled up for a destination that was away (pure)."""

from collections.abc import Sequence
from dataclasses import replace

from cfa.incidents.notification import Notification, PagerEvent

STALE_SECONDS = 5.0
"""A notification that has waited longer gives the duration at the time of sending."""
_WEIGHTS = {"trigger": 0, "ticket": 1, "update": 2, "resolve": 3}


def condensed(backlog: Sequence[Notification], at: float) -> Notification:
    """Return one notification that stands for an incident's ``backlog``: its end, or else its state at ``at``.

    An open incident goes under the identity of its weightiest message, so a page stays a page. That is unless only
    followers are left, which page by themselves if they outlast their cause.
    """
    last = backlog[-1]
    events = _net_events([event for notification in backlog for event in notification.pager_events])
    # The latest message may leave out a recovery that an earlier one has announced.
    parts = {part.service: part for each in backlog for part in each.incident.affected}
    recovered = [part for name, part in parts.items() if part.has_recovered and name not in last.incident.services]
    incident = replace(last.incident, affected=(*last.incident.affected, *recovered))
    if last.is_end:
        return replace(last, incident=incident, events=events)
    ended = max((index for index, each in enumerate(backlog) if each.is_end), default=-1)
    has_only_followers = {each.stage for each in last.told} - {"resolved"} == {"named"}
    leading = [last] if has_only_followers else backlog[ended + 1 :]
    lead = min(leading, key=lambda each: (_WEIGHTS[each.notify], not each.announces, -each.n))
    return replace(lead, incident=incident, at=at if at - last.at > STALE_SECONDS else last.at, events=events)


def _net_events(events: Sequence[PagerEvent]) -> tuple[PagerEvent, ...]:
    """Return the fewest events that bring each alert in a pager to the same state, and wake people at most once."""
    net: list[PagerEvent] = []
    for suffix in dict.fromkeys(event.suffix for event in events):
        own = [event for event in events if event.suffix == suffix]
        trigger, resolve = PagerEvent("trigger", suffix), PagerEvent("resolve", suffix)
        if trigger in own and resolve in own and own[0] != trigger and own[-1] != resolve:
            net.append(resolve)
        net += dict.fromkeys((trigger, own[-1]) if trigger in own else own[-1:])
    return tuple(net)
