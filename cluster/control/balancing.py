"""Choose the replicas and leaders to move next (pure).

New partitions are spread when they are placed. Healing, splits and deleted tables make the load uneven again. autoadmin names moves
only while every group is whole, and each group's leader carries its move out (``healing``). A node or a group takes part in one move at
a time, so simultaneous moves never undo each other.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence

from cluster.config.topology import zone_of
from cluster.contract.store import Partition, Table
from cluster.control import catalogue, lineage
from cluster.control.healing import COPIES, FleetNode, Move

UNEVEN = 2
"""Something moves when its node has so many more than another: a move for a smaller difference would only turn it round."""
MOVES_AT_ONCE = 4
_Groups = Mapping[str, Partition]


def next_moves(tables: Sequence[Table], fleet: Mapping[str, FleetNode], before: Sequence[Move] = ()) -> list[Move]:
    """The moves for now: first of replicas, then of leaders. Those from ``before`` that still copy go on."""
    groups = {catalogue.group_of(table, leaf): leaf for table in tables for leaf in lineage.leaves(table)}
    load = Counter(node for partition in groups.values() for node in partition.replicas)
    moves = list(_joined(groups, load))
    able = [name for name, node in sorted(fleet.items()) if node.alive and not node.slow]
    if any(len(p.replicas) < COPIES or p.log_replicas or set(p.replicas) - set(able) for p in groups.values()):
        return moves
    wanted = sorted(_of_replicas(groups, load, able), key=lambda move: move not in before)
    for move in wanted if wanted or moves else _of_leaders(groups):
        busy = {name for other in moves for name in (other.group, other.source, other.target)}
        if len(moves) < MOVES_AT_ONCE and busy.isdisjoint((move.group, move.source, move.target)):
            moves.append(move)
    return moves


def _joined(groups: _Groups, load: Mapping[str, int]) -> Iterator[Move]:
    """The newcomer has joined, and its predecessor has not left yet: that is the one of the two with more to carry."""
    for group, partition in sorted(groups.items()):
        zones = Counter(zone_of(node) for node in partition.replicas)
        pair = sorted((n for n in partition.replicas if zones[zone_of(n)] > 1), key=lambda n: (-load[n], n))
        if pair and len(partition.replicas) > COPIES:
            yield Move(group, pair[0], pair[1])


def _of_replicas(groups: _Groups, load: Mapping[str, int], able: Sequence[str]) -> list[Move]:
    """Within a zone, the largest difference first; followers before leaders, which would have to hand over."""
    ranked = sorted(
        (load[target] - load[source], partition.replicas[0] == source, group, source, target)
        for group, partition in groups.items()
        for source in partition.replicas
        for target in able
        if load[source] - load[target] >= UNEVEN
        and zone_of(target) == zone_of(source)
        and target not in partition.replicas
    )
    return [Move(*move[2:]) for move in ranked]


def _of_leaders(groups: _Groups) -> list[Move]:
    """To another member of the group, the largest difference first."""
    led = Counter(partition.replicas[0] for partition in groups.values())
    ranked = sorted(
        (led[target] - led[partition.replicas[0]], group, partition.replicas[0], target)
        for group, partition in groups.items()
        for target in partition.replicas[1:]
    )
    return [Move(*move[1:]) for move in ranked if -move[0] >= UNEVEN]
