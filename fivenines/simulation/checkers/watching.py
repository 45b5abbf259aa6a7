"""Forward the events of every replica to the agreement, durability and split checkers (pure)."""

from collections.abc import Callable

from cluster.replication.messages import Apply, Effect, Input, Recovered
from cluster.replication.watch import Watched
from fivenines.simulation.checkers.durability import Durability
from fivenines.simulation.checkers.partitions import Succession
from fivenines.simulation.checkers.replicas import Agreement
from fivenines.simulation.checkers.verdict import Verdict


class Watching:
    """Combines the three checkers into one :class:`cluster.replication.watch.Watch`."""

    def __init__(self, verdict: Verdict, now: Callable[[], float], zone_of: dict[str, str]) -> None:
        self.agreement = Agreement(verdict, now)
        self.durability = Durability(verdict, now, zone_of)
        self.succession = Succession(verdict, now)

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
                    self.succession.applied(group.name, entry)

    def closed(self, node: str) -> None:
        """Notify the checkers that a node is down."""
        self.agreement.closed(node)
