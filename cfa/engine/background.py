"""Supervise the alarm engine's background tasks: log, count and ticket each failure, then restart the task (shell).

An exception in, say, the delivery monitor must not stop evaluation. The evaluation loop is not a background task: it
survives its detectors' exceptions (:mod:`cfa.engine.faults`), and any other ends the process.
"""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable, Iterator
from functools import partial

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from cfa.delivery.committing.commit import Committer
from cfa.detectors.rules.tasks import HEALTHY_AFTER_SECONDS, TaskStatus, evaluate
from cfa.statistics.metric_families import counter, gauge
from fivenines_core.io.handover import carry_over
from fivenines_core.model.exception_groups import first_cause
from fivenines_core.wire.api_monitoring import FailedTask

logger = logging.getLogger("cfa.upkeep")

POLL_SECONDS = 5.0

type Work = Callable[[], Awaitable[None]]
type Sleep = Callable[[float], Awaitable[None]]


class BackgroundTasks(Collector):
    """Supervisor of named tasks, and Prometheus collector of ``cfa_task_failures_total`` and ``cfa_task_ill``."""

    def __init__(self, clock: Callable[[], float] = time.time, sleep: Sleep = asyncio.sleep) -> None:
        self._clock = clock
        self._sleep = sleep
        self.tasks: dict[str, TaskStatus] = {}
        carry_over(self, "tasks")

    async def supervise(self, name: str, work: Work) -> None:
        """Run ``work`` until it returns or is cancelled, restarting it with a growing delay whenever it raises."""
        self.tasks.setdefault(name, TaskStatus(name=name, began_at=self._clock()))
        while True:
            try:
                await work()
            except Exception as error:
                self.tasks[name] = self.tasks[name].with_failure(_describe_error(error), self._clock())
                wait = self.tasks[name].began_at - self._clock()
                logger.exception("%s failed and restarts in %.0f s", name, wait)
                await self._sleep(wait)
            else:
                return

    async def report_failures(self, committer: Committer) -> None:
        """Open a ticket for each task that fails, and close it once the task is healthy. Runs until cancelled."""
        while True:
            now = self._clock()
            has_failures = any(task.is_unhealthy(now) for task in self.tasks.values())
            # The committer passes ``evaluate`` the open incidents and those closed after ``since``, and stores the
            # resulting events. With the closed tickets, ``evaluate`` avoids reopening one that an operator resolved.
            since = now - HEALTHY_AFTER_SECONDS if has_failures else None
            await committer.decide(partial(evaluate, self.tasks, now=now), since=since)
            await self._sleep(POLL_SECONDS)

    def view(self) -> list[FailedTask]:
        """Return the ``tasks`` section of the status: the tasks that have failed since the process started."""
        return [task.view(self._clock()) for task in self.tasks.values() if task.failures]

    def collect(self) -> Iterator[Metric]:
        """Yield the failure count and the health of every task."""
        failures = {name: task.failures for name, task in self.tasks.items()}
        yield counter("cfa_task_failures", "Failures of the engine's background tasks", failures, "task")
        unhealthy = {name: task.is_unhealthy(self._clock()) for name, task in self.tasks.items()}
        yield gauge("cfa_task_ill", "1 if the task failed in the last ten minutes", unhealthy, "task")


def _describe_error(error: BaseException) -> str:
    """Return the error's type and message. Uses a group's first error, because the group's own text is generic."""
    cause = first_cause(error)
    return f"{type(cause).__name__}: {cause}"[:300]
