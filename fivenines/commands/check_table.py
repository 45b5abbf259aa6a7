"""Check that the canaries' table is usable through each DynamoDB endpoint (shell).

``fivenines config check --ask`` runs this once, with the canaries' own access key.
"""

import asyncio
from dataclasses import replace

import msgspec

from canary.client.credentials import MissingBotocore
from canary.config import CanaryConfig
from canary.config.tables import Table, tables
from canary.table import TableFailed, TableMaker


class Looked(msgspec.Struct, frozen=True):
    """The result for one endpoint; ``error`` is None if the table exists and is defined correctly."""

    endpoint: str
    table: str
    error: str | None = None


async def look(canary: CanaryConfig) -> list[Looked]:
    """Check the table through all endpoints concurrently."""
    per_endpoint = [replace(table, endpoints=(endpoint,)) for table in tables(canary) for endpoint in table.endpoints]
    return await asyncio.gather(*(_look(table, canary) for table in per_endpoint))


async def _look(table: Table, canary: CanaryConfig) -> Looked:
    error = None
    try:
        await TableMaker(table, canary).look()
    except (TableFailed, MissingBotocore, OSError) as failure:
        error = str(failure)
    return Looked(table.endpoints[0].name, table.label, error)
