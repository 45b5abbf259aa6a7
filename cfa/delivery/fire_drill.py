"""A fire drill from its schedule to its verdict (pure)."""

import datetime as dt
from collections.abc import Collection, Iterable, Sequence
from typing import Any

from cfa.config.fire_drill import DAYS, FireDrill
from cfa.incidents.actions import RESOLVED
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import Details, Detection, Signal, begun, ended, machinery
from cfa.incidents.notification import Told

LATE_MOST_SECONDS = 3600.0
"""A drill that could not begin for so long, because of a real page or because nobody judged, waits for its next day."""

TEST, OVER, ANSWERED, REAL_PAGE = "fire_drill", "fire_drill_over", "acknowledged", "a_real_page_goes_first"
LATE, IN_TIME = "fire_drill_late", "fire_drill_in_time"


def moments(config: FireDrill, now: float) -> tuple[float, float]:
    """The newest scheduled moment until ``now``, and the next one after it."""
    hour, minute = map(int, config.at.split(":"))
    today = dt.datetime.fromtimestamp(now, tz=dt.UTC).replace(hour=hour, minute=minute, second=0, microsecond=0)
    days = [today + dt.timedelta(days=offset) for offset in range(-7, 8)]
    found = [day.timestamp() for day in days if DAYS[day.weekday()] in config.days]
    return max(at for at in found if at <= now), min(at for at in found if at > now)


def is_due(config: FireDrill, last_at: float | None, now: float) -> bool:
    """Whether a drill should begin now; one that somebody began since its moment will do."""
    moment, _ = moments(config, now)
    return now - moment <= LATE_MOST_SECONDS and (last_at is None or last_at < moment)


def next_scope(config: FireDrill, region: str, last: Incident | None) -> dict[str, str]:
    """The scope after that of the last drill, so that every route has its turn."""
    scopes = config.scopes or ({"region": region},)
    before = scopes.index(last.scope) if last is not None and last.scope in scopes else -1
    return dict(scopes[(before + 1) % len(scopes)])


def page_of_test(scope: dict[str, str], by: str, now: float) -> list[IncidentEvent]:
    """The test page. Its id begins with ``t``, unlike that of anything real."""
    summary = (
        f"TEST, nobody is hurt: a fire drill of the page path, begun by {by}; acknowledge it as you would a real page"
    )
    details: Details = {**machinery(scope, now, summary), "category": "fire_drill"}
    return begun(Detection(Signal.PAGE, TEST, now, details), by=by)


def over(config: FireDrill, drill: Incident, real_pages: Collection[Incident], now: float) -> IncidentEvent | None:
    """The end of an open drill: a real page has come, somebody has answered, or its time is over."""
    if real_pages:
        return ended(drill, now, REAL_PAGE)
    if drill.acknowledged_at is not None:
        return ended(drill, now, ANSWERED)
    return ended(drill, now, OVER) if now - drill.opened_at >= config.open_seconds else None


def seconds_to(drill: Incident, told: Told) -> float | None:
    """Time to page: from the drill's begin until the destination had taken it."""
    return None if told.delivered_at is None else max(0.0, told.delivered_at - drill.opened_at)


def in_time(config: FireDrill, drill: Incident, told: Told, now: float) -> bool | None:
    """Whether a destination had the page in time; None while that is open, or when the drill ended before it could be said."""
    seconds = seconds_to(drill, told)
    if seconds is not None:
        return seconds <= config.objective_seconds
    until = now if drill.closed_at is None else drill.closed_at
    return False if until - drill.opened_at >= config.objective_seconds else None


def tickets(
    config: FireDrill, drill: Incident, told: Sequence[Told], known: Iterable[Incident], now: float
) -> list[IncidentEvent]:
    """A ticket for each destination that was late in the newest drill; it ends with a drill that is in time.

    ``known``: open incidents and those that ended since the drill began. What somebody resolved by hand is over for this drill.
    """
    own = [one for one in known if "fire_drill" in one.scope]
    late = {one.scope["fire_drill"]: one for one in own if one.state == "open"}
    late_at = drill.opened_at + config.objective_seconds
    answered = {
        one.scope["fire_drill"] for one in own if one.closed_reason == RESOLVED and (one.closed_at or 0.0) >= late_at
    }
    events = []
    for one in told:
        verdict, ticket = in_time(config, drill, one, now), late.get(one.destination)
        if verdict is False and ticket is None and one.destination not in answered:
            events += _late(config, drill, one, now)
        elif verdict is True and ticket is not None and ticket.opened_at < drill.opened_at:
            events.append(ended(ticket, now, IN_TIME))
    return events


def _late(config: FireDrill, drill: Incident, told: Told, now: float) -> list[IncidentEvent]:
    seconds = seconds_to(drill, told)
    came = "has not come" if seconds is None else f"came after {seconds:.0f} s"
    said = f" ({told.error})" if told.error else ""
    summary = f"the test page {came} to {told.destination}{said}; {config.objective_seconds:g} s are allowed: a real page would be as late"
    details = machinery({"fire_drill": told.destination}, drill.opened_at, summary)
    return begun(Detection(Signal.TICKET, LATE, now, details))


def view(config: FireDrill, drill: Incident, told: Sequence[Told], now: float) -> dict[str, Any]:
    """One drill of ``GET /v1/fire-drills``."""
    places = [
        {
            "name": one.destination,
            "seconds": None if (seconds := seconds_to(drill, one)) is None else round(seconds, 3),
            "in_time": in_time(config, drill, one, now),
            "error": one.error,
        }
        for one in told
    ]
    verdicts = [place["in_time"] for place in places]
    return {
        "id": drill.id,
        "scope": drill.scope,
        "began_at": drill.opened_at,
        "ended_at": drill.closed_at,
        "ended_because": drill.closed_reason,
        "acknowledged_at": drill.acknowledged_at,
        "acknowledged_by": drill.acknowledged_by,
        "passed": False if False in verdicts else None if None in verdicts else True,
        "destinations": places,
    }
