"""A router's search for the leader: follow hints, try the other nodes, and give up in time (pure).

One search per request. The router asks :meth:`Search.next_node` whom to ask, and tells what came of it.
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
        """``node`` did not answer."""
        self.until[node] = at + SUSPECT_SECONDS

    def clear(self, node: str) -> None:
        """``node`` has answered."""
        self.until.pop(node, None)

    def suspected(self, node: str, at: float) -> bool:
        """Return True if ``node`` failed to answer a moment ago."""
        return self.until.get(node, 0.0) > at

    def last(self, nodes: Iterable[str], at: float) -> list[str]:
        """``nodes`` in their order, those under suspicion at the end."""
        return sorted(nodes, key=lambda node: self.suspected(node, at))


def for_leader(partition: Partition, leader: str | None, suspects: Suspects, at: float) -> list[str]:
    """The known leader first, then the others in the order of preference."""
    nodes = dict.fromkeys([*([leader] if leader in partition.replicas else []), *partition.replicas])
    return suspects.last([node for node in nodes if node], at)


def for_eventual_read(
    partition: Partition, zone: str, zone_of: Mapping[str, str], suspects: Suspects, at: float
) -> list[str]:
    """The own zone's replica first."""
    return suspects.last(sorted(partition.replicas, key=lambda node: zone_of.get(node) != zone), at)


MAX_HINTS = 2
ROUND_PAUSE_SECONDS = 0.1
SEARCH_SHARE = 0.4
"""So much of the router's patience goes into looking for a leader; then the client is told that there is none."""


@dataclass(slots=True)
class Search:
    """``nodes``: in the order to try; ``believed``: who was said to lead, the router's own memory first."""

    nodes: list[str]
    give_up_at: float
    believed: list[str] = field(default_factory=list)
    hints: int = 0
    tried: set[str] = field(default_factory=set)
    answered: set[str] = field(default_factory=set)
    hinted: str | None = None

    def next_node(self) -> str | None:
        """Return the next node to try, or None if all were tried in this round."""
        node, self.hinted = self.hinted, None
        if node is None:
            node = next((n for n in self.nodes if n not in self.tried), None)
        if node is not None:
            self.tried.add(node)
        return node

    def not_leader(self, node: str, hint: str | None) -> None:
        """``node`` does not lead, and believes that ``hint`` does."""
        self.answered.add(node)
        if hint is None:
            return
        self.believed.append(hint)
        if self.hints < MAX_HINTS and hint not in self.tried:
            self.hints += 1
            self.hinted = hint

    def new_round(self, at: float) -> bool:
        """Begin again with all nodes, unless it is time to give up."""
        self.tried.clear()
        self.hints = 0
        return at + ROUND_PAUSE_SECONDS < self.give_up_at

    def to_blame(self) -> str:
        """Return the node to blame: the first presumed leader that was silent, else any silent node, else the last presumed leader."""
        silent = [node for node in (*self.believed, *self.nodes) if node not in self.answered]
        return next(iter(silent), None) or next(reversed(self.believed), self.nodes[0])
