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
    """The interface to the *scrub*, which compares the rows of a group's replicas and repairs damaged ones."""

    def marked(self, group: str, lsn: int) -> None:
        """Report that the replica has just applied a marker: a log entry at which the replicas compare their rows."""
        ...

    def met(self, group: str, error: CorruptItem) -> None:
        """Report a damaged row, so that the group's leader repairs it."""
        ...

    async def repaired(self, group: str, places: Sequence[Position], until: float) -> bool:
        """Repair the rows at ``places`` by ``until`` (event loop time), and return whether to retry the read."""
        ...

    async def repaired_held(self, group: str, place: Position) -> bool:
        """Repair a row whose lock the caller already holds, and return whether it is intact now."""
        ...


class Host(Protocol):
    """What a replica needs from the storage node that hosts it."""

    name: str
    items: ItemTable
    log: GroupCommit
    metrics: NodeMetrics
    regions: Regions | None
    """Sends the requests of global tables to any region. None if the cluster has no other regions."""
    capacity: NodeCapacity

    @property
    def scrub(self) -> RowRepair:
        """The node's scrub."""
        ...

    def send(self, to: str, group: str, message: PeerMessage) -> None:
        """Pass a message to the replica of ``group`` on another node."""
        ...

    def applied(self, group: str) -> None:
        """Report that ``group`` has applied more log entries."""
        ...

    def fetch(self, group: str, need: NeedSnapshot) -> None:
        """Fetch a snapshot of ``group``."""
        ...

    def members_changed(self, group: str, members: Members) -> None:
        """Report that ``group`` has committed a membership change."""
        ...

    def condemn(self, reason: str) -> None:
        """Report that the item table is damaged, so that the node reopens with a new one."""
        ...

    def sheds_writes(self) -> bool:
        """Return True if writes must be refused, because the unarchived log has nearly used up its disk budget."""
        ...

    def wall_clock(self) -> float:
        """Return the node's time in UTC epoch seconds."""
        ...


class Group(Protocol):
    """The interface that requests need from the replica that answers them."""

    name: str
    table: Table
    partition: Partition
    replica: Replica
    kept: Kept
    """Whether it stores the items, only the log, or no items until they are fetched again."""
    stopped: bool
    """True once the replica was closed or has failed. It then takes no more inputs."""

    def leads(self) -> bool:
        """Return True if it is the leader, and may serve writes and strong reads now."""
        ...

    def is_warm(self) -> bool:
        """Return True if it may serve eventual reads: since it was opened, it has caught up or waited long enough."""
        ...

    async def propose(self, payload: bytes) -> Accepted | Rejected:
        """Propose ``payload`` for the log, and wait for the decision. Only a leader accepts proposals."""
        ...

    def propose_then(self, payload: bytes, then: Callable[[Accepted | Rejected], None]) -> None:
        """Propose ``payload`` like :meth:`propose`, and call ``then`` with the decision."""
        ...
