"""Correct incidents after the centre turns out to have been cut off from the network (pure)."""

from dataclasses import replace

import msgspec

from cfa.detectors.checks.alert import RECOVERED, Alert, AlertState
from cfa.incidents.incident import CENTRE_CUT_OFF, Incident, IncidentEvent
from cfa.incidents.lifecycle import append_event, as_false_alarm, close_incident
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.series import CutOff


def earlier_outage(alert: Alert) -> Alert:
    """Return the outage that a false alert continued within one incident."""
    *earlier, (started_at, ended_at) = alert.earlier
    return msgspec.structs.replace(
        alert,
        state=AlertState.HEALTHY,
        is_failing=False,
        started_at=started_at,
        ended_at=ended_at,
        end_reason=RECOVERED,
        earlier=earlier,
    )


def without_false_parts(closed: Incident, cut_off: CutOff, at: float) -> IncidentEvent | None:
    """Return the event that corrects a closed incident, if it needs one. Failures after the cut-off were real."""
    if closed.closed_reason == CENTRE_CUT_OFF:
        return None
    was_seen_by_centre = not set(closed.evidence.hosts).isdisjoint(cut_off.hosts)
    failed_afterwards = closed.recovery is not None and closed.recovery.last_failure_at >= cut_off.until
    if not was_seen_by_centre or failed_afterwards:
        return None
    # A service that had begun to fail before the cut-off really did.
    real = tuple(part for part in closed.affected if part.earlier or (part.since or NEVER) < cut_off.since)
    if not real:
        return close_incident(as_false_alarm(closed, cut_off), at, CENTRE_CUT_OFF)
    if len(real) == len(closed.affected):
        return None
    services = tuple(part.service for part in real)
    return append_event(replace(closed, affected=real, services=services), "updated", at, CENTRE_CUT_OFF)
