"""Track failures of the alarm engine's background tasks, and open a ticket for each failing task (pure)."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Self

from cfa.incidents.actions import RESOLVED
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import AlarmSignal, Detection, close_incident, internal_problem_details, open_incident
from fivenines_core.model.retrying import backoff_seconds
from fivenines_core.wire.api_monitoring import FailedTask
from fivenines_core.wire.scope import Scope

FAILED, WORKS = "task_failed", "task_works_again"
HEALTHY_AFTER_SECONDS = 600.0
"""A task is healthy again after this long without a failure: its ticket closes and its restart backoff resets."""
INITIAL_BACKOFF_SECONDS, MAX_BACKOFF_SECONDS = 1.0, 60.0


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskStatus:
    """The failure history of one background task.

    ``began_at`` is when its current run began or its next one will. ``in_a_row`` counts the failures since it was last
    healthy.
    """

    name: str
    began_at: float
    failures: int = 0
    in_a_row: int = 0
    failed_at: float | None = None
    error: str | None = None

    def with_failure(self, error: str, now: float) -> Self:
        """Return the status after a failure, with :attr:`began_at` set to the restart time by exponential backoff."""
        was_healthy = self.failed_at is None or now - self.failed_at > HEALTHY_AFTER_SECONDS
        in_a_row = 1 if was_healthy else self.in_a_row + 1
        wait = backoff_seconds(in_a_row, INITIAL_BACKOFF_SECONDS, MAX_BACKOFF_SECONDS)
        return replace(
            self,
            began_at=now + wait,
            failures=self.failures + 1,
            in_a_row=in_a_row,
            failed_at=now,
            error=error,
        )

    def is_unhealthy(self, now: float) -> bool:
        """Return whether the task failed within the last :data:`HEALTHY_AFTER_SECONDS`."""
        return self.failed_at is not None and now - self.failed_at <= HEALTHY_AFTER_SECONDS

    def view(self, now: float) -> FailedTask:
        """Return this task's entry in the status API's ``tasks`` list."""
        return FailedTask(
            name=self.name,
            failures=self.failures,
            failed_at=self.failed_at,
            error=self.error,
            ill=self.is_unhealthy(now),
            begins_again_in_seconds=round(max(0.0, self.began_at - now), 3),
        )


def is_about_task(incident: Incident) -> bool:
    """Return whether an incident is about a failing background task."""
    return incident.category == "monitoring" and bool(incident.scope.task)


def evaluate(tasks: Mapping[str, TaskStatus], known: Iterable[Incident], now: float) -> list[IncidentEvent]:
    """Open a ticket for each recently failed task, and close it once the task is healthy for :data:`HEALTHY_AFTER_SECONDS`.

    ``known`` holds the open and closed incidents of that period. A ticket resolved by hand reopens only after a new
    failure.
    """
    tickets = [ticket for ticket in known if is_about_task(ticket)]
    open_now = {ticket.scope.task: ticket for ticket in tickets if ticket.state == "open"}
    resolved_at = {
        ticket.scope.task: ticket.closed_at or 0.0 for ticket in reversed(tickets) if ticket.closed_reason == RESOLVED
    }
    events = [
        event
        for name, task in tasks.items()
        if task.is_unhealthy(now) and name not in open_now and (task.failed_at or 0.0) > resolved_at.get(name, 0.0)
        for event in _open_ticket(task, now)
    ]
    for name, incident in open_now.items():
        task = tasks.get(name)
        if task is None or (not task.is_unhealthy(now) and now - task.began_at > HEALTHY_AFTER_SECONDS):
            events.append(close_incident(incident, now, WORKS))
    return events


def _open_ticket(task: TaskStatus, now: float) -> list[IncidentEvent]:
    summary = f"a background task of the alarm engine failed and is restarted: {task.name} ({task.error})"
    details = internal_problem_details(Scope(task=task.name), task.failed_at or now, summary, task.error)
    return open_incident(Detection(AlarmSignal.TICKET, FAILED, now, details))
