"""Work out which keys of a pager a message opens, updates and closes, and which services each holds (pure).

A pager identifies its alerts by *keys*, each made of the incident's id and a *suffix*. An *entry* is one service under
one key. A service gets an entry under the key of each page that is for it, and loses them all when it recovers. A key
is resolved with its last entry, and is then never triggered again.

For example, shop and blog share the first page. The shop then gets worse, which opens a second key with an entry for
the shop. When the shop recovers, the second key is resolved. The first stays open for the blog.

``steps`` says what the message does for each service, and a step's ``told`` is what the pager knows afterwards. Its
stage is "named" for a follower, which has no page of its own and *borrows* the key of its cause's page.

:func:`change_in_pager` works in four steps: it opens a new key if the action calls for one, puts the services under the
keys, closes the keys that are left empty, and then writes the events and entries. ``held`` lists the suffixes of the
open keys, the oldest first, and ``of_pages`` leaves out the ticket's.
"""

from typing import NamedTuple

from cfa.delivery.planning.comparison import Steps, services_still_open
from cfa.delivery.planning.pager import PagerAction
from cfa.delivery.planning.tracked import PlanningContext
from cfa.incidents.alert_status import WHOLE_INCIDENT
from cfa.incidents.incident import Incident
from cfa.incidents.notification import (
    TICKET_SUFFIX,
    PagerEntry,
    PagerEvent,
    Reported,
    of_pages,
    page_number,
    page_suffix,
)
from cfa.messages.labels import CAUSE_LABEL, page_labels
from cfa.messages.narrowing import narrowed

type Keys = dict[str, list[str]]
"""The suffixes of the keys that hold each service, the oldest first."""


class PagerChange(NamedTuple):
    """The events to send to a pager, and its state afterwards."""

    events: tuple[PagerEvent, ...]
    held: tuple[str, ...]
    """The suffixes of the keys that stay open, the oldest first."""
    latest_page: int
    """The number in the key of the incident's latest page."""
    entries: dict[str, tuple[PagerEntry, ...]]
    """The entries of each service that stays open."""
    ended: tuple[PagerEntry, ...]
    """The entries that Alertmanager must be told to end."""


def change_in_pager(
    context: PlanningContext, action: PagerAction, steps: Steps, shown: Incident, labels: dict[str, str]
) -> PagerChange:
    """Return the effect of a message. ``shown`` is its incident, and ``labels`` are those of the message as a whole."""
    record = context.record
    held = list(record.held)
    latest_page = record.latest_page
    if action is PagerAction.OPEN_PAGE:
        latest_page = record.next_page
        held.append(page_suffix(latest_page))
    elif action is PagerAction.OPEN_TICKET and TICKET_SUFFIX not in held:
        held.append(TICKET_SUFFIX)
    elif action is PagerAction.LEAVE_TRACE and context.is_for_alertmanager:
        # A trace is an alert that is opened and closed at once, for an outage that was over before the pager heard of
        # it. It has the labels of page 1, and Alertmanager notices only new labels, so the next page must not get that
        # number.
        latest_page = max(latest_page, 1)

    keys = _keys_before(context, steps)
    open_pages = of_pages(held)
    if open_pages and _shows_services(context, action, shown):
        _add_to_page(context, keys, steps, open_pages[-1], action)
    closed = _keys_to_close(held, keys)
    held = [suffix for suffix in held if suffix not in closed]

    # The resolves come last, so that the pager is never without an open alert while a service fails.
    events = _events(action, held, keys, steps, shown) + [PagerEvent("resolve", suffix) for suffix in closed]
    entries = {}
    for service, suffixes in keys.items():
        if told := steps[service].told:
            entries[service] = tuple(
                _entry(context, told, suffix, keys=keys, shown=shown, ticket_labels=labels) for suffix in suffixes
            )
    if action is PagerAction.LEAVE_TRACE:
        ended = [PagerEntry(WHOLE_INCIDENT, TICKET_SUFFIX, labels)]
    else:
        ended = _ended_entries(record.open_entries, entries)
    return PagerChange(tuple(events), tuple(held), latest_page, entries, tuple(ended))


# --- Which keys hold a service ---


def _keys_before(context: PlanningContext, steps: Steps) -> Keys:
    """Return the keys of the services that stay open, without the page that this message may add them to."""
    record = context.record
    open_pages = of_pages(record.held)
    keys = {}
    for service in services_still_open(steps):
        before = record.open_alert(service)
        suffixes = [entry.suffix for entry in before.entries] if before else []
        told = steps[service].told
        if told and told.stage == "ticket" and not suffixes:
            suffixes = [TICKET_SUFFIX]
        # If a page listed a service just before that service was due to page, no further message is sent for it. Only
        # messages create entries, so that service has none yet. It belongs under the key of the latest page.
        has_joined_silently = before is not None and before.stage not in ("ticket", "named") and not of_pages(suffixes)
        if has_joined_silently and open_pages:
            suffixes.append(open_pages[-1])
        keys[service] = suffixes
    return keys


def _shows_services(context: PlanningContext, action: PagerAction, shown: Incident) -> bool:
    """Return whether the message tells the pager which services fail. Only then may a service be added to a key."""
    if action is PagerAction.UPDATE_PAGE:
        # Other pagers get the update of an acknowledged page as a bare acknowledgement.
        return context.is_for_alertmanager or shown.acknowledged_at is None
    return action in (PagerAction.OPEN_PAGE, PagerAction.REPEAT_PAGE)


def _add_to_page(context: PlanningContext, keys: Keys, steps: Steps, suffix: str, action: PagerAction) -> None:
    """Put the services that have no page yet, or that call for another, under the key with this suffix."""
    for service, suffixes in keys.items():
        told = steps[service].told
        is_muted = bool(context.tracked.alerts[service].muted_by)
        if told is None or told.stage == "ticket" or is_muted or suffix in suffixes:
            continue
        before = context.record.open_alert(service)
        if before is None or not of_pages(suffixes):  # the service has no page yet
            suffixes.append(suffix)
        elif _is_no_longer_follower(before, told):
            # The shop now has a page of its own, so it gives up the key that it had borrowed from the database.
            borrowed = {entry.suffix for entry in before.entries if entry.is_borrowed}
            keys[service] = [each for each in suffixes if each not in borrowed] + [suffix]
        elif told.pages > before.pages and action is not PagerAction.REPEAT_PAGE:
            # The service calls for another page. A repeated page is for a failure that one of its keys has already.
            suffixes.append(suffix)


def _is_no_longer_follower(before: Reported, told: Reported) -> bool:
    """Return whether a service that was only named under the page of a service that it needs has a page now."""
    return before.stage == "named" and told.stage != "named"


def _keys_to_close(held: list[str], keys: Keys) -> list[str]:
    """Return the keys of pages that hold no service any more. A ticket's key stays open until all alerts have ended."""
    if not keys:  # no service stays open
        return held
    in_use = {suffix for suffixes in keys.values() for suffix in suffixes}
    return [suffix for suffix in of_pages(held) if suffix not in in_use]


# --- Events and entries ---


def _events(action: PagerAction, held: list[str], keys: Keys, steps: Steps, shown: Incident) -> list[PagerEvent]:
    """Return the events that carry out an action. ``held`` has the keys that stay open."""
    open_pages = of_pages(held)
    match action:
        case PagerAction.OPEN_TICKET:
            return [PagerEvent("trigger", TICKET_SUFFIX)]
        case PagerAction.LEAVE_TRACE:
            return [PagerEvent("trigger", TICKET_SUFFIX), PagerEvent("resolve", TICKET_SUFFIX)]
        case PagerAction.OPEN_PAGE if open_pages:
            return [PagerEvent("trigger", open_pages[-1])]
        case PagerAction.REPEAT_PAGE if open_pages:
            return [PagerEvent("trigger", _page_with_news(open_pages, keys, steps))]
        case PagerAction.UPDATE_PAGE if shown.acknowledged_at is not None:
            # The pager must stop escalating every page, not only the latest.
            return [PagerEvent("update", suffix) for suffix in open_pages]
        case PagerAction.UPDATE_PAGE if open_pages:
            return [PagerEvent("update", _page_with_news(open_pages, keys, steps))]
    return []


def _page_with_news(open_pages: list[str], keys: Keys, steps: Steps) -> str:
    """Return the latest key that holds a service with news, or else the latest of all."""
    with_news = {suffix for service, suffixes in keys.items() if steps[service].kind for suffix in suffixes}
    return next((suffix for suffix in reversed(open_pages) if suffix in with_news), open_pages[-1])


def _ended_entries(before: list[PagerEntry], after: dict[str, tuple[PagerEntry, ...]]) -> list[PagerEntry]:
    """Return the entries whose labels no service has any more. Alertmanager knows an alert only by its labels."""
    open_labels = {frozenset(entry.labels.items()) for of_service in after.values() for entry in of_service}
    return [entry for entry in before if entry.labels and frozenset(entry.labels.items()) not in open_labels]


def _entry(
    context: PlanningContext, told: Reported, suffix: str, *, keys: Keys, shown: Incident, ticket_labels: dict[str, str]
) -> PagerEntry:
    """Return a service's entry under a key: the one that the pager has, or else a new one."""
    service = told.service
    is_follower = told.stage == "named"
    before = context.record.open_alert(service)
    known = {entry.suffix: entry for entry in before.entries} if before else {}
    if entry := known.get(suffix):
        labels = dict(entry.labels)
        # The cause label lets Alertmanager inhibit (suppress) the shop's alert while the database's is open. Once the
        # database no longer explains the shop's failure, the label is dropped. Alertmanager then sees a new alert.
        is_inhibited = labels.get(CAUSE_LABEL) in keys  # the service that the label names stays open here
        if is_inhibited and context.tracked.alerts[service].has_outlasted_causes:
            del labels[CAUSE_LABEL]
        return PagerEntry(service, suffix, labels, is_borrowed=entry.is_borrowed and is_follower)

    if not context.is_for_alertmanager:
        labels = {}
    elif suffix == TICKET_SUFFIX:  # the services of a ticket share one alert
        labels = ticket_labels
    else:
        alone = narrowed(shown, [service], context.at)
        labels = page_labels(alone, context.region, page_number(suffix), _cause_in_page(context, service, suffix, keys))
    return PagerEntry(service, suffix, labels, is_borrowed=is_follower)


def _cause_in_page(context: PlanningContext, service: str, suffix: str, keys: Keys) -> str | None:
    """Return the service that this one needs and that is under the same key, for the cause label, or None.

    If there are several, the one that itself needs the fewest services is taken, as it is nearest to the root cause.
    """
    if context.tracked.alerts[service].has_outlasted_causes:
        return None
    needs_of = context.inventory.dependencies_of
    causes = []
    for needed in sorted(needs_of(service) & context.tracked.alerts.keys()):
        alert = context.tracked.alerts[needed]
        # If they fail together, the shop may page a moment before the database.
        is_in_page = alert.phase == "pending" or suffix in keys.get(needed, ())
        # A needed service with ``returns`` is flapping, so its alert stays open for ten minutes after it recovers. As a
        # cause, it would suppress this service's alert in Alertmanager for all that time.
        if is_in_page and not context.tracked.affected_services[needed].returns:
            causes.append(needed)
    return min(causes, key=lambda needed: len(needs_of(needed)), default=None)
