"""Ask Prometheus for the past of a service's counters, and for the gaps in which the collector was off (shell)."""

import asyncio
from dataclasses import replace
from math import inf

from msgspec import msgpack

from collector.config import CollectorConfig
from collector.config.scrape import ScrapeTarget, ServiceCounters
from collector.ingest.named_parts import NamedParts
from collector.ingest.submission import Bookmark
from collector.ledger.past_counts import PastCounts
from collector.past.reading import PIECE_SECONDS, LedgerAccess, PastReading, PastSource, PastUnreadableError
from collector.scrape.exposition import NotMetricsError
from collector.scrape.fetching import ScrapeError
from collector.scrape.history_absences import Absences
from collector.scrape.history_queries import HistoryQueries
from collector.scrape.history_samples import BASELINE_SECONDS, SampleWindow
from collector.scrape.network import Network
from collector.scrape.prometheus_history import HistoryCounter
from collector.scrape.reader import ScrapeResult
from fivenines_core.io.tasks import cancel_and_wait
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.progress import ReadProgress

SAMPLES_AT_ONCE = 500_000
"""A range is counted once it has so many samples, if it is at least ``FIRST_RANGE_SECONDS`` long."""
FIRST_RANGE_SECONDS = 3_600
"""The ranges double in length from this, so that the first counts are stored soon."""
OLDER_DATA_SECONDS = 3_600
"""How often to ask whether the empty beginning of the past has samples after all."""
_COUNTED = "counted"
"""The name of the bookmark that has the time of the newest counted sample."""


class PrometheusPast:
    """Records in the ledger's bookmarks how far one Prometheus is counted, and reads the missing (*owed*) times."""

    def __init__(self, counters: ServiceCounters, target: ScrapeTarget, network: Network, ledger: LedgerAccess) -> None:
        self._name = target.name
        self._counted_by = counters.counted_by
        self._bookmarks = ledger.bookmarks.of(target.name)
        self._since = NEVER if self.counted_until else ledger.clock()
        source = PastSource(target.name, counters.service, counters.counted_by, counters.past_seconds)
        self.reading = PastReading(source, PrometheusHistory(counters, target, network, ledger.config), ledger)
        self._has_new_gap = True
        """True from a start, or from a result that leaves a gap, until a later result shows that it has been stored."""
        self._may_read = asyncio.Event()

    @property
    def counted_until(self) -> float | None:
        """The time of the newest sample that is in the ledger, or None for a new source."""
        body = self._bookmarks.get(_COUNTED)
        return None if body is None else msgpack.decode(body, type=float)

    @property
    def progress(self) -> ReadProgress:
        """The time up to which this Prometheus has been read, and the times that are still owed."""
        until = self.counted_until or NEVER
        return ReadProgress(source=self._counted_by, since=self._since, until=until, owed=self.reading.owed_times)

    async def bookmarks_for(self, result: ScrapeResult) -> tuple[Bookmark, ...]:
        """Return the bookmarks to store with a live result.

        The first result of a new source also says where its past ends. The first one after a gap marks that gap as
        owed. Reading begins only with a later result, which shows that those bookmarks have been stored.
        """
        if result.counted is None:
            return ()
        began_at, newest = result.counted
        counted = Bookmark(self._name, _COUNTED, msgpack.encode(newest))
        counted_until = self.counted_until
        if counted_until is None:
            return counted, await self.reading.beginning(began_at)
        if counted_until < began_at:
            self._has_new_gap = True
            return counted, self.reading.owing([(counted_until, began_at)])
        if self._has_new_gap:
            self._has_new_gap = False
            self._may_read.set()
        return (counted,) if newest > counted_until else ()

    async def run(self) -> None:
        """Read what is owed, once the first live result has shown where that ends. Then keep looking for older data."""
        await self._may_read.wait()
        while True:
            self._may_read.clear()
            await self.reading.run()
            try:
                await asyncio.wait_for(self._may_read.wait(), OLDER_DATA_SECONDS)
            except TimeoutError:
                await self.reading.look_for_older_data()


class PrometheusHistory:
    """Counts one bounded range at a time, from the newest to the oldest, and asks for each sample only once.

    While a range is counted and stored, the server is already asked for the next one.
    """

    def __init__(
        self, counters: ServiceCounters, target: ScrapeTarget, network: Network, config: CollectorConfig
    ) -> None:
        self._network = network
        self._queries = HistoryQueries(counters, target)
        named = NamedParts(counters.service, counters, config.published_parts)
        self._counter = HistoryCounter(counters, target, named, config.customers.replica_labels, config.kept_share)
        self._range_seconds = FIRST_RANGE_SECONDS
        self._window: SampleWindow | None = None
        self._reading_ahead: asyncio.Task[None] | None = None
        self._owed_since = inf
        """The oldest time that will be asked for, beyond which nothing is read ahead."""
        self._absences = Absences(inf)

    async def prepare(self, since: float) -> float:
        """Note how far reading will go, and return that nothing else has to be prepared."""
        self._owed_since = since
        self._absences = Absences(since)
        return 1.0

    async def close(self) -> None:
        """Forget the samples, and ask for little next time. If reading has failed, that may still succeed."""
        await self._drop_window()
        self._owed_since = inf
        self._range_seconds = FIRST_RANGE_SECONDS
        self._queries.begin_again()

    async def read(self, since: float, until: float) -> PastCounts:
        """Return the counts of the last intervals of this time. Raises :class:`PastUnreadableError`."""
        if self._window is None or self._window.end != until:
            await self._drop_window()
            self._window = SampleWindow(until)
        window = self._window
        if self._reading_ahead:
            await self._reading_ahead
        since = await self._start_of_range(window, since)
        all_series = await asyncio.to_thread(window.take_range, since)

        self._range_seconds = min(2 * self._range_seconds, PIECE_SECONDS)
        if since > self._owed_since:
            next_since = max(self._owed_since, since - self._range_seconds)
            self._reading_ahead = asyncio.create_task(self._fill(window, next_since))
        counts = await asyncio.to_thread(self._counter.count, all_series, (since, until))
        absences = await asyncio.to_thread(self._absences.of_range, all_series, (since, until))
        async with self._network.session() as session:
            return replace(counts, unscraped=await self._queries.find_unscraped(session, absences))

    async def _start_of_range(self, window: SampleWindow, earliest: float) -> float:
        """Fill the window for the next range, and return where that range begins.

        A range should not begin in a *hole*, a time without samples of a process, whose requests are spread over all
        of it. So the range is doubled until it has a time outside all holes at which it can begin.
        """
        seconds = self._range_seconds
        while True:
            since = max(earliest, interval_of(window.end) - seconds)
            await self._fill(window, since)
            async with self._network.session() as session:
                await self._queries.find_baselines(session, window, since, self._owed_since - BASELINE_SECONDS)
            cut = await asyncio.to_thread(window.first_cut, since)
            if cut is not None:
                return cut
            if since == earliest or _is_full(window):  # the hole's requests are then spread over less time
                return max(since, window.countable_since)
            seconds *= 2

    async def _fill(self, window: SampleWindow, since: float) -> None:
        """Extend the window back to the baselines of ``since``, or until it has enough samples for a range."""
        oldest = interval_of(since) - BASELINE_SECONDS
        try:
            async with self._network.session() as session:
                while window.start > oldest and not _is_full(window):
                    await self._queries.extend(session, window, oldest)
        except ScrapeError as error:  # not its text, which may hold a secret URL
            raise PastUnreadableError(f"asking Prometheus has failed ({error.problem.replace('_', ' ')})") from error
        except NotMetricsError as error:
            raise PastUnreadableError("the response of Prometheus is incomplete or not valid") from error

    async def _drop_window(self) -> None:
        if self._reading_ahead:
            await cancel_and_wait(self._reading_ahead)
        self._reading_ahead = None
        self._window = None


def _is_full(window: SampleWindow) -> bool:
    return window.end - window.countable_since >= FIRST_RANGE_SECONDS and window.sample_count >= SAMPLES_AT_ONCE
