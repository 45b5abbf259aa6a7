"""The collector's real readers of logs and of pushed metrics, as a process of a world."""

import asyncio
import time
from contextlib import contextmanager
from types import SimpleNamespace
from unittest.mock import patch

from prometheus_client import CollectorRegistry

from collector.clients.batch_submitter import BatchSubmitter
from collector.clients.context import ReceiverContext
from collector.clients.metric_receivers import MetricReceivers
from collector.clients.otlp import OtlpMetric
from collector.ingest.submission import Bookmark, ClientSubmission
from collector.ledger.bookmarks import Bookmarks
from collector.logs import followed_log, log_past, pushed_log
from collector.logs.live_lines import FileLines
from collector.logs.wiring import AccessLogs
from collector.past.reading import LedgerAccess
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.model.renames import Renames
from tests.worlds.playing.probing import Collector
from tests.worlds.playing.processes import Process


class _InlineWorker:
    """Counts lines in this process, because a child has no virtual time."""

    def __init__(self, recipe) -> None:
        self._recipe = recipe
        self._held = None

    async def call(self, method, *arguments):
        if self._held is None:
            self._held = self._recipe()()
        return method(self._held, *arguments)

    async def close(self) -> None:
        if isinstance(self._held, FileLines):
            self._held._follower.listing.close()  # as the end of its process would


class _NoPast:
    """A world's logs are empty at its start."""

    notes = ()
    is_unfinished = False
    ends_at = None
    owed_times = ()

    def __init__(self, source, *_) -> None:
        self._name = source.name

    async def beginning(self, _at: float) -> Bookmark:
        return Bookmark(self._name, "no past", b"")

    async def run(self) -> None:
        pass


@contextmanager
def logs_in_virtual_time():
    """Let logs be read without child processes, and give the world a board of troubles of its own."""
    with (
        patch.multiple(followed_log, Worker=_InlineWorker),
        patch.multiple(log_past, PastReading=_NoPast),
        patch.multiple(pushed_log, Worker=_InlineWorker),
        patch.multiple(INTERNAL_PROBLEMS, _clock=time.time, _reports={}),
    ):
        yield


class _LedgerWriter:
    """Passes counts on to the feed, and keeps what the ledger would keep across a restart."""

    def __init__(self, collector: Collector) -> None:
        self._collector = collector
        self.status = SimpleNamespace(on_stored=[])
        self.last_points = {}

    async def submit(self, submission) -> None:
        await self._collector.submit(submission)
        if isinstance(submission, ClientSubmission):
            await self.save_points(submission.streams)
        for notify in self.status.on_stored:
            notify(submission, time.time())

    async def save_points(self, points) -> None:
        self.last_points |= {each.stream: each for each in points}


class ReceiverProcess(Process):
    """Follows files, and takes what is pushed. While it is away, a writer tries again every second."""

    def __init__(self, config, collector: Collector) -> None:
        super().__init__("receiver")
        self._config = config
        self._writer = _LedgerWriter(collector)
        self._bookmarks = Bookmarks(self._writer, (), (), Renames(config.renamed))

    async def start(self) -> None:
        """Start with the latest configuration."""
        ledger = LedgerAccess(self._config, self._writer, None, self._bookmarks, time.time)
        self._logs = AccessLogs(ledger, may_write=lambda _: True)
        context = ReceiverContext.of(self._config.customers, CollectorRegistry(), clock=time.time)
        submitter = BatchSubmitter(self._writer, "metrics", clock=time.time)
        submitter.save_points = self._writer.save_points
        known = list(self._writer.last_points.values())
        self._metrics = MetricReceivers(context, submitter, started_at=time.time(), known=known)
        self._spawn(self._logs.run())

    async def stop(self) -> None:
        """Stop, and forget all that is not stored."""
        await self._cancel()
        INTERNAL_PROBLEMS.reset()

    kill = stop

    async def reload(self, config) -> None:
        """Restart if the collector's settings have changed."""
        if config != self._config:
            self._config = config
            await self.stop()
            await self.start()

    async def push_lines(self, service: str, shipper: str, lines: str) -> None:
        """Take a shipper's batch."""
        await self._until_running()
        (log,) = (each for each in self._logs._logs if each.source.log.service == service)
        await log.push(lines.encode(), None, shipper)

    async def push_metric(self, metric: OtlpMetric) -> None:
        """Take a program's export."""
        await self._until_running()
        rejected = await self._metrics._ingest_otlp([metric])
        assert not rejected, metric

    async def _until_running(self) -> None:
        while not self.is_running:
            await asyncio.sleep(1)
