"""The interface through which a simulation's checker, or a recorder, observes the replicas of a node (pure)."""

from typing import Protocol

from cluster.replication.messages import Effect, Input, Recovered
from cluster.replication.replica import Replica


class Watched(Protocol):
    """A replica in its node."""

    name: str
    """The name of the replication group."""
    replica: Replica

    @property
    def node(self) -> str:
        """The storage node that hosts it."""
        ...

    def holds_lease(self) -> bool:
        """Return True if it leads under a lease that is valid now, by its node's clock."""
        ...


class Watch(Protocol):
    """An observer that gets each decision before it is carried out, and changes nothing."""

    def opened(self, group: Watched, recovered: Recovered | None) -> None:
        """Observe that a replica was opened, with the state found on disk."""
        ...

    def dropped(self, group: Watched) -> None:
        """Observe that a replica has left its group, and that its node keeps none of its data."""
        ...

    def stepped(self, group: Watched, event: Input, effects: list[Effect]) -> None:
        """Observe one input of a replica, and the effects that it produced."""
        ...
