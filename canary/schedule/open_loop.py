"""Start each probe at its scheduled time, whether or not earlier probes have finished (shell).

This is an "open loop" in the load-testing sense: a slow service does not reduce the rate of planned probes, or ticks.

Probes that are due within the next ``AHEAD_SECONDS`` are prepared together. Preparing each one separately would be
slower, because the code that builds and signs a request would have left the CPU caches in between.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Sequence
from time import monotonic

from canary.schedule.burst_limit import BurstLimit
from canary.schedule.schedule import Missed, Schedule, Tick

AHEAD_SECONDS = 0.025


class OpenLoop[P]:
    """Runs a set of schedules.

    ``prepare`` builds the probe for a tick, or returns None to skip it. ``start`` starts it when it is due. ``missed``
    receives the ticks that were too late. With a ``burst_limit``, a loop that is behind starts only the newest ticks.
    """

    def __init__(
        self,
        schedules: Sequence[Schedule],
        *,
        prepare: Callable[[Tick], P | None],
        start: Callable[[P], None],
        missed: Callable[[Missed], None],
        burst_limit: BurstLimit | None = None,
    ) -> None:
        self._schedules = schedules
        self._prepare = prepare
        self._start = start
        self._missed = missed
        self._burst_limit = burst_limit
        self._ready: deque[tuple[float, P]] = deque()
        """The prepared probes in the order of their start, each with its intended time."""
        self._timer: asyncio.TimerHandle | None = None
        self._stopped: asyncio.Future[None] | None = None

    async def run(self) -> None:
        """Run until cancelled, or until there are no schedules. Errors from the callbacks are raised here."""
        loop = asyncio.get_running_loop()
        self._stopped = loop.create_future()
        self._run_due(loop, self._stopped)
        try:
            await self._stopped
        finally:
            if self._timer is not None:
                self._timer.cancel()

    def hand_over(self) -> float:
        """Stop taking ticks from the schedules, and return the time from which another loop must take over.

        This loop still starts the ticks before that time, and then ends.
        """
        now = monotonic()
        self._prepare_upcoming(now)
        self._schedules = ()
        if self._timer is not None and self._stopped is not None:
            self._timer.cancel()
            self._run_due(self._stopped.get_loop(), self._stopped)
        return now + AHEAD_SECONDS

    def _run_due(self, loop: asyncio.AbstractEventLoop, stopped: asyncio.Future[None]) -> None:
        """Start the due probes and set the timer for the next. A callback costs half as much as a sleeping task."""
        if stopped.done():  # cancelled just now, when this callback was already due
            return
        ready, now = self._ready, monotonic()
        try:
            if not ready:
                self._prepare_upcoming(now)
            while ready and ready[0][0] <= now:
                self._start(ready.popleft()[1])
                now = monotonic()
            if not ready and not self._schedules:
                stopped.set_result(None)
                return
            next_at = ready[0][0] if ready else min(schedule.next_at for schedule in self._schedules)
        except Exception as error:  # noqa: BLE001 -- re-raised in run()
            stopped.set_exception(error)
            return
        # uvloop rounds timers to milliseconds. Add half of one, or it wakes early and spins.
        self._timer = loop.call_later(max(0.0, next_at - now) + 0.0005, self._run_due, loop, stopped)

    def _prepare_upcoming(self, now: float) -> None:
        ticks: list[Tick] = []
        for schedule in self._schedules:
            step = schedule.step(now, AHEAD_SECONDS)
            ticks += step.ticks
            for missed in step.missed:
                self._missed(missed)
        ticks.sort(key=_intended)
        if self._burst_limit and ticks:
            admitted_count = self._burst_limit.admit(len(ticks), now - ticks[0].intended, now)
            skipped_count = len(ticks) - admitted_count
            for tick in ticks[:skipped_count]:
                self._missed(Missed(tick.cell, tick.intended, count=1))
            del ticks[:skipped_count]
        for tick in ticks:
            probe = self._prepare(tick)
            if probe is not None:
                self._ready.append((tick.intended, probe))


def _intended(tick: Tick) -> float:
    return tick.intended
