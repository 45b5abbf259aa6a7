"""Convert the incidents and the triage state that older releases stored to today's shapes (pure)."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from cfa.incidents.fleet_reasons import FLEET_REASONS
from cfa.incidents.source import DetectorKind
from cfa.incidents.timeline import as_held_back
from fivenines_core.wire.incident import IncidentRecord, TimelineEntry

_RULE_REASONS = ("certificate_expires_soon", "replica_stale")
_ENGINE_SCOPE_KEYS = ("destination", "task", "fire_drill", "trouble")


def infer_source(incident: IncidentRecord) -> DetectorKind:
    """Return the source of an incident that release 0.2.0 or an earlier one stored, from the fields that it has."""
    if incident.affected:
        return DetectorKind.CHECKS
    if incident.job:
        return DetectorKind.JOB
    if incident.category == "fire_drill":
        return DetectorKind.ENGINE
    if incident.category == "monitoring" and any(key in incident.scope for key in _ENGINE_SCOPE_KEYS):
        return DetectorKind.ENGINE
    if incident.reason in FLEET_REASONS:
        return DetectorKind.LOCATIONS
    if incident.category in ("monitoring", "durability") or incident.reason in _RULE_REASONS:
        return DetectorKind.RULE
    # A probe always knows why it failed. A counter only says how many requests did.
    return DetectorKind.TABLE_PROBES if incident.reasons else DetectorKind.COUNTERS


def status_of_whole_incident(stored_triage: dict[str, Any]) -> dict[str, Any]:
    """Return the fields that snapshots up to format 12 kept for an incident as a whole, and not for each alert."""
    has_called_for_page = bool(stored_triage["incident"].get("paged_at"))
    return {
        "paged_at": stored_triage.get("told_at") if has_called_for_page else None,
        "acknowledged_at": stored_triage.get("acknowledged_at"),
        "acknowledged_by": stored_triage.get("acknowledged_by"),
        "muted_by": tuple(stored_triage.get("muted_by", ())),
    }


def number_timelines(stored: Any) -> None:
    """Give ids to the timeline entries of every incident in a decoded snapshot up to format 16, or checkpoint up to 3.

    A detector and triage each have a copy of an incident. Both copies get the same ids, which are the positions.
    """
    if isinstance(stored, dict):
        if isinstance(stored.get("timeline"), list):
            for number, entry in enumerate(stored["timeline"], start=1):
                entry["id"] = number
        stored = list(stored.values())
    if isinstance(stored, list):
        for value in stored:
            number_timelines(value)


def amendments_by_time(stored_triage: dict[str, Any], timeline: Sequence[TimelineEntry]) -> list[TimelineEntry]:
    """Return the timeline entries that triage amends, for a triage state from before entries had ids.

    That state refers to entries by their times. ``hushed`` lists the times of the pages that were held back, and
    ``signatures`` says who closed the incident by hand, and when.
    """
    held_back_at = stored_triage.get("hushed", ())
    closes_by_time = {close["at"]: close for close in stored_triage.get("signatures", ())}
    amended = []
    for entry in timeline:
        if entry.event == "paged" and entry.at in held_back_at:
            amended.append(as_held_back(entry))
        elif entry.event == "closed" and entry.at in closes_by_time:
            close = closes_by_time[entry.at]
            amended.append(replace(entry, by=close["by"], note=close["note"]))
    return amended
