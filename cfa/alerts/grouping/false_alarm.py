"""Correct incidents after the centre turns out to have been cut off from the network (pure).

An alert that began with the failures of the centre's own probes during a cut-off is a *false alert*.
"""

from dataclasses import replace

import msgspec

from cfa.alerts.model.alert import Alert, AlertState
from cfa.alerts.model.faults import FaultLog
from cfa.incidents.incident import CENTRE_CUT_OFF, Incident, IncidentEvent
from cfa.incidents.lifecycle import append_event, as_false_alarm, close_incident
from cfa.incidents.recovery_reasons import RECOVERED
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.series import CutOff


def earlier_outage(alert: Alert) -> Alert:
    """Return, as an ended alert, the real outage that came before a false alert in the same incident.

    When a service fails again while its incident is still open, the new alert replaces the old one, and keeps the old
    start and end in ``earlier``. If the new alert proves false, the old alert is rebuilt from those times.
    """
    *earlier, (started_at, ended_at) = alert.earlier
    return msgspec.structs.replace(
        alert,
        state=AlertState.HEALTHY,
        is_failing=False,
        started_at=started_at,
        ended_at=ended_at,
        end_reason=RECOVERED,
        earlier=earlier,
        fault_log=FaultLog(),
    )


def without_falsely_affected(closed: Incident, cut_off: CutOff, at: float) -> IncidentEvent | None:
    """Return the event that corrects a closed incident, or None if it needs no correction.

    An incident has one entry for each affected service. The entries that began to fail only once the cut-off had begun
    are removed. If no entry is left, the whole incident becomes a false alarm.
    """
    if closed.closed_reason == CENTRE_CUT_OFF:
        return None
    was_seen_by_centre = not set(closed.evidence.hosts).isdisjoint(cut_off.hosts)
    failed_afterwards = closed.recovery is not None and closed.recovery.last_failure_at >= cut_off.until
    # The incident is real if only other machines saw its failures, or if they went on after the network was back.
    if not was_seen_by_centre or failed_afterwards:
        return None
    # A service's failure is real if it began before the cut-off, or if the service had an earlier outage in this
    # incident.
    real = tuple(each for each in closed.affected if each.earlier or (each.since or NEVER) < cut_off.since)
    if not real:
        return close_incident(as_false_alarm(closed, cut_off), at, CENTRE_CUT_OFF)
    if len(real) == len(closed.affected):
        return None
    services = tuple(each.service for each in real)
    faults = tuple(each for each in closed.faults if each.service in services)
    return append_event(replace(closed, affected=real, services=services, faults=faults), "updated", at, CENTRE_CUT_OFF)
