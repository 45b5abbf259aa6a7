"""Apply operator actions and mutes to the incidents of the bulk counter pipeline (pure).

The pipeline (:mod:`cfa.engine.counters.runner`) has its own triage, and reads actions from the alarm engine's journal.
Each action is applied after a specific tick (a ten-second evaluation). That position is stored in the same transaction
as its effects, so a replay of the feed applies it at the same point.
"""

from collections import deque
from collections.abc import Callable, Iterable, Mapping
from typing import Any

import msgspec

from cfa.detectors.counters.causes import causes_of
from cfa.detectors.counters.fleet import Fleet
from cfa.detectors.counters.incidents import TableIncidents
from cfa.detectors.counters.inputs import Cause, Causes, TableInputs
from cfa.incidents.actions import Recorded
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.silence import widened
from cfa.incidents.triage import Triage, Triaged
from cfa.statistics.set_back import earlier


class Operated:
    """The triage of table incidents, plus the actions and causes to replay after a restart.

    ``group_of`` returns the group of a table.
    """

    def __init__(self, region: str, incidents: TableIncidents, group_of: Callable[[str], str]) -> None:
        self._region, self._incidents, self._group_of = region, incidents, group_of
        self.triage = Triage(self._widened, self._explained)
        self.causes: tuple[Cause, ...] = ()
        """The incidents from other detectors that had paged as of the last tick."""
        self._script: deque[tuple[Recorded, float]] = deque()
        self._known: deque[Causes] = deque()
        self._reached = 0.0

    def _widened(self, scope: Mapping[str, str]) -> Mapping[str, str]:
        group = self._group_of(scope["table"]) if "table" in scope else ""
        return {**({"group": group} if group else {}), **widened(scope, self._region, {})}

    def _explained(self, incident: Incident, at: float) -> Iterable[str]:
        """Return the ids of the canary incidents, and of the other vantage's incidents, that explain this one."""
        others = (
            triaged.view(triaged.incident)
            for triaged in self.triage.incidents.values()
            if triaged.incident.side != incident.side
        )
        return [cause.id for cause in (*self.causes, *causes_of(others, at)) if cause.explains(incident)]

    def follow(self, done: Iterable[Recorded], inputs: TableInputs, at: float) -> None:
        """Queue the actions and causes that the previous process run recorded from tick ``at`` on, for replay."""
        tick_of = dict(inputs.placed)
        self._script = deque((recorded, tick_of[recorded.number]) for recorded in done if recorded.number in tick_of)
        self._known, self._reached = deque(inputs.causes), inputs.reached
        self.recall(at)

    def recall(self, at: float) -> bool:
        """Restore the causes recorded for tick ``at``; return False if no previous run got that far."""
        while self._known and self._known[0][0] <= at:
            self.causes = self._known.popleft()[1]
        return at <= self._reached

    def replay(self, fleet: Fleet) -> list[IncidentEvent]:
        """Reapply the recorded actions that belong to the latest tick or an earlier one."""
        events: list[IncidentEvent] = []
        while self._script and self._script[0][1] <= (fleet.at or 0):
            events += self.take(self._script.popleft()[0], fleet)
        return events

    def may_take(self, fleet: Fleet) -> bool:
        """Return whether the replay is complete, so that new actions may be applied."""
        return not self._script and (fleet.at or 0) >= self._reached

    def take(self, recorded: Recorded, fleet: Fleet) -> list[IncidentEvent]:
        """Apply an action, dated at the latest tick so that the next tick's events are newer."""
        action, at = recorded.action, float(fleet.at or 0)
        self.triage.applied = recorded.number
        closed: list[IncidentEvent] = []
        if action.kind == "resolve":
            self.triage.sign(action, at)
            closed = self._incidents.resolve(action.subject, fleet)
        return [*self.triage.take(action, at), *self.triage.tell(closed, at)]

    def open(self) -> list[Incident]:
        """Return the open incidents with acknowledgements, mutes and notes merged in."""
        return [self.triage.view(alert.incident) for alert in self._incidents.open if alert.incident is not None]

    def set_back(self, seconds: int, at: float) -> None:
        """Shift all times ``seconds`` earlier, except for planned mutes; ``at`` is the last tick before the shift."""
        planned = {name: mute for name, mute in self.triage.mutes.items() if mute.is_planned(at)}
        self.triage.load(earlier(self.state(), seconds))
        self.triage.mutes |= planned
        self._reached -= seconds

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
        for alert in self._incidents.open:
            if alert.incident is not None:
                paged = alert.incident.paged_at
                triaged = Triaged(
                    incident=alert.incident, wants=paged is not None, told=paged is not None, told_at=paged
                )
                self.triage.incidents[alert.incident.id] = triaged
