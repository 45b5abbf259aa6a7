"""Finds a node's hot and large partitions, and plans their splits in the catalogue (shell)."""

import asyncio
import logging
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping, Sequence
from weakref import WeakKeyDictionary

import apsw

from cluster.config import SplitConfig
from cluster.config.topology import zone_of
from cluster.contract.formats import Formats
from cluster.contract.store import StoreError, Table
from cluster.control import catalogue, lineage, placement
from cluster.control.healing import FleetNode
from cluster.control.split_point import Cause, NoSplit, by_heat, by_weight
from cluster.node.copying import SLICE_BYTES, SLICE_ROWS
from cluster.node.healer import order_of
from cluster.replica.group import HostedGroup
from cluster.replica.host import Host
from cluster.storage.rows import place_of, size_of
from cluster.storage.table import TableDamaged

logger = logging.getLogger("cluster")

WEIGH_SECONDS = 60.0
"""A partition that changes is weighed so often, once its node's file is larger than the limit of one partition."""
SLICE_SECONDS = 0.02
WEIGHED_RANGES = 4096
"""Bytes are added up in so many equal ranges of a partition."""


class SplitPlanner:
    """Of one node. It has no timer: the node calls :meth:`look` every second. ``redefine`` compares and sets a table."""

    def __init__(
        self,
        node: Host,
        config: SplitConfig,
        *,
        groups: Mapping[str, HostedGroup],
        formats: Formats,
        fleet: Callable[[], Mapping[str, FleetNode]],
        redefine: Callable[[Table, Table], Awaitable[bool]],
    ) -> None:
        self._node, self._config, self._groups = node, config, groups
        self._formats, self._fleet, self._redefine = formats, fleet, redefine
        self.tables: Sequence[Table] = ()
        """The routes, as the node last heard them."""
        self._due: asyncio.Queue[tuple[HostedGroup, list[int]]] = asyncio.Queue()
        """Groups with their sample of requested positions; without one they are to be weighed."""
        self._weigh_at = float("-inf")
        self._small_at: WeakKeyDictionary[HostedGroup, int] = WeakKeyDictionary()
        """The LSN at which a group was last found below the limit."""

    def look(self, at: float) -> None:
        """Queue what is due. A follower counts as well when it is hot, because eventual reads may throttle only there."""
        if at >= self._weigh_at and self._due.empty():
            self._weigh_at = at + WEIGH_SECONDS
            if self._config.enabled and self._node.items.file_bytes() > self._config.partition_bytes:
                for group in filter(HostedGroup.leads, self._groups.values()):
                    self._due.put_nowait((group, []))
        for group in self._groups.values():
            for heat in (group.requests.write_heat, group.requests.read_heat):
                if heat.hot and (sample := heat.take(self._config.hot_seconds, at)):
                    self._due.put_nowait((group, sample))

    async def run(self) -> None:
        """Until cancelled."""
        while True:
            group, sample = await self._due.get()
            try:
                if sample:
                    await self.decide(group, Cause.CONSUMPTION, by_heat(sample))
                elif self._small_at.get(group) != group.replica.applied_lsn:
                    await self._weigh(group)
            except TableDamaged as error:
                self._node.condemn(str(error))
            except apsw.Error as error:
                logger.warning("%s cannot measure %s: %s", self._node.name, group.name, error)

    async def _weigh(self, group: HostedGroup) -> None:
        start, lsn = group.partition.start, group.replica.applied_lsn
        width = (group.partition.end - start) // WEIGHED_RANGES + 1
        weights: Counter[int] = Counter()
        after = None
        while _may_split(group) and (rows := self._node.items.slice(group.name, after, SLICE_ROWS, SLICE_BYTES)):
            for row in rows:
                weights[(row.hash - start) // width] += size_of(row)
            after = place_of(rows[-1])
            await asyncio.sleep(SLICE_SECONDS)
        if weights.total() > self._config.partition_bytes:
            cut = by_weight(weights)
            await self.decide(group, Cause.SIZE, cut if isinstance(cut, NoSplit) else start + cut * width)
        elif after is not None:
            self._small_at[group] = lsn

    async def decide(self, group: HostedGroup, cause: Cause, point: int | NoSplit) -> None:
        """Plan a split at ``point`` unless something forbids it; count and log the decision."""
        if not _may_split(group):
            return
        refusal = point if isinstance(point, NoSplit) else await self._plan(group, point)
        self._node.metrics.split_decisions.labels(group.table.name, cause, refusal or "split").inc()
        decision = f"no split ({refusal})" if refusal else f"split at {point:#018x}"
        logger.info("%s: %s exceeds its limit of %s: %s", self._node.name, group.name, cause, decision)

    async def _plan(self, group: HostedGroup, point: int) -> NoSplit | None:
        table, parent = group.table, group.partition
        if not self._config.enabled:
            return NoSplit.DISABLED
        if len(lineage.leaves(table)) >= self._config.max_partitions:
            return NoSplit.PARTITION_LIMIT
        others = [lineage.rerouted(each, parent.id, ()) if each.id == table.id else each for each in self.tables]
        zones = order_of(parent)
        placed = placement.place(len(lineage.HALVES), zones, self._fleet(), others)
        if placed is None or any({*map(zone_of, c.replicas)} != {*c.zones[: len(c.replicas)]} for c in placed):
            return NoSplit.ZONE_UNAVAILABLE
        try:
            self._formats.require("partition splits")
        except StoreError:
            return NoSplit.OLDER_VERSION
        planned = await self._redefine(table, lineage.plan(table, parent, point, placed))
        return None if planned else NoSplit.CATALOGUE_BUSY


def _may_split(group: HostedGroup) -> bool:
    """Return True for a serving, routed partition of an ordinary table that has no split planned."""
    table, own = group.table, group.partition.id
    routed = any(partition.id == own for partition in table.partitions) and not lineage.planned(table, own)
    return routed and group.name != catalogue.GROUP and not group.stopped and group.cutover.is_open()
