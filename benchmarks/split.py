"""Split or move one partition at the size limit under traffic, on real files and sockets, and measure what requests notice.

All three zones share this process's event loop, so its stalls are those of three zones added up.

Example: python -m benchmarks.split --item-bytes 1000 --move
"""

import argparse
import asyncio
import itertools
import json
import logging
import tempfile
import time
from pathlib import Path
from unittest.mock import patch

from cluster import process
from cluster.config import ClusterConfig, SplitConfig, TableConfig
from cluster.config.topology import key_hash
from cluster.contract.store import ItemKey, StoreError, Table, WriteRequest
from cluster.control.catalogue import group_of
from cluster.control.healing import Move
from cluster.node import autoadmin
from cluster.node.healer import DROP_AFTER_SECONDS
from cluster.routing.router import RouterBack
from cluster.storage.rows import ROW_OVERHEAD_BYTES

WRITERS = 64
TICK_SECONDS = 0.01
PATIENCE_SECONDS = 900


async def _table(router: RouterBack) -> Table:
    table = await router.table("large")
    assert table is not None
    return table


async def _put(router: RouterBack, number: int, size: int) -> None:
    item = {"pk": {"S": str(number)}, "v": {"S": "x" * size}}
    request = WriteRequest(operation="PutItem", parameters={"Item": item}, blind=True, shows=False)
    await router.write(await _table(router), ItemKey(str(number).encode()), request)


async def _load(router: RouterBack, number: int, size: int) -> None:
    """Loading saturates the machine and is not measured, so it retries."""
    while True:
        try:
            return await _put(router, number, size)
        except StoreError:
            await asyncio.sleep(1.0)


async def _stalls(found: list[tuple[float, float]]) -> None:
    while True:
        wall, cpu = time.monotonic(), time.thread_time()
        await asyncio.sleep(TICK_SECONDS)
        found.append((time.monotonic() - wall - TICK_SECONDS, time.thread_time() - cpu))


def _elections(zones: list[process.ZoneProcess]) -> float:
    nodes = [node for zone in zones for node in zone.components.nodes().values()]
    return sum(node.metrics.registry.get_sample_value("store_elections_total") or 0 for node in nodes)


async def _order_move(zones: list[process.ZoneProcess], table: Table, moves: list[Move]) -> None:
    """Move the leader's replica, once its log is too short to teach another."""
    group, source = group_of(table, table.partitions[0]), table.partitions[0].replicas[0]
    nodes = next(zone.components.nodes() for zone in zones if source in zone.components.nodes())
    while nodes[source].groups[group].replica.first_lsn == 1:
        await asyncio.sleep(TICK_SECONDS)
    moves.append(Move(group, source, max(set(nodes) - {source})))


async def _measure(zones: list[process.ZoneProcess], size: int, moves: list[Move] | None) -> dict[str, float]:
    router, count = next(iter(zones[0].stores.values())), SplitConfig().partition_bytes // (size + ROW_OVERHEAD_BYTES)
    numbers = sorted(range(count), key=lambda number: key_hash(str(number).encode()))  # loads faster
    for first in range(0, count, WRITERS):
        await asyncio.gather(*(_load(router, number, size) for number in numbers[first : first + WRITERS]))
    if moves is not None:
        await _order_move(zones, await _table(router), moves)
    while not moves and not (await _table(router)).unrouted:
        await asyncio.sleep(TICK_SECONDS)
    stalls: list[tuple[float, float]] = []
    watching, elections = asyncio.create_task(_stalls(stalls)), _elections(zones)
    began = routed_at = dropped_at = time.monotonic()
    waits, failed = [], 0
    for number in itertools.cycle(range(count)):
        table, at = await _table(router), time.monotonic()
        if moves:
            routed_at = at if moves[0].source in table.partitions[0].replicas else routed_at
            dropped_at = routed_at + DROP_AFTER_SECONDS
        else:
            routed_at = at if len(table.partitions) == 1 else routed_at
            dropped_at = at if table.unrouted else dropped_at
        if at > dropped_at + 5:
            break
        try:
            await _put(router, number, size)
        except StoreError:
            failed += 1
        waits.append(time.monotonic() - at)
        await asyncio.sleep(TICK_SECONDS)
    watching.cancel()
    return {
        "items": count,
        "seconds_until_routed": routed_at - began,
        "writes": len(waits),
        "failed_writes": failed,
        "longest_write_seconds": max(waits),
        "longest_stall_seconds": max(wall for wall, _ in stalls),
        "longest_stall_cpu_seconds": max(cpu for _, cpu in stalls),
        "elections": _elections(zones) - elections,
    }


async def _run(directory: Path, size: int, *, move: bool) -> dict[str, float]:
    table = TableConfig(name="large", partitions=1, sort_key=False, write_units_per_partition=1e9)
    config = ClusterConfig(data_dir=directory / "cluster", tables=(table,), splits=SplitConfig(enabled=not move))
    zones = [process.build(config, zone, process.Ports(front=None)) for zone in config.zones]
    events = [asyncio.Event() for _ in zones]
    async with asyncio.timeout(PATIENCE_SECONDS), asyncio.TaskGroup() as group:
        tasks = [group.create_task(zone.run(ready)) for zone, ready in zip(zones, events, strict=True)]
        await asyncio.gather(*(ready.wait() for ready in events))
        moves: list[Move] = []
        with patch.object(autoadmin, "next_moves", (lambda *_args: moves) if move else autoadmin.next_moves):
            figures = await _measure(zones, size, moves if move else None)
        for task in tasks:
            task.cancel()
    return figures


def main() -> None:
    """Print the figures as JSON; the store's log on stderr shows the progress."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--item-bytes", type=int, default=1000)
    parser.add_argument("--move", action="store_true", help="move the leader's replica instead of splitting")
    arguments = parser.parse_args()
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s")
    with tempfile.TemporaryDirectory() as directory:
        figures = asyncio.run(_run(Path(directory), arguments.item_bytes, move=arguments.move))
    print(json.dumps({name: round(value, 3) for name, value in figures.items()}, indent=2))


if __name__ == "__main__":
    main()
