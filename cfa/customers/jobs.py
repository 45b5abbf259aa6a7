"""Compute customers' drafts and write their files, as a low-priority child process of the alarm engine (shell)."""

import asyncio
import sys
from collections.abc import Sequence

import msgspec

from cfa.customers.documents import Draft, pack
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.generating.collectors import open_collectors
from cfa.reports.generating.customers import CustomerFigures
from cfa.reports.jobs import run_job


def drafts(figures: CustomerFigures, contracts: Sequence[ContractPeriod]) -> None:
    """Print the drafts as MessagePack."""

    async def compute() -> list[Draft]:
        async with open_collectors(figures.config) as ledgers:
            return [Draft(row, pack(report)) async for row, report in figures.reports(ledgers, contracts)]

    sys.stdout.buffer.write(msgspec.msgpack.encode(asyncio.run(compute())))


if __name__ == "__main__":
    run_job({"drafts": drafts})
