"""Queue the pings of jobs for the engine's loop, and check the jobs' deadlines (shell).

A scheduled job reports each run with a ping. The engine's loop calls :meth:`PingQueue.step` to apply the pings that
have arrived, and to notice those that are overdue.

After a crash, the engine can read the results of probes again from the collector, but not the pings. So a ping is
confirmed to its sender only once the job's new state has been saved.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from math import inf
from typing import NamedTuple

from cfa.detectors.jobs.state import JobState
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import IncidentEvent
from fivenines_core.wire.ping import HOLD_SECONDS, Ping

MAX_QUEUED = 1_000
EVALUATION_SECONDS = 0.5
"""Without new pings, the deadlines are checked this often."""
PAUSE_SECONDS = 3.0
"""A longer time between two steps is a pause: the machine slept, or the engine was stuck."""
MIN_CLOCK_STEP_SECONDS = 1.0
"""The clock was set if it has run ahead of the monotonic clock, or fallen behind it, by more than this."""

type Save = Callable[[list[IncidentEvent], Mapping[str, JobState]], Awaitable[None]]
"""The engine's function that stores incident events, and the states of the jobs that have pinged, by service."""


class _QueuedPing(NamedTuple):
    """A ping, and the future that tells its sender whether it was stored."""

    service: str
    ping: Ping
    is_stored: asyncio.Future[bool]


class PingQueue:
    """The pings that wait for the engine's loop. Each new one sets ``wake``."""

    def __init__(
        self, evaluator: Evaluator, wake: asyncio.Event, clock: Callable[[], float], monotonic: Callable[[], float]
    ) -> None:
        self._evaluator = evaluator
        self._wake = wake
        self._clock = clock
        self._monotonic = monotonic
        self._clock_offset = clock() - monotonic()
        self._waiting: list[_QueuedPing] = []
        self._stepped_at = -inf

    @property
    def is_listening(self) -> bool:
        """True if a ping that arrives now will be applied in time. The engine's readiness check asks this.

        The web console receives the pings and passes them on. After ``HOLD_SECONDS`` it answers the job with an error.
        """
        return self._clock() - self._stepped_at <= HOLD_SECONDS

    async def submit(self, service: str, ping: Ping) -> bool:
        """Queue a ping, and return whether it was stored."""
        if len(self._waiting) >= MAX_QUEUED:
            return False
        stored: asyncio.Future[bool] = asyncio.get_running_loop().create_future()
        self._waiting.append(_QueuedPing(service, ping, stored))
        self._wake.set()
        return await stored

    async def step(self, save: Save) -> None:
        """Apply the queued pings, check the deadlines, and ``save`` what has changed."""
        at = self._clock()
        clock_offset = at - self._monotonic()
        elapsed = at - self._stepped_at  # negative if the clock was set back
        if not self._waiting and 0 <= elapsed < EVALUATION_SECONDS:
            return
        jobs = self._evaluator.jobs
        if elapsed > PAUSE_SECONDS:
            # A ping that was due in a long pause may have been lost. This excuses the jobs for such a ping.
            jobs.resume(at)
        clock_step = clock_offset - self._clock_offset
        if abs(clock_step) > MIN_CLOCK_STEP_SECONDS:
            jobs.follow_clock_step(clock_step)
        self._clock_offset = clock_offset
        self._stepped_at = at
        waiting = self._waiting
        self._waiting = []

        is_stored = False
        try:
            events = self._evaluator.step_jobs([(queued.service, queued.ping) for queued in waiting], at)
            if events or waiting:
                await save(events, {queued.service: jobs.jobs[queued.service].state for queued in waiting})
            is_stored = True
        finally:
            for queued in waiting:
                if not queued.is_stored.done():
                    queued.is_stored.set_result(is_stored)
