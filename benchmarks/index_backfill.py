"""Backfills an index on one replica with real files: the time, and the longest stalls of the event loop.

python -m benchmarks.index_backfill
"""

import asyncio
import json
import tempfile
import time
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import msgspec
from prometheus_client import CollectorRegistry

from cluster.config.topology import key_hash
from cluster.contract.store import Index, KeyAttribute, Table
from cluster.node.housekeeping import COMMIT_SECONDS
from cluster.replication.messages import NO_BALLOT, Entry
from cluster.scrub.indexes import IndexUpkeep
from cluster.scrub.metrics import ScrubMetrics
from cluster.storage.disk import RealDisk
from cluster.storage.records import Change, encode_change
from cluster.storage.table import ItemTable

ITEMS = 100_000
TICK_SECONDS = 0.001
TABLE = Table(name="t", id="t", hash_key=KeyAttribute("pk", "S"), range_key=None, partitions=(), created_at=0.0)
INDEX = Index(name="scores", id="1", hash_keys=(KeyAttribute("game", "S"),), range_keys=(KeyAttribute("score", "N"),))


def fill(items: ItemTable) -> None:
    """Items of about 240 bytes."""
    items.host("t/0", TABLE)
    for n in range(1, ITEMS + 1):
        key = f"player-{n}"
        item = {"pk": {"S": key}, "game": {"S": f"game-{n % 500}"}, "score": {"N": str(n)}, "x": {"S": "x" * 200}}
        change = Change(key_hash(key.encode()), key.encode(), b"", msgspec.msgpack.encode(item))
        items.apply("t/0", [Entry(n, NO_BALLOT, encode_change(change))])
    items.commit()
    items.checkpoint()


async def backfill(items: ItemTable) -> dict[str, float]:
    """With commits as often as a node makes them."""
    items.host("t/0", msgspec.structs.replace(TABLE, indexes=(INDEX,)))
    node: Any = SimpleNamespace(name="node", items=items)
    task = asyncio.create_task(IndexUpkeep(node, ScrubMetrics(CollectorRegistry(), lambda: None), lambda: False).run())
    began = committed_at = time.monotonic()
    stalls, work = [], []
    while not items.complete_indexes("t/0"):
        at, cpu = time.monotonic(), time.process_time()
        if at - committed_at > COMMIT_SECONDS:
            items.commit()
            committed_at = at
        await asyncio.sleep(TICK_SECONDS)
        stalls.append(time.monotonic() - at - TICK_SECONDS)
        work.append(time.process_time() - cpu)
    task.cancel()
    return {
        "items": items.indexes.size(*items.indexes.builds())[0],
        "seconds": round(time.monotonic() - began, 1),
        "cpu_seconds": round(sum(work), 1),
        "p99_stall_ms": round(1000 * sorted(stalls)[len(stalls) * 99 // 100], 1),
        "longest_stall_ms": round(1000 * max(stalls), 1),
        "longest_stall_cpu_ms": round(1000 * max(work), 1),
    }


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        table = ItemTable(RealDisk(Path(folder), "node"))
        fill(table)
        print(json.dumps(asyncio.run(backfill(table))))
        table.close()
