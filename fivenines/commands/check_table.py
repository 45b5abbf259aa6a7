"""Looks once at the canaries' table through each DynamoDB endpoint, with the canaries' own key (shell)."""

import asyncio
from dataclasses import replace

import msgspec

from canary.client.credentials import MissingBotocore
from canary.config import CanaryConfig
from canary.config.tables import Table, tables
from canary.table import TableFailed, TableMaker


class Looked(msgspec.Struct, frozen=True):
    """What became of it; ``error`` None: the table is there, and right."""

    endpoint: str
    table: str
    error: str | None = None


async def look(canary: CanaryConfig) -> list[Looked]:
    """All endpoints at a time."""
    single = [replace(table, endpoints=(endpoint,)) for table in tables(canary) for endpoint in table.endpoints]
    return await asyncio.gather(*(_look(table, canary) for table in single))


async def _look(table: Table, canary: CanaryConfig) -> Looked:
    error = None
    try:
        await TableMaker(table, canary).look()
    except (TableFailed, MissingBotocore, OSError) as failure:
        error = str(failure)
    return Looked(table.endpoints[0].name, table.label, error)
