"""Scrape settings for a service, and its sums in the ledger."""

import json
from collections.abc import Callable
from typing import Any

from collector.config import CollectorConfig
from fivenines.config import parse
from tests.collector.samples import Client


def watched(config_of: Callable[..., CollectorConfig], **counters: Any) -> CollectorConfig:
    """The collector's part of a configuration that counts a shop."""
    meaning = {"total": "shop_requests_total", "bad": 'code=~"5.."', "part": "route"} | counters
    shop = {"checks": ["https://shop.example/health"], "counters": meaning}
    its = parse(json.dumps({"services": {"shop": shop}}), "mine.yaml").collector.service_counters
    return config_of(service_counters=its, scrape_interval_seconds=0.05, scrape_timeout_seconds=2.0)


async def sums(client: Client) -> dict[str, dict[str, int]]:
    """The ledger's, by table."""
    found: dict[str, dict[str, int]] = {}
    for row in await client.rows(vantage="server"):
        for outcome, count in row.counts.items():
            part = found.setdefault(row.series.resource, {})
            part[outcome.value] = part.get(outcome.value, 0) + count
    return found
