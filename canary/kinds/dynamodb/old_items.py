"""Removes what canaries of earlier versions have left in a table: items whose names do not begin with the region (shell)."""

import asyncio
from time import time

from canary.kinds.dynamodb import requests, responses
from canary.kinds.dynamodb.host_parts import HostParts
from canary.kinds.dynamodb.items import BadItem
from canary.kinds.dynamodb.store import Store
from canary.kinds.dynamodb.uncounted import ask
from canary.schedule.plan import Key

LOOK_SECONDS = 3600.0
OLD_SECONDS = 7 * 86_400.0
"""So long unwritten: no canary of an earlier version, of another region or zone, writes or reads it any more."""


async def remove_old_items(parts: HostParts, store: Store) -> None:
    """The host's own, until none is left."""
    await store.keys.found.wait()
    left = True
    while left:
        await asyncio.sleep(LOOK_SECONDS)
        left = any([await _is_left(parts, store, key) for key in store.keys.keys])


async def _is_left(parts: HostParts, store: Store, key: Key) -> bool:
    """Whether there is still one with this partition key, or nobody says."""
    prefix = f"{parts.host.name}/"
    body = await ask(parts, store, requests.query(store.table.name, key.pk, prefix))
    if body is None:
        return True
    try:
        found, covered = responses.queried(body, key.pk, prefix)
    except BadItem:
        return False  # no canary's
    old = [name for name, stored in found.items() if time() - stored.written_ms / 1000 > OLD_SECONDS]
    for name in old:
        await ask(parts, store, requests.delete(store.table.name, (key.pk, name)))
    return bool(found or covered)
