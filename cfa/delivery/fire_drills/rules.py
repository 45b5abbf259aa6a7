"""The rules of fire drills: when a test page is due, when it ends, and whether it arrived in time (pure).

A fire drill sends a test page along the same path as a real one. :mod:`cfa.delivery.fire_drills.runner` applies these
rules.
"""

import datetime as dt
from collections.abc import Collection, Iterable, Sequence
from typing import Any
from zoneinfo import ZoneInfo

from cfa.config.fire_drill import DAYS, FireDrill
from cfa.incidents.actions import RESOLVED
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import (
    AlarmSignal,
    Detection,
    IncidentDetails,
    close_incident,
    internal_problem_details,
    open_incident,
)
from cfa.incidents.notification import DrillDelivery
from fivenines_core.wire.scope import Scope

MAX_START_DELAY_SECONDS = 3600.0
"""A drill delayed longer than this, by a real page or by engine downtime, waits for its next scheduled day."""

# The reasons for which a drill opens and ends.
TEST = "fire_drill"
OVER = "fire_drill_over"
ACKNOWLEDGED = "acknowledged"
REAL_PAGE = "a_real_page_goes_first"
# The reasons for which the ticket about a late destination opens and closes.
LATE = "fire_drill_late"
IN_TIME = "fire_drill_in_time"


def scheduled_times(config: FireDrill, now: float) -> tuple[float, float]:
    """Return the latest scheduled time up to ``now``, and the next one after it."""
    hour, minute = map(int, config.at.split(":"))
    local_now = dt.datetime.fromtimestamp(now, ZoneInfo(config.time_zone))
    today = local_now.replace(hour=hour, minute=minute, second=0, microsecond=0, fold=0)
    days = [today + dt.timedelta(days=offset) for offset in range(-7, 8)]
    times = [day.timestamp() for day in days if DAYS[day.weekday()] in config.days]
    return max(at for at in times if at <= now), min(at for at in times if at > now)


def is_due(config: FireDrill, last_at: float | None, now: float) -> bool:
    """Return whether a drill should start now. One started manually since the scheduled time counts as done."""
    moment, _ = scheduled_times(config, now)
    return now - moment <= MAX_START_DELAY_SECONDS and (last_at is None or last_at < moment)


def next_scope(config: FireDrill, region: str, last: Incident | None) -> Scope:
    """Return the next configured scope (such as a zone) for a test page. Drills rotate, to test every route."""
    scopes = config.scopes or (Scope(region=region),)
    if last is None or last.scope not in scopes:
        return Scope(scopes[0])
    return Scope(scopes[(scopes.index(last.scope) + 1) % len(scopes)])


def start_drill(scope: Scope, by: str, now: float) -> list[IncidentEvent]:
    """Return the events that open a test page. Its id begins with ``t``, unlike that of any real incident."""
    summary = f"TEST, nothing is wrong: a test page, started by {by}; acknowledge it as you would a real page"
    details: IncidentDetails = {**internal_problem_details(scope, now, summary), "category": "fire_drill"}
    return open_incident(Detection(AlarmSignal.PAGE, TEST, now, details), by=by)


def end_drill_if_due(
    config: FireDrill, drill: Incident, real_pages: Collection[Incident], now: float
) -> IncidentEvent | None:
    """Return the event that closes a drill if a real page is open, it was acknowledged, or its time is up."""
    if real_pages:
        return close_incident(drill, now, REAL_PAGE)
    if drill.acknowledged_at is not None:
        return close_incident(drill, now, ACKNOWLEDGED)
    return close_incident(drill, now, OVER) if now - drill.opened_at >= config.open_seconds else None


def delivery_seconds(drill: Incident, delivery: DrillDelivery) -> float | None:
    """Return the seconds from the drill's start until the destination accepted the page, or None if it has not."""
    return None if delivery.delivered_at is None else max(0.0, delivery.delivered_at - drill.opened_at)


def in_time(config: FireDrill, drill: Incident, delivery: DrillDelivery, now: float) -> bool | None:
    """Return whether a destination got the page in time; None if undecided, or if the drill ended too early to say."""
    seconds = delivery_seconds(drill, delivery)
    if seconds is not None:
        return seconds <= config.objective_seconds
    until = now if drill.closed_at is None else drill.closed_at
    return False if until - drill.opened_at >= config.objective_seconds else None


def update_late_tickets(
    config: FireDrill, drill: Incident, deliveries: Sequence[DrillDelivery], known: Iterable[Incident], now: float
) -> list[IncidentEvent]:
    """Open a ticket for each destination that was late in the newest drill, and close it after a punctual drill.

    ``known`` holds the open incidents and those closed since the drill began. A manually resolved ticket is not opened
    again for the same drill.
    """
    # In the scope of such a ticket, the key ``fire_drill`` holds the name of the destination.
    drill_tickets = [incident for incident in known if incident.scope.fire_drill]
    open_tickets = {incident.scope.fire_drill: incident for incident in drill_tickets if incident.state == "open"}
    # Whoever has resolved a ticket since this drill's pages became late does not want another for the same drill.
    late_at = drill.opened_at + config.objective_seconds
    resolved = {
        incident.scope.fire_drill
        for incident in drill_tickets
        if incident.closed_reason == RESOLVED and (incident.closed_at or 0.0) >= late_at
    }
    events = []
    for delivery in deliveries:
        verdict = in_time(config, drill, delivery, now)
        ticket = open_tickets.get(delivery.destination)
        if verdict is False and ticket is None and delivery.destination not in resolved:
            events += _open_late_ticket(config, drill, delivery, now)
        elif verdict is True and ticket is not None and ticket.opened_at < drill.opened_at:
            events.append(close_incident(ticket, now, IN_TIME))  # the ticket is from an earlier drill
    return events


def _open_late_ticket(config: FireDrill, drill: Incident, delivery: DrillDelivery, now: float) -> list[IncidentEvent]:
    seconds = delivery_seconds(drill, delivery)
    arrival = "has not arrived" if seconds is None else f"arrived after {seconds:.0f} s"
    error = f" ({delivery.error})" if delivery.error else ""
    summary = f"the test page {arrival} at {delivery.destination}{error}; {config.objective_seconds:g} s are allowed: a real page would be as late"
    details = internal_problem_details(Scope(fire_drill=delivery.destination), drill.opened_at, summary, delivery.error)
    return open_incident(Detection(AlarmSignal.TICKET, LATE, now, details))


def view(config: FireDrill, drill: Incident, deliveries: Sequence[DrillDelivery], now: float) -> dict[str, Any]:
    """Return one drill as JSON for ``GET /v1/fire-drills``."""
    destinations = [
        {
            "name": delivery.destination,
            "seconds": None if (seconds := delivery_seconds(drill, delivery)) is None else round(seconds, 3),
            "in_time": in_time(config, drill, delivery, now),
            "error": delivery.error,
        }
        for delivery in deliveries
    ]
    return {
        "id": drill.id,
        "scope": drill.scope,
        "began_at": drill.opened_at,
        "ended_at": drill.closed_at,
        "ended_because": drill.closed_reason,
        "acknowledged_at": drill.acknowledged_at,
        "acknowledged_by": drill.acknowledged_by,
        "passed": _has_passed([in_time(config, drill, delivery, now) for delivery in deliveries]),
        "destinations": destinations,
    }


def _has_passed(verdicts: Collection[bool | None]) -> bool | None:
    """Return False if any destination was late, and otherwise None while any is undecided."""
    if False in verdicts:
        return False
    return None if None in verdicts else True
