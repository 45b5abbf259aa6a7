"""A destination that does not take pages is an incident of its own, told through the others (pure).

It is no part of the judging (:mod:`cfa.delivery.commit`).
"""

from collections.abc import Iterable, Mapping
from types import MappingProxyType

from cfa.config.destinations import Destination
from cfa.incidents.actions import RESOLVED
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import Detection, Signal, begun, ended, machinery
from cfa.incidents.notification import Standing

BROKEN, WORKS, REMOVED = "destination_takes_no_pages", "destination_works_again", "destination_removed"


def broken(standings: Mapping[str, Standing], configured: Mapping[str, Destination], now: float) -> dict[str, Standing]:
    """The destinations that have not taken a page for longer than they may."""
    return {
        name: standing
        for name, standing in standings.items()
        if name in configured and now - standing.waits_since > configured[name].broken_after_seconds
    }


def evaluate(
    ill: Mapping[str, Standing],
    configured: Iterable[str],
    taken_at: Mapping[str, float],
    open_now: Iterable[Incident],
    now: float,
    *,
    resolved: Mapping[str, float] = MappingProxyType({}),
) -> list[IncidentEvent]:
    """Opens an incident for each broken destination; closes it when that one has taken something and nothing is overdue.

    ``resolved``: when somebody resolved one by hand. It does not open again while a page waits that waited then already.
    """
    known = {one.scope["destination"]: one for one in open_now if one.is_of_delivery and one.state == "open"}
    never = float("-inf")
    new = [name for name, one in ill.items() if name not in known and one.waits_since > resolved.get(name, never)]
    events = [event for name in new for event in _opened(name, ill[name], now)]
    names = set(configured)
    for name, incident in known.items():
        if name not in names:
            events.append(ended(incident, now, REMOVED))
        elif name not in ill and taken_at.get(name, 0.0) > incident.opened_at:
            events.append(ended(incident, now, WORKS))
    return events


def resolved_by_hand(incidents: Iterable[Incident]) -> dict[str, float]:
    """When somebody resolved the incident of a destination last."""
    found: dict[str, float] = {}
    for one in incidents:
        if one.is_of_delivery and one.closed_reason == RESOLVED and one.closed_at is not None:
            name = one.scope["destination"]
            found[name] = max(found.get(name, 0.0), one.closed_at)
    return found


def _opened(name: str, standing: Standing, now: float) -> list[IncidentEvent]:
    waited = now - standing.waits_since
    summary = f"pages do not get through to {name}: one has waited for {waited:.0f} s ({standing.error[:200]})"
    details = machinery({"destination": name}, standing.waits_since, summary)
    return begun(Detection(Signal.PAGE, BROKEN, now, details, key="pager"))
