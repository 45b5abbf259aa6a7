"""Delete test items left by earlier canary versions, whose sort keys do not start with the region (shell)."""

import asyncio
from time import time

from canary.dynamodb import requests, responses
from canary.dynamodb.host_context import HostContext
from canary.dynamodb.items import BadItem
from canary.dynamodb.store import ProbedTable
from canary.dynamodb.uncounted import send_uncounted
from canary.schedule.plan import PartitionKey

LOOK_SECONDS = 3600.0
OLD_SECONDS = 7 * 86_400.0
"""The age at which an item is deleted. By then no canary of an older version, in any region, is still using it."""


async def remove_old_items(context: HostContext, probed_table: ProbedTable) -> None:
    """Delete this host's old items, checking hourly until none is left."""
    await probed_table.keys.found.wait()
    left = True
    while left:
        await asyncio.sleep(LOOK_SECONDS)
        left = any([await _clean_partition_key(context, probed_table, key) for key in probed_table.keys.keys])


async def _clean_partition_key(context: HostContext, probed_table: ProbedTable, key: PartitionKey) -> bool:
    """Delete the expired old items under this partition key. Return True if any were present or the query failed."""
    prefix = f"{context.host.name}/"
    body = await send_uncounted(context, probed_table, requests.query(probed_table.table.name, key.pk, prefix))
    if body is None:
        return True
    try:
        items, next_page_key = responses.parse_query(body, key.pk, prefix)
    except BadItem:
        return False  # not a canary's items
    old = [name for name, stored in items.items() if time() - stored.written_ms / 1000 > OLD_SECONDS]
    for name in old:
        await send_uncounted(context, probed_table, requests.delete(probed_table.table.name, (key.pk, name)))
    return bool(items or next_page_key)
