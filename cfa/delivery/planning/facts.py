"""Gather the facts that decide which message one destination gets about each alert of an incident (pure).

:mod:`cfa.delivery.planning.comparison` makes the decision. The main question here is whether an alert needs a page of
its own. It does not in two cases:

* It can *share* a page. If shop and blog fail together and shop has paged, blog is added to that page by an update.
* The destination was paged for one of the alert's causes, such as the database behind a shop.

``context.record`` holds what the destination was told about the incident, and ``told`` is its entry for one alert. An
alert counts how often it has called for a page, so ``told.pages == alert.pages`` means that the destination knows of
the latest time. An alert *fires* once it is no longer pending.

There are two clocks, and a time is compared only with others of the same clock:

* ``context.now`` measures waits, and does not jump when the system clock is set. The times from which updates and
  reminders wait are on this clock: ``record.sent_at``, ``told.at`` and ``told.reminded_at``.
* ``context.at`` is the time of day. So are all other times, such as ``alert.changed_at`` (when the alert last paged or
  entered its phase), ``alert.released_at`` (when its mute ended) and ``told.page_sent_at``.
"""

from typing import NamedTuple

from cfa.config.hours import is_within
from cfa.delivery.planning.comparison import BY_ROUTE, AlertFacts
from cfa.delivery.planning.owed import what_is_owed
from cfa.delivery.planning.tracked import PlanningContext
from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.needed_tables import services_of
from cfa.incidents.notification import Reported
from cfa.incidents.worsening import CATCHING_UP_SECONDS
from fivenines_core.wire.flapping import STAYS_DOWN
from fivenines_core.wire.incident import AffectedService
from fivenines_core.wire.marks import NEVER

MERGE_SECONDS = 10.0
"""Changes that are at most this far apart need only one message.

If shop's page at 12:00:00 lists blog as pending, and blog fires at 12:00:04, then blog needs no further message.
:mod:`cfa.delivery.planning.planner` uses the same limit to combine recoveries.
"""
UPDATE_SECONDS = 60.0
"""The least time between a message and an update that only says that other checks of a service fail."""


class _Page(NamedTuple):
    """A page that the destination has, and the alert that it is for."""

    told: Reported
    alert: AlertStatus


def gather_facts(context: PlanningContext) -> dict[str, AlertFacts]:
    """Return, by service, the facts of each alert that is routed to the destination or was reported to it."""
    latest_page = _latest_page(context)
    services = dict.fromkeys((*context.routings, *context.record.told))
    return {service: _facts_of(context, service, latest_page) for service in services}


def _facts_of(context: PlanningContext, service: str, latest_page: _Page | None) -> AlertFacts:
    tracked = context.tracked
    # A service is taken out of its incident if its failure was a false alarm. Its alert has then ended.
    alert = tracked.alerts.get(service) or AlertStatus(service=service, phase="ended")
    told = context.record.told.get(service)
    routing = context.routings.get(service)

    where_it_fails = tracked.where_it_fails(service)
    was_just_named = False
    shared_page = None
    has_page_for_cause = False
    if told and told.is_open and told.pages == alert.pages:
        # The destination knows of this alert already. The service's checks may fail one after another. To send at most
        # one update a minute about that, the failing checks count as unchanged until the minute is over.
        has_other_news = alert.changes > told.changes
        is_too_soon = context.now - context.record.sent_at < UPDATE_SECONDS
        # Once the service works again, such an update would be out of date.
        is_outdated = where_it_fails != told.where_it_fails and not context.is_failing(tracked.incident, service)
        if (is_too_soon or is_outdated) and not has_other_news:
            where_it_fails = told.where_it_fails
    else:
        # The alert may need a page. Look for an earlier message or page that makes one unnecessary.
        was_just_named = _was_just_named(context, alert, latest_page)
        has_page_for_cause = _has_page_for_cause(context, alert)
        if latest_page and _may_share(context, alert, latest_page, was_just_named=was_just_named):
            shared_page = latest_page.told

    return AlertFacts(
        alert=alert,
        owed=what_is_owed(tracked.incident, alert, routing),
        routing=routing,
        told=told,
        where_it_fails=where_it_fails,
        shared_page=shared_page,
        was_just_named=was_just_named,
        needs_own_entry=context.is_for_alertmanager,
        takes_acknowledgements=context.destination in context.routes.taking_acknowledgements,
        has_page_for_cause=has_page_for_cause,
        cause_acknowledged_by=_cause_acknowledged_by(context),
        has_lost_cause=_has_lost_cause(context, alert),
        is_reminder_due=told is not None and _is_reminder_due(context, alert, told),
        is_after_hours=_is_after_hours(context, service),
    )


# --- Sharing a page ---


def _latest_page(context: PlanningContext) -> _Page | None:
    """Return the page that other alerts might share: the destination's latest open page in this incident.

    A page is left out if its alert has since called for another. Pages of firing, unmuted alerts are preferred.
    """
    pages = []
    for told in context.record.open:
        alert = context.tracked.alerts.get(told.service)
        if alert is None:
            continue
        knows_latest_page = alert.pages > 0 and told.pages == alert.pages
        if told.has_page and knows_latest_page:
            pages.append(_Page(told, alert))
    return max(pages, key=lambda page: (page.alert.is_firing_unmuted, page.told.page_sent_at), default=None)


def _may_share(context: PlanningContext, alert: AlertStatus, page: _Page, *, was_just_named: bool) -> bool:
    """Return whether ``page``, which was sent for another alert, covers ``alert`` too, so that an update will do."""
    # Nobody is still looking at the page of a service that has recovered or was silenced. Such a page covers only a
    # service that the latest message has just named.
    if not page.alert.is_firing_unmuted and not was_just_named:
        return False
    # A service that was resolved by hand and still fails is news, even if the others' page is still open.
    told = context.record.told.get(alert.service)
    if told and not told.is_open and page.told.at < told.at:
        return False
    # Whoever has acknowledged a page answers only for the services that they knew of.
    if _may_be_acknowledged(context, alert, page) and alert.is_firing_unmuted and not _is_known(context, alert):
        return False
    return _is_part_of_same_failure(context, alert, page)


def _may_be_acknowledged(context: PlanningContext, alert: AlertStatus, page: _Page) -> bool:
    """Return whether ``page`` has been acknowledged, or may have been without fivenines knowing."""
    if page.alert.is_acknowledged:
        return True
    # A pager reports its acknowledgements late, or not at all. If an alert is routed there long after it
    # fired, as after a configuration reload, somebody may have acknowledged the page in the meantime.
    is_pager = context.destination in context.routes.taking_acknowledgements
    is_routed_here = context.routings.get(alert.service) == BY_ROUTE
    fired_at = alert.changed_at
    return is_pager and is_routed_here and context.at - fired_at > MERGE_SECONDS


def _is_known(context: PlanningContext, alert: AlertStatus) -> bool:
    """Return whether the destination has the alert open, or its latest message listed the alert's service."""
    if context.record.open_alert(alert.service):
        return True
    last = context.record.last
    if last is None:
        return False
    # A message has its own list of ``services`` only if some of the incident's services belong to other destinations.
    # Otherwise it listed all that were still failing.
    still_failing = [each.service for each in last.incident.affected if each.until is None]
    listed = last.services or still_failing
    # A service may have been renamed since that message, so its current name is compared.
    return any(context.inventory.renames.name(name) == alert.service for name in listed)


def _is_part_of_same_failure(context: PlanningContext, alert: AlertStatus, page: _Page) -> bool:
    """Return whether the alert's failure began before ``page`` was sent, or may have.

    ``affected`` is the service's entry in the incident. Its ``returns`` is set if the service is flapping, that is, if
    it has failed again soon after a recovery.
    """
    tracked = context.tracked
    affected = tracked.affected_services.get(alert.service)
    if affected is None:
        return False

    # An unknown start (``NEVER``) counts as earlier than any page.
    began_at = affected.returns.since if affected.returns else (affected.since or NEVER)
    # The page's time is recorded twice. If the system clock is set back, ``changed_at`` is moved back with it and
    # ``page_sent_at`` is not, so the earlier of the two counts.
    paged_at = min(page.told.page_sent_at, page.alert.changed_at)

    # After a mute, each service pages only once its own next probe has failed. The first of those pages also names the
    # services that are still waiting, so it covers this one if its failure and the end of its mute both came before.
    if alert.released_at is not None:
        return max(began_at, alert.released_at) <= paged_at

    # An alert ordinarily pages for the incident's own reason, or because a return has lasted (``STAYS_DOWN``). Any
    # other reason, such as the recovery of its cause, is news that the other page did not bring.
    if alert.reason not in (tracked.incident.reason, STAYS_DOWN):
        return False

    # Suppose that shop and blog need a database, whose page went to another team. This destination has shop's page.
    # If blog is probed less often, it may have been down by the time of that page, before any of its probes failed.
    needed_by_paged = context.inventory.dependencies_of(page.alert.service)
    has_same_cause = any(cause.service in needed_by_paged for cause in alert.causes)
    if has_same_cause and not _has_page_for_cause(context, alert):
        return began_at - _seconds_unseen(context, affected) <= paged_at

    # A flapping service, or one that needs another, can join an incident at any time, so its start must be checked.
    needed = context.inventory.dependencies_of(alert.service)
    needs_service_in_incident = not tracked.alerts.keys().isdisjoint(needed)
    if affected.returns or alert.causes or needs_service_in_incident:
        return began_at <= paged_at

    # Any other service needs no check here: it was put into this incident only if it may have failed before the page.
    return True


def _seconds_unseen(context: PlanningContext, affected: AffectedService) -> float:
    """Return for how long a service may have been down before the first of its probes failed."""
    service = context.inventory.services.get(affected.service)
    checks = service.checks if service else {}
    interval = min((checks[name].interval_seconds for name in affected.checks if name in checks), default=0.0)
    return min(interval, CATCHING_UP_SECONDS)


def _was_just_named(context: PlanningContext, alert: AlertStatus, page: _Page | None) -> bool:
    """Return whether the latest message named the service a moment before its alert called for a page.

    The alert was then still pending, or it was waiting for its first probe after a mute.
    """
    last = context.record.last
    fired_at = alert.changed_at
    moment_seconds = MERGE_SECONDS
    # Services that fail together and have the same ``page_after`` still fire up to an interval apart.
    affected = context.tracked.affected_services.get(alert.service)
    if affected and page and page.alert.is_firing_unmuted:
        moment_seconds += _seconds_unseen(context, affected)
    if last is None or not alert.is_firing_unmuted or fired_at - last.at > moment_seconds:
        return False
    # If the service's mute had ended by the time of that message, the message showed it as failing, although it was
    # still waiting for a probe. Otherwise the message can only have shown it as pending.
    was_being_released = alert.released_at is not None and alert.released_at <= last.at
    state_then = "failing" if was_being_released else "pending"
    named = (each.service for each in last.incident.affected if each.state == state_then)
    return any(context.inventory.renames.name(name) == alert.service for name in named)


# --- Needed services ---


def _has_page_for_cause(context: PlanningContext, alert: AlertStatus) -> bool:
    """Return whether this destination has an open page for one of the alert's causes, in any incident.

    If the database's page went to another team, the shop's team still needs its own.
    """
    causes = {cause.service for cause in alert.causes}
    if not causes:
        return False
    for other in context.all_incidents.values():
        record = other.records.get(context.destination)
        if record is None:
            continue
        for told in record.open:
            other_alert = other.alerts.get(told.service)
            if other_alert and told.has_page:
                paged_services = services_of(other.incident, other_alert, context.inventory)
                if causes & paged_services:
                    return True
    return False


def _cause_acknowledged_by(context: PlanningContext) -> str:
    """Return who has acknowledged the incident's cause, or nothing if the cause is one of the destination's alerts."""
    cause = context.tracked.incident.cause
    if cause is None or cause in context.routings or context.record.open_alert(cause):
        return ""
    alert = context.tracked.alerts.get(cause)
    if alert is None or not alert.is_firing_unmuted:
        return ""
    return alert.acknowledged_by or ""


def _has_lost_cause(context: PlanningContext, alert: AlertStatus) -> bool:
    """Return whether the latest message blamed a cause that has recovered while this service still fails.

    This is false if another message will bring that news anyway.
    """
    last = context.record.last
    cause = last.incident.cause if last else None
    # An alert with ``causes`` is announced again once it has outlasted them. If the cause is one of the destination's
    # own alerts, its recovery is reported as such.
    if cause is None or alert.causes or context.record.open_alert(cause):
        return False
    tracked = context.tracked
    affected = tracked.affected_services.get(cause)
    return affected is not None and affected.has_recovered and context.is_failing(tracked.incident, alert.service)


# --- Time ---


def _is_reminder_due(context: PlanningContext, alert: AlertStatus, told: Reported) -> bool:
    """Return whether a page is still unacknowledged a whole interval after it (``told.at``) or its latest reminder."""
    incident = context.tracked.incident
    interval = context.inventory.remind_seconds_of(incident.service_of(alert))
    if not interval or incident.is_test or not told.awaits_acknowledgement:
        return False
    due_at = max(told.at, told.reminded_at) + interval
    if context.now < due_at:
        return False
    # An alert stays open for a while after its service works again, to see whether the recovery lasts. No reminder is
    # sent during that time.
    if not context.is_failing(incident, alert.service):
        return False
    return not context.hold_back(context.tracked, alert.service, due_at)


def _is_after_hours(context: PlanningContext, service: str) -> bool:
    """Return whether the incident is a ticket, and the time is outside the destination's hours for tickets."""
    tracked = context.tracked
    if tracked.incident.severity != "ticket":
        return False
    hours = context.routes.ticket_hours(context.destination, tracked.incident, tracked.affected_services.get(service))
    return bool(hours) and not any(is_within(each, context.at, context.inventory.time_zone) for each in hours)
