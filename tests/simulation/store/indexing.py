"""A simulation workload that checks that secondary indexes always match their table (shell).

The table starts with one global and one local index. A third index, named "late", is created, deleted and created again
with other keys while writes and faults continue.
"""

import asyncio
import contextlib
from collections.abc import Callable, Coroutine
from functools import partial
from typing import Any
from unittest.mock import patch

import msgspec
from msgspec.structs import replace

from cluster.contract.messages import IndexRowsAre, ReadIndex
from cluster.contract.store import (
    Index,
    IndexRange,
    InvalidWrite,
    Item,
    ItemKey,
    KeyAttribute,
    StoreError,
    Table,
    WriteRequest,
)
from cluster.control import catalogue
from cluster.indexes.keys import index_key
from cluster.node.node import StorageNode
from cluster.replica.index_requests import read_index
from cluster.replication.roles import Kept
from cluster.routing.router import RouterBack
from cluster.scrub import indexes as upkeep
from cluster.storage import index_rows
from cluster.storage.table import PAGE_BYTES, CorruptItem, TableDamaged
from tests.simulation.checkers.indexes import index_difference
from tests.simulation.store.driven_world import DrivenWorld

NAME = "indexed"
TIMEOUT_SECONDS = 30.0
_PK, _SK = KeyAttribute("pk", "S"), KeyAttribute("sk", "S")
_COLOUR, _SCORE, _TAG = KeyAttribute("colour", "S"), KeyAttribute("score", "N"), KeyAttribute("tag", "S")
_INITIAL_INDEXES = (
    Index(name="global", id="global", hash_keys=(_COLOUR,), range_keys=(_SCORE,)),
    Index(name="local", id="local", hash_keys=(_PK,), range_keys=(_SCORE,), local=True, projection="KEYS_ONLY"),
)
_LATE_INDEX = Index(
    name="late", id="late-1", hash_keys=(_TAG,), projection="INCLUDE", included=("score",), status="CREATING"
)
_RECREATED_INDEX = replace(_LATE_INDEX, id="late-2", hash_keys=(_COLOUR,), range_keys=(_TAG, _SCORE))
_VALUES = {
    "colour": [{"S": "red"}, {"S": "green"}],
    "score": [{"N": number} for number in ("-105", "-100", "-1.01", "-1", "0", "2", "10")],
    "tag": [{"S": "a"}, {"S": "a\x00"}, {"S": "ab"}, {"S": ""}, {"N": "1"}],
}
"""The values to write. The last two tags are invalid index keys, accepted only while no index uses ``tag``."""
_FULL_RANGE = IndexRange(lower=b"", upper=b"\xff")


class IndexWorkload:
    """Writes to an indexed table, changes its indexes, and checks that each index matches the table's items."""

    def __init__(self, world: DrivenWorld) -> None:
        self._world, self._rng, self._loop = world, world.rng_for("indexes"), asyncio.get_running_loop()

    async def run(self, until: float) -> None:
        """Write items and change the indexes, checking every replica continuously."""
        # Slow the backfill of a dozen items down to seconds, so that it overlaps with writes and faults.
        with patch.object(index_rows, "SLICE_ROWS", 2), patch.object(upkeep, "PAUSE_SECONDS", 0.5):
            await self._write_and_check(until)

    async def _write_and_check(self, until: float) -> None:
        began = self._loop.time()
        times = sorted(began + self._rng.uniform(8, 44) for _ in range(3))
        changes = list(zip(times, [(_LATE_INDEX,), (), (_RECREATED_INDEX,)], strict=True))
        while self._loop.time() < until - 1:
            await asyncio.sleep(self._rng.uniform(0.1, 1.0))
            await self._attempt(self._write)
            if changes:
                due_at, late_indexes = changes[0]
                if due_at < self._loop.time() and await self._attempt(partial(self._set_late_indexes, late_indexes)):
                    changes.pop(0)
                    self._world.note("index", f"the late indexes are {[index.id for index in late_indexes]}")
            self._check_replicas()

    async def check(self) -> None:
        """Check that every replica completes every index, and that a paged read through a router matches the table."""
        until = self._loop.time() + TIMEOUT_SECONDS
        while not (self._check_replicas() and await self._attempt(self._check_pages)):
            if self._loop.time() > until:
                self._world.verdict.record_violation(
                    "index_completes", self._loop.time(), "an index is not ACTIVE and complete"
                )
                return
            await asyncio.sleep(0.5)

    async def _attempt(self, work: Callable[[RouterBack], Coroutine[Any, Any, bool]]) -> bool:
        """Run ``work`` on a random zone's router and return its result; return False if the request fails."""
        zone = self._rng.choice(self._world.config.zones)
        if (router := self._world.router(zone)) is not None:
            with contextlib.suppress(StoreError, InvalidWrite, ConnectionError, TimeoutError):
                return bool(await self._world.run_in_zone(zone, work(router)))
        return False

    async def _write(self, router: RouterBack) -> bool:
        if (table := await router.table(NAME)) is None:
            return await self._create(router)
        pk, sk = self._rng.choice("pqrs"), self._rng.choice("abc")
        key: Item = {"pk": {"S": pk}, "sk": {"S": sk}}
        item = key | {name: self._rng.choice(values) for name, values in _VALUES.items() if self._rng.random() < 0.85}
        request = WriteRequest(operation="PutItem", parameters={"Item": item})
        if self._rng.random() < 0.15:
            request = WriteRequest(operation="DeleteItem", parameters={"Key": key})
        await router.write(table, ItemKey(pk.encode(), sk.encode()), request)
        return True

    async def _create(self, router: RouterBack) -> bool:
        """Create the table with as many partitions as the main test table, so that some index reads span two."""
        # Given no existing tables, ``missing`` returns new definitions of all configured ones.
        model = catalogue.missing(self._world.config, (), at=self._world.wall_clock(), nonce=NAME)[0]
        await router.create_table(replace(model, name=NAME, hash_key=_PK, range_key=_SK, indexes=_INITIAL_INDEXES))
        return True

    async def _set_late_indexes(self, late: tuple[Index, ...], router: RouterBack) -> bool:
        await router.redefine(
            NAME, lambda table: replace(table, indexes=_INITIAL_INDEXES + late), at=self._world.wall_clock()
        )
        return True

    def _check_replicas(self) -> bool:
        """Check each index that a replica serves against its items; return True if all serve all their indexes."""
        served = [
            self._check_replica(node, name, group.table)
            for node in self._world.nodes().values()
            for name, group in node.groups.items()
            if group.table.name == NAME and group.kept is Kept.ITEMS
        ]
        return all(served)

    def _check_replica(self, node: StorageNode, group: str, table: Table) -> bool:
        """Compare one replica's indexes with its items; return False if it cannot serve all of them."""
        if node.metrics.registry.get_sample_value("store_scrub_index_repaired_total"):
            self._record_difference(node.name, "the scrub had to repair an index, and no fault damages one")
        try:
            # Rows without a partition key are the store's own records, not items.
            items = [msgspec.msgpack.decode(row.body) for row in node.items.rows(group, None)[0] if row.partition_key]
            for index in table.indexes:
                response, _ = read_index(node.items, ReadIndex(group, index.id, _FULL_RANGE, PAGE_BYTES))
                if not isinstance(response, IndexRowsAre):
                    return False
                scanned = [msgspec.msgpack.decode(row.body) for row in response.rows]
                self._record_difference(node.name, index_difference(index, items, scanned))
        except CorruptItem, TableDamaged:
            return False
        return True

    async def _check_pages(self, router: RouterBack) -> bool:
        """Read every index page by page and compare it with a table scan; return False if one is not active yet."""
        table = await router.definition(NAME, at=self._world.wall_clock())
        if table is None or any(index.status != "ACTIVE" for index in table.indexes):
            return False
        items = (await router.scan(table, strong=True, limit=None, after=None)).items
        for index in table.indexes:
            index_range = replace(_FULL_RANGE, limit=3, strong=True)
            scanned: list[Item] = []
            while (page := await router.read_index(table, index, index_range)).more:
                scanned += page.items
                index_range = index_range.after(index_key(table, index, scanned[-1]))
            self._record_difference(router.name, index_difference(index, items, [*scanned, *page.items]))
        return True

    def _record_difference(self, component: str, problem: str | None) -> None:
        if problem is not None:
            self._world.verdict.record_violation("index_equal", self._loop.time(), f"{component}: {problem}")
