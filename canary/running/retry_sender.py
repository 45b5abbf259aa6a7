"""Start a host's extra probes when its retry policies want them, also after a reload or a restart (shell)."""

import asyncio
import math
from collections.abc import Callable, Container, Mapping
from pathlib import Path
from time import monotonic

from canary.client.clock import Clock
from canary.config import CanaryConfig
from canary.reporting.recorder import ProbeResult
from canary.schedule.check_retries import CheckRetries
from canary.schedule.confirmations import Confirmation
from canary.schedule.known_checks import record_checks
from canary.schedule.retry_journal import RetryJournal
from canary.schedule.retry_policy import Trigger
from canary.web.retry_after import pause_seconds
from fivenines_core.io.tasks import wait_at_most
from fivenines_core.wire.categories import Level

TIMER_MARGIN_SECONDS = 0.001
"""uvloop rounds timers to milliseconds. Without this margin, it would wake early and spin."""
CLOCK_MARGIN_SECONDS = 0.1
"""Times from an earlier run have passed through UTC, and are not exact."""


class RetrySender:
    """Tells the retry policies what became of each probe, stores their states, and calls ``send`` for what is due."""

    def __init__(self, config: CanaryConfig, host: str, clock: Clock, send: Callable[[Confirmation], None]) -> None:
        self._config, self._host, self._clock, self._send = config, host, clock, send
        self.policies = CheckRetries(config)
        self._journal = RetryJournal(self._path("retries.jsonl"))
        self._wakeup, self._wakeup_at = asyncio.Event(), math.inf
        self._clock_offset = -math.inf
        """UTC minus the monotonic time, at the latest result. It falls if the system clock is set back."""

    def start(self, last_ticks: Mapping[str, float]) -> None:
        """Take over the retries that the previous run owed, and ask for a first probe of the checks that need one.

        New checks need one, and so do all that only read. A restart must not add writes, so a known check that writes
        is probed only if its stored state shows that it has missed a planned probe. ``last_ticks`` has, for each check,
        the monotonic time at which its latest planned probe was due.
        """
        now = monotonic()
        unwatched = {check.name for check in self._config.checks if not check.may_write}
        # A stored state has times on the previous run's monotonic clock. Adding ``shift`` converts them to this run's.
        for name, state, shift in self._journal.read(last_ticks, now, self._clock.wall(now)):
            self.policies.resume(name, state, shift, now)
            last_result_at = state.result_at + shift
            has_missed_planned_probe = last_result_at < last_ticks[name] - CLOCK_MARGIN_SECONDS
            if has_missed_planned_probe:
                unwatched.add(name)
        self._probe_new_checks(unwatched)

    def apply(self, config: CanaryConfig, unchanged: Container[str]) -> None:
        """Switch to the checks of ``config``. The probes in flight of ``unchanged`` ones will still be reported."""
        previous = self.policies
        self.policies = CheckRetries(config)
        self._config = config
        self.policies.continue_from(previous, unchanged, monotonic())
        changed = [check for check in config.checks if check.name not in unchanged]
        self._probe_new_checks(unwatched={check.name for check in changed if not check.may_write})

    def _probe_new_checks(self, unwatched: set[str]) -> None:
        """Probe the checks that are new or changed since ``checks.json`` was written, and then the ``unwatched`` ones.

        Those are the other checks that may lack a recent result.
        """
        new, now = record_checks(self._config.checks, self._path("checks.json")), monotonic()
        self.policies.request_soon(new, Trigger.NEW_CHECK, now)
        self.policies.request_soon(sorted(unwatched.difference(new)), Trigger.UNWATCHED, now)
        self._wakeup.set()

    async def run(self) -> None:
        """Send the due probes until cancelled."""
        while True:
            for confirmation in self.policies.due(monotonic()):
                self._store(confirmation.cell.check)
                self._send(confirmation)
            self._wakeup_at = at = self.policies.next_due()
            self._wakeup.clear()
            seconds = None if at == math.inf else at - monotonic() + TIMER_MARGIN_SECONDS
            await wait_at_most(seconds, self._wakeup.wait())

    def confirm(self, name: str, address: str | None) -> None:
        """Repeat a check that failed at another location, if the check's own rate limit allows."""
        self.policies.request_confirmation(name, address, monotonic())
        self._follow_up(name)

    def record_result(self, result: ProbeResult, aimed_at: str | None) -> None:
        """Record a usable result. ``aimed_at`` is the address to which a retry was directed, if any."""
        name, trace, now = result.cell.check, result.trace, monotonic()
        previous_offset = self._clock_offset
        self._clock_offset = self._clock.wall(now) - now
        if self._clock_offset < previous_offset - CLOCK_MARGIN_SECONDS:
            self.policies.record_clock_set_back()
        if pause := pause_seconds(trace.status, trace.headers, self._clock.wall(now)):
            self.policies.pause(name, now + pause)
        self.policies.record_result(
            name,
            trace.address,
            is_bad=result.verdict.outcome.is_bad,
            started=result.intended,
            ended=now,
            is_planned=result.level is Level.ATTEMPT,
            aimed_at=aimed_at,
        )
        self._follow_up(name)

    def record_no_result(
        self, name: str, level: Level, aimed_at: str | None, reason: str, *, was_sent: bool = True
    ) -> None:
        """Record that a probe is unobserved for this reason."""
        self.policies.record_no_result(
            name, aimed_at, reason, monotonic(), is_planned=level is Level.ATTEMPT, was_sent=was_sent
        )
        self._follow_up(name)

    def _follow_up(self, name: str) -> None:
        """Store a check's state, and wake :meth:`run` if a probe is now due sooner than it expects."""
        self._store(name)
        if self.policies.next_due() < self._wakeup_at:
            self._wakeup.set()

    def _store(self, name: str) -> None:
        state = self.policies.state(name, now := monotonic())
        if state or name in self._journal:
            self._journal.write(name, state, now, self._clock.wall(now))

    def _path(self, ending: str) -> Path | None:
        folder = self._config.spool.dir
        return folder / f"{self._host}.{ending}" if folder else None
