"""Comparing a ledger's counts with the results that were sent."""

from tests.canary.reporting.transports import until
from tests.collector.samples import Client


async def counted(client: Client) -> int:
    """Attempts in the ledger."""
    return sum(sum(row.counts.values()) for row in await client.rows())


async def holds(client: Client, wanted: int) -> None:
    """The ledger comes to hold this, and no more."""

    async def enough() -> bool:
        return await counted(client) >= wanted

    await until(enough)
    assert await counted(client) == wanted
