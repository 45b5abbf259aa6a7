"""Work out the times of an incident that has had several faults, for every view alike (pure)."""

from collections.abc import Sequence
from math import inf

from fivenines_core.model.formatting import duration
from fivenines_core.wire.incident import Fault, IncidentRecord, TimelineEntry

LATEST_PAGE_SECONDS = 120.0
"""Counts are late, so a fault may still page this long after its end."""


def healthy_seconds(faults: Sequence[Fault]) -> float:
    """Return the time between faults in which none of them went on."""
    seconds = 0.0
    reached = min((fault.since for fault in faults), default=inf)
    for fault in sorted(faults, key=lambda each: each.since):
        seconds += max(0.0, fault.since - reached)
        reached = max(reached, fault.until or inf)
    return seconds


def page_time(fault: Fault, faults: Sequence[Fault], timeline: Sequence[TimelineEntry]) -> float | None:
    """Return when ``fault``, which is one of the incident's ``faults``, first paged, or None if it did not.

    A page belongs to it from the time it was found until shortly after its end, or until its service's next fault.
    """
    later = [each.found_at for each in faults if each.service == fault.service and each.found_at > fault.found_at]
    until = min([(fault.until or inf) + LATEST_PAGE_SECONDS, *later])
    return next((each.at for each in timeline if each.event == "paged" and fault.found_at <= each.at < until), None)


def start_before_page(incident: IncidentRecord, at: float) -> float:
    """Return the start of the fault that a page at this time is for."""
    found = [fault for fault in incident.faults if fault.found_at <= at]
    return max(found, key=lambda fault: fault.found_at).since if found else incident.first_failure_at


def fault_text(fault: Fault, incident: IncidentRecord) -> str:
    """Return a text such as ``api: tenant elm is down; lasted 10 min, paged after 40 s``."""
    text = f"{fault.service}: {fault.summary}; "
    text += f"lasted {duration(fault.until - fault.since)}" if fault.until else "no recovery seen"
    at = page_time(fault, incident.faults, incident.timeline)
    return f"{text}, paged after {duration(at - fault.since)}" if at else text
