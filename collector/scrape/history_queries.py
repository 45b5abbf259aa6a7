"""Ask Prometheus for the raw samples of a service's past, in queries that stay within its limits (shell)."""

import asyncio

import aiohttp

from collector.config.scrape import ScrapeTarget, ServiceCounters
from collector.scrape.exposition import NotMetricsError
from collector.scrape.fetching import ScrapeError, fetch_url
from collector.scrape.history_samples import SampleWindow
from collector.scrape.prometheus_query import counter_selectors, query_url, websocket_selectors
from collector.scrape.prometheus_reader import PrometheusReader
from collector.scrape.prometheus_response import parse_response
from collector.scrape.reader import FetchLimits
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of

SAMPLES_PER_QUERY = 150_000
"""So many take about 4 MB. More would delay probes, which wait while a response is decoded.

By default, Prometheus and Mimir allow a query 50 million samples, and Mimir two million chunks. VictoriaMetrics allows
a billion samples, and Thanos has no limit.
"""
QUERY_SECONDS_MAX = 86_400
_LIMITS = FetchLimits(bytes_max=64 * 1024 * 1024, timeout_seconds=130.0)
_TOO_LARGE = ("http_400", "http_413", "http_422", "not_metrics")
"""The problems with which servers refuse a query that exceeds their limits. The last is that of our own limit."""


class HistoryQueries:
    """The queries begin with one interval, and double in length until they have enough samples or one fails."""

    def __init__(self, counters: ServiceCounters, target: ScrapeTarget) -> None:
        self._selectors = counter_selectors(counters) + websocket_selectors(counters)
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
            text = await self._ask(session, seconds, window.start)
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

    def _limit(self, seconds: float) -> None:
        """Keep all further queries within this length, in whole intervals."""
        self._seconds_max = max(INTERVAL_SECONDS, interval_of(min(seconds, self._seconds_max)))
        self._seconds = min(self._seconds, self._seconds_max)

    async def _ask(self, session: aiohttp.ClientSession, seconds: int, end: int) -> str:
        """Return the responses with the samples of the ``seconds`` up to ``end``, as a JSON array."""
        texts = []
        for selector in self._selectors:
            url = query_url(self._target.url, f"{selector}[{seconds}s]", end)
            text, _ = await fetch_url(url, PrometheusReader.headers, self._target.access, session, _LIMITS)
            texts.append(text)
        return f"[{','.join(texts)}]"


def _add_response(window: SampleWindow, start: int, text: str) -> int:
    """Extend the window back to ``start``, and return the number of samples that this has added."""
    response = parse_response(text)
    if response.warning:
        raise NotMetricsError(response.warning)
    before = window.sample_count
    window.extend_back(start, response.data.result)
    return window.sample_count - before
