"""Forward the events of every replica to the agreement, durability and split checkers (pure)."""

from collections.abc import Callable

from cluster.replication.messages import Apply, Effect, Input, Recovered
from cluster.replication.watch import Watched
from fivenines.practice.checkers.durability import DurabilityChecker
from fivenines.practice.checkers.partitions import SplitChecker
from fivenines.practice.checkers.replicas import AgreementChecker
from fivenines.practice.checkers.verdict import RunVerdict


class ReplicaCheckers:
    """Combines the three checkers into one :class:`cluster.replication.watch.Watch`."""

    def __init__(self, verdict: RunVerdict, now: Callable[[], float], zone_of: dict[str, str]) -> None:
        self.agreement = AgreementChecker(verdict, now)
        self.durability = DurabilityChecker(verdict, now, zone_of)
        self.splits = SplitChecker(verdict, now)

    def opened(self, group: Watched, recovered: Recovered | None) -> None:
        """Notify the checkers that a replica was opened."""
        self.agreement.opened(group, recovered)
        self.durability.opened(group, recovered)

    def dropped(self, group: Watched) -> None:
        """Notify the checkers that a replica was permanently removed."""
        self.durability.dropped(group)
        self.agreement.dropped(group)

    def stepped(self, group: Watched, event: Input, effects: list[Effect]) -> None:
        """Pass a replica's input event and the resulting effects to the checkers."""
        self.durability.stepped(group, event, effects)
        self.agreement.stepped(group, event, effects)
        for effect in effects:
            if type(effect) is Apply:
                for entry in effect.entries:
                    self.splits.apply_entry(group.name, entry)

    def closed(self, node: str) -> None:
        """Notify the checkers that a node is down."""
        self.agreement.closed(node)
