"""Finds a node's hot and large partitions, and plans their splits in the catalogue (shell).

A partition is *hot* while it throttles requests. To *weigh* it is to add up its bytes by key hash. A plan adds two
child partitions to the table's definition in the catalogue, and ``splitter.py`` carries it out.
"""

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
"""The interval at which changed partitions are weighed, once the node's file exceeds the limit of one partition."""
SLICE_SECONDS = 0.02
WEIGHED_RANGES = 4096
"""The number of equal hash ranges in which a partition's bytes are added up."""


class SplitPlanner:
    """Plans the splits of one node, which calls :meth:`look` every second.

    ``redefine`` is a compare-and-set of a table's definition. ``fleet`` returns the health of all storage nodes.
    """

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
        """The latest table definitions that the node has received."""
        self._due: asyncio.Queue[tuple[HostedGroup, list[int]]] = asyncio.Queue()
        """The groups to examine, each with a sample of requested key hashes. An empty sample means: check the size."""
        self._weigh_at = float("-inf")
        self._small_at: WeakKeyDictionary[HostedGroup, int] = WeakKeyDictionary()
        """The LSN at which a group was last found below the limit."""

    def look(self, at: float) -> None:
        """Queue the groups that are hot or due for weighing.

        Hot followers count too, because eventual reads may be throttled only there.
        """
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
        """Decide whether to split each queued group, until cancelled."""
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
        elif after is not None:  # at least one slice was read
            self._small_at[group] = lsn

    async def decide(self, group: HostedGroup, cause: Cause, point: int | NoSplit) -> None:
        """Plan a split unless something forbids it, and count and log the decision.

        ``point`` is the key hash at which the second child begins, or the reason why no such hash was found.
        """
        if not _may_split(group):
            return
        refusal = point if isinstance(point, NoSplit) else await self._plan(group, point)
        self._node.metrics.split_decisions.labels(group.table.name, cause, refusal or "split").inc()
        decision = f"no split ({refusal})" if refusal else f"split at {point:#018x}"
        logger.info("%s: %s exceeds its limit of %s: %s", self._node.name, group.name, cause, decision)

    async def _plan(self, group: HostedGroup, point: int) -> NoSplit | None:
        """Write the plan to the catalogue. Return None on success, and otherwise the reason for not splitting."""
        table, parent = group.table, group.partition
        if not self._config.enabled:
            return NoSplit.DISABLED
        if len(lineage.leaves(table)) >= self._config.max_partitions:
            return NoSplit.PARTITION_LIMIT
        # The children replace the parent, so its replicas do not count as load.
        others = [lineage.rerouted(each, parent.id, ()) if each.id == table.id else each for each in self.tables]
        zones = order_of(parent)
        placed = placement.place(len(lineage.HALVES), zones, self._fleet(), others)
        if placed is None:
            return NoSplit.ZONE_UNAVAILABLE
        # Placement falls back on other zones if one has no healthy node. A split is put off instead.
        for child in placed:
            wanted_zones = set(child.zones[: len(child.replicas)])
            if {zone_of(node) for node in child.replicas} != wanted_zones:
                return NoSplit.ZONE_UNAVAILABLE
        try:
            self._formats.require_newest()
        except StoreError:
            return NoSplit.FORMAT_NOT_RECORDED
        planned = await self._redefine(table, lineage.plan(table, parent, point, placed))
        return None if planned else NoSplit.CATALOGUE_BUSY


def _may_split(group: HostedGroup) -> bool:
    """Return True for a serving, routed partition of an ordinary table that has no split planned."""
    table, partition_id = group.table, group.partition.id
    routed = any(partition.id == partition_id for partition in table.partitions) and not lineage.planned(
        table, partition_id
    )
    return routed and group.name != catalogue.GROUP and not group.stopped and group.cutover.is_open()
