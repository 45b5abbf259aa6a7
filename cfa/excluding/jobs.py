"""List outages or silent services, or preview an exclusion, as a low-priority child process of the alarm engine (shell)."""

import asyncio
import sys

import msgspec

from cfa.config import CfaConfig
from cfa.excluding.outages import read_outages
from cfa.excluding.preview import Proposal, changes_by
from cfa.excluding.silent_services import without_requests
from cfa.reports.generating.collectors import open_collectors
from cfa.reports.jobs import run_job
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from fivenines_core.model.outage_id import OutageTime
from fivenines_core.model.spans import Span
from fivenines_core.wire.api_exclusions import Change
from fivenines_core.wire.api_outages import Outages


def preview(proposal: Proposal, config: CfaConfig, record: UptimeRecord, now: float) -> None:
    """Print the changes as JSON."""

    async def compute() -> list[Change]:
        async with open_collectors(config) as ledgers:
            return await changes_by(proposal, config, record, ledgers, now)

    sys.stdout.buffer.write(msgspec.json.encode(asyncio.run(compute())))


def outages(asked: OutageTime, config: CfaConfig, record: UptimeRecord, now: float) -> None:
    """Print the outages as JSON."""

    async def compute() -> Outages:
        async with open_collectors(config) as ledgers:
            return await read_outages(asked, config, record, ledgers, now)

    sys.stdout.buffer.write(msgspec.json.encode(asyncio.run(compute())))


def silent(asked: Span, config: CfaConfig, record: UptimeRecord, now: float) -> None:
    """Print the services without requests as JSON."""

    async def compute() -> list[str]:
        async with open_collectors(config) as ledgers:
            return await without_requests(UptimeCalculator(config.inventory, record, now), ledgers, *asked)

    sys.stdout.buffer.write(msgspec.json.encode(asyncio.run(compute())))


if __name__ == "__main__":
    run_job({"preview": preview, "outages": outages, "silent": silent})
