"""Scrape each server's request counters once, as the collector would (shell).

``fivenines config check --ask`` uses this to show whether the configured metrics and labels exist.
"""

import asyncio
from difflib import get_close_matches
from time import time

import aiohttp
import msgspec

from collector.config import CollectorConfig
from collector.config.scrape import ScrapeTarget, ServiceCounters
from collector.config.selector import parse_selector
from collector.scrape.exposition import NotMetricsError
from collector.scrape.fetching import ScrapeError, fetch
from collector.scrape.metrics_page import list_counters
from collector.scrape.parts import ServiceComponents
from collector.scrape.prometheus_server import PrometheusSurvey
from collector.scrape.service_server import ServiceServer
from fivenines_core.wire.observation import Outcome


class CounterCheckResult(msgspec.Struct, frozen=True):
    """The result of scraping one server.

    ``counter`` is the configured metric that counts all requests. ``message`` describes the result to
    the user. ``problem`` is a short error code, or "" on success.
    """

    server: str
    counter: str
    message: str
    problem: str = ""


async def check_counters(config: CollectorConfig) -> list[CounterCheckResult]:
    """Scrape all configured servers concurrently."""
    timeout = aiohttp.ClientTimeout(total=config.scrape_timeout_seconds)
    async with aiohttp.ClientSession(timeout=timeout, auto_decompress=False) as session:
        return await asyncio.gather(
            *(
                _check_server(counters, target, session)
                for counters in config.service_counters
                for target in counters.targets
            )
        )


async def _check_server(
    counters: ServiceCounters, target: ScrapeTarget, session: aiohttp.ClientSession
) -> CounterCheckResult:
    name, components = target.name, ServiceComponents(counters)
    server = (PrometheusSurvey if counters.source == "prometheus" else ServiceServer)(counters, target, components)
    try:
        text, _ = await fetch(server, session)
        parsed = server.read(text, time())
    except ScrapeError as failure:
        return CounterCheckResult(
            name, counters.total, f"{failure.problem}: {failure}".removesuffix(": "), failure.problem
        )
    except NotMetricsError as error:
        return CounterCheckResult(name, counters.total, f"not_metrics: {error}", "not_metrics")
    if parsed.problem == "no_such_counter":
        return CounterCheckResult(
            name,
            counters.total,
            f"there is no counter {counters.total}{_suggest_counters(counters, text)}",
            parsed.problem,
        )
    if parsed.problem:
        labels = ", ".join(server.labels(text)) or "none"
        return CounterCheckResult(
            name, counters.total, f"the counter has no label {parsed.detail}; it has {labels}", parsed.problem
        )
    if counters.duration and server.labels(text) and not server.has_histogram(text):
        return CounterCheckResult(
            name, counters.total, f"there is no histogram {counters.duration}", "no_such_histogram"
        )
    outcome_counts = [item for counts in server.total(text).values() for item in counts.items()]
    return CounterCheckResult(
        name, counters.total, ", ".join(filter(None, (components.description, *_format_totals(outcome_counts))))
    )


def _suggest_counters(counters: ServiceCounters, text: str) -> str:
    """Return a "did you mean" hint with similar counter names in the scraped ``text``, or ""."""
    similar_names = get_close_matches(parse_selector(counters.total)[0], list_counters(text), n=3, cutoff=0.5)
    return f"; did you mean {' or '.join(similar_names)}?" if similar_names else ""


def _format_totals(outcome_counts: list[tuple[Outcome, int]]) -> tuple[str, str]:
    """Return the totals as text, such as ``12,000 requests`` and ``14 of them bad``."""
    bad = sum(count for outcome, count in outcome_counts if outcome.is_bad)
    return f"{sum(count for _, count in outcome_counts):,} requests", f"{bad:,} of them bad"
