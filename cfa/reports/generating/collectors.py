"""Connect to the collectors whose ledgers a report or trends add up (shell)."""

import contextlib
import json
from collections.abc import AsyncIterator

import msgspec

from cfa.config import CfaConfig
from cfa.feeds.collector_client import RESPONSE_TIMEOUT_SECONDS, CollectorClient
from cfa.reports.generating.fetching import REPORT_CONNECT_SECONDS, REPORT_TIMEOUT_SECONDS
from cfa.services.ledgers import CombinedLedgers
from fivenines_core.io.client_tls import collector_tls
from fivenines_core.wire.progress import UNSTORED_PATH, Unstored
from fivenines_core.wire.totals import Totals

_decode_unstored = msgspec.json.Decoder(Unstored).decode


@contextlib.asynccontextmanager
async def open_collectors(config: CfaConfig) -> AsyncIterator[CombinedLedgers]:
    """Yield the ledgers of all configured collectors as one."""
    async with contextlib.AsyncExitStack() as stack:
        yield CombinedLedgers([await stack.enter_async_context(_connect(config, url)) for url in config.ledger_urls])


async def fetch_counters(config: CfaConfig, starts: range) -> Totals | None:
    """Return the sums of the bulk counter feed over these intervals, or None if there is none. Raises ``FeedUnavailable``."""
    if not config.counters_feed or not starts:
        return None
    async with _connect(config, config.counters_feed) as collector:
        span = {"start": str(starts.start), "end": str(starts.stop)}
        return await collector.fetch("/v1/counters/totals", span, REPORT_TIMEOUT_SECONDS, Totals.decode)


async def fetch_revisions(config: CfaConfig, start: float, end: float) -> list[str | None]:
    """Return each ledger's revision of a time, which is None until that is sealed. Raises ``FeedUnavailable``."""
    span = {"start": f"{start:.0f}", "end": f"{end:.0f}"}
    revisions = []
    for url in config.ledger_urls:
        async with _connect(config, url) as collector:
            answer = await collector.fetch("/v1/revision", span, RESPONSE_TIMEOUT_SECONDS, json.loads)
            revisions.append(answer["revision"])
    return revisions


async def fetch_unstored(config: CfaConfig, start: float, end: float) -> Unstored:
    """Return which counts of a time any ledger has taken in, but does not show yet. Raises ``FeedUnavailable``."""
    span = {"start": f"{start:.0f}", "end": f"{end:.0f}"}
    unstored = Unstored()
    for url in config.ledger_urls:
        async with _connect(config, url) as collector:
            own = await collector.fetch(UNSTORED_PATH, span, REPORT_TIMEOUT_SECONDS, _decode_unstored)
        unstored = Unstored(unstored.sources | own.sources, unstored.problem or own.problem)
    return unstored


@contextlib.asynccontextmanager
async def _connect(config: CfaConfig, url: str) -> AsyncIterator[CollectorClient]:
    tls = collector_tls(config.collector_tls, url)
    collector = CollectorClient(url, config.collector_token_file, tls, REPORT_CONNECT_SECONDS)
    try:
        yield collector
    finally:
        await collector.close()
