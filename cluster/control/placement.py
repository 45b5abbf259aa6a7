"""Place the replicas of new partitions (pure)."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from cluster.config.topology import RING_END, zone_of
from cluster.contract.store import Partition, Table
from cluster.control.healing import COPIES, FleetNode
from cluster.control.lineage import leaves


def cuts(count: int) -> list[tuple[int, int]]:
    """``count`` pieces of the ring, equal but for rounding; the last one holds the last position."""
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
    """``count`` partitions, each on three nodes that are alive, in three zones where there are.

    None when fewer are alive, though the region has three. Leaders go round the zones, and round the nodes of a zone; of a zone's nodes the one
    with the fewest replicas is taken. ``tables``: what is placed already.
    """
    able = [name for name, node in sorted(fleet.items()) if node.alive and not node.slow]
    if len(able) < min(COPIES, len(fleet)):
        return None
    load = _Load(Counter(), Counter(), Counter())
    for table in tables:
        for partition in leaves(table):
            load.add(partition)
    partitions = []
    for index, (start, end) in enumerate(cuts(count)):
        first = min(range(len(zones)), key=lambda place: load.preferred[zones[place]])
        order = (*zones[first:], *zones[:first])
        partition = Partition(str(index), start, end, _three(order, able, load, fleet), zones=order)
        load.add(partition)
        partitions.append(partition)
    return tuple(partitions)


def _three(order: Sequence[str], able: Sequence[str], load: _Load, fleet: Mapping[str, FleetNode]) -> tuple[str, ...]:
    """The least loaded node of each zone in ``order``; where a zone has none left, the least loaded of all.

    Where several carry as little, the first, which is to lead, is one that leads little; the others are not, so that it is left for the next.
    """
    chosen: list[str] = []
    for zone in order[:COPIES]:
        sign = -1 if chosen else 1
        here = [name for name in able if fleet[name].zone == zone]
        if here:
            chosen.append(min(here, key=lambda name: (load.held[name], sign * load.led[name])))
    rest = sorted((name for name in able if name not in chosen), key=lambda name: load.held[name])
    return tuple((chosen + rest)[:COPIES])
