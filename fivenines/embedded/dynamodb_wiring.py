"""The only place that leads to ``fivenines/dynamodb/``, ``fivenines/practice/`` and the bundled store (wiring).

Nothing of those is imported before it is used. A command is given as ``MODULE:NAME``, as in the table of commands.
"""

from collections.abc import Awaitable
lazy import asyncio

lazy from canary.config import CanaryConfig
lazy from canary.config.tables import Table
lazy from canary.dynamodb.credentials import MissingBotocore
lazy from canary.dynamodb.table import TableFailed, TableMaker
lazy from cluster.config import ClusterConfig
lazy from cluster.dns.server import run as run_dns
lazy from cluster.process import run as run_zone

DEMO_COMMANDS = {
    "demo": "practice.commands.demo:demo",
    "drill": "practice.commands.drill_group:app",
    "drill page": "commands.on_call.fire_drill:page",
    "drill list": "practice.commands.drill:list_",
    "drill run": "practice.commands.drill:run_",
    "fault": "practice.commands.fault:app",
    "tables": "dynamodb.tables:tables",
    "endpoints": "practice.commands.endpoints:endpoints",
    "canary table": "dynamodb.canary_table:table",
    "cluster restore": "practice.commands.archive:restore",
    "cluster archive": "practice.commands.archive:archive",
}

# What the general commands call when they meet the demo.
RUN_DEMO = "practice.commands.demo:run_demo"
RESOLVE_DEMO = "practice.commands.demo:resolve_demo"
RENDER_DEMO_REGIONS = "practice.commands.region_status:render_regions"


def run_store(config: ClusterConfig, zone: str, ready: asyncio.Event | None) -> Awaitable[None]:
    """Return the main coroutine of one zone of the bundled store."""
    return run_zone(config, zone, ready)


def run_store_dns(config: ClusterConfig, ready: asyncio.Event | None) -> Awaitable[None]:
    """Return the main coroutine of the bundled store's name server."""
    return run_dns(config, ready)


async def find_table_problem(table: Table, canary: CanaryConfig) -> str | None:
    """Return why the canaries cannot probe a table, or None if it exists and is defined correctly."""
    try:
        await TableMaker(table, canary).verify()
    except (TableFailed, MissingBotocore, OSError) as failure:
        return str(failure)
    return None
