"""Compute the figures for customers' status pages, as a low-priority child process of the alarm engine (shell)."""

import asyncio
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace

import msgspec

from cfa.customers.contract_pages.figures import period_figures
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.generating.collectors import open_collectors
from cfa.reports.generating.customers import CustomerFigures
from fivenines_core.model.spans import clip
from fivenines_core.wire.api_customers import CustomerRow
from fivenines_core.wire.part import ServiceOrPart


def encoded_figures(figures: CustomerFigures, contracts: Sequence[ContractPeriod]) -> bytes:
    """Return the encoded ``PeriodFigures`` by customer and start, for the periods in which some time has counted."""
    counted = [each for each in contracts if clip(each.time.spans, each.start, figures.now)]
    return msgspec.msgpack.encode(asyncio.run(_compute(figures, counted)))


async def _compute(figures: CustomerFigures, contracts: Sequence[ContractPeriod]) -> dict[str, dict[int, bytes]]:
    encoded: dict[str, dict[int, bytes]] = defaultdict(dict)
    shown = {page.customer: page.shown for page in figures.config.status_pages if page.customer}
    async with open_collectors(figures.config) as ledger:
        # A page may show other services than its contract covered at the time, and their counts must be read too.
        agreed = {_with_lines(contract, shown[contract.customer.name]): contract for contract in contracts}
        async for widened, lines in figures.with_lines(ledger, agreed):
            name = widened.customer.name
            of_period = period_figures(agreed[widened], shown[name], lines)
            encoded[name][widened.start] = msgspec.msgpack.encode(of_period)
    return encoded


def _with_lines(contract: ContractPeriod, more: Sequence[ServiceOrPart]) -> ContractPeriod:
    services = dict.fromkeys((*contract.customer.services, *map(str, more)))
    return replace(contract, customer=replace(contract.customer, services=tuple(services)))


def encoded_rows(figures: CustomerFigures, contracts: Sequence[ContractPeriod]) -> bytes:
    """Return the encoded ``CustomerRow`` of each contract's draft."""

    async def compute() -> list[CustomerRow]:
        async with open_collectors(figures.config) as ledger:
            return [row async for row, _ in figures.reports(ledger, contracts)]

    return msgspec.msgpack.encode(asyncio.run(compute()))
