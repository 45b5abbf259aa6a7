"""Choose the replicas and leaders to move next (pure).

New partitions are placed evenly, but healing, splits and deleted tables unbalance the nodes. The control plane starts
moves only while every replication group is healthy, and each group's leader carries its move out (``healing``). A node
or a group takes part in one move at a time, so simultaneous moves never undo each other.

A node's *load* is its number of replicas. A partition's first replica is its preferred leader.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence

from cluster.config.topology import zone_of
from cluster.contract.store import Partition, Table
from cluster.control import catalogue, lineage
from cluster.control.healing import COPIES, FleetNode, Move

UNEVEN = 2
"""The smallest difference between two nodes that causes a move. Moving for less would only reverse the imbalance."""
MOVES_AT_ONCE = 4
type _Groups = Mapping[str, Partition]


def next_moves(tables: Sequence[Table], fleet: Mapping[str, FleetNode], before: Sequence[Move] = ()) -> list[Move]:
    """Return the moves to make now. Leaders move only when no replica needs to.

    ``before`` is the previous result. Its replica moves go first if they are still useful, since they may have begun.
    """
    groups = {catalogue.group_of(table, leaf): leaf for table in tables for leaf in lineage.leaves(table)}
    load = Counter(node for partition in groups.values() for node in partition.replicas)
    moves = list(_unfinished_moves(groups, load))
    healthy = [name for name, node in sorted(fleet.items()) if node.alive and not node.slow]
    # Start no new move while any group is being healed, or has a replica on a dead or slow node.
    for partition in groups.values():
        if len(partition.replicas) < COPIES or partition.log_replicas or set(partition.replicas) - set(healthy):
            return moves
    wanted = sorted(_replica_moves(groups, load, healthy), key=lambda move: move not in before)
    if not wanted and not moves:
        wanted = _leader_moves(groups)
    for move in wanted:
        busy = {name for other in moves for name in (other.group, other.source, other.target)}
        if len(moves) < MOVES_AT_ONCE and busy.isdisjoint((move.group, move.source, move.target)):
            moves.append(move)
    return moves


def _unfinished_moves(groups: _Groups, load: Mapping[str, int]) -> Iterator[Move]:
    """Yield the moves whose target has joined but whose source, the busier node in that zone, has not yet left."""
    for group, partition in sorted(groups.items()):
        zones = Counter(zone_of(node) for node in partition.replicas)
        pair = sorted(
            (node for node in partition.replicas if zones[zone_of(node)] > 1), key=lambda node: (-load[node], node)
        )
        if pair and len(partition.replicas) > COPIES:
            yield Move(group, pair[0], pair[1])


def _replica_moves(groups: _Groups, load: Mapping[str, int], healthy: Sequence[str]) -> list[Move]:
    """Return moves within a zone, largest difference in load first.

    On a tie, followers move first, because a leader would also have to hand over its leadership.
    """
    ranked = sorted(
        (load[target] - load[source], partition.replicas[0] == source, group, source, target)
        for group, partition in groups.items()
        for source in partition.replicas
        for target in healthy
        if load[source] - load[target] >= UNEVEN
        and zone_of(target) == zone_of(source)
        and target not in partition.replicas
    )
    return [Move(group, source, target) for _difference, _is_leader, group, source, target in ranked]


def _leader_moves(groups: _Groups) -> list[Move]:
    """Return moves of leadership to another member of the group, largest difference first."""
    led = Counter(partition.replicas[0] for partition in groups.values())
    ranked = sorted(
        (led[target] - led[partition.replicas[0]], group, partition.replicas[0], target)
        for group, partition in groups.items()
        for target in partition.replicas[1:]
    )
    return [Move(group, source, target) for difference, group, source, target in ranked if difference <= -UNEVEN]
