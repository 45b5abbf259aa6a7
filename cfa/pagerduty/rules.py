"""Decide which pages to ask PagerDuty about, and which alerts an acknowledgement there covers (pure).

An acknowledgement is read up to half a minute after it was given, and PagerDuty goes on showing it whatever happens
next. So it covers only what the page's last message had said by then, as that message's acknowledgement link would.

An incident can page several times, and several alerts can share a page. PagerDuty knows each page by a key, whose
*suffix* gives the page's number. ``tracked`` has the incident's alerts as they are now, and a ``record`` for each
destination: ``held`` lists the suffixes that are open there, and ``told`` is an alert as it was last reported, with an
*entry* for each key that it is under. ``alert.pages`` and ``alert.changes`` are counters, so a higher number than was
reported means news.

An alert is *released* when its mute ends. ``renames`` gives the current name of a service that has been renamed since a
message.
"""

from collections.abc import Sequence
from typing import NamedTuple

from cfa.api.people.links import covered_alerts
from cfa.delivery.planning.tracked import TrackedIncident
from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.notification import TICKET_SUFFIX, Notification, Reported, of_pages, page_number
from fivenines_core.model.renames import Renames
from fivenines_core.wire.flapping import STAYS_DOWN


class Page(NamedTuple):
    """One page at one destination. Its key in PagerDuty is the incident's id followed by ``suffix``."""

    destination: str
    incident: str
    suffix: str


class Acknowledgement(NamedTuple):
    """A person's acknowledgement in PagerDuty. ``at`` is in UTC, rounded down to a second."""

    at: float
    by: str


def pages_to_ask_about(tracked: TrackedIncident, destination: str, service: str) -> list[Page]:
    """Return the open pages whose acknowledgement could cover a service: its own latest page, and any later one."""
    alert = tracked.alerts.get(service)
    record = tracked.records.get(destination)
    if alert is None or record is None or alert.phase != "firing" or alert.is_acknowledged:
        return []
    told = record.open_alert(service)
    if told is None or told.stage == "ticket":
        return []
    open_suffixes = of_pages(record.held)
    own_numbers = [page_number(entry.suffix) for entry in told.entries if entry.suffix != TICKET_SUFFIX]
    if own_numbers:
        suffixes = [suffix for suffix in open_suffixes if page_number(suffix) >= max(own_numbers)]
    else:
        # A service that the latest page named while it was pending shares that page without an entry.
        suffixes = open_suffixes[-1:]
    return [Page(destination, tracked.incident.id, suffix) for suffix in suffixes]


def last_message_seen(
    page: Page, deliveries: Sequence[tuple[float, Notification]], acknowledgement: Acknowledgement
) -> Notification | None:
    """Return the page's last message before an acknowledgement, or None if the acknowledgement came first.

    That happens when PagerDuty groups a page into an incident that somebody has acknowledged already. ``deliveries``
    has the destination's messages in order, each with the time at which PagerDuty accepted it.
    """
    seen = None
    for delivered_at, message in deliveries:
        # This also stops at a message in the very second of the acknowledgement. Nobody had time to read that one.
        if delivered_at > acknowledgement.at:
            break
        actions = {event.action for event in message.events if event.suffix == page.suffix}
        # The update of an acknowledged incident reaches PagerDuty as a bare "acknowledge", without its text.
        is_update_with_text = "update" in actions and message.incident.acknowledged_at is None
        if "trigger" in actions or is_update_with_text:
            seen = message
    return seen


def covered_services(page: Page, seen: Notification, tracked: TrackedIncident, renames: Renames) -> list[str]:
    """Return the unacknowledged services that are covered if ``page`` was acknowledged after the message ``seen``."""
    # ``known`` has the open alerts of which the destination had been told by then, and ``listed`` all the services that
    # the message showed as failing.
    known = {renames.name(told.service): told for told in seen.told if told.is_open}
    listed = {renames.name(each.service) for each in seen.incident.affected if each.until is None}
    covered = []
    for alert in covered_alerts(seen, tracked, page.destination, renames):
        service = alert.service
        if page not in pages_to_ask_about(tracked, page.destination, service):
            continue
        # A page also lists the services that are about to share it: those that are still pending, and those that wait
        # for their first probe after a mute. The page that such a service has called for since then is no news.
        had_mute_ended = alert.released_at is not None and alert.released_at <= seen.at
        awaited_its_page = service not in known or (had_mute_ended and alert.pages > known[service].pages)
        if awaited_its_page:
            is_covered = service in listed
        else:
            is_covered = not _has_news(alert, known[service], tracked.where_it_fails(service))
        if is_covered:
            covered.append(service)
    return covered


def worse_since(seen: Notification, tracked: TrackedIncident, renames: Renames) -> set[str]:
    """Return the services that have got worse since the message ``seen``, and have had only an update for that.

    They page as soon as the acknowledgement is applied, as they would have if it had been known in time.
    """
    changes_seen = {renames.name(told.service): told.changes for told in seen.told if told.is_open}
    worse = [alert for alert in tracked.alerts.values() if alert.worse_checks]
    return {alert.service for alert in worse if alert.changes > changes_seen.get(alert.service, 0)}


def _has_news(alert: AlertStatus, known: Reported, where_it_fails: str) -> bool:
    """Return whether something has happened since ``known`` that would have ended an acknowledgement given then."""
    # Until a return pages, nothing records whether it has got worse. So any change in where it fails counts as news.
    has_return_changed = known.stage == "returned" and where_it_fails != known.where_it_fails
    if has_return_changed:
        return True
    # Whoever acknowledges a return knows that it may last, so the one page which says that it has lasted is no news.
    has_only_stayed_down = alert.reason == STAYS_DOWN and alert.pages == known.pages + 1
    return alert.pages != known.pages and not has_only_stayed_down
