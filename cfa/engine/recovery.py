"""Help the engine recover after a restart: close orphaned incidents and track readiness (pure).

An incident is orphaned if it is open in the database but unknown to the evaluator, because the evaluator's snapshots
were lost. Nothing else would ever close it.

The engine reports ready only after enough cells have responded to a probe.
"""

from collections.abc import Collection, Sequence

from cfa.incidents.incident import FIGURES, Incident, IncidentEvent
from cfa.incidents.lifecycle import close_incident
from cfa.statistics.matrix import Cell
from fivenines_core.model.resources import is_check
from fivenines_core.wire.categories import Level, Outcome, Source
from fivenines_core.wire.series import FeedEntry, Reading

STATE_LOST = "judgement_state_lost"
"""The reason for closing an orphaned incident."""


def responding_cells(entry: FeedEntry, rare_operations: Collection[str] = ()) -> set[Cell]:
    """Return the cells in which a canary got a response. A throttled request counts; a refused connection does not.

    For a check, any result counts: a user's service may be down from the start, and then the monitoring still works.
    ``rare_operations`` are left out, because they are probed too rarely to wait for. Only scheduled probes count
    (``Level.ATTEMPT``). The extra probes that double-check another host's failure belong to no cell.
    """
    if entry.source is not Source.CANARY:
        return set()
    # A ping that the canary is not permitted to send will never get a response. Its cell counts as responding, so that
    # the engine does not wait forever. A ticket tells the operator about the missing permission.
    cells = {
        (entry.zone, unprobed.check, unprobed.operation.value, unprobed.connection.value)
        for unprobed in entry.unobserved
        if unprobed.reason == "ping_not_permitted"
    }
    for reading in entry.readings:
        series = reading.series
        is_awaited = series.level is Level.ATTEMPT and series.operation not in rare_operations
        if is_awaited and series.check is not None and series.connection is not None and _has_response(reading):
            cells.add((series.zone, series.check, str(series.operation), str(series.connection)))
    return cells


def _has_response(reading: Reading) -> bool:
    if is_check(reading.series.operation):
        return any(reading.counts.values())
    outcomes = [outcome for outcome, count in reading.counts.items() if count]
    # An excluded outcome is a throttled request or the customer's own mistake. Either way, the server has responded.
    return any(outcome is Outcome.SUCCESS or outcome.is_excluded for outcome in outcomes)


def differences(stored: Sequence[Incident], known: Sequence[Incident], at: float) -> list[IncidentEvent]:
    """Return the events that make the open incidents in the database (``stored``) match the evaluator's (``known``).

    An incident that is open on either side is stored again in the evaluator's version, by an update with the reason
    ``FIGURES`` (current statistics only). Orphans are closed. Incidents about the alarm engine itself are not orphans,
    because the evaluator never holds them.
    """
    known_ids = {incident.id for incident in known}
    stored_ids = {incident.id for incident in stored}
    events = []
    for incident in reversed(known):  # ``known`` has the newest first, and the events begin with the oldest
        if incident.state == "open" or incident.id in stored_ids:
            events.append(IncidentEvent(incident=incident, event="updated", at=at, reason=FIGURES))
    for incident in stored:
        if incident.id not in known_ids and not incident.is_internal:
            events.append(close_incident(incident, at, STATE_LOST))
    return events
