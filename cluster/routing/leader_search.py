"""Choose the nodes to try in a search for a partition's leader (pure).

Each request has its own search. The router calls :meth:`Search.next_node`, and reports each rejection with
:meth:`Search.not_leader`. A rejection may carry a *hint*: the node that its sender believes to be the leader.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from cluster.contract.store import Partition

SUSPECT_SECONDS = 1.0


@dataclass(slots=True)
class Suspects:
    """Nodes that failed to answer a moment ago: they are asked last until ``SUSPECT_SECONDS`` have passed."""

    until: dict[str, float] = field(default_factory=dict)

    def add(self, node: str, at: float) -> None:
        """Record that ``node`` did not respond."""
        self.until[node] = at + SUSPECT_SECONDS

    def clear(self, node: str) -> None:
        """Record that ``node`` has responded."""
        self.until.pop(node, None)

    def suspected(self, node: str, at: float) -> bool:
        """Return True if ``node`` failed to answer a moment ago."""
        return self.until.get(node, 0.0) > at

    def last(self, nodes: Iterable[str], at: float) -> list[str]:
        """Return ``nodes`` with the suspected ones moved to the end."""
        return sorted(nodes, key=lambda node: self.suspected(node, at))


def for_leader(partition: Partition, leader: str | None, suspects: Suspects, at: float) -> list[str]:
    """Return the replicas to try: the known leader first, then the others by preference, and suspects last."""
    first = [leader] if leader in partition.replicas else []
    nodes = dict.fromkeys([*first, *partition.replicas])
    return suspects.last([node for node in nodes if node], at)


def for_eventual_read(
    partition: Partition, zone: str, zone_of: Mapping[str, str], suspects: Suspects, at: float
) -> list[str]:
    """Return the replicas to try: the one in ``zone`` first, and suspects last."""
    return suspects.last(sorted(partition.replicas, key=lambda node: zone_of.get(node) != zone), at)


MAX_HINTS = 2
"""The most hints that are followed in one round."""
ROUND_PAUSE_SECONDS = 0.1
SEARCH_SHARE = 0.4
"""The share of the request timeout after which a search gives up, and the client is told that there is no leader."""


@dataclass(slots=True)
class Search:
    """The state of one search, which tries ``nodes`` in order, round after round."""

    nodes: list[str]
    give_up_at: float
    believed: list[str] = field(default_factory=list)
    """The presumed leaders: the one that the router had cached, then each hint."""
    hints: int = 0
    """The number of hints followed in this round."""
    tried: set[str] = field(default_factory=set)
    answered: set[str] = field(default_factory=set)
    """The nodes that replied, in any round, that they are not the leader."""
    hinted: str | None = None
    """The hint to try next, ahead of ``nodes``."""

    def next_node(self) -> str | None:
        """Return the next node to try, or None if all were tried in this round."""
        node, self.hinted = self.hinted, None
        if node is None:
            node = next((candidate for candidate in self.nodes if candidate not in self.tried), None)
        if node is not None:
            self.tried.add(node)
        return node

    def not_leader(self, node: str, hint: str | None) -> None:
        """Record that ``node`` is not the leader, and try its ``hint`` next if the round allows."""
        self.answered.add(node)
        if hint is None:
            return
        self.believed.append(hint)
        if self.hints < MAX_HINTS and hint not in self.tried:
            self.hints += 1
            self.hinted = hint

    def new_round(self, at: float) -> bool:
        """Begin again with all nodes. Return False if there is no time left for another round."""
        self.tried.clear()
        self.hints = 0
        return at + ROUND_PAUSE_SECONDS < self.give_up_at

    def to_blame(self) -> str:
        """Return the node that the error of a failed search names as its likely cause.

        This is a node that never answered, preferably a presumed leader. If all answered, it is the last presumed
        leader, or else the first node.
        """
        silent = [node for node in (*self.believed, *self.nodes) if node not in self.answered]
        return next(iter(silent), None) or next(reversed(self.believed), self.nodes[0])
