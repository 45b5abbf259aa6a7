"""Condense the notifications that have piled up for a destination that was unreachable (pure).

If a chat is down while an incident pages and is updated twice, it later gets one page with the current state instead of
three messages.

A notification of the kind "trigger" is a page. A notification also carries *events* for a pager such as PagerDuty, each
of which opens, updates or closes one alert there. An incident has one alert in a pager for its ticket and one for each
page, and an event's ``suffix`` says which of them it changes.
"""

from collections.abc import Sequence
from dataclasses import replace

from cfa.incidents.incident import Incident
from cfa.incidents.notification import Notification, NotificationKind, PagerEntry, PagerEvent

STALE_SECONDS = 5.0
"""A notification that has waited longer than this is dated anew, so that it states the outage's current duration."""
_KINDS_BY_IMPORTANCE: tuple[NotificationKind, ...] = ("trigger", "ticket", "update", "resolve")


def condensed(backlog: Sequence[Notification], at: float) -> Notification:
    """Return one notification that replaces ``backlog``, the unsent notifications about one incident, oldest first.

    If the incident is over, the result announces its end. Otherwise it describes the latest state. ``at`` is the time
    of sending.
    """
    last = backlog[-1]
    incident = _with_announced_recoveries(backlog)
    all_events = [event for notification in backlog for event in notification.events]
    latest_changes = {change.service: change for notification in backlog for change in notification.changes}
    latest_state = replace(
        last if last.is_end else _most_important(backlog),
        incident=incident,
        events=_net_events(all_events, is_end=last.is_end),
        changes=tuple(latest_changes.values()),
        told=last.told,
        ended=_still_ended(backlog),
    )
    return as_sent_at(replace(latest_state, at=last.at), at)


def as_sent_at(notification: Notification, at: float) -> Notification:
    """Return a notification as it reads if it is sent at ``at``, which may be long after it was planned."""
    if notification.is_end or at - notification.at <= STALE_SECONDS:
        return notification
    # The outage's duration follows from the new date. Its downtime since then is not known here, and is left out.
    affected_services = tuple(
        each if each.state == "recovered" else replace(each, downtime_seconds=None)
        for each in notification.incident.affected
    )
    return replace(notification, at=at, incident=replace(notification.incident, affected=affected_services))


def _still_ended(backlog: Sequence[Notification]) -> tuple[PagerEntry, ...]:
    """Return the alerts in Alertmanager that the notifications end, unless the latest has them open again."""
    open_labels = [entry.labels for told in backlog[-1].told for entry in told.entries]
    return tuple(entry for notification in backlog for entry in notification.ended if entry.labels not in open_labels)


def _with_announced_recoveries(backlog: Sequence[Notification]) -> Incident:
    """Return the latest version of the incident, with the recovered services that only earlier versions list.

    If an earlier notification said that shop has recovered and the latest lists only blog, the destination would
    otherwise never hear of shop's recovery.
    """
    incident = backlog[-1].incident
    latest_affected = {each.service: each for notification in backlog for each in notification.incident.affected}
    left_out = [
        each for each in latest_affected.values() if each.has_recovered and each.service not in incident.services
    ]
    return replace(incident, affected=(*incident.affected, *left_out))


def _most_important(backlog: Sequence[Notification]) -> Notification:
    """Return the notification whose kind and number the condensed one takes, so that a page stays a page."""
    last = backlog[-1]
    # The stage "named" marks a follower. If only followers are left, their cause has recovered, and its old page should
    # wake nobody. They will page by themselves if they keep failing.
    open_stages = {told.stage for told in last.told if told.is_open}
    if open_stages == {"named"}:
        return last

    # The incident may have ended and reopened. A page from before that end no longer counts.
    since_last_end: list[Notification] = []
    for notification in backlog:
        if notification.is_end:
            since_last_end.clear()
        else:
            since_last_end.append(notification)
    return min(since_last_end, key=_rank)


def _rank(notification: Notification) -> tuple[int, bool, int]:
    """Return a sort key that is lowest for the most important notification.

    The kind counts first. Within a kind, a notification that serves as some service's page (``announces``) comes first,
    and then the one with the highest number ``n``, which is the latest.
    """
    return _KINDS_BY_IMPORTANCE.index(notification.notify), not notification.announces, -notification.n


def _net_events(events: Sequence[PagerEvent], *, is_end: bool) -> tuple[PagerEvent, ...]:
    """Return the fewest events that bring each alert in a pager to the same state.

    For example, trigger, update, update becomes one trigger and one update.
    """
    net: list[PagerEvent] = []
    for suffix in dict.fromkeys(event.suffix for event in events):
        own = [event for event in events if event.suffix == suffix]
        trigger = PagerEvent("trigger", suffix)
        latest = own[-1]
        # A page that is over must wake nobody. With the incident's end it is sent only for the record, but while the
        # incident is open it would be urgent. Its resolve is sent all the same, as an attempt may have got through.
        would_wake_in_vain = latest.action == "resolve" and not is_end
        if trigger in own and not would_wake_in_vain:
            net.append(trigger)
        if latest != trigger:
            net.append(latest)
    return tuple(net)
