"""Measure a global table's replication lag by writing our region's heartbeat item and reading the others' (shell)."""

import asyncio
import contextlib
import itertools
from time import monotonic

from canary.dynamodb import requests, responses
from canary.dynamodb.host_context import HostContext
from canary.dynamodb.items import BadItem, ItemValue
from canary.dynamodb.store import ProbedTable
from canary.dynamodb.uncounted import send_uncounted

PARTITION_KEY = "canary-heartbeat"
"""The sort key is the writer's region, so regions never write the same item."""


async def exchange_heartbeats(context: HostContext, probed_table: ProbedTable) -> None:
    """Write our heartbeat and read the other regions' every ``cadence_seconds``, until cancelled.

    A host that has failed its self-check (``untrusted``) pauses, because its clock may be wrong.
    """
    await probed_table.keys.found.wait()
    table = probed_table.table
    for turn in itertools.count(context.host.rank):
        async with asyncio.TaskGroup() as group:
            if context.selfcheck.untrusted:
                probed_table.freshness.ages.clear()
            else:
                beat = ItemValue(turn, context.host.name, written_ms=int(context.clock.wall() * 1000))
                write = requests.put(table.name, (PARTITION_KEY, table.key.region), beat)
                group.create_task(send_uncounted(context, probed_table, write, turn))
                for source in table.other_regions:
                    group.create_task(_read_heartbeat(context, probed_table, source, turn))
            await asyncio.sleep(context.config.cadence_seconds)


async def _read_heartbeat(context: HostContext, probed_table: ProbedTable, source: str, turn: int) -> None:
    key, wall, at = (PARTITION_KEY, source), context.clock.wall(), monotonic()
    request = requests.get(probed_table.table.name, key, strong=False)
    if body := await send_uncounted(context, probed_table, request, turn):
        with contextlib.suppress(BadItem):
            heartbeat = responses.parse_get_item(body, key)
            probed_table.freshness.read(source, heartbeat.written_ms / 1000 if heartbeat else None, wall=wall, at=at)
            return
    probed_table.freshness.unreadable(source)
