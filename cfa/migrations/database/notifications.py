"""Complete a notification that an earlier release stored (pure).

Release 0.1.0 did not record what a message does in a pager, or what the destination knows
afterwards. Release 0.2.0 had one key in a pager for all pages of an incident, and one alert in Alertmanager.

A pager keeps alerts open under keys. A key's *suffix* tells a ticket from a page. A notification's ``events`` are what
it does in a pager, ``told`` is each alert as the destination knows it afterwards, and ``held`` lists the suffixes that
are then still open.
"""

from collections.abc import Mapping
from dataclasses import replace

import msgspec

from cfa.delivery.planning.routes import Routes
from cfa.delivery.planning.tracked import TrackedIncident
from cfa.incidents.alert_status import WHOLE_INCIDENT
from cfa.incidents.incident import alerts_of
from cfa.incidents.notification import (
    FIRST_PAGE_SUFFIX,
    REMINDER,
    TICKET_SUFFIX,
    Notification,
    PagerEntry,
    PagerEvent,
    Reported,
    Stage,
)
from cfa.migrations.readers.incidents import Stored, upgrade_incident
from fivenines_core.wire.marks import NEVER

_HELD_AFTER: dict[Stage, tuple[str, ...]] = {
    # These releases sent a ticket under either key, so its end must close both.
    "ticket": (FIRST_PAGE_SUFFIX, TICKET_SUFFIX),
    "page": (FIRST_PAGE_SUFFIX,),
    "acknowledged": (FIRST_PAGE_SUFFIX,),
    "returned": (),
    "resolved": (),
}


def upgrade_notification(stored: Stored, open_incidents: Mapping[str, TrackedIncident], routes: Routes) -> None:
    """Convert a decoded notification in place."""
    upgrade_incident(stored["incident"])
    # Release 0.1.0 stored no ``events``, and release 0.2.0 no ``latest_page``.
    is_told_inferred = stored.pop("is_from_older_release", False)
    if stored.get("events") is None:
        is_told_inferred = True
        stored |= _inferred_fields(complete_older(msgspec.convert(stored | {"events": []}, Notification)))
    elif "latest_page" not in stored:
        stored |= _inferred_fields(_with_entries(msgspec.convert(stored, Notification)))

    tracked = open_incidents.get(stored["incident"]["id"])
    if tracked is None:
        return
    notification = msgspec.convert(stored, Notification)
    told = {each.service: each for each in notification.told}
    # The destination was told of the incident as a whole, which now has an alert for each service.
    is_divided = WHOLE_INCIDENT in told and WHOLE_INCIDENT not in tracked.alerts
    if is_divided:
        told = dict.fromkeys(tracked.alerts, told[WHOLE_INCIDENT])
    if is_divided or is_told_inferred:
        destination = routes.name_for(notification.destination, notification.address) or notification.destination
        stored["told"] = msgspec.to_builtins(_up_to_date(told, tracked, destination))


def _inferred_fields(completed: Notification) -> Stored:
    """Return only what is new. Encoding the incident again would take time, and add all its defaults to the row."""
    names = ("events", "told", "held", "latest_page", "ended")
    return {name: msgspec.to_builtins(getattr(completed, name)) for name in names}


def _up_to_date(told: Mapping[str, Reported], tracked: TrackedIncident, destination: str) -> list[Reported]:
    """Count a destination as told everything about its own services, so that the upgrade pages nobody again."""
    own_services = tracked.routed.get(destination) or told
    return [
        msgspec.structs.replace(
            told[service],
            service=service,
            pages=alert.pages,
            changes=alert.changes,
            where_it_fails=tracked.where_it_fails(service),
        )
        for service, alert in tracked.alerts.items()
        if service in told and service in own_services
    ]


def complete_older(notification: Notification) -> Notification:
    """Return a notification with the ``events``, ``told`` and ``held`` that follow from its kind and its incident."""
    stage = _stage_after(notification)
    completed = replace(
        notification,
        events=_pager_events(notification),
        told=_reported_alerts(notification, stage),
        held=_HELD_AFTER[stage],
    )
    return _with_entries(completed)


def _with_entries(notification: Notification) -> Notification:
    """Fill in the fields that releases up to 0.2.0 lacked, from the keys and the labels that those releases sent.

    Each alert that is open in the pager gets one of its ``entries``, which names its key. ``ended`` has the entry that
    this notification closes, if it is an end. ``latest_page`` is the number of the latest key that was used for a page,
    and those releases had only one.
    """
    told = []
    for each in notification.told:
        suffix = TICKET_SUFFIX if each.stage == "ticket" else FIRST_PAGE_SUFFIX
        is_held = each.is_open and suffix in notification.held
        entries = (PagerEntry(each.service, suffix, notification.labels),) if is_held else ()
        told.append(msgspec.structs.replace(each, entries=entries))

    own_suffix = TICKET_SUFFIX if notification.notify == "ticket" else FIRST_PAGE_SUFFIX
    ended = (PagerEntry(WHOLE_INCIDENT, own_suffix, notification.labels),) if notification.is_end else ()
    has_used_page_key = FIRST_PAGE_SUFFIX in notification.held or notification.notify == "resolve"
    return replace(notification, told=tuple(told), latest_page=1 if has_used_page_key else 0, ended=ended)


def _pager_events(notification: Notification) -> tuple[PagerEvent, ...]:
    if notification.is_end:
        return PagerEvent("resolve", FIRST_PAGE_SUFFIX), PagerEvent("resolve", TICKET_SUFFIX)
    if notification.notify == "ticket":
        return (PagerEvent("trigger", TICKET_SUFFIX),)
    if notification.notify == "trigger":
        return (PagerEvent("trigger", FIRST_PAGE_SUFFIX),)
    if notification.reason == REMINDER or notification.incident.paged_at is None:
        return ()
    return (PagerEvent("update", FIRST_PAGE_SUFFIX),)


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


def _reported_alerts(notification: Notification, stage: Stage) -> tuple[Reported, ...]:
    incident = notification.incident
    return tuple(
        Reported(
            alert.service,
            stage,
            at=incident.paged_at or notification.at,
            reminded_at=notification.at if notification.reason == REMINDER else NEVER,
            woken_for=0,  # the page was for the first failure, and not for a return after a recovery
            page_sent_at=incident.paged_at or NEVER,
        )
        for alert in alerts_of(incident)
        if alert.phase == "firing" or notification.is_end
    )
