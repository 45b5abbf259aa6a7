"""The messages between request routers, storage nodes and MemDS, the in-memory metadata service (pure).

A one-way message may be lost. A request gets one response or a transport error; ``WhatX`` requests X, and ``XIs`` or
``XAre`` returns it. Class names and the order of fields are part of the wire format. Items travel as their stored
bytes, so that only the router decodes them.

* A ``group`` is the replication group of one partition, and an LSN is a sequence number in its log.
  ``config_lsn`` is the LSN at which the group's members last changed.
* The *ring* is the range of the partition keys' hashes.
* The *catalogue* is the internal table that holds each table's definition and *routes*: its partitions and their nodes.
* *Autoadmin* is the control plane, which watches the nodes and moves replicas.
* An *intent* is a transaction's prepared write, which locks its item. Its *stamp* is the unique id of the prepare
  that made it, and a *vote* records where the intent is, with that stamp.
* In a *split*, two child partitions copy their parent's rows. The parent is then *sealed*, and never serves again.
* A *scrub* compares a group's replicas with each other, to find damaged rows.
"""

import msgspec

from cluster.contract.admission import Limit
from cluster.contract.regions import Results, Step
from cluster.contract.store import (
    WHOLE_RING,
    Bounds,
    ErrorKind,
    IndexRange,
    ItemKey,
    Partition,
    Segment,
    Sizes,
    Table,
    WriteRequest,
)
from cluster.contract.transactions import Attempt, Reason, Vote
from cluster.replication.membership import Config, Member, Members
from cluster.replication.messages import Committed, PeerMessage

Position = tuple[int, bytes, bytes]
"""A row's place: ring position, partition key, sort key; the order of rows is the order of these."""


class Payload(msgspec.Struct, frozen=True, tag=True, array_like=True, gc=False):
    """The base class of all messages."""


# --- one-way messages ---------------------------------------------------------------------------------------------------


class Replicate(Payload, frozen=True):
    """Messages of many groups from one storage node to another: ``(group, message)``."""

    messages: tuple[tuple[str, PeerMessage], ...]


class RoutesChanged(Payload, frozen=True):
    """The catalogue may have changed, so the receiver should fetch the routes without waiting for its next poll."""


class TableNow(Payload, frozen=True):
    """The current state of a table in MemDS."""

    name: str
    table: Table | None


class DropReplica(Payload, frozen=True):
    """From a group's leader: the receiver is no member as of ``config_lsn``, and need not keep its replica."""

    group: str
    config_lsn: int


class NodeReport(Payload, frozen=True):
    """A storage node to autoadmin, every second: how many replicas it holds, and how long its fsyncs took lately (mean, seconds)."""

    node: str
    zone: str
    groups: int
    fsync_seconds: float


class FleetNow(Payload, frozen=True):
    """From autoadmin to every storage node: the state of all ``nodes``, each as ``(node, zone, alive, slow, groups)``.

    ``catalogue`` lists the members of the catalogue's own group as of ``config_lsn``, because no route names them.
    ``move`` is the replica to move now, as ``(group, from, to)``.
    """

    nodes: tuple[tuple[str, str, bool, bool, int], ...]
    catalogue: tuple[str, ...] = ()
    config_lsn: int = 0
    move: tuple[str, str, str] | None = None
    further_moves: tuple[tuple[str, str, str], ...] = ()
    """More moves to make at the same time."""


class Damaged(Payload, frozen=True):
    """A replica to its group's leader: the row stored at ``place`` here does not match its checksum."""

    group: str
    place: Position


class MembersAre(Payload, frozen=True):
    """A group's leader to autoadmin: these are the members since ``config_lsn``; repeated until the routes say so."""

    table: str
    group: str
    members: Members
    config_lsn: int


# --- requests -----------------------------------------------------------------------------------------------------------


class ReadItem(Payload, frozen=True):
    """Read one item. Answered by :class:`ItemIs`.

    Only a leader that holds its lease may answer a ``strong`` read. ``position`` is the key's hash, if the sender has
    already computed it.
    """

    group: str
    key: ItemKey
    strong: bool
    position: int | None = None


class Overwrite(Payload, frozen=True):
    """Unconditionally replace an item by ``body``, or delete it if that is None. ``position`` is the key's hash.

    Answered by :class:`Written`, without the old and new item.
    """

    group: str
    key: ItemKey
    position: int
    body: bytes | None


class ReadRange(Payload, frozen=True, kw_only=True):
    """Items of one partition key. Answered by :class:`ItemsAre`."""

    group: str
    partition_key: bytes
    bounds: Bounds
    strong: bool
    forward: bool
    limit: int | None
    after: bytes | None


class ReadPage(Payload, frozen=True, kw_only=True):
    """Items of one partition in ring order. Answered by :class:`ItemsAre`."""

    group: str
    strong: bool
    limit: int | None
    after: ItemKey | None
    segment: Segment = WHOLE_RING


class CountItems(Payload, frozen=True):
    """Count the next slice of a partition's items, after the key ``after``. Answered by :class:`Counted`."""

    group: str
    after: ItemKey | None


class Counted(Payload, frozen=True):
    """The sizes of a slice, and its last key unless the partition ends there."""

    sizes: Sizes
    last: ItemKey | None


class ReadIndex(Payload, frozen=True):
    """About ``max_bytes`` of one partition's rows in the index with the id ``index``. Answered by :class:`IndexRowsAre`."""

    group: str
    index: str
    wanted: IndexRange
    max_bytes: int

    @property
    def strong(self) -> bool:
        """True if only the leader may answer."""
        return self.wanted.strong


class WhatIndexes(Payload, frozen=True):
    """A request for the indexes that a replica has completed. Answered by :class:`IndexesAre`."""

    group: str


class WriteItem(Payload, frozen=True):
    """Evaluate and replicate one write. Answered by :class:`Written`, :class:`ConditionFalse` or :class:`WriteInvalid`."""

    group: str
    key: ItemKey
    request: WriteRequest


class FetchSnapshot(Payload, frozen=True):
    """A part of a partition, for a replica that is too far behind.

    ``after`` is the position of the last row received so far. If ``items`` is False, only the group's members are
    requested. Answered by :class:`SnapshotPart`.
    """

    group: str
    after: Position | None
    items: bool = True


class HostReplica(Payload, frozen=True):
    """From a group's leader to a node: create a replica, which will catch up with the log and then become ``member``.

    ``members`` are the current members, since ``config_lsn``. An existing undamaged replica is kept. Answered by
    :class:`Hosting`.
    """

    group: str
    table: Table
    member: Member
    members: Members
    config_lsn: int


class WhatDigest(Payload, frozen=True):
    """A request for the digest of a replica's rows as of ``lsn``, to compare it with other replicas.

    A replica normally computes its digest when it applies a scrub's marker entry in the log. With ``anew``, a replica
    that has applied exactly up to ``lsn`` computes it now. Answered by :class:`DigestIs`.
    """

    group: str
    lsn: int
    anew: bool = False


class WhatPrints(Payload, frozen=True):
    """A request for the fingerprints of the current rows in a :class:`Bucket`. Answered by :class:`PrintsAre`."""

    group: str
    bucket: int
    after: Position | None


class WhatRow(Payload, frozen=True):
    """A request for the row at ``place``, even if it is damaged. Answered by :class:`RowIs`.

    The replica first waits, for a limited time, until it has applied its log up to the LSN ``at_least``.
    """

    group: str
    place: Position
    at_least: int


class WhatCommitted(Payload, frozen=True):
    """From a follower to its leader. Answered by :class:`CommittedIs` or :class:`NotLeader`."""

    group: str


class CommittedIs(Payload, frozen=True):
    """The position up to which the leader's log is committed."""

    committed: Committed


class WhatRoutes(Payload, frozen=True):
    """A request for all tables, unless the catalogue is still at version ``known``. Answered by :class:`Routes`."""

    known: int


class LookUp(Payload, frozen=True):
    """From a router to MemDS: the table's name for each recent request. Answered by :class:`LookedUp`.

    Requests that hit the router's cache can be sent too, so that the load on MemDS does not jump when caches are cold.
    """

    hits: list[str]
    misses: list[str]


class LookedUp(Payload, frozen=True):
    """The tables by name."""

    tables: dict[str, Table | None]


class WantTokens(Payload, frozen=True):
    """A router to admission control, at ``sent_at`` on its own clock. Answered by :class:`Grant`.

    ``used``: units since its last report. ``demand``: units a second, throttled ones included.
    ``rate`` and ``level``: its estimate of the table's bucket, for a server that has lost track.
    """

    limit: Limit
    sent_at: float
    used: float
    demand: float
    rate: float
    level: float


class Grant(Payload, frozen=True):
    """For a limited time the router may spend this ``share`` of the table's tokens (``level``) and of their refill (``rate``)."""

    share: float
    rate: float
    level: float


class WhatTable(Payload, frozen=True):
    """One table. Answered by :class:`TableNow`. Only a zone of 0.7.0 asks this, until it has met all others."""

    name: str


# --- responses ----------------------------------------------------------------------------------------------------------


class ItemIs(Payload, frozen=True):
    """The stored item, or None."""

    body: bytes | None


class ItemsAre(Payload, frozen=True):
    """Stored items in the order asked for; ``more``: there are further ones."""

    bodies: tuple[bytes, ...]
    more: bool


class IndexRow(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """An item's key in an index, the bytes that it counts for in a page, and the item or its projection."""

    key: bytes
    size: int
    body: bytes


class IndexRowsAre(Payload, frozen=True):
    """Rows in the order asked for; ``more``: there are further ones."""

    rows: tuple[IndexRow, ...]
    more: bool


class IndexesAre(Payload, frozen=True):
    """Items and bytes of each complete index, by its id."""

    sizes: dict[str, tuple[int, int]]


class Written(Payload, frozen=True):
    """The write is committed.

    ``old`` and ``new`` are the item before and after, if the request asked for them. ``updated`` names the top-level
    attributes that an update touched.
    """

    old: bytes | None
    new: bytes | None
    updated: tuple[str, ...]


class ConditionFalse(Payload, frozen=True):
    """The condition of the write is false on this item."""

    body: bytes | None


class WriteInvalid(Payload, frozen=True):
    """The write cannot be applied to the item as it is."""

    message: str


class Row(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A stored item: its place on the ring, its key, the LSN that wrote it, its checksum and its bytes."""

    hash: int
    partition_key: bytes
    sort_key: bytes
    lsn: int
    checksum: int
    body: bytes


class SnapshotPart(Payload, frozen=True):
    """Rows as of ``lsn`` or a little later. The whole snapshot takes the ``lsn`` and ``config`` of its *first* part."""

    lsn: int
    rows: tuple[Row, ...]
    more: bool
    config: Config = Config()


class Bucket(msgspec.Struct, frozen=True, array_like=True):
    """A slice of the ring (``cluster.scrub.digest``): a digest over its rows in order, how many they are, and how many of them damaged."""

    number: int
    digest: bytes
    rows: int
    damaged: int


class DigestIs(Payload, frozen=True):
    """The items of a group as of ``lsn``: the buckets that have rows, in order."""

    lsn: int
    buckets: tuple[Bucket, ...]


class Print(msgspec.Struct, frozen=True, array_like=True):
    """A fingerprint to compare rows without their bodies.

    ``sound``: the row matches its checksum and is in its place.
    """

    hash: int
    partition_key: bytes
    sort_key: bytes
    lsn: int
    checksum: int
    sound: bool


class PrintsAre(Payload, frozen=True):
    """Rows of a bucket in order; ``more``: there are further ones."""

    prints: tuple[Print, ...]
    more: bool


class RowIs(Payload, frozen=True):
    """The stored row, damaged or not, or None if there is none. ``applied`` is the replica's last applied LSN."""

    row: Row | None
    applied: int


class Routes(Payload, frozen=True):
    """The catalogue at ``version``. ``tables`` is None if the requester already has this version."""

    version: int
    tables: tuple[Table, ...] | None


class Hosting(Payload, frozen=True):
    """The replica exists. ``born`` distinguishes this incarnation from earlier ones on the same node."""

    born: int


class NotLeader(Payload, frozen=True):
    """Only the leader may answer this; ``leader`` is who this replica believes it to be."""

    leader: str | None
    reason: str
    successors: tuple[Partition, ...] = ()
    """The partition was split, and these hold its keys now."""


class Refused(Payload, frozen=True):
    """The node failed or rejected the request."""

    kind: ErrorKind
    message: str = ""


# --- splits -------------------------------------------------------------------------------------------------------------


class CopyProgress(msgspec.Struct, frozen=True, array_like=True):
    """A child has its parent's log up to ``lsn``, and its rows up to ``after`` (None: all of them)."""

    lsn: int
    after: Position | None


class WhatToCopy(Payload, frozen=True):
    """From the leader of ``child`` to that of its parent ``group``. Answered by :class:`RowsToCopy`."""

    group: str
    child: Partition
    progress: CopyProgress | None


class RowsToCopy(Payload, frozen=True):
    """One step of copying a parent to its child. In ``rows``, a body of None deletes the row.

    Unless ``sliced_after`` is None, ``rows`` includes every row from there to ``progress.after``. ``final`` is True if
    the parent is sealed and no step follows.
    """

    rows: tuple[tuple[Position, bytes | None], ...]
    sliced_after: Position | None
    progress: CopyProgress
    final: bool


class WhetherFilled(Payload, frozen=True):
    """A sealed parent asks a successor if it has all its rows. Answered by :class:`Filled` or :class:`NotLeader`."""

    group: str


class Filled(Payload, frozen=True):
    """The partition needs its parent no longer."""


SplitRequest = WhatToCopy | WhetherFilled


# --- transactions -------------------------------------------------------------------------------------------------------


class BeginTransaction(Payload, frozen=True):
    """Start an attempt, unless one with this idempotency token has committed. Answered by :class:`TransactionIs`.

    ``fingerprint`` is a hash of the request. It tells a retry from a different request that reuses the token.
    """

    group: str
    token: str
    fingerprint: bytes


class DecideTransaction(Payload, frozen=True):
    """Decide the outcome of an attempt. Answered by :class:`TransactionIs`.

    Non-empty ``votes`` ask to commit it, and an empty tuple to abort it. None aborts it only if it was abandoned.
    """

    group: str
    attempt: Attempt
    votes: tuple[Vote, ...] | None


class TransactionIs(Payload, frozen=True):
    """The state of a transaction's attempt. ``votes`` is empty unless the attempt has committed."""

    attempt: Attempt
    votes: tuple[Vote, ...]


class PrepareIntents(Payload, frozen=True):
    """Evaluate the actions and lock their items, all or none. Answered by :class:`IntentsPrepared` or :class:`Cancelled`."""

    group: str
    attempt: Attempt
    actions: tuple[tuple[ItemKey, WriteRequest], ...]


class IntentsPrepared(Payload, frozen=True):
    """For each action the item's size, and the item before and after if the request asked for them."""

    stamp: str
    sizes: tuple[int, ...]
    shown: tuple[tuple[bytes | None, bytes | None], ...]


class FinishIntents(Payload, frozen=True):
    """Remove the attempt's intents at the ring ``positions``. Answered by :class:`Written`.

    An intent's write is applied only if its stamp is listed in ``committed``.
    """

    group: str
    attempt: Attempt
    positions: tuple[int, ...]
    committed: tuple[str, ...]


class ReadTogether(Payload, frozen=True):
    """Read items that have no intent, or only check that they are unchanged since an LSN.

    Answered by :class:`ItemsTogether` or :class:`Cancelled`.
    """

    group: str
    keys: tuple[ItemKey, ...]
    unchanged_since: int | None = None


class ItemsTogether(Payload, frozen=True):
    """The stored items as of ``lsn``."""

    bodies: tuple[bytes | None, ...]
    lsn: int


class Cancelled(Payload, frozen=True):
    """One reason for each action or key."""

    reasons: tuple[Reason, ...]


class StepsForTable(Payload, frozen=True):
    """Operations on a global table, from one region's gateway to another's. Answered by :class:`GlobalResults`."""

    table: str
    steps: tuple[Step, ...]


class GlobalSteps(Payload, frozen=True):
    """From a gateway to a leader. Answered by :class:`GlobalResults`."""

    group: str
    steps: tuple[Step, ...]


class GlobalResults(Payload, frozen=True):
    """The result of each step."""

    results: Results


TransactionRequest = BeginTransaction | DecideTransaction | PrepareIntents | FinishIntents | ReadTogether
ItemRequest = GlobalSteps | TransactionRequest | ReadItem | ReadRange | ReadPage | ReadIndex | WriteItem | Overwrite
"""The requests about items. Only the replicas of the item's group can answer."""

Body = (
    Replicate
    | RoutesChanged
    | LookUp
    | LookedUp
    | WantTokens
    | Grant
    | TableNow
    | ReadItem
    | ReadRange
    | ReadPage
    | CountItems
    | Counted
    | ReadIndex
    | IndexRowsAre
    | WhatIndexes
    | IndexesAre
    | WriteItem
    | Overwrite
    | FetchSnapshot
    | HostReplica
    | WhatDigest
    | WhatPrints
    | WhatRow
    | DigestIs
    | PrintsAre
    | RowIs
    | Damaged
    | Hosting
    | DropReplica
    | NodeReport
    | FleetNow
    | MembersAre
    | WhatCommitted
    | CommittedIs
    | WhatRoutes
    | WhatTable
    | ItemIs
    | ItemsAre
    | Written
    | ConditionFalse
    | WriteInvalid
    | SnapshotPart
    | Routes
    | NotLeader
    | Refused
    | TransactionRequest
    | TransactionIs
    | IntentsPrepared
    | ItemsTogether
    | Cancelled
    | StepsForTable
    | GlobalSteps
    | GlobalResults
    | SplitRequest
    | RowsToCopy
    | Filled
)
"""Everything that may travel in a frame."""
