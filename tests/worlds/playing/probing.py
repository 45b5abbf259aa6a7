"""The real canaries and the collector's real intake, joined in memory."""

import asyncio
import math
import shutil
import time
from contextlib import contextmanager, suppress
from pathlib import Path
from unittest.mock import patch

from msgspec import structs
from prometheus_client import CollectorRegistry

from canary.reporting.http import POST_TIMEOUT_SECONDS
from canary.reporting.metrics import Metrics
from canary.reporting.own_report import build_report
from canary.reporting.transport import SendResult
from canary.reporting.transport_setup import spool_for
from canary.running import zone
from canary.running.host import CanaryHost, Surroundings
from canary.schedule.plan import hosts
from canary.self_check import selfcheck
from collector.api.confirmation_requests import ConfirmationBoard
from collector.ingest import batch as ingest
from collector.ingest.submission import ScrapeSubmission, Stored
from collector.ledger.intake import Intake
from fivenines_core.io.process_metrics import VERSION
from tests.worlds.playing.processes import Process

IDLE_REPORT_SECONDS = 2.0
"""The collector takes a gap of more than three seconds for a lost uplink."""


class Collector(Process):
    """The transport of every canary, and the feed of the engine. It has stored whatever it has acknowledged."""

    def __init__(self, config) -> None:
        super().__init__("collector")
        self.entries, self.canaries, self._is_up = [], [], True
        self._late_seconds = config.late_seconds
        self._intake = Intake(0, 0, 0.0, {}, {}, ())
        self._board = ConfirmationBoard(config.confirm_asks_per_minute, 0)
        self._lost = range(0)
        self._grew = asyncio.Event()

    async def start(self) -> None:
        """Take batches again."""
        self._is_up = True

    async def stop(self) -> None:
        """Refuse connections."""
        self._is_up = False

    kill = stop

    async def offer(self, bound) -> SendResult:
        """Take a canary's batch into the feed, and ask the other canaries to confirm its failures."""
        if not self._is_up:
            return SendResult.NOT_TAKEN
        if not await self.probe():
            return SendResult.IN_DOUBT
        now, admitted = time.time(), []
        try:
            batch = ingest.read(bound.body)
            ingest.check(batch, at=now, late_seconds=self._late_seconds)
        except ingest.RejectedError:
            return SendResult.REFUSED
        stored = self._intake.admit(batch, now, admitted, in_order=False)
        self.entries += [entry for _, entry in admitted]
        self._grew.set()
        for request in self._board.create_requests(stored.batch, now) if isinstance(stored, Stored) else ():
            for canary in self.canaries:
                canary.confirm(request)
        return SendResult.TAKEN

    async def submit(self, submission) -> None:
        """Take the result of a scrape into the feed."""
        admitted = []
        self._intake.admit(submission, time.time(), admitted, in_order=False)
        tallies = submission.tallies if isinstance(submission, ScrapeSubmission) else ()
        self.entries += [structs.replace(entry, tallies=tallies) for _, entry in admitted]
        self._grew.set()

    async def probe(self) -> bool:
        """Return whether the collector is up and responds in time."""
        if not self._unpaused.is_set():
            with suppress(TimeoutError):
                await asyncio.wait_for(self.unpaused(), POST_TIMEOUT_SECONDS)
        return self._is_up and self._unpaused.is_set()

    async def close(self) -> None:
        """Do nothing: there is no connection."""

    def lose_entries(self, after: int) -> None:
        """Skip what has arrived since a cursor, as a ledger does that is restored from a backup."""
        self._lost = range(after, len(self.entries))

    async def read(self, after: int, *, limit: int, wait_seconds: float):
        """Return the entries after a cursor, and wait for one if there is none."""
        after = self._lost.stop if after in self._lost else after
        if after >= len(self.entries):
            self._grew.clear()
            with suppress(TimeoutError):
                async with asyncio.timeout(wait_seconds):
                    await self._grew.wait()
        return self.entries[after : min(after + limit, self._lost.start) if after < self._lost.start else after + limit]


class CanaryProcess(Process):
    """The canary of one location, with its state in ``folder``.

    Unless it ``watches_itself``, its lag ticker stands still and it checks itself once. That is cheaper, and changes
    nothing for a canary that is never paused.
    """

    def __init__(self, name: str, config, collector: Collector, folder: Path, *, watches_itself: bool) -> None:
        super().__init__(name)
        self._collector, self._folder, self._watches_itself = collector, folder, watches_itself
        self._configure(config)

    def _configure(self, config) -> None:
        spool = config.spool.model_copy(update={"dir": self._folder})
        self._config = config.model_copy(update={"spool": spool}).share_of(self.name)
        self._report = build_report(self._config, self.name, VERSION)

    async def start(self) -> None:
        """Start with the latest configuration."""
        surroundings = Surroundings(
            all_hosts=hosts(self._config),
            metrics=Metrics(CollectorRegistry()),
            report=lambda: self._report,
            build_transport=lambda config, host, boot, _: spool_for(config, host, boot, [self._collector]),
            confirmations=lambda *_: (),
        )
        ticker = selfcheck.LagTicker if self._watches_itself else _IdleTicker
        with patch.multiple(zone, CanaryHost=_QuietHost, LagTicker=ticker):
            self._zone = zone.Zone(self._config, self.name, surroundings)
        if not self._watches_itself:
            self._zone.hosts[0].selfcheck._pause = _forever
        self._spawn(self._zone.run())

    def reload(self, config) -> None:
        """Change the checks in place, or at the next start."""
        self._configure(config)
        self._call(lambda: self.is_running and self._zone.apply(self._config))

    def confirm(self, request) -> None:
        """Pass on the collector's request to repeat a probe."""
        self._call(lambda: self.is_running and self._zone.hosts[0].on_confirmation_request(request), after=0.005)

    async def stop(self) -> None:
        """Stop as by SIGTERM."""
        await self._cancel()
        self._zone.close()

    async def kill(self) -> None:
        """Stop as by kill -9: whatever the canary writes while it unwinds is discarded."""
        state = shutil.copytree(self._folder, self._folder.with_suffix(".killed"))
        await self.stop()
        shutil.rmtree(self._folder)
        state.rename(self._folder)


async def _forever(*_) -> None:
    await asyncio.Event().wait()


class _IdleTicker(selfcheck.LagTicker):
    run = _forever


class _QuietHost(CanaryHost):
    """A host that reports an unchanged health less often, because each report costs the engine a step."""

    _reported_at, _was_untrusted = -math.inf, False

    def _health(self):
        is_due = time.monotonic() - self._reported_at >= IDLE_REPORT_SECONDS - 0.01
        if not (is_due or self.selfcheck.untrusted or self._was_untrusted) or not (health := super()._health()):
            return None
        self._reported_at, self._was_untrusted = time.monotonic(), health.untrusted
        return health


@contextmanager
def healthy_machine():
    """Keep the real machine's sleep and open files out of the self-checks."""
    with patch.multiple(selfcheck, suspended_seconds=float, _fd_usage=float):
        yield
