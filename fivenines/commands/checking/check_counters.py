"""Scrape each server's request counters once, as the collector would (shell).

``fivenines config check --ask`` uses this to show whether the configured metrics and labels exist.
"""

import asyncio
from collections.abc import Collection, Mapping
from difflib import get_close_matches
from math import inf
from time import time

import aiohttp
import msgspec

from collector.config import CollectorConfig
from collector.config.scrape import ScrapeTarget, ServiceCounters
from collector.config.selector import parse_selector
from collector.scrape.exposition import NotMetricsError
from collector.scrape.fetching import ScrapeError, fetch
from collector.scrape.latency import histogram_problem, unit_ms
from collector.scrape.metrics_page import bound_of, list_counters
from collector.scrape.network import Network
from collector.scrape.parts import ServiceParts
from collector.scrape.processes import ProcessSnapshot
from collector.scrape.prometheus_reader import PrometheusReader, PrometheusSurvey
from collector.scrape.reader import ScrapeResult
from collector.scrape.reading import read_confirmed
from collector.scrape.replicas import INDISTINCT
from collector.scrape.roster import Roster
from collector.scrape.service_reader import Scrape, ServiceReader
from fivenines.guessing.comparing import departures
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.status_counts import StatusCounts

_UNIT_NAMES = {1000: "s", 1: "ms", 0.001: "us"}
"""The units of a histogram, by their length in milliseconds."""


class CounterCheckResult(msgspec.Struct, frozen=True):
    """The result of scraping one server, or of sampling one log.

    * ``counter``: the configured metric that counts all requests, or the log's files.
    * ``message``: the result in words, for the user.
    * ``problem``: a short error code, or "" on success.
    * ``breakdown``: how each status is counted.
    * ``doubts``: why settings that work may still be wrong.
    * ``for_terminal``: lines that quote a log, and so must reach no JSON or file.
    * ``route_lines``: the routes of a log that have most failures.
    """

    server: str
    counter: str
    message: str
    problem: str = ""
    breakdown: StatusCounts | None = None
    doubts: tuple[str, ...] = ()
    for_terminal: tuple[str, ...] = ()
    route_lines: tuple[str, ...] = ()


async def check_counters(
    config: CollectorConfig, slow_ms: Mapping[str, float] | None = None
) -> list[CounterCheckResult]:
    """Scrape all configured servers concurrently. ``slow_ms`` holds the services' latency limits."""
    network = Network(config.scrape_timeout_seconds)
    replica_labels = config.customers.replica_labels
    by_target = await asyncio.gather(
        *(
            _check_target(counters, target, network, (slow_ms or {}).get(counters.service), replica_labels)
            for counters in config.service_counters
            for target in counters.targets
        )
    )
    return [result for results in by_target for result in results]


async def _check_target(
    counters: ServiceCounters,
    target: ScrapeTarget,
    network: Network,
    slow_ms: float | None,
    replica_labels: Collection[str],
) -> list[CounterCheckResult]:
    """Return a result for each server behind the target's host name."""

    async def check(name: str, addresses: tuple[str, ...]) -> CounterCheckResult:
        async with network.session(target.url, addresses) as session:
            return await _check_server(name, counters, target, session, slow_ms, replica_labels)

    try:
        # The roster groups the name's addresses by server, as it does for the collector.
        servers = Roster().begin(await network.addresses(target.url), earlier_numbers={}, now=time())
    except ScrapeError as failure:
        return [_unreadable(target.name, counters, failure)]
    # A Prometheus is asked once, however many addresses its name has.
    if counters.source == "prometheus" or len(servers) == 1:
        return [await check(target.name, addresses=())]
    return await asyncio.gather(*(check(f"{target.name} at {each.address}", each.addresses) for each in servers))


def _unreadable(name: str, counters: ServiceCounters, failure: ScrapeError) -> CounterCheckResult:
    return CounterCheckResult(name, counters.total, f"{failure.problem}: {failure}".removesuffix(": "), failure.problem)


async def _check_server(
    name: str,
    counters: ServiceCounters,
    target: ScrapeTarget,
    session: aiohttp.ClientSession,
    slow_ms: float | None,
    replica_labels: Collection[str],
) -> CounterCheckResult:
    """Read one server's metrics page, or ask a Prometheus. Return the first problem, or else the totals and doubts.

    A Prometheus is asked twice: for its recent samples, and for the latest values.
    """
    parts = ServiceParts(counters)
    is_page = counters.source == "page"
    reader = (
        ServiceReader(counters, target, parts) if is_page else PrometheusSurvey(counters, target, parts, replica_labels)
    )
    try:
        recent = ScrapeResult() if is_page else await _read_recent_samples(counters, target, session, replica_labels)
        # Some problems show only in the recent samples. Their warning has the cause and the remedy.
        if recent.problem in (INDISTINCT, "no_such_counter") and recent.warning:
            return CounterCheckResult(name, counters.total, recent.warning, recent.problem)
        text, _ = await fetch(reader, session)
        # The collector's way of reading finds the problems. The totals come from the raw values.
        scrape = await read_confirmed(reader, text, time(), session) if is_page else reader.read(text, time())
        raw_values = reader.parse(text)
        histogram_text, histogram_error = _check_histogram(counters, reader, raw_values, slow_ms)
    except ScrapeError as failure:
        return _unreadable(name, counters, failure)
    except NotMetricsError as error:
        return CounterCheckResult(name, counters.total, f"not_metrics: {error}", "not_metrics")
    if scrape.problem == INDISTINCT:
        remedy = "list each replica's own address under scrape, or use prometheus"
        message = f"replicas cannot be told apart: {scrape.detail}; {remedy}"
        return CounterCheckResult(name, counters.total, message, scrape.problem)
    if scrape.problem == "no_such_counter":
        return CounterCheckResult(
            name,
            counters.total,
            f"there is no counter {counters.total}{_suggest_counters(counters, text)}",
            scrape.problem,
        )
    # The only remaining problem is no_such_label.
    if scrape.problem:
        labels = ", ".join(reader.labels(raw_values)) or "none"
        return CounterCheckResult(
            name, counters.total, f"the counter has no label {scrape.detail}; it has {labels}", scrape.problem
        )
    if histogram_error:
        return CounterCheckResult(name, counters.total, histogram_text, histogram_error)
    totals = format_totals([item for counts in reader.total(raw_values).values() for item in counts.items()])
    requests = ", ".join(filter(None, (parts.description, *totals)))
    survey = reader.survey(Scrape(raw_values, text, time()))
    # ``departures`` compares the settings with those for a known program. It would mostly repeat the survey's doubts,
    # which have the better remedies.
    doubts = survey.doubts or tuple(departures(counters, text) if is_page else ())
    doubts += _doubts_about_samples(recent)
    if slow_ms is not None and not counters.duration:
        doubts += ("slow does not apply to these requests; name the histogram of their durations in duration",)
    return CounterCheckResult(
        name,
        counters.total,
        "; ".join(filter(None, (requests, histogram_text))),
        breakdown=survey.statuses,
        doubts=tuple(dict.fromkeys(doubts)),
    )


async def _read_recent_samples(
    counters: ServiceCounters, target: ScrapeTarget, session: aiohttp.ClientSession, replica_labels: Collection[str]
) -> ScrapeResult:
    """Read Prometheus as the collector does at its start. The latest values alone do not show how counters change."""
    reader = PrometheusReader(counters, target, ServiceParts(counters), replica_labels)
    text, _ = await fetch(reader, session)
    return reader.read(text, time())


def _doubts_about_samples(recent: ScrapeResult) -> tuple[str, ...]:
    doubts = recent.survey().doubts if recent.survey else ()
    return (recent.warning, *doubts) if recent.warning else doubts


def _check_histogram(
    counters: ServiceCounters, reader: ServiceReader, process: ProcessSnapshot, slow_ms: float | None
) -> tuple[str, str]:
    """Return a description of the duration histogram or of its problem, and the problem's code or ""."""
    if not counters.duration or not reader.labels(process):
        return "", ""
    if not (buckets := process.buckets):
        return f"there is no histogram {counters.duration}", "no_such_histogram"
    if missing := reader.missing_labels(buckets):
        remedy = "add the label, or remove duration"
        return f"the histogram {counters.duration} has no label {', '.join(missing)}; {remedy}", "no_such_label"
    bounds = sorted(set(map(bound_of, buckets)) - {inf})
    if not bounds:
        return histogram_problem(counters, bounds), "no_such_histogram"
    if (unit := unit_ms(counters, bounds)) is None:
        return (
            f"the unit of {counters.duration} is unknown (bounds {_format_bounds(bounds)}); set duration_unit: ms or s",
            "unknown_unit",
        )
    unit_name = _UNIT_NAMES.get(unit, "ns")
    description = f"durations with bounds {_format_bounds(bounds)} {unit_name}"
    if slow_ms is None:
        return description, ""
    # A histogram tells durations apart only at its bounds, so the first bound at or above the limit takes its place.
    above = [bound_ms for bound in bounds if (bound_ms := round(bound * unit, 6)) >= slow_ms]
    if not above:
        return f"{description}: no request can count as slow; add a bound at {slow_ms:g} ms", "no_such_bound"
    return f"{description}, slow above {above[0]:g} ms", ""


def _format_bounds(bounds: list[float]) -> str:
    return ", ".join(f"{bound:.10g}" for bound in bounds)


def _suggest_counters(counters: ServiceCounters, text: str) -> str:
    """Return a "did you mean" hint with similar counter names in the scraped ``text``, or ""."""
    similar_names = get_close_matches(parse_selector(counters.total)[0], list_counters(text), n=3, cutoff=0.5)
    return f"; did you mean {' or '.join(similar_names)}?" if similar_names else ""


def format_totals(outcome_counts: list[tuple[Outcome, int]]) -> tuple[str, str]:
    """Return the totals as text, such as ``12,000 requests`` and ``14 of them bad``."""
    bad = sum(count for outcome, count in outcome_counts if outcome.is_bad)
    return f"{sum(count for _, count in outcome_counts):,} requests", f"{bad:,} of them bad"
