"""The interfaces between a replica, the node that hosts it, and its requests (shell)."""

from collections.abc import Callable, Sequence
from typing import Protocol

from cluster.contract.messages import Position
from cluster.contract.regions import Regions
from cluster.contract.store import Partition, Table
from cluster.replica.metrics import NodeMetrics
from cluster.replica.node_capacity import NodeCapacity
from cluster.replication.membership import Members
from cluster.replication.messages import Accepted, NeedSnapshot, PeerMessage, Rejected
from cluster.replication.replica import Replica
from cluster.replication.roles import Kept
from cluster.storage.group_commit import GroupCommit
from cluster.storage.table import CorruptItem, ItemTable


class RowRepair(Protocol):
    """The scrub's interface for a replica that finds damaged rows."""

    def marked(self, group: str, lsn: int) -> None:
        """A marker was applied just now."""
        ...

    def met(self, group: str, error: CorruptItem) -> None:
        """A damaged row was met here, and is not served: the group's leader is to mend it."""
        ...

    async def repaired(self, group: str, places: Sequence[Position], until: float) -> bool:
        """Mend rows that a reader waits for; whether it is worth looking again by ``until`` (the loop's clock)."""
        ...

    async def repaired_held(self, group: str, place: Position) -> bool:
        """Mend the row of a key whose lock the caller holds; whether it is sound now."""
        ...


class Host(Protocol):
    """The node."""

    name: str
    items: ItemTable
    log: GroupCommit
    metrics: NodeMetrics
    regions: Regions | None
    capacity: NodeCapacity

    @property
    def scrub(self) -> RowRepair:
        """The node's scrub."""
        ...

    def send(self, to: str, group: str, message: PeerMessage) -> None:
        """Pass a message to the replica of ``group`` on another node."""
        ...

    def applied(self, group: str) -> None:
        """Items of ``group`` have changed."""
        ...

    def fetch(self, group: str, need: NeedSnapshot) -> None:
        """Fetch a snapshot of ``group``."""
        ...

    def members_changed(self, group: str, members: Members) -> None:
        """A change of members of ``group`` was committed."""
        ...

    def condemn(self, reason: str) -> None:
        """The item table is damaged: the node is to be opened anew, with another one."""
        ...

    def sheds_writes(self) -> bool:
        """Return True if the log's budget is nearly spent, because the log cannot be archived."""
        ...

    def wall_clock(self) -> float:
        """UTC epoch seconds as the node believes."""
        ...


class Group(Protocol):
    """The interface that requests need from the replica that answers them."""

    name: str
    table: Table
    partition: Partition
    replica: Replica
    kept: Kept
    stopped: bool

    def leads(self) -> bool:
        """Return True if it may answer for the group now."""
        ...

    def is_warm(self) -> bool:
        """Return True if eventual reads are no older than usual."""
        ...

    async def propose(self, payload: bytes) -> Accepted | Rejected:
        """Put ``payload`` in the log, if it leads."""
        ...

    def propose_then(self, payload: bytes, then: Callable[[Accepted | Rejected], None]) -> None:
        """As :meth:`propose`; ``then`` hears the decision."""
        ...
