"""Place the replicas of new partitions (pure)."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from cluster.config.topology import RING_END, zone_of
from cluster.contract.store import Partition, Table
from cluster.control.healing import COPIES, FleetNode
from cluster.control.lineage import leaves


def cuts(count: int) -> list[tuple[int, int]]:
    """Divide the range of key hashes into ``count`` equal (start, end) ranges. The last includes its end."""
    starts = [i * (RING_END + 1) // count for i in range(count)]
    return list(zip(starts, [*starts[1:], RING_END], strict=True))


@dataclass(frozen=True, slots=True)
class _Load:
    """The load of nodes and zones: replicas and leaderships by node, and preferred leaders by zone."""

    held: Counter[str]
    led: Counter[str]
    preferred: Counter[str]

    def add(self, partition: Partition) -> None:
        self.held.update(partition.replicas)
        self.led[partition.replicas[0]] += 1
        self.preferred[partition.zones[0] if partition.zones else zone_of(partition.replicas[0])] += 1


def place(
    count: int, zones: Sequence[str], fleet: Mapping[str, FleetNode], tables: Iterable[Table] = ()
) -> tuple[Partition, ...] | None:
    """Return ``count`` new partitions on healthy nodes, or None if too few nodes are healthy.

    Each gets three replicas, in three zones if possible. If ``fleet`` (all storage nodes) has fewer than three nodes,
    all of them must be healthy, and each gets a replica.

    A partition's first replica is its preferred leader. These rotate over the zones, and over each zone's nodes. Within
    a zone, the node with the fewest replicas is chosen, counting those of the existing ``tables``.
    """
    healthy = [name for name, node in sorted(fleet.items()) if node.alive and not node.slow]
    if len(healthy) < min(COPIES, len(fleet)):
        return None
    load = _Load(Counter(), Counter(), Counter())
    for table in tables:
        for partition in leaves(table):
            load.add(partition)
    partitions = []
    for index, (start, end) in enumerate(cuts(count)):
        first = min(range(len(zones)), key=lambda place: load.preferred[zones[place]])
        order = (*zones[first:], *zones[:first])
        partition = Partition(str(index), start, end, _choose_nodes(order, healthy, load, fleet), zones=order)
        load.add(partition)
        partitions.append(partition)
    return tuple(partitions)


def _choose_nodes(
    order: Sequence[str], healthy: Sequence[str], load: _Load, fleet: Mapping[str, FleetNode]
) -> tuple[str, ...]:
    """Return the least loaded node of each zone in ``order``, filling up from other zones if one has none."""
    chosen: list[str] = []
    for zone in order[:COPIES]:
        # Break ties by leaderships. The first node will lead, so it should have few. Followers should have many, which
        # leaves the nodes with few for the next partition.
        sign = -1 if chosen else 1
        in_zone = [name for name in healthy if fleet[name].zone == zone]
        if in_zone:
            chosen.append(min(in_zone, key=lambda name: (load.held[name], sign * load.led[name])))
    rest = sorted((name for name in healthy if name not in chosen), key=lambda name: load.held[name])
    return tuple((chosen + rest)[:COPIES])
