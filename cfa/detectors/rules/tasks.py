"""How the tasks beside the judging stand, and the ticket for one that fails (pure)."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any, Self

from cfa.incidents.actions import RESOLVED
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import Detection, Signal, begun, ended, machinery

FAILED, WORKS = "task_failed", "task_works_again"
WELL_SECONDS = 600.0
"""A task that has not failed for so long is well again: its ticket ends, and the next failure waits as the first did."""
WAIT_FIRST_SECONDS, WAIT_MOST_SECONDS = 1.0, 60.0


@dataclass(frozen=True, slots=True, kw_only=True)
class Task:
    """One task. ``began_at``: its present run, or when that will begin; ``in_a_row``: failures without a calm between."""

    name: str
    began_at: float
    failures: int = 0
    in_a_row: int = 0
    failed_at: float | None = None
    error: str | None = None

    def failed(self, error: str, now: float) -> Self:
        """It raised: when it begins again is :attr:`began_at`."""
        calm = self.failed_at is None or now - self.failed_at > WELL_SECONDS
        in_a_row = 1 if calm else self.in_a_row + 1
        wait = min(WAIT_MOST_SECONDS, WAIT_FIRST_SECONDS * 2.0 ** min(in_a_row - 1, 16))
        return replace(
            self,
            began_at=now + wait,
            failures=self.failures + 1,
            in_a_row=in_a_row,
            failed_at=now,
            error=error,
        )

    def is_ill(self, now: float) -> bool:
        """Whether it has failed lately."""
        return self.failed_at is not None and now - self.failed_at <= WELL_SECONDS

    def view(self, now: float) -> dict[str, Any]:
        """One of the ``tasks`` of the status."""
        return {
            "name": self.name,
            "failures": self.failures,
            "failed_at": self.failed_at,
            "error": self.error,
            "ill": self.is_ill(now),
            "begins_again_in_seconds": round(max(0.0, self.began_at - now), 3),
        }


def is_of_task(incident: Incident) -> bool:
    """Whether the ticket is one of these."""
    return incident.category == "monitoring" and "task" in incident.scope


def evaluate(tasks: Mapping[str, Task], known: Iterable[Incident], now: float) -> list[IncidentEvent]:
    """Opens a ticket for each task that failed lately, and ends it when the task has been well for :data:`WELL_SECONDS`.

    ``known``: the incidents of that time, open and over. What somebody resolved by hand is opened again by a new failure only.
    """
    own = [one for one in known if is_of_task(one)]
    open_now = {one.scope["task"]: one for one in own if one.state == "open"}
    answered = {one.scope["task"]: one.closed_at or 0.0 for one in reversed(own) if one.closed_reason == RESOLVED}
    events = [
        event
        for name, task in tasks.items()
        if task.is_ill(now) and name not in open_now and (task.failed_at or 0.0) > answered.get(name, 0.0)
        for event in _opened(task, now)
    ]
    for name, incident in open_now.items():
        task = tasks.get(name)
        if task is None or (not task.is_ill(now) and now - task.began_at > WELL_SECONDS):
            events.append(ended(incident, now, WORKS))
    return events


def _opened(task: Task, now: float) -> list[IncidentEvent]:
    summary = f"a task of the judgement fails and is begun again: {task.name} ({task.error}); pages are judged as ever"
    details = machinery({"task": task.name}, task.failed_at or now, summary)
    return begun(Detection(Signal.TICKET, FAILED, now, details))
