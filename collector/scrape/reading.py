"""Read a target's response, with a burst of further pages if it is unclear which replica sent it (shell)."""

import asyncio
from contextlib import suppress

import aiohttp

from collector.scrape.fetching import ScrapeError, fetch
from collector.scrape.reader import ScrapeReader, ScrapeResult
from collector.scrape.replicas import BURST_PAGES

BURST_SECONDS_MAX = 5.0


async def read_confirmed(reader: ScrapeReader, text: str, at: float, session: aiohttp.ClientSession) -> ScrapeResult:
    """Return the result for a response. Raises :class:`~collector.scrape.exposition.NotMetricsError`."""
    result = reader.read(text, at)
    if result.confirm is None:
        return result
    texts = []
    with suppress(TimeoutError):
        async with asyncio.timeout(BURST_SECONDS_MAX):
            for _ in range(BURST_PAGES - 1):
                with suppress(ScrapeError):  # one broken replica must not keep the others from being counted
                    texts.append((await fetch(reader, session))[0])
    return result.confirm(texts)
