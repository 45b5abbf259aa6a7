"""The interface between the store's front end (DynamoDB's API) and back end (routing, replication, storage) (pure).

The front end turns a request into these values and calls a :class:`Store`. The back end finds the partition, calls the
right replica, and returns the result or raises :class:`StoreError`. Items are DynamoDB attribute maps: ``{"pk": {"S":
"a"}}``.

The *ring* is the 64-bit range of the partition keys' hashes. The *catalogue* is the internal table of table
definitions.
"""

from collections.abc import Callable, Sequence
from enum import StrEnum
from typing import Any, Protocol

import msgspec

Item = dict[str, Any]
"""An item as DynamoDB JSON: attribute name → ``{"S": …}`` and so on (binary as base64 text)."""
Segment = tuple[int, int]
"""The first and the last position of a part of the ring."""
WHOLE_RING: Segment = (0, 2**64 - 1)
Sizes = dict[str, tuple[int, int]]
"""The number of items and their bytes, by the id of an index. The key "" stands for the table itself."""


class KeyAttribute(msgspec.Struct, frozen=True):
    """A key attribute: its name and its type (``S``, ``N`` or ``B``)."""

    name: str
    type: str


class Partition(msgspec.Struct, frozen=True):
    """A contiguous piece ``[start, end)`` of the 64-bit hash ring, and the nodes that hold it, preferred leader first.

    ``log_replicas`` hold only its recent log. ``epoch`` is the log sequence number of the latest membership change, or
    0 for the initial placement. ``zones`` lists the zones in order of preference for the leader.
    """

    id: str
    start: int
    end: int
    replicas: tuple[str, ...]
    log_replicas: tuple[str, ...] = ()
    epoch: int = 0
    zones: tuple[str, ...] = ()

    def holds(self, position: int) -> bool:
        """Return True if a position of the ring belongs to the partition. The last partition includes its end."""
        return self.start <= position < self.end or position == self.end == WHOLE_RING[1]


class Index(msgspec.Struct, frozen=True, kw_only=True):
    """A secondary index. ``id`` tells it from an earlier one of the same name, and ``status`` is CREATING or ACTIVE.

    ``projection`` is ALL, KEYS_ONLY or INCLUDE, which adds the attributes in ``included``. ``on_demand_limits`` and
    ``warm_units`` are DynamoDB's OnDemandThroughput and WarmThroughput, each as (read units, write units).
    """

    name: str
    id: str
    hash_keys: tuple[KeyAttribute, ...]
    range_keys: tuple[KeyAttribute, ...] = ()
    local: bool = False
    projection: str = "ALL"
    included: tuple[str, ...] = ()
    status: str = "ACTIVE"
    read_units: int = 0
    write_units: int = 0
    on_demand_limits: tuple[int, int] | None = None
    warm_units: tuple[int, int] | None = None

    @property
    def keys(self) -> tuple[KeyAttribute, ...]:
        """The attributes of its partition key, then those of its sort key."""
        return self.hash_keys + self.range_keys


class TableOptions(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A table's rarer settings; most are only reported back. Pairs are read and write units; times are UTC epoch seconds."""

    tags: tuple[tuple[str, str], ...] = ()
    policy: str | None = None
    kms_key: str | None = None
    table_class: str | None = None
    class_changed_at: float | None = None
    on_demand_limits: tuple[int, int] | None = None
    on_demand_since: float | None = None
    warm_units: tuple[int, int] | None = None
    increased_at: float | None = None
    decreased_at: float | None = None
    decreases: int = 0
    """The number of throughput decreases on the day of ``decreased_at``."""


class Replication(msgspec.Struct, frozen=True):
    """The regions of a global table.

    ``regions`` includes the local ``region`` and any ``witness``, which votes on writes but does not serve the table.
    ``strong`` is True if the table is strongly consistent across regions.
    """

    region: str
    regions: tuple[str, ...]
    strong: bool = False
    witness: str | None = None

    @property
    def others(self) -> list[str]:
        """The other regions."""
        return [name for name in self.regions if name != self.region]


class Table(msgspec.Struct, frozen=True, kw_only=True):
    """A table as the catalogue knows it. ``created_at`` in UTC epoch seconds; ``status``: CREATING, ACTIVE, UPDATING or DELETING."""

    name: str
    id: str
    hash_key: KeyAttribute
    range_key: KeyAttribute | None
    partitions: tuple[Partition, ...]
    created_at: float
    status: str = "ACTIVE"
    billing_mode: str = "PAY_PER_REQUEST"
    read_units: int = 0
    write_units: int = 0
    read_units_per_partition: float = 3000.0
    write_units_per_partition: float = 1000.0
    version: int = 0
    """Counts changes of the definition, but not changes of members."""
    updated_at: float | None = None
    """When it last became UPDATING."""
    deletion_protection: bool = False
    ttl_attribute: str | None = None
    options: TableOptions = TableOptions()
    indexes: tuple[Index, ...] = ()
    replication: Replication | None = None
    unrouted: tuple[Partition, ...] = ()
    """Partitions that have replicas but no route: the children of a split while they copy, and their parent afterwards."""

    @property
    def hosted(self) -> tuple[Partition, ...]:
        """All partitions that have replicas."""
        return self.partitions + self.unrouted


class ItemKey(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """An item's place: the bytes of its partition key and sort key (b"" if none). Numbers sort as ``cluster.storage.number_order`` says."""

    partition_key: bytes
    sort_key: bytes = b""


class WriteRequest(msgspec.Struct, frozen=True, kw_only=True, array_like=True, gc=False):
    """A validated PutItem, UpdateItem or DeleteItem.

    ``parameters`` is the request's JSON (Item or Key, expressions, ReturnValues and so on), which the leader evaluates
    against the current item with :class:`Evaluate`. A ``blind`` write does not depend on the current item, and is
    evaluated without it. ``shows`` is True if the caller needs the old and new item; otherwise the result has None for
    both.
    """

    operation: str
    parameters: dict[str, Any]
    blind: bool = False
    shows: bool = True


class WriteResult(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """The item before and after (None: absent). ``updated`` names top-level attributes that an update touched."""

    old: Item | None
    new: Item | None
    updated: tuple[str, ...] = ()


class Evaluate(Protocol):
    """A pure function that applies a write to an item. Raises :class:`ConditionFailed` or :class:`InvalidWrite`."""

    def __call__(self, request: WriteRequest, table: Table, old: Item | None) -> WriteResult:
        """Return the result of ``request`` on ``old``."""
        ...


class ConditionFailed(Exception):
    """The condition expression is false; carries the item as it is."""

    def __init__(self, item: Item | None) -> None:
        super().__init__("The conditional request failed")
        self.item = item


class InvalidWrite(Exception):
    """The write cannot be applied to this item (an update of the wrong type, an item too large): a ValidationException."""


class Bounds(msgspec.Struct, frozen=True, kw_only=True):
    """A range of sort keys in their byte encoding; None is open."""

    lower: bytes | None = None
    lower_inclusive: bool = True
    upper: bytes | None = None
    upper_inclusive: bool = True


class IndexRange(msgspec.Struct, frozen=True, kw_only=True):
    """The keys ``[lower, upper)`` of a secondary index (``cluster.indexes.keys``), and how to read them.

    ``partition_key`` is set if all items in the range have that partition key in the table. If ``whole`` is True, the
    read returns complete items instead of only the attributes that the index projects.
    """

    lower: bytes
    upper: bytes
    partition_key: bytes | None = None
    forward: bool = True
    limit: int | None = None
    strong: bool = False
    whole: bool = False

    def after(self, key: bytes) -> IndexRange:
        """Return the range that remains to be read after ``key``."""
        if self.forward:
            return msgspec.structs.replace(self, lower=key + b"\x00")
        return msgspec.structs.replace(self, upper=key)


class Via(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """The storage node and partition that responded, or None for both if none was reached.

    They are reported in the response headers ``x-replica`` and ``x-partition``.
    """

    node: str | None = None
    partition: str | None = None


class ReadAnswer(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """One item or None."""

    item: Item | None
    via: Via


class RangeAnswer(msgspec.Struct, frozen=True, kw_only=True):
    """Items in key order (or reversed), at most 1 MB of them; ``more``: there are further ones after the last."""

    items: tuple[Item, ...]
    more: bool
    via: Via


class WriteAnswer(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """The outcome of an acknowledged (replicated, fsynced) write."""

    result: WriteResult
    via: Via


class Action(msgspec.Struct, frozen=True):
    """One write or condition check of a transaction."""

    table: Table
    key: ItemKey
    request: WriteRequest


class TransactionAnswer(msgspec.Struct, frozen=True):
    """Each action's item size in bytes, and its result. ``results`` is None when an earlier request with the token committed."""

    sizes: tuple[int, ...]
    results: tuple[WriteResult, ...] | None
    via: Via


class ErrorKind(StrEnum):
    """The reason why the back end could not answer.

    ``cluster.model.errors`` maps each to a status, an error and an outcome.
    """

    NO_LEADER = "no_leader"
    TIMEOUT = "timeout"
    UNREACHABLE = "unreachable"
    UNAVAILABLE = "unavailable"
    THROTTLED = "throttled"
    NO_SUCH_TABLE = "no_such_table"
    TABLE_EXISTS = "table_exists"
    CORRUPT = "corrupt"
    DISK_FULL = "disk_full"
    INTERNAL = "internal"
    CONFLICT = "conflict"
    REPLICATED_CONFLICT = "replicated_conflict"
    UNSUPPORTED = "unsupported"
    IN_PROGRESS = "in_progress"
    TOKEN_MISMATCH = "token_mismatch"  # noqa: S105 (no secret)


class StoreError(Exception):
    """The back end failed or rejected a request. ``via`` names the last node that was tried."""

    def __init__(self, kind: ErrorKind, message: str = "", *, via: Via | None = None) -> None:
        super().__init__(message or kind.value)
        self.kind = kind
        self.via = via or Via()


class Store(Protocol):
    """The interface that a router offers to the API in front of it."""

    async def table(self, name: str) -> Table | None:
        """Return the table, or None."""
        ...

    async def tables(self) -> list[str]:
        """Return all table names, sorted."""
        ...

    async def create_table(self, table: Table) -> Table:
        """Create the table, and wait until it can be used.

        If ``partitions`` is empty, the back end places them. Raises TABLE_EXISTS.
        """
        ...

    async def definition(self, name: str, *, at: float) -> Table | None:
        """Return the table with its latest changes, and its status at ``at``.

        Falls back to :meth:`table` while the catalogue is unavailable.
        """
        ...

    async def redefine(self, name: str, change: Callable[[Table], Table], *, at: float) -> Table:
        """Change a definition atomically. ``change`` may raise, and runs again after a concurrent change. Raises NO_SUCH_TABLE."""
        ...

    async def delete_table(self, name: str) -> Table:
        """Delete the table.

        Raises NO_SUCH_TABLE if it is missing, TABLE_EXISTS if it is still being created or updated, and
        :class:`InvalidWrite` if it is protected against deletion.
        """
        ...

    async def read(self, table: Table, key: ItemKey, *, strong: bool) -> ReadAnswer:
        """Return one item."""
        ...

    async def range(
        self,
        table: Table,
        partition_key: bytes,
        bounds: Bounds,
        *,
        strong: bool,
        forward: bool,
        limit: int | None,
        after: bytes | None,
    ) -> RangeAnswer:
        """Return up to ``limit`` items of one partition key, with sort keys within ``bounds`` and after ``after``."""
        ...

    async def scan(
        self, table: Table, *, strong: bool, limit: int | None, after: ItemKey | None, segment: Segment = WHOLE_RING
    ) -> RangeAnswer:
        """Return items of ``segment`` in ring order, after ``after``."""
        ...

    async def sizes(self, table: Table) -> Sizes:
        """Return the latest count of a table; empty until one is complete."""
        ...

    async def read_index(self, table: Table, index: Index, wanted: IndexRange) -> RangeAnswer:
        """Return items in the order of a secondary index; raises UNAVAILABLE while a partition has not built it."""
        ...

    async def write(self, table: Table, key: ItemKey, request: WriteRequest) -> WriteAnswer:
        """Apply one write; raises :class:`StoreError`, :class:`ConditionFailed` or :class:`InvalidWrite`."""
        ...

    async def transact_write(self, actions: Sequence[Action], token: str, fingerprint: bytes) -> TransactionAnswer:
        """Apply all actions or none, at most once for each idempotency ``token``.

        ``fingerprint`` is a hash of the request, which tells a retry from a different request with the same token.
        Raises TransactionCancelled, :class:`InvalidWrite` or :class:`StoreError`.
        """
        ...

    async def transact_read(self, items: Sequence[tuple[Table, ItemKey]]) -> list[ReadAnswer]:
        """Return the items as they all were at one moment; raises as :meth:`transact_write`."""
        ...

    def known(self, name: str) -> Table | None:
        """Return the table if it is cached, without waiting for a lookup."""
        ...

    def begin_put(
        self, table: Table, key: ItemKey, item: Item, *, then: Callable[[Via | StoreError | None], None]
    ) -> None:
        """Start an unconditional PutItem that returns no item. ``then`` is called as in :meth:`begin_read`."""
        ...

    def begin_read(
        self, table: Table, key: ItemKey, *, strong: bool, then: Callable[[ReadAnswer | StoreError | None], None]
    ) -> None:
        """Start a read on the fast path, which needs no asyncio task.

        ``then`` is called with the result, possibly at once. If it gets None, the caller must fall back to
        :meth:`read`.
        """
        ...
