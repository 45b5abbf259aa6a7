"""Open an incident for a notification destination that accepts no pages, to be sent through the others (pure).

This runs outside the evaluator; see :mod:`cfa.delivery.commit`.
"""

from collections.abc import Iterable, Mapping
from types import MappingProxyType

from cfa.config.destinations import Destination
from cfa.incidents.actions import RESOLVED
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import Detection, Signal, begun, ended, machinery
from cfa.incidents.notification import Standing

BROKEN, WORKS, REMOVED = "destination_takes_no_pages", "destination_works_again", "destination_removed"


def broken(backlogs: Mapping[str, Standing], configured: Mapping[str, Destination], now: float) -> dict[str, Standing]:
    """Return the configured destinations where a page has waited longer than their ``broken_after_seconds``."""
    return {
        name: backlog
        for name, backlog in backlogs.items()
        if name in configured and now - backlog.waits_since > configured[name].broken_after_seconds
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
    """Open an incident for each broken destination; close it once a delivery succeeds and nothing is overdue.

    ``resolved`` holds when each destination's incident was last resolved by hand. It does not reopen for a page that
    was already waiting then.
    """
    open_by_name = {
        incident.scope["destination"]: incident
        for incident in open_now
        if incident.is_of_delivery and incident.state == "open"
    }
    never = float("-inf")
    new = [
        name
        for name, backlog in ill.items()
        if name not in open_by_name and backlog.waits_since > resolved.get(name, never)
    ]
    events = [event for name in new for event in _opened(name, ill[name], now)]
    names = set(configured)
    for name, incident in open_by_name.items():
        if name not in names:
            events.append(ended(incident, now, REMOVED))
        elif name not in ill and taken_at.get(name, 0.0) > incident.opened_at:
            events.append(ended(incident, now, WORKS))
    return events


def resolved_by_hand(incidents: Iterable[Incident]) -> dict[str, float]:
    """Return the time at which each destination's incident was last resolved by hand."""
    resolved_at: dict[str, float] = {}
    for incident in incidents:
        if incident.is_of_delivery and incident.closed_reason == RESOLVED and incident.closed_at is not None:
            name = incident.scope["destination"]
            resolved_at[name] = max(resolved_at.get(name, 0.0), incident.closed_at)
    return resolved_at


def _opened(name: str, backlog: Standing, now: float) -> list[IncidentEvent]:
    waited = now - backlog.waits_since
    summary = f"pages do not get through to {name}: one has waited for {waited:.0f} s ({backlog.error[:200]})"
    details = machinery({"destination": name}, backlog.waits_since, summary)
    return begun(Detection(Signal.PAGE, BROKEN, now, details, key="pager"))
