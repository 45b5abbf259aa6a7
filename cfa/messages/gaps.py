"""Find the gap in the probe results across which an incident about tables cannot say what happened (pure)."""

from cfa.incidents.incident import RESULTS_RESUMED, RESULTS_STOPPED, Incident
from cfa.messages.description import Situation
from fivenines_core.wire.incident import TimelineEntry

FIRST_RESULTS_SECONDS = 10.0
"""For this long after a gap, an incident is open because of the failures before it. New results take time to close it."""


def is_state_unknown(situation: Situation) -> bool:
    """Return whether an open incident has no results, or has only just begun to get them again."""
    entry = _latest_gap_entry(situation.incident)
    if situation.incident.state == "closed" or entry is None or situation.at < entry.at:
        return False
    return entry.reason == RESULTS_STOPPED or situation.at - entry.at < FIRST_RESULTS_SECONDS


def end_of_gap_after_last_failure(incident: Incident) -> float | None:
    """Return when results resumed, if no probe of a closed incident has failed since. It had recovered by then."""
    entry = _latest_gap_entry(incident)
    if entry is None or entry.reason != RESULTS_RESUMED or incident.recovery is None:
        return None
    return entry.at if incident.recovery.last_failure_at < entry.at else None


def _latest_gap_entry(incident: Incident) -> TimelineEntry | None:
    """Return the last entry of the latest episode that says that results have stopped or resumed."""
    entries = [entry for entry in incident.timeline if entry.reason in (RESULTS_STOPPED, RESULTS_RESUMED)]
    return entries[-1] if entries and entries[-1].at > incident.opened_at else None
