"""Operators' actions in the lane of tables: the judgement's triage once more, for the incidents of tables (pure).

Actions come out of the judgement's journal. Each takes its place after a tick here, and that place is written down in the
transaction of what followed from it, so a lane that reads its feed again takes it at the same place.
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
    """The triage of the tables' incidents, and the script of what an earlier life did. ``group_of`` knows a table's group."""

    def __init__(self, region: str, incidents: TableIncidents, group_of: Callable[[str], str]) -> None:
        self._region, self._incidents, self._group_of = region, incidents, group_of
        self.triage = Triage(self._widened, self._explained)
        self.causes: tuple[Cause, ...] = ()
        """What people were paged for elsewhere, as of the last tick."""
        self._script: deque[tuple[Recorded, float]] = deque()
        self._known: deque[Causes] = deque()
        self._reached = 0.0

    def _widened(self, scope: Mapping[str, str]) -> Mapping[str, str]:
        group = self._group_of(scope["table"]) if "table" in scope else ""
        return {**({"group": group} if group else {}), **widened(scope, self._region, {})}

    def _explained(self, incident: Incident, at: float) -> Iterable[str]:
        """By the canaries' incidents, and by what the other vantage counts of the same failure."""
        others = (
            one.view(one.incident) for one in self.triage.incidents.values() if one.incident.side != incident.side
        )
        return [cause.id for cause in (*self.causes, *causes_of(others, at)) if cause.explains(incident)]

    def follow(self, done: Iterable[Recorded], inputs: TableInputs, at: float) -> None:
        """Goes on after the tick ``at`` with what an earlier life did and knew from then on, up to the last tick that it reached."""
        placed = dict(inputs.placed)
        self._script = deque((one, placed[one.number]) for one in done if one.number in placed)
        self._known, self._reached = deque(inputs.causes), inputs.reached
        self.recall(at)

    def recall(self, at: float) -> bool:
        """Knows the causes that an earlier life knew at the tick ``at``; False when none came so far: they must be found out."""
        while self._known and self._known[0][0] <= at:
            self.causes = self._known.popleft()[1]
        return at <= self._reached

    def replay(self, fleet: Fleet) -> list[IncidentEvent]:
        """Takes what an earlier life took after the last tick or before it."""
        events: list[IncidentEvent] = []
        while self._script and self._script[0][1] <= (fleet.at or 0):
            events += self.take(self._script.popleft()[0], fleet)
        return events

    def may_take(self, fleet: Fleet) -> bool:
        """Whether new actions may be taken now: what an earlier life did has been done again."""
        return not self._script and (fleet.at or 0) >= self._reached

    def take(self, recorded: Recorded, fleet: Fleet) -> list[IncidentEvent]:
        """One action after the last tick; it carries that tick's time, so that what the next tick says is newer."""
        action, at = recorded.action, float(fleet.at or 0)
        self.triage.applied = recorded.number
        closed: list[IncidentEvent] = []
        if action.kind == "resolve":
            self.triage.sign(action, at)
            closed = self._incidents.resolve(action.subject, fleet)
        return [*self.triage.take(action, at), *self.triage.tell(closed, at)]

    def open(self) -> list[Incident]:
        """Open incidents as people see them."""
        return [self.triage.view(case.incident) for case in self._incidents.open if case.incident is not None]

    def set_back(self, seconds: int, at: float) -> None:
        """All that is remembered has happened so much earlier, but for the mutes that are planned; ``at``: the last tick as it was."""
        planned = {name: mute for name, mute in self.triage.mutes.items() if mute.is_planned(at)}
        self.triage.load(earlier(self.state(), seconds))
        self.triage.mutes |= planned
        self._reached -= seconds

    def state(self) -> dict[str, Any]:
        """For the checkpoint."""
        plain: dict[str, Any] = msgspec.to_builtins(self.triage.state())
        return plain

    def load(self, state: dict[str, Any] | None) -> None:
        """Takes a :meth:`state` back; a checkpoint without one knows what is open, and that whoever was paged was told."""
        if state is not None:
            self.triage.load(state)
            return
        for case in self._incidents.open:
            if case.incident is not None:
                paged = case.incident.paged_at
                one = Triaged(incident=case.incident, wants=paged is not None, told=paged is not None, told_at=paged)
                self.triage.incidents[case.incident.id] = one
