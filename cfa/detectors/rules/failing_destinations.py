"""Open an incident when pages cannot be delivered to a destination, such as a mailbox or PagerDuty (pure).

The incident itself pages, so people learn of the problem through the destinations that still work. These incidents come
from the alarm engine's self-monitoring, not from probe results; see :mod:`cfa.delivery.committing.commit`.
"""

from collections.abc import Iterable, Mapping

from cfa.config.destinations import Destination
from cfa.incidents.actions import RESOLVED
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import AlarmSignal, Detection, close_incident, internal_problem_details, open_incident
from cfa.incidents.notification import DeliveryBacklog, PendingNotification
from fivenines_core.wire.scope import Scope

BROKEN, WORKS, REMOVED = "destination_takes_no_pages", "destination_works_again", "destination_removed"


def backlog_of(
    destination: Destination, waiting: Iterable[PendingNotification], clock_offset: float
) -> DeliveryBacklog | None:
    """Return the backlog of a destination that has failed to accept a message about a page, or None.

    The rows have monotonic times, which ``clock_offset`` turns into the time of day. A mail server that defers some
    recipients is not broken, because greylisting does that.
    """
    failed = (row for row in waiting if row.attempts and row.notification.notify != "ticket")
    # ``only`` lists the recipients that are left after a partial delivery.
    oldest = next((row for row in failed if not (row.notification.only and destination.smtp)), None)
    return DeliveryBacklog(waits_since=oldest.created_at + clock_offset, error=oldest.last_error) if oldest else None


def broken_destinations(
    backlogs: Mapping[str, DeliveryBacklog], configured: Mapping[str, Destination], now: float
) -> dict[str, DeliveryBacklog]:
    """Return the configured destinations where a page has waited longer than their ``broken_after_seconds``."""
    return {
        name: backlog
        for name, backlog in backlogs.items()
        if name in configured and now - backlog.waits_since > configured[name].broken_after_seconds
    }


def evaluate(
    unhealthy: Mapping[str, DeliveryBacklog],
    configured: Iterable[str],
    delivered_at: Mapping[str, float],
    open_now: Iterable[Incident],
    now: float,
    *,
    resolved: Mapping[str, float] = frozendict(),
) -> list[IncidentEvent]:
    """Open an incident for each broken destination; close it once a delivery succeeds and nothing is overdue.

    ``resolved`` holds the time at which an operator last resolved each destination's incident. A page that was already
    waiting at that time does not open a new incident.
    """
    open_by_name = {
        incident.scope.destination: incident
        for incident in open_now
        if incident.is_about_delivery and incident.state == "open"
    }
    never = float("-inf")
    new = [
        name
        for name, backlog in unhealthy.items()
        if name not in open_by_name and backlog.waits_since > resolved.get(name, never)
    ]
    events = [event for name in new for event in _open_for_destination(name, unhealthy[name], now)]
    names = set(configured)
    for name, incident in open_by_name.items():
        if name not in names:
            events.append(close_incident(incident, now, REMOVED))
        elif name not in unhealthy and delivered_at.get(name, 0.0) > incident.opened_at:
            events.append(close_incident(incident, now, WORKS))
    return events


def resolved_by_hand(incidents: Iterable[Incident]) -> dict[str, float]:
    """Return the time at which each destination's incident was last resolved by hand."""
    resolved_at: dict[str, float] = {}
    for incident in incidents:
        if incident.is_about_delivery and incident.closed_reason == RESOLVED and incident.closed_at is not None:
            name = incident.scope.destination
            resolved_at[name] = max(resolved_at.get(name, 0.0), incident.closed_at)
    return resolved_at


def _open_for_destination(name: str, backlog: DeliveryBacklog, now: float) -> list[IncidentEvent]:
    waited = now - backlog.waits_since
    summary = f"pages do not get through to {name}: one has waited for {waited:.0f} s ({backlog.error[:200]})"
    details = internal_problem_details(Scope(destination=name), backlog.waits_since, summary, backlog.error[:200])
    return open_incident(Detection(AlarmSignal.PAGE, BROKEN, now, details, key="pager"))
