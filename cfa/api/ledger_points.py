"""Read services' counts by time step from the ledgers of all collectors (shell)."""

import asyncio
import ssl
from collections.abc import Collection
from typing import Any

import msgspec

from cfa.config import CfaConfig
from cfa.feeds.collector_client import CollectorClient
from cfa.feeds.port import FeedUnavailable
from cfa.services.history import ledger_starts
from fivenines_core.wire.service_points import Point

LEDGER_TIMEOUT_SECONDS = 30.0
decode_points = msgspec.json.Decoder(list[Point]).decode


async def read_points(
    config: CfaConfig,
    tls: ssl.SSLContext | None,
    kind: str,
    names: Collection[str],
    starts: range,
    *,
    missing: dict[str, str],
) -> list[Point]:
    """Return the points of all collectors that are not ``missing``, and add those that fail to ``missing``."""
    steps = ledger_starts(starts)
    query: dict[str, Any] = {
        "kind": kind,
        "service": list(names),
        "start": steps.start,
        "end": steps.stop,
        "step": steps.step,
    }

    async def read(url: str) -> list[Point]:
        client = CollectorClient(url, config.collector_token_file, tls)
        try:
            return await client.fetch("/v1/points", query, LEDGER_TIMEOUT_SECONDS, decode_points)
        except FeedUnavailable as error:
            missing[url] = str(error)
            return []
        finally:
            await client.close()

    ledgers = await asyncio.gather(*(read(url) for url in config.ledger_urls if url not in missing))
    return [point for points in ledgers for point in points]
