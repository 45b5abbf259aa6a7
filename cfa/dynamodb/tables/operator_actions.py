"""Apply operator actions (acknowledge, resolve, mute …) to incidents about failing tables (pure).

These incidents come from :mod:`cfa.dynamodb.bulk.runner`. It reads operator actions from the alarm engine's journal, and
applies each one between two ticks.

After a restart, the runner replays the counts since its last checkpoint and must reach the same result. Each action's
tick is therefore stored in the same transaction as the action's effects, and the replay applies the action at that tick
again. "Causes", the already paged incidents that may explain a table's failures, are replayed in the same way.
"""

from collections import deque
from collections.abc import Iterable, Mapping
from typing import Any

import msgspec

from cfa.dynamodb.tables.causes import causes_of
from cfa.dynamodb.tables.counter_set import CounterSet
from cfa.dynamodb.tables.incidents import TableIncidents
from cfa.dynamodb.tables.layout import other_vantage
from cfa.incidents.actions import RecordedAction
from cfa.incidents.counter_inputs import CausesAtTick, PossibleCause, TableInputs
from cfa.incidents.evidence import Evidence
from cfa.incidents.incident import Incident, IncidentEvent, alerts_of
from cfa.incidents.silence import expand_scope
from cfa.incidents.triage import Triage
from cfa.incidents.triaged import TriagedIncident
from cfa.statistics.set_back import shift_timestamps


class CounterTriage:
    """The triage (acknowledgements, mutes, paging decisions) of table incidents, with its replay after a restart."""

    def __init__(self, region: str, incidents: TableIncidents, counter_set: CounterSet) -> None:
        self._region, self._incidents, self._counter_set = region, incidents, counter_set
        self.triage = Triage(
            Evidence(
                expand_scope=self._expand_scope,
                explaining_ids=self._explaining_ids,
                is_failing=lambda incident, *_: not incidents.is_quiet(incident),
            )
        )
        self.causes: tuple[PossibleCause, ...] = ()
        """The incidents from other detectors that had paged as of the last tick."""
        self._actions_to_replay: deque[tuple[RecordedAction, float]] = deque()
        """The actions that the previous run applied, each with the tick after which it did so."""
        self._causes_to_replay: deque[CausesAtTick] = deque()
        self._committed_tick = 0.0
        """The last tick whose effects the previous run has stored. The replay ends there."""

    def _expand_scope(self, scope: Mapping[str, str]) -> Mapping[str, str]:
        """Return ``scope`` together with the wider scopes that contain it, including the table's group."""
        group = self._counter_set.table_index.group_name(scope["table"]) if "table" in scope else ""
        return {**({"group": group} if group else {}), **expand_scope(scope, self._region, {})}

    def _explaining_ids(self, incident: Incident, at: float) -> Iterable[str]:
        """Return the ids of the paged incidents that explain ``incident``.

        A canary incident can explain it. So can an incident from the counts of the other vantage: servers or clients.
        """
        alert = self._incidents.alert_of(incident)
        other_ids = self._incidents.ids_of(other_vantage(alert.vantage)) if alert else set()
        others = (
            triaged.view(triaged.incident)
            for triaged in self.triage.incidents.values()
            if triaged.incident.id in other_ids
        )
        causes = [cause for cause in (*self.causes, *causes_of(others, at)) if cause.explains(incident)]
        # Test the causes again with the recent failure ratio, as they do not explain a failure that has become much
        # worse.
        if causes and alert:
            incident = alert.with_recent_ratio(incident, self._counter_set)
        return [cause.id for cause in causes if cause.explains(incident)]

    def start_replay(self, actions: Iterable[RecordedAction], inputs: TableInputs, at: float) -> None:
        """Queue the actions and causes that the previous process run recorded from tick ``at`` on, for replay."""
        tick_of = dict(inputs.placed)  # by the action's number; only the actions that were applied have a tick
        self._actions_to_replay = deque(
            (recorded, tick_of[recorded.number]) for recorded in actions if recorded.number in tick_of
        )
        self._causes_to_replay, self._committed_tick = deque(inputs.causes), inputs.reached
        self.replay_causes(at)

    def replay_causes(self, at: float) -> bool:
        """Restore the causes recorded for tick ``at``; return False if no previous run got that far."""
        while self._causes_to_replay:
            tick, causes = self._causes_to_replay[0]
            if tick > at:
                break
            self._causes_to_replay.popleft()
            self.causes = causes
        return self.is_replayed(at)

    def is_replayed(self, at: float) -> bool:
        """Return whether a previous run has committed the tick ``at``."""
        return at <= self._committed_tick

    def replay_actions(self) -> None:
        """Reapply the recorded actions that belong to the latest tick or an earlier one.

        Their events are dropped, because the previous run has stored them.
        """
        while self._actions_to_replay:
            recorded, tick = self._actions_to_replay[0]
            if tick > (self._counter_set.at or 0):
                break
            self._actions_to_replay.popleft()
            self.apply_action(recorded)

    def accepts_new_actions(self) -> bool:
        """Return whether the replay is complete, so that new actions may be applied."""
        return not self._actions_to_replay and (self._counter_set.at or 0) >= self._committed_tick

    def apply_action(self, recorded: RecordedAction) -> list[IncidentEvent]:
        """Apply an action, dated at the latest tick so that the next tick's events are newer."""
        action = recorded.action
        at = float(self._counter_set.at or 0)
        self.triage.applied = recorded.number
        closed = []
        if action.kind == "resolve":
            closed = self._incidents.resolve(action.object_id, self._counter_set)
            self.triage.record_manual_close(action, closed, at)
        return [*self.triage.apply_action(action, at), *self.process_events(closed, at)]

    def process_events(self, events: Iterable[IncidentEvent], at: float) -> list[IncidentEvent]:
        """Pass the events through triage, and add the changes that time has brought, such as the end of a mute."""
        return self.triage.process_events(events) + self.triage.review_all(at)

    def open_incidents(self) -> list[Incident]:
        """Return the open incidents with acknowledgements, mutes and notes merged in."""
        return [self.triage.view(alert.incident) for alert in self._incidents.open if alert.incident is not None]

    def set_back(self, seconds: int, at: float) -> None:
        """Shift all times ``seconds`` earlier after the clock was set back; planned mutes keep their times.

        ``at`` is the time of the last tick before the shift.
        """
        planned = {name: mute for name, mute in self.triage.mutes.items() if mute.is_planned(at)}
        self.triage.load(shift_timestamps(self.state(), self.triage.stored_type, seconds))
        self.triage.mutes |= planned
        self._committed_tick -= seconds

    def state(self) -> dict[str, Any]:
        """Return the state to store in a checkpoint."""
        plain: dict[str, Any] = msgspec.to_builtins(self.triage.state())
        return plain

    def load(self, state: dict[str, Any] | None) -> None:
        """Restore the state returned by :meth:`state`.

        If the checkpoint has none, rebuild it from the open incidents, assuming that their pages were sent.
        """
        if state is not None:
            self.triage.load(state)
            return
        for incident in filter(None, (alert.incident for alert in self._incidents.open)):
            triaged = TriagedIncident(incident=incident, alerts=list(alerts_of(incident)), paged_at=incident.paged_at)
            self.triage.incidents[incident.id] = triaged
