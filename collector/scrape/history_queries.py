"""Ask Prometheus for the raw samples of a service's past, in queries that stay within its limits (shell)."""

import asyncio
import logging
from collections.abc import Iterable, Iterator, Mapping, Sequence

import aiohttp

from collector.config.scrape import ScrapeTarget, ServiceCounters
from collector.scrape.exposition import NotMetricsError
from collector.scrape.fetching import ScrapeError, fetch_url
from collector.scrape.history_absences import HOLE_SECONDS_MAX, unscraped
from collector.scrape.history_samples import BASELINE_SECONDS, SampleWindow
from collector.scrape.prometheus_query import failed_scrapes_query, history_selectors, last_scrapes_query, query_url
from collector.scrape.prometheus_reader import PrometheusReader
from collector.scrape.prometheus_response import parse_response
from collector.scrape.reader import FetchLimits
from collector.scrape.series_tracker import Process, process_of
from fivenines_core.model.spans import Span, union
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of

logger = logging.getLogger("collector")

SAMPLES_PER_QUERY = 150_000
"""So many take about 4 MB. More would delay probes, which wait while a response is decoded.

By default, Prometheus and Mimir allow a query 50 million samples, and Mimir two million chunks. VictoriaMetrics allows
a billion samples, and Thanos has no limit.
"""
QUERY_SECONDS_MAX = 86_400
PROCESSES_PER_QUERY = 20
"""The names of so many pods fit into a URL that proxies accept."""
_LIMITS = FetchLimits(bytes_max=64 * 1024 * 1024, timeout_seconds=130.0)
_TOO_LARGE = ("http_400", "http_413", "http_422", "not_metrics")
"""The problems with which servers refuse a query that exceeds their limits. The last is that of our own limit."""


class HistoryQueries:
    """The queries begin with one interval, and double in length until they have enough samples or one fails."""

    def __init__(self, counters: ServiceCounters, target: ScrapeTarget) -> None:
        self._counters = counters
        self._target = target
        self._seconds = INTERVAL_SECONDS
        self._seconds_max = QUERY_SECONDS_MAX
        """This limit only shrinks. If it grew in a time without samples, a later query would ask for far too many."""

    def begin_again(self) -> None:
        """Let the next query be a short one."""
        self._seconds = INTERVAL_SECONDS

    async def extend(self, session: aiohttp.ClientSession, window: SampleWindow, oldest: int) -> None:
        """Ask for the next samples before a window, but for none before ``oldest``.

        If the server refuses them as too many, the window stays as it is, and the next call asks for fewer. Raises
        :class:`ScrapeError` or :class:`NotMetricsError`.
        """
        rounded_up = interval_of(window.start - 1) + INTERVAL_SECONDS  # so that the query begins with an interval
        start = max(oldest, rounded_up - self._seconds)
        seconds = window.start - start
        try:
            text = await self._ask_for_samples(session, seconds, window.start)
            sample_count = await asyncio.to_thread(_add_response, window, start, text)
        except (ScrapeError, NotMetricsError) as error:
            problem = error.problem if isinstance(error, ScrapeError) else None
            if seconds <= INTERVAL_SECONDS or problem == "connect_refused":
                raise
            self._limit(seconds / 2)
            # A timeout may be due to the length too, but a server in that state needs the pause that follows an error.
            if problem not in _TOO_LARGE:
                raise
        else:
            self._seconds *= 2
            # The limit is the length that would give ``SAMPLES_PER_QUERY``. The first query may cover only the few
            # seconds around one scrape, so it is taken to be at least an interval long.
            self._limit(max(seconds, INTERVAL_SECONDS) * SAMPLES_PER_QUERY / max(1, sample_count))

    async def find_baselines(
        self, session: aiohttp.ClientSession, window: SampleWindow, since: float, oldest: float
    ) -> None:
        """Add the earlier samples, back to ``oldest``, of the processes that appear in the window after ``since``.

        Most such processes are new. But one may have gone on counting while Prometheus could not scrape it, and the
        requests of that *hole* can be counted only with a sample from before it.
        """
        if window.start < oldest + INTERVAL_SECONDS:
            return
        seconds = min(window.start - int(oldest), HOLE_SECONDS_MAX)
        try:
            for processes in _batches(window.without_baseline(since)):
                await self._add_baselines(session, window, processes, seconds)
        except ScrapeError, NotMetricsError:  # holes are rare, so a server that refuses this still gives its past
            logger.warning("%s: a query has failed, so the past may lack requests in long holes", self._target.name)

    async def _add_baselines(
        self, session: aiohttp.ClientSession, window: SampleWindow, processes: Sequence[Process], seconds: int
    ) -> None:
        """Ask which processes were scraped in the ``seconds`` before the window, and add their last samples."""
        queries = [last_scrapes_query(each, seconds) for each in history_selectors(self._counters, processes)]
        response = parse_response(await self._ask(session, queries, window.start))
        for last_scrape in response.data.result:
            process = process_of(last_scrape.metric)
            if process in processes:
                start = int(last_scrape.last_value) - BASELINE_SECONDS
                text = await self._ask_for_samples(session, window.start - start, window.start, [process])
                window.add_earlier(start, parse_response(text).data.result)

    async def find_unscraped(
        self, session: aiohttp.ClientSession, absences: Mapping[Process, list[Span]]
    ) -> list[Span]:
        """Return the times of the processes' absences in which Prometheus has failed to scrape them."""
        found: list[Span] = []
        try:
            for processes in _batches(list(absences)):
                spans = union(span for process in processes for span in absences[process])
                since, _ = spans[0]
                _, until = spans[-1]
                query = failed_scrapes_query(processes, int(until - since))
                for failed in parse_response(await self._ask(session, [query], int(until))).data.result:
                    found += unscraped(absences.get(process_of(failed.metric), []), (at for at, _ in failed.values))
        except ScrapeError, NotMetricsError:  # as for the baselines
            logger.warning("%s: a query has failed, so holes in the past may not be named", self._target.name)
        return union(found)

    def _limit(self, seconds: float) -> None:
        """Keep all further queries within this length, in whole intervals."""
        self._seconds_max = max(INTERVAL_SECONDS, interval_of(min(seconds, self._seconds_max)))
        self._seconds = min(self._seconds, self._seconds_max)

    async def _ask_for_samples(
        self, session: aiohttp.ClientSession, seconds: int, end: int, processes: Sequence[Process] = ()
    ) -> str:
        """Ask for the samples of the ``seconds`` up to ``end``, of these processes or else of all."""
        selectors = history_selectors(self._counters, processes)
        return await self._ask(session, [f"{selector}[{seconds}s]" for selector in selectors], end)

    async def _ask(self, session: aiohttp.ClientSession, queries: Iterable[str], at: int) -> str:
        """Return the responses to the queries as a JSON array."""
        texts = []
        for query in queries:
            url = query_url(self._target.url, query, at)
            text, _ = await fetch_url(url, PrometheusReader.headers, self._target.access, session, _LIMITS)
            texts.append(text)
        return f"[{','.join(texts)}]"


def _batches(processes: Sequence[Process]) -> Iterator[Sequence[Process]]:
    return (processes[first : first + PROCESSES_PER_QUERY] for first in range(0, len(processes), PROCESSES_PER_QUERY))


def _add_response(window: SampleWindow, start: int, text: str) -> int:
    """Extend the window back to ``start``, and return the number of samples that this has added."""
    response = parse_response(text)
    if response.warning:
        raise NotMetricsError(response.warning)
    before = window.sample_count
    window.extend_back(start, response.data.result)
    return window.sample_count - before
