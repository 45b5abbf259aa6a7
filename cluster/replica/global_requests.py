"""Handle the requests that are specific to a global table, on the leader of one of its partitions (shell).

A global table is replicated across regions. There are two kinds of request:

* *Steps* of the protocol between regions (``cluster.contract.regions``), such as merging another region's write. The
  leader applies them to its own copy of the item.
* Customers' writes and strong reads, if the table has multi-Region strong consistency. The leader runs a
  :class:`Proposer`, which gets a majority of the regions to agree.
"""

import asyncio
from collections.abc import Callable
from functools import partial

from msgspec.msgpack import decode, encode

from cluster.archive.backlog import SPENT_REASON
from cluster.config.topology import key_hash
from cluster.contract.messages import (
    Body,
    ConditionFalse,
    GlobalResults,
    GlobalSteps,
    ItemIs,
    ItemRequest,
    Overwrite,
    ReadIndex,
    ReadItem,
    ReadPage,
    ReadRange,
    WriteInvalid,
    WriteItem,
    Written,
)
from cluster.contract.regions import Compare, Merge, Peek, Result
from cluster.contract.store import ConditionFailed, ErrorKind, Evaluate, InvalidWrite, Replication, StoreError
from cluster.global_tables import rows, state
from cluster.global_tables.proposer import Proposer
from cluster.replica.buckets import read_units, write_units
from cluster.replica.host import Group, Host
from cluster.replica.key_locks import KeyLocks
from cluster.replica.node_capacity import PartitionBuckets
from cluster.replica.participant import Participant


class GlobalRequests:
    """One replica's handler for these requests. It uses ``participant`` to lock keys and to write to the log."""

    def __init__(
        self,
        group: Group,
        replication: Replication,
        *,
        node: Host,
        participant: Participant,
        evaluate: Evaluate,
        clock: Callable[[], float],
        reads: PartitionBuckets,
        writes: PartitionBuckets,
    ) -> None:
        self._group, self._replication, self._node, self._participant = group, replication, node, participant
        self._evaluate, self._clock, self._reads, self._writes = evaluate, clock, reads, writes
        self._get = partial(node.items.get, group.name)
        self._write_locks = KeyLocks()
        """A region's own writes of an item queue here, so they do not conflict with each other."""

    def takes(self, body: ItemRequest) -> bool:
        """Return True if the request must be handled here, and False if it is served as in any other table."""
        eventual = isinstance(body, ReadItem | ReadRange | ReadPage | ReadIndex) and not body.strong
        return isinstance(body, GlobalSteps) or (self._replication.strong and not eventual)

    async def answer(self, body: ItemRequest, until: float) -> Body:
        """Return the response, or raise ``NotLogged`` or :class:`StoreError`. ``until`` is in event loop time."""
        if isinstance(body, GlobalSteps):
            return await self._apply_steps(body)
        if not isinstance(body, ReadItem | WriteItem | Overwrite):
            raise StoreError(
                ErrorKind.UNSUPPORTED,
                "ConsistentRead is not supported for Query and Scan on a table with multi-Region strong consistency: "
                "use GetItem or BatchGetItem, or leave it out",
            )
        self._participant.must_lead([key_hash(body.key.partition_key)])
        try:
            async with asyncio.timeout_at(until):
                return await self._propose(body)
        except TimeoutError:
            raise StoreError(ErrorKind.TIMEOUT, "the regions did not agree in time") from None

    async def _apply_steps(self, body: GlobalSteps) -> GlobalResults:
        """Apply the steps to the local items, and commit all their changes as one log entry."""
        participant, replication = self._participant, self._replication
        written_keys = {step.key for step in body.steps if not isinstance(step, Peek | Compare)}
        async with participant.holding((), written_keys):  # only the items: their locks cover their state too
            participant.must_lead([key_hash(step.key.partition_key) for step in body.steps])
            at = self._node.wall_clock()
            results: list[Result | None] = []
            changes = []
            for step in body.steps:
                if isinstance(step, Merge) and participant.rows.locks(step.key):
                    results.append(None)  # a transaction has locked the item; the sender retries later
                    continue
                old = rows.load(self._get, step.key, replication)
                new, result = state.apply(old, step, replication, at)
                changes += rows.changes(step.key, old, new, replication, at)
                results.append(result)
            if changes and self._node.sheds_writes():
                raise StoreError(ErrorKind.UNAVAILABLE, SPENT_REASON)
            if changes:
                await participant.log(changes)
        return GlobalResults(tuple(results))

    async def _propose(self, body: ReadItem | WriteItem | Overwrite) -> Body:
        """Read or write one item by consensus among the regions."""
        if self._node.regions is None:
            raise StoreError(ErrorKind.UNAVAILABLE, "the table is global, but cluster.regions is empty")
        buckets = self._reads if isinstance(body, ReadItem) else self._writes
        if not buckets.admits(self._clock()):
            raise StoreError(ErrorKind.THROTTLED, "the partition's units are used up")
        proposer = Proposer(
            self._node.regions, self._group.table.name, body.key, self._replication, self._node.wall_clock
        )
        if isinstance(body, ReadItem):
            found = await proposer.read()
            self._reads.take(read_units(len(found or b""), strong=True))
            return ItemIs(found)

        # The proposer may call this more than once. It agrees on the new item, and returns the pair that goes with it.
        def write(old: bytes | None) -> tuple[bytes | None, tuple[Body, int]]:
            new, answer = self._evaluate_write(body, old)
            charged_bytes = max(len(old or b""), len(new or b""))
            return new, (answer, charged_bytes)

        async with self._write_locks.held(body.key):
            self._participant.must_lead(())  # leadership may have been lost during the wait for the lock
            stored = rows.load(self._get, body.key, self._replication).copy
            # The proposer's ballot must exceed the stored version, so it starts above that.
            answer, size = await proposer.change(write, stored.version)
        self._writes.take(write_units(size))
        return answer

    def _evaluate_write(self, body: WriteItem | Overwrite, old: bytes | None) -> tuple[bytes | None, Body]:
        """Return the item as the write would leave it, and the response for the customer."""
        if isinstance(body, Overwrite):
            return body.body, Written(None, None, ())
        try:
            result = self._evaluate(body.request, self._group.table, None if old is None else decode(old))
        except ConditionFailed:
            return old, ConditionFalse(old)
        except InvalidWrite as invalid:
            return old, WriteInvalid(str(invalid))
        new = None if result.new is None else encode(result.new)
        # ``shows`` asks for the old and the new item in the response.
        answer = Written(old, new, result.updated) if body.request.shows else Written(None, None, ())
        return new, answer
