"""The back end of a request router: find the partition, and send the request to the right replica (shell).

The front end (``cluster.api``) has already parsed the request. Writes and strong reads go to the partition's leader,
and eventual reads to any replica. Table definitions are items in an internal table, the *catalogue*, so tables are
created and changed by writes to it.
"""

import asyncio
import logging
from collections.abc import Callable, Mapping, Sequence

import msgspec

from cluster.config import ClusterConfig
from cluster.contract.messages import (
    Body,
    ConditionFalse,
    ItemIs,
    ItemRequest,
    ItemsAre,
    ReadIndex,
    ReadItem,
    ReadPage,
    ReadRange,
    Refused,
    WriteInvalid,
    WriteItem,
    Written,
)
from cluster.contract.store import (
    WHOLE_RING,
    Action,
    Bounds,
    ConditionFailed,
    ErrorKind,
    Index,
    IndexRange,
    InvalidWrite,
    Item,
    ItemKey,
    Partition,
    RangeAnswer,
    ReadAnswer,
    Segment,
    Sizes,
    StoreError,
    Table,
    TransactionAnswer,
    Via,
    WriteAnswer,
    WriteRequest,
    WriteResult,
)
from cluster.control import catalogue, global_tables
from cluster.faults.injection import FaultSet
from cluster.routing.coordinator import Coordinator
from cluster.routing.fast_path import EVENTUAL_SECONDS, FastPath
from cluster.routing.index_reads import read_index
from cluster.routing.index_sizes import index_sizes
from cluster.routing.leader_search import (
    ROUND_PAUSE_SECONDS,
    for_eventual_read,
)
from cluster.routing.leaders import Answered, Leaders, item_in, refuse
from cluster.routing.redirects import PartitionSplit, follows_splits
from cluster.routing.sizes import TableSizes
from cluster.routing.tables import TableCache
from cluster.storage.table import PAGE_BYTES
from cluster.transactions import records
from cluster.transport.hub import Hub

logger = logging.getLogger("cluster")

DESCRIBE_SECONDS = 0.3
"""How long DescribeTable waits for the catalogue before it uses the cache."""


class RouterBack:
    """Implements :class:`cluster.contract.store.Store` for one router."""

    def __init__(
        self,
        name: str,
        *,
        config: ClusterConfig,
        hub: Hub,
        zone_of: Mapping[str, str],
        memds: tuple[str, ...],
        faults: FaultSet,
    ) -> None:
        self.name = name
        self._config, self._hub, self._zone_of = config, hub, zone_of
        self._timeout_seconds = config.timing.request_timeout_seconds
        self._tables = TableCache(name, hub=hub, memds=memds, mode=config.metadata_cache, faults=faults)
        self._leaders = Leaders(name, hub=hub, patience=self._timeout_seconds, heard=self._drop_stale_route)
        self._sizes = TableSizes(name, hub)
        self._suspects = self._leaders.suspects
        self._fast_path = FastPath(
            name,
            hub=hub,
            zone_of=zone_of,
            leaders=self._leaders.known,
            suspects=self._suspects,
            patience=self._timeout_seconds,
        )
        self._catalogue = catalogue.catalogue_table(config)
        self._coordinator = Coordinator(self._leaders.ask, self._tables.find, self._catalogue)
        self._first_transaction = asyncio.Lock()
        hub.attach(name, self._tables)

    # --- tables ---------------------------------------------------------------------------------------------------------

    async def table(self, name: str) -> Table | None:
        """Return the table, or None if it does not exist or this region does not serve it to clients.

        Raises UNAVAILABLE if it is not cached and no metadata store (MemDS) can answer.
        """
        return global_tables.visible(self._config, await self._tables.find(name))

    async def tables(self) -> list[str]:
        """Return the sorted names of the tables that clients can see. The table of transaction records is internal."""
        return sorted(
            table.name
            for table in await self._tables.all()
            if table.id != records.TABLE.id and global_tables.visible(self._config, table)
        )

    async def create_table(self, table: Table) -> Table:
        """Add the table to the catalogue, whose leader places its partitions, and wait until each has a leader."""
        if table.indexes or table.deletion_protection:
            self._hub.formats.require_newest()
        # The stored status is always ACTIVE. The table shows as CREATING until the second write below, or until
        # CREATE_SECONDS have passed, so a router that dies in between leaves no table stuck.
        wanted = catalogue.creation(msgspec.structs.replace(table, status="ACTIVE"), self._config.default_partitions)
        answer = await self.write(self._catalogue, catalogue.item_key(table.name), wanted)
        assert answer.result.new is not None
        placed = catalogue.table_in(answer.result.new)
        self._tables.put(placed)
        async with asyncio.timeout(catalogue.CREATE_SECONDS):
            await asyncio.gather(*(self._usable(placed, partition) for partition in placed.partitions))
        try:
            await self.write(self._catalogue, catalogue.item_key(table.name), catalogue.completion(placed))
        except StoreError as error:
            logger.info("%s was created, but may refuse deletion for some seconds: %s", table.name, error)
        return placed

    async def _usable(self, table: Table, partition: Partition) -> None:
        """Wait until the partition has a leader."""
        while True:
            try:
                await self._leaders.ask(
                    table,
                    partition,
                    ReadPage(group=catalogue.group_of(table, partition), strong=True, limit=1, after=None),
                )
            except StoreError:
                await asyncio.sleep(ROUND_PAUSE_SECONDS)
            else:
                return

    async def definition(self, name: str, *, at: float) -> Table | None:
        """Return the table as the catalogue's leader has it, or from the cache if that leader does not answer.

        A table that is older than ``catalogue.CREATE_SECONDS`` and was never changed always comes from the cache, so
        a monitor's DescribeTable does not depend on the catalogue. ``at`` is the current time in UTC epoch seconds.
        """
        cached = await self.table(name)
        if cached is not None and cached.version == 0 and at - cached.created_at > catalogue.CREATE_SECONDS:
            return cached
        try:
            async with asyncio.timeout(DESCRIBE_SECONDS):
                found = await self.read(self._catalogue, catalogue.item_key(name), strong=True)
        except StoreError, TimeoutError:
            return cached
        if found.item is None:
            return None
        self._tables.put(catalogue.table_in(found.item))
        return global_tables.visible(self._config, catalogue.table_at(found.item, at))

    async def redefine(self, name: str, change: Callable[[Table], Table], *, at: float) -> Table:
        """Apply ``change`` to a table's definition by compare-and-set, and retry after a conflict."""
        key = catalogue.item_key(name)
        item = (await self.read(self._catalogue, key, strong=True)).item
        while item is not None and global_tables.visible(self._config, catalogue.table_in(item)):
            table = catalogue.table_at(item, at)
            if (changed := change(table)) == table:
                return table
            if changed.ttl_attribute:
                global_tables.refuse_if_strong("time to live", [changed])
            self._hub.formats.require_newest()
            try:
                answer = await self.write(self._catalogue, key, catalogue.redefinition(table, changed))
            except ConditionFailed as conflict:
                item = conflict.item
            else:
                assert answer.result.new is not None
                self._tables.put(catalogue.table_in(answer.result.new))
                return catalogue.table_at(answer.result.new, at)
        raise StoreError(ErrorKind.NO_SUCH_TABLE, "no such table")

    async def sizes(self, table: Table) -> Sizes:
        """Return the latest item counts and sizes of the table and its indexes."""
        return await self._sizes.of(table) | await index_sizes(self._hub, self.name, table, self._leaders.known)

    async def delete_table(self, name: str) -> Table:
        """Remove a table from the catalogue. The nodes drop its replicas within a second."""
        if self._config.regions:
            global_tables.refuse_deletion(self._config, await self._tables.find(name))
        answer = await self.write(self._catalogue, catalogue.item_key(name), catalogue.deletion())
        self._tables.put(None, name=name)
        assert answer.result.old is not None
        return msgspec.structs.replace(catalogue.table_in(answer.result.old), status="DELETING")

    # --- items ----------------------------------------------------------------------------------------------------------

    @follows_splits
    async def read(self, table: Table, key: ItemKey, *, strong: bool) -> ReadAnswer:
        """Read one item."""
        partition = catalogue.locate(table, key.partition_key)
        read_request = ReadItem(catalogue.group_of(table, partition), key, strong)
        answer = await self._ask(table, partition, read_request)
        if not isinstance(answer.body, ItemIs):
            refuse(answer)
        return ReadAnswer(item=item_in(answer.body.body), via=answer.via)

    def known(self, name: str) -> Table | None:
        """Return the table, if it is in the cache."""
        table = self._tables.known(name)
        return table if self._config.witness is None else global_tables.visible(self._config, table)

    def begin_read(
        self, table: Table, key: ItemKey, *, strong: bool, then: Callable[[ReadAnswer | StoreError | None], None]
    ) -> None:
        """Start a read on the fast path. ``then`` gets None if the caller must fall back to :meth:`read`."""
        self._fast_path.read(table, key, strong=strong, then=then)
        self._tables.hit(table.name)

    def begin_put(
        self, table: Table, key: ItemKey, item: Item, *, then: Callable[[Via | StoreError | None], None]
    ) -> None:
        """Start a put on the fast path. ``then`` gets None if the caller must fall back to :meth:`write`."""
        self._fast_path.put(table, key, item, then=then)
        self._tables.hit(table.name)

    @follows_splits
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
        """Return items of one partition key."""
        partition = catalogue.locate(table, partition_key)
        read_request = ReadRange(
            group=catalogue.group_of(table, partition),
            partition_key=partition_key,
            bounds=bounds,
            strong=strong,
            forward=forward,
            limit=limit,
            after=after,
        )
        answer = await self._ask(table, partition, read_request)
        if not isinstance(answer.body, ItemsAre):
            refuse(answer)
        return RangeAnswer(items=_items(answer.body.bodies), more=answer.body.more, via=answer.via)

    @follows_splits
    async def scan(
        self, table: Table, *, strong: bool, limit: int | None, after: ItemKey | None, segment: Segment = WHOLE_RING
    ) -> RangeAnswer:
        """Return a page of a segment's items in key hash order, reading one partition after another."""
        segment_start, segment_end = segment
        lowest = catalogue.partition_of(table, segment_start)
        first = catalogue.locate(table, after.partition_key) if after else table.partitions[0]
        found: list[bytes] = []
        size = 0
        via = Via()
        for partition in table.partitions[table.partitions.index(first) :]:
            # A segment is a range of key hashes. Skip the partitions that do not overlap it.
            if not lowest.start <= partition.start <= segment_end:
                continue
            remaining = None if limit is None else limit - len(found)
            if size >= PAGE_BYTES or remaining == 0:
                return RangeAnswer(items=_items(tuple(found)), more=True, via=via)
            group = catalogue.group_of(table, partition)
            start = after if partition is first else None
            answer = await self._ask(
                table, partition, ReadPage(group=group, strong=strong, limit=remaining, after=start, segment=segment)
            )
            if not isinstance(answer.body, ItemsAre):
                refuse(answer)
            found += answer.body.bodies
            size += sum(map(len, answer.body.bodies))
            via = answer.via
            if answer.body.more:
                return RangeAnswer(items=_items(tuple(found)), more=True, via=via)
        return RangeAnswer(items=_items(tuple(found)), more=False, via=via)

    @follows_splits
    async def read_index(self, table: Table, index: Index, wanted: IndexRange) -> RangeAnswer:
        """Return items in the order of a secondary index."""
        return await read_index(self._ask, table, index, wanted)

    @follows_splits
    async def write(self, table: Table, key: ItemKey, request: WriteRequest) -> WriteAnswer:
        """Send one write to the leader. It is never resent once it may have been applied."""
        partition = catalogue.locate(table, key.partition_key)
        write = WriteItem(catalogue.group_of(table, partition), key, request)
        answer = await self._leaders.ask(table, partition, write)
        body = answer.body
        if isinstance(body, ConditionFalse):
            raise ConditionFailed(item_in(body.body))
        if isinstance(body, WriteInvalid):
            raise InvalidWrite(body.message)
        if not isinstance(body, Written):
            refuse(answer)
        result = WriteResult(old=item_in(body.old), new=item_in(body.new), updated=body.updated)
        return WriteAnswer(result=result, via=answer.via)

    async def transact_write(self, actions: Sequence[Action], token: str, fingerprint: bytes) -> TransactionAnswer:
        """Apply all actions or none. The region's first transaction creates the table of records."""
        global_tables.refuse_if_strong("transactions", (action.table for action in actions))
        self._hub.formats.require_newest()
        if await self.table(records.TABLE.name) is None:
            async with self._first_transaction:
                try:
                    if self.known(records.TABLE.name) is None:
                        await self.create_table(records.TABLE)
                except StoreError as error:
                    if error.kind is not ErrorKind.TABLE_EXISTS:
                        raise
        return await self._coordinator.write(actions, token, fingerprint)

    async def transact_read(self, items: Sequence[tuple[Table, ItemKey]]) -> list[ReadAnswer]:
        """Return the items as they all were at one moment."""
        global_tables.refuse_if_strong("transactions", (table for table, _ in items))
        return await self._coordinator.read(items)

    # --- asking ---------------------------------------------------------------------------------------------------------

    async def _ask(
        self, table: Table, partition: Partition, read_request: ReadItem | ReadRange | ReadPage | ReadIndex
    ) -> Answered:
        if read_request.strong:
            return await self._leaders.ask(table, partition, read_request)
        return await self._ask_any_replica(table, partition, read_request)

    async def _ask_any_replica(self, table: Table, partition: Partition, read_request: ItemRequest) -> Answered:
        """Try the replicas in turn. Each gets a short timeout, except the last, which gets all the remaining time."""
        loop = asyncio.get_running_loop()
        give_up_at = loop.time() + self._timeout_seconds
        nodes = for_eventual_read(partition, self._zone_of[self.name], self._zone_of, self._suspects, loop.time())
        error = StoreError(ErrorKind.UNREACHABLE)
        for index, node in enumerate(nodes):
            remaining = give_up_at - loop.time()
            patience = remaining if index == len(nodes) - 1 else min(remaining, EVENTUAL_SECONDS)
            try:
                answer = await self._leaders.ask_node(node, partition, read_request, patience)
            except PartitionSplit:
                raise
            except StoreError as failed:
                error = failed
                continue
            # Throttling is final. After any other refusal, the next replica may be able to serve the read.
            if isinstance(answer.body, Refused) and answer.body.kind != ErrorKind.THROTTLED:
                error = StoreError(answer.body.kind, answer.body.message, via=answer.via)
                continue
            return answer
        self._drop_stale_route(table, error)
        raise error

    def _drop_stale_route(self, table: Table, outcome: Body | StoreError) -> None:
        """Evict a cached table after UNAVAILABLE, which may mean that the node no longer hosts the partition."""
        if isinstance(outcome, Refused | StoreError) and outcome.kind == ErrorKind.UNAVAILABLE:
            self._tables.forget(table.name)


def _items(bodies: tuple[bytes, ...]) -> tuple[Item, ...]:
    return tuple(msgspec.msgpack.decode(body, type=dict) for body in bodies)
