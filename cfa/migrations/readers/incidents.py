"""Turn the incidents and the triage state of earlier releases into today's shapes (pure).

The ``upgrade_*`` functions change a decoded value in place, and leave one of today's shape as it is.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import msgspec

from cfa.incidents.incident import Incident, alerts_of
from cfa.incidents.timeline import as_held_back
from cfa.phrases.failures import example_of, failure_and_request
from fivenines_core.wire.incident import AffectedService, TimelineEntry
from fivenines_core.wire.marks import NEVER

type Stored = dict[str, Any]

_PARTIAL_REASONS = ("partial_failure", "chronic_failures", "burn_rate")
"""The reasons of incidents that opened because only some probes failed."""


def upgrade_incident(incident: Stored) -> None:
    """Complete one incident."""
    if not incident.get("source"):  # up to 0.2.0
        incident["source"] = msgspec.convert(incident, Incident).source.value
    for affected in incident.get("affected", ()):
        # Early releases recorded only why the incident had opened, and not whether each service was down.
        if affected.get("down_since") is None:
            is_down = bool(affected.get("checks")) and incident["reason"] not in _PARTIAL_REASONS
            since = affected.get("since") or incident["first_failure_at"]
            affected["down_since"] = since if is_down else NEVER
        traffic = affected.get("traffic") or {}
        if traffic.get("stopped_per_minute") is not None and not traffic.get("stop_kind"):  # up to 0.5.0
            traffic["stop_kind"] = "stop"


def upgrade_incidents_in(state: Stored, *, has_entry_ids: bool) -> None:
    """Complete every incident in a snapshot or a checkpoint, and then what triage has added to each.

    Without ``has_entry_ids``, timeline entries are numbered by their position. A detector and triage each have a copy
    of an incident, and both copies then get the same ids.
    """
    for incident in _incidents_in(state):
        upgrade_incident(incident)
        if not has_entry_ids:
            for number, entry in enumerate(incident["timeline"], start=1):
                entry["id"] = number
    for triaged in state.get("desk", {}).get("dossiers", ()):
        _upgrade_triaged(triaged)


def _incidents_in(value: Any) -> Iterator[Stored]:
    if isinstance(value, dict) and isinstance(value.get("timeline"), list) and "opened_at" in value:
        yield value
    elif isinstance(value, dict | list):
        for each in value.values() if isinstance(value, dict) else value:
            yield from _incidents_in(each)


def _upgrade_triaged(triaged: Stored) -> None:
    incident = msgspec.convert(triaged["incident"], Incident)
    triaged.setdefault("amended", []).extend(msgspec.to_builtins(_amended_entries(triaged, incident)))
    # Snapshots up to version 12 have one status for the whole incident, and not one for each alert.
    if not triaged.get("alerts"):
        status = {
            "paged_at": triaged.get("told_at") if incident.paged_at else None,
            "acknowledged_at": triaged.get("acknowledged_at"),
            "acknowledged_by": triaged.get("acknowledged_by"),
            "muted_by": triaged.get("muted_by", ()),
        }
        triaged["alerts"] = msgspec.to_builtins(alerts_of(msgspec.convert(triaged["incident"] | status, Incident)))


def _amended_entries(triaged: Stored, incident: Incident) -> list[TimelineEntry]:
    """Return the timeline entries that triage amends, for a triage state from before entries had ids.

    That state refers to entries by their times. ``hushed`` lists the times of the pages that were held back, and
    ``signatures`` says who closed the incident by hand, and when.
    """
    held_back_at = triaged.get("hushed", ())
    closes_by_time = {close["at"]: close for close in triaged.get("signatures", ())}
    amended = []
    for entry in incident.timeline:
        if entry.event == "paged" and entry.at in held_back_at:
            amended.append(as_held_back(entry))
        elif entry.event == "closed" and entry.at in closes_by_time:
            close = closes_by_time[entry.at]
            amended.append(replace(entry, by=close["by"], note=close["note"]))
    return amended


def affected_from_totals(incident: Incident) -> tuple[AffectedService, ...]:
    """Return entries with which to word an incident of the first release, which kept only its services' totals.

    They are not stored, because figures would take them for measurements of each service.
    """
    reason = incident.main_reason
    example = example_of(reason, incident.examples)
    names = incident.services or incident.blast_radius.resources or ((incident.scope.service or "a service"),)
    return tuple(
        AffectedService(
            service=name,
            state="failing",
            scope=incident.scope,
            checks=incident.blast_radius.checks,
            summary=failure_and_request(reason, incident.examples),
            reason=reason,
            status=example.status if example else None,
            down_since=NEVER if incident.reason in _PARTIAL_REASONS else incident.first_failure_at,
        )
        for name in names
    )
