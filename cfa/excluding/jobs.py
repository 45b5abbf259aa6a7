"""List outages or silent services, or preview an exclusion, as a low-priority child process of the alarm engine (shell)."""

import asyncio
from collections.abc import Awaitable, Callable

import msgspec

from cfa.config import CfaConfig
from cfa.excluding.outages import read_outages
from cfa.excluding.preview import Proposal, changes_by
from cfa.excluding.silent_services import without_requests
from cfa.reports.generating.collectors import open_collectors
from cfa.services.ledgers import CombinedLedgers
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from fivenines_core.model.outage_id import OutageTime
from fivenines_core.model.spans import Span


def preview(proposal: Proposal, config: CfaConfig, record: UptimeRecord, now: float) -> bytes:
    """Return the changes as JSON."""
    return asyncio.run(_as_json(config, lambda ledgers: changes_by(proposal, config, record, ledgers, now)))


def outages(asked: OutageTime, config: CfaConfig, record: UptimeRecord, now: float) -> bytes:
    """Return the outages as JSON."""
    return asyncio.run(_as_json(config, lambda ledgers: read_outages(asked, config, record, ledgers, now)))


def silent(asked: Span, config: CfaConfig, record: UptimeRecord, now: float) -> bytes:
    """Return the services without requests as JSON."""
    calculator = UptimeCalculator(config.inventory, record, now)
    return asyncio.run(_as_json(config, lambda ledgers: without_requests(calculator, ledgers, *asked)))


async def _as_json(config: CfaConfig, compute: Callable[[CombinedLedgers], Awaitable[object]]) -> bytes:
    async with open_collectors(config) as ledgers:
        return msgspec.json.encode(await compute(ledgers))
