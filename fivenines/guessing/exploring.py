"""Find out whether an address has a metrics page or is a Prometheus, and read its counters (shell)."""

import re
from contextlib import suppress
from math import inf
from typing import NamedTuple
from urllib.parse import urlsplit

import aiohttp
import msgspec

from collector.config.scrape_access import ScrapeAccess
from collector.config.selector import format_matchers, parse_selector
from collector.scrape import prometheus_query
from collector.scrape.exposition import NotMetricsError
from collector.scrape.fetching import ScrapeError, fetch_url
from collector.scrape.metrics_page import counter_names, list_counters, samples_of
from collector.scrape.prometheus_response import parse_response
from collector.scrape.reader import FetchLimits
from fivenines.guessing.known_programs import KNOWN_METRICS
from fivenines.guessing.program import Metrics, Samples

PAGE_PATHS = ("/metrics", "/actuator/prometheus", "/stats/prometheus")
UNKNOWN_METRICS_MAX = 30
"""The most metrics of unknown programs to read from a Prometheus, where each takes a query of its own."""
_LIMITS = FetchLimits(bytes_max=32 * 1024 * 1024, timeout_seconds=30.0)
_HEADERS = {"Accept": "text/plain;version=0.0.4,*/*;q=0.1", "Accept-Encoding": "gzip"}
_SAMPLE_NAME = re.compile(r"^([a-zA-Z_:][\w:]*)(?:\{.*\})?[ \t]+[-+.0-9]\S*(?:[ \t]+[0-9#].*)?\r?$", re.MULTILINE)
"""The metric's name in a line such as ``requests_total{code="200"} 17``, which a timestamp or exemplar may follow."""
# Names that sound like counters of requests, except those of Prometheus and Kubernetes themselves.
_ABOUT_REQUESTS = re.compile(r"(?!prom|apiserver_|rest_client_)\w*(request|response|call|handled)\w*_(total|count)")
# The prefixes of the own metrics of Prometheus, and of the servers that offer its query API.
_OF_A_QUERY_SERVER = ("prometheus_engine_", "vm_", "thanos_", "cortex_")


class Explored(NamedTuple):
    """The metrics page or the Prometheus at ``url``. ``names`` are those of all its metrics."""

    url: str
    is_prometheus: bool
    metrics: Metrics
    names: frozenset[str]


class _Names(msgspec.Struct):
    data: list[str]


class Explorer:
    """Reads addresses. ``total`` is the selector that the user has given, if any."""

    def __init__(self, session: aiohttp.ClientSession, access: ScrapeAccess, total: str | None) -> None:
        self._session = session
        self._access = access
        self._total = total

    async def explore(self, url: str) -> Explored:
        """Return what is at a URL. Raises ``ScrapeError`` or ``NotMetricsError``."""
        has_path = urlsplit(url).path not in ("", "/")
        try:
            page = await self._first_page([url] if has_path else [_with_path(url, path) for path in PAGE_PATHS])
        except ScrapeError as failure:
            if _has_responded(failure) and await self._is_prometheus(url):
                return await self._query(url)
            raise
        # Prometheus has a page of its own too, which is meant only if its path is given.
        may_be_prometheus = not has_path and any(name.startswith(_OF_A_QUERY_SERVER) for name in page.names)
        if may_be_prometheus and await self._is_prometheus(url):
            return await self._query(url)
        return page

    async def _get(self, url: str) -> str:
        text, _ = await fetch_url(url, _HEADERS, self._access, self._session, _LIMITS)
        return text

    async def _first_page(self, urls: list[str]) -> Explored:
        failures = []
        for url in urls:
            try:
                return await self._page(url)
            except ScrapeError as failure:
                if not _has_responded(failure):
                    raise
                failures.append(failure)
        raise failures[0]

    async def _page(self, url: str) -> Explored:
        # The page is fetched twice. An idle program may have no counter until it has counted our first request.
        await self._get(url)
        text = await self._get(url)
        sampled = set(_SAMPLE_NAME.findall(text))
        declared = set(list_counters(text))
        if not sampled and not declared:
            raise ScrapeError("not_metrics", "this is neither a metrics page nor a Prometheus")
        wanted = declared | KNOWN_METRICS | self._given_names()
        counters = [name for name in sorted(sampled) if name in wanted or name.endswith("_total")]
        metrics = {name: _valid(samples_of(name, text)) for name in counters}
        return Explored(url, is_prometheus=False, metrics=metrics, names=frozenset(sampled | declared))

    def _given_names(self) -> set[str]:
        return set(counter_names(parse_selector(self._total)[0])) if self._total else set()

    async def _is_prometheus(self, url: str) -> bool:
        with suppress(ScrapeError, NotMetricsError):
            parse_response(await self._get(prometheus_query.query_url(url, "vector(1)")))
            return True
        return False

    async def _query(self, url: str) -> Explored:
        """Read from a Prometheus the latest values of the metrics that may count requests."""
        names = await self._names_in_prometheus(url)
        job = ""
        if self._total:
            # Only this job's metrics of this program are read, so that a Prometheus of any size can answer.
            name, matchers = parse_selector(self._total)
            family, _, _ = name.partition("_")  # such as caddy, whose other metrics show which version it is
            wanted = self._given_names() | {each for each in names & KNOWN_METRICS if each.startswith(family)}
            job = format_matchers(tuple(matcher for matcher in matchers if matcher.label in ("job", "namespace")))
        else:
            unknown = sorted(filter(_ABOUT_REQUESTS.fullmatch, names - KNOWN_METRICS), key=len)
            wanted = {*(names & KNOWN_METRICS), *unknown[:UNKNOWN_METRICS_MAX]}
        metrics = {}
        for name in sorted(wanted):
            query = prometheus_query.latest_query(f"{name}{{{job}}}")
            response = parse_response(await self._get(prometheus_query.query_url(url, query)))
            latest = []
            for series in response.named(name):
                _time, value = series.values[-1]
                latest.append((series.metric, value))
            metrics[name] = _valid(latest)
        return Explored(url, is_prometheus=True, metrics=metrics, names=names)

    async def _names_in_prometheus(self, url: str) -> frozenset[str]:
        """Return the names of all metrics, or the known ones if the server does not list them."""
        base = urlsplit(url).path.rstrip("/").removesuffix(prometheus_query.PATH)
        with suppress(ScrapeError, msgspec.DecodeError):
            text = await self._get(_with_path(url, f"{base}/api/v1/label/__name__/values"))
            return frozenset(msgspec.json.decode(text, type=_Names).data)
        return KNOWN_METRICS


def _has_responded(failure: ScrapeError) -> bool:
    return failure.problem.startswith("http_") or failure.problem == "not_metrics"


def _with_path(url: str, path: str) -> str:
    return urlsplit(url)._replace(path=path).geturl()


def _valid(samples: Samples) -> Samples:
    return [(labels, value) for labels, value in samples if 0 <= value < inf]
