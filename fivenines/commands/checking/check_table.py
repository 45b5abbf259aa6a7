"""Check that the table which the canaries probe is usable through each DynamoDB endpoint (shell).

``fivenines config check --ask`` runs this once, with the canaries' own access key.
"""

import asyncio
from dataclasses import replace

import msgspec

from canary.config import CanaryConfig
from canary.config.tables import Table, tables
from fivenines.embedded.dynamodb_wiring import find_table_problem


class TableCheckResult(msgspec.Struct, frozen=True):
    """The result for one endpoint; ``error`` is None if the table exists and is defined correctly."""

    endpoint: str
    table: str
    error: str | None = None


async def check_tables(canary: CanaryConfig) -> list[TableCheckResult]:
    """Check the table through all endpoints concurrently."""
    per_endpoint = [replace(table, endpoints=(endpoint,)) for table in tables(canary) for endpoint in table.endpoints]
    return await asyncio.gather(*(_check_table(table, canary) for table in per_endpoint))


async def _check_table(table: Table, canary: CanaryConfig) -> TableCheckResult:
    return TableCheckResult(table.endpoints[0].name, table.label, await find_table_problem(table, canary))
