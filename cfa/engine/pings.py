"""Queue the pings of jobs for the engine's loop, and check the jobs' deadlines (shell).

Neither a ping nor a deadline can be replayed from the feed. So a ping is committed with its job's state before it is
confirmed, and a step that changes an incident is committed with a snapshot. After a restart, the snapshot has the
incidents, and the stored states have the pings that came later.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping

from cfa.detectors.jobs.state import JobState
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import IncidentEvent
from fivenines_core.wire.ping import HOLD_SECONDS, Ping

MAX_QUEUED = 1_000
EVALUATION_SECONDS = 0.5
PAUSE_SECONDS = 3.0
"""A longer time between two steps is a downtime: the machine slept, or the engine was stuck."""

Save = Callable[[list[IncidentEvent], Mapping[str, JobState]], Awaitable[None]]


class PingQueue:
    """The pings that wait for the engine's loop. Each new one sets ``wake``."""

    def __init__(self, evaluator: Evaluator, wake: asyncio.Event, clock: Callable[[], float]) -> None:
        self._evaluator, self._wake, self._clock = evaluator, wake, clock
        self._waiting: list[tuple[str, Ping, asyncio.Future[bool]]] = []
        self._stepped_at: float | None = None

    @property
    def is_listening(self) -> bool:
        """True if pings are accepted before the console gives up on them."""
        return self._stepped_at is not None and self._clock() - self._stepped_at <= HOLD_SECONDS

    async def submit(self, service: str, ping: Ping) -> bool:
        """Queue a ping, and return whether it was stored."""
        if len(self._waiting) >= MAX_QUEUED:
            return False
        stored: asyncio.Future[bool] = asyncio.get_running_loop().create_future()
        self._waiting.append((service, ping, stored))
        self._wake.set()
        return await stored

    async def step(self, save: Save) -> None:
        """Apply the queued pings, check the deadlines, and ``save`` what has changed."""
        at, jobs = self._clock(), self._evaluator.jobs
        if not self._waiting and self._stepped_at is not None and 0 <= at - self._stepped_at < EVALUATION_SECONDS:
            return
        if self._stepped_at is None or at - self._stepped_at > PAUSE_SECONDS:
            jobs.resume(at)
        waiting, self._waiting, self._stepped_at = self._waiting, [], at
        is_stored = False
        try:
            events = self._evaluator.step_jobs([(service, ping) for service, ping, _ in waiting], at)
            if events or waiting:
                await save(events, {service: jobs.jobs[service].state for service, _, _ in waiting})
            is_stored = True
        finally:
            for _, _, stored in waiting:
                if not stored.done():
                    stored.set_result(is_stored)
