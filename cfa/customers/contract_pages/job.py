"""Compute the figures for customers' status pages, as a low-priority child process of the alarm engine (shell)."""

import asyncio
import sys
from collections import defaultdict
from collections.abc import Sequence

import msgspec

from cfa.customers.contract_pages.figures import period_figures
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.generating.collectors import open_collectors
from cfa.reports.generating.customers import CustomerFigures
from cfa.reports.jobs import run_job
from fivenines_core.model.spans import clip
from fivenines_core.wire.api_customers import CustomerRow


def print_figures(figures: CustomerFigures, contracts: Sequence[ContractPeriod]) -> None:
    """Print the encoded ``PeriodFigures`` by customer and start, for the periods in which some time has counted."""
    counted = [each for each in contracts if clip(each.time.spans, each.start, figures.now)]
    sys.stdout.buffer.write(msgspec.msgpack.encode(asyncio.run(_compute(figures, counted))))


async def _compute(figures: CustomerFigures, contracts: Sequence[ContractPeriod]) -> dict[str, dict[int, bytes]]:
    encoded: dict[str, dict[int, bytes]] = defaultdict(dict)
    async with open_collectors(figures.config) as ledger:
        async for contract, lines in figures.with_lines(ledger, contracts):
            encoded[contract.customer.name][contract.start] = msgspec.msgpack.encode(period_figures(contract, lines))
    return encoded


def print_rows(figures: CustomerFigures, contracts: Sequence[ContractPeriod]) -> None:
    """Print the ``CustomerRow`` of each contract's draft."""

    async def compute() -> list[CustomerRow]:
        async with open_collectors(figures.config) as ledger:
            return [row async for row, _ in figures.reports(ledger, contracts)]

    sys.stdout.buffer.write(msgspec.msgpack.encode(asyncio.run(compute())))


if __name__ == "__main__":
    run_job({"figures": print_figures, "rows": print_rows})
