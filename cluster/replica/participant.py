"""A partition leader's side of the two-phase commit of transactions (shell).

The coordinator (``cluster.routing.coordinator``) sends four requests for a write transaction:

1. *Begin* creates the transaction's *record*, the one row that says whether it has committed.
2. *Prepare* checks the conditions, and stores an *intent* for each item: a pending write that locks the item.
3. *Decide* writes the outcome to the record.
4. *Finish* deletes the intents, and applies their writes if the transaction has committed.

Records and intents are system rows, which are replicated like items. A row's *place* is the tuple (position on the hash
ring, partition key, sort key). As in DynamoDB, transactions cost double capacity units.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterable, Sequence
from contextlib import ExitStack, asynccontextmanager

from msgspec.msgpack import encode

from cluster.archive.backlog import SPENT_REASON
from cluster.config.topology import key_hash
from cluster.contract.messages import (
    BeginTransaction,
    Body,
    Cancelled,
    DecideTransaction,
    FinishIntents,
    IntentsPrepared,
    ItemsTogether,
    Position,
    PrepareIntents,
    ReadTogether,
    TransactionIs,
    TransactionRequest,
    WriteInvalid,
    Written,
)
from cluster.contract.store import ErrorKind, Evaluate, ItemKey, StoreError
from cluster.contract.transactions import CONDITION_CHECK, CONFLICT, NO_REASON, THROTTLED, TOO_LARGE, Attempt
from cluster.replica.buckets import read_units, write_units
from cluster.replica.changes import changes_for
from cluster.replica.host import Group, Host
from cluster.replica.key_locks import KeyLocks
from cluster.replica.node_capacity import PartitionBuckets
from cluster.replica.transaction_rows import TransactionRows
from cluster.replication.messages import Accepted, Decision, Rejected
from cluster.storage.records import Change, changes_of, encode_changes
from cluster.storage.system_rows import beside, item_beside
from cluster.transactions import intents, records
from cluster.transactions.intents import Evaluated, Intent
from cluster.transactions.records import Record


class NotLogged(Exception):
    """The replica does not lead, or its group rejected the entry."""

    def __init__(self, decision: Rejected | None = None) -> None:
        super().__init__()
        self.decision = decision or Rejected(0, "not_leader")  # nothing was proposed, so 0 is only a placeholder


class Participant:
    """One replica's handler for transactions. It shares its locks and token buckets with plain requests."""

    def __init__(
        self,
        group: Group,
        *,
        node: Host,
        evaluate: Evaluate,
        clock: Callable[[], float],
        locks: KeyLocks,
        reads: PartitionBuckets,
        writes: PartitionBuckets,
    ) -> None:
        self._group, self._node, self._evaluate, self._clock = group, node, evaluate, clock
        self._locks, self._reads, self._writes = locks, reads, writes
        self.rows = TransactionRows(group.name, node, clock)

    async def answer(self, body: TransactionRequest, until: float) -> Body:
        """Return the response, or raise :class:`NotLogged` or :class:`StoreError`.

        A read waits for locked items at most to ``until``, on the event loop's clock.
        """
        if isinstance(body, ReadTogether):
            return await self._read(body, until)
        if isinstance(body, FinishIntents):
            return await self._finish(body)
        if isinstance(body, DecideTransaction):
            return await self._decide(body)
        # Only Begin and Prepare remain. They are refused when the log is short of space, but Decide and Finish are not,
        # so that running transactions can still release their locks.
        self.must_lead(())
        if self._node.sheds_writes():
            raise StoreError(ErrorKind.UNAVAILABLE, SPENT_REASON)
        if isinstance(body, BeginTransaction):
            return await self._begin(body)
        keys = [key for key, _ in body.actions]
        async with self.holding([beside(intents.KIND, key) for key in keys], keys):
            return await self._prepare(body)

    # --- records --------------------------------------------------------------------------------------------------------

    async def _begin(self, body: BeginTransaction) -> Body:
        place = records.place_of(body.token)
        async with self.holding([place]):
            old = self.rows.read(place, Record)
            new = records.begin(old, Attempt(body.token, self._stamp()), body.fingerprint, self.rows.age(place))
            if new is not old:
                await self.log([Change(*place, encode(new), self._node.wall_clock())])
            return TransactionIs(new.attempt, new.votes)

    async def _decide(self, body: DecideTransaction) -> Body:
        place = records.place_of(body.attempt.token)
        async with self.holding([place]):
            old = self.rows.read(place, Record)
            new = records.decide(old, body.attempt, body.votes, self.rows.age(place))
            if new is not old:
                await self.log([Change(*place, encode(new), self._node.wall_clock())])
            return TransactionIs(body.attempt, records.outcome(new, body.attempt))

    async def expire(self, place: Position, record: Record) -> None:
        """Delete a record whose intents are all finished, unless it has changed meanwhile."""
        async with self.holding([place]):
            if self.rows.read(place, Record) == record:
                await self.log([Change(*place, None, self._node.wall_clock())])

    # --- intents --------------------------------------------------------------------------------------------------------

    async def _prepare(self, body: PrepareIntents) -> Body:
        """Evaluate the actions, and store an intent for each, or for none if any of them fails."""
        if not self._writes.admits(self._clock()):
            return Cancelled((THROTTLED,) * len(body.actions))
        stamp = self._stamp()
        at = self._node.wall_clock()
        stored_bytes = 0
        results, changes, shown = [], [], []
        for key, request in body.actions:
            place = beside(intents.KIND, key)
            held = self.rows.read(place, Intent)
            if held is not None and held.attempt.token == body.attempt.token:
                raise StoreError(ErrorKind.IN_PROGRESS)  # this same transaction has already locked the item
            if held is not None and self.rows.conflicts(key):
                results.append(Evaluated(CONFLICT))
                continue
            position, _, _ = place
            stored = self._node.items.get(self._group.name, position, key)
            result = intents.evaluate_action(self._evaluate, request, self._group.table, stored)
            stored_bytes += max(len(stored or b""), len(result.image or b""))
            if stored_bytes > intents.MAX_STORED_BYTES:
                return WriteInvalid(TOO_LARGE)
            intent = Intent(body.attempt, stamp, request.operation != CONDITION_CHECK, result.image)
            results.append(result)
            changes.append(Change(*place, encode(intent), at))
            if request.shows:  # the caller wants the item before and after
                after = result.image if intent.writes else stored
                shown.append((stored, after))
            else:
                shown.append((None, None))
        self._writes.take(2 * sum(write_units(result.size) for result in results))
        if any(result.reason != NO_REASON for result in results):
            return Cancelled(tuple(result.reason for result in results))
        await self.log(changes)
        return IntentsPrepared(stamp, tuple(result.size for result in results), tuple(shown))

    async def _finish(self, body: FinishIntents) -> Body:
        """Delete an attempt's intents at the given ring positions, and apply the writes of those that committed."""
        self.must_lead(body.positions)
        places = []
        for place in self.rows.places():
            position, _, _ = place
            if position in body.positions and self._intent_to_finish(place, body):
                places.append(place)
        async with self.holding(places, map(item_beside, places)):
            changes, at = [], self._node.wall_clock()
            for place in places:
                # Read it again: another request may have finished it while we waited for the locks.
                if (intent := self._intent_to_finish(place, body)) is not None:
                    changes.append(Change(*place, None, at))
                    if intents.applies(intent, body.committed):
                        position, _, _ = place
                        changes += changes_for(self._node, self._group, position, item_beside(place), intent.image)
            if changes:
                await self.log(changes)
        return Written(None, None, ())

    def _intent_to_finish(self, place: Position, body: FinishIntents) -> Intent | None:
        """Return the intent at ``place``, if it belongs to the attempt that is being finished."""
        intent = self.rows.read(place, Intent)
        return intent if intent is not None and intent.attempt == body.attempt else None

    # --- reads ----------------------------------------------------------------------------------------------------------

    async def _read(self, body: ReadTogether, until: float) -> Body:
        """Serve one round of a read transaction.

        The first round returns the items and the log position. A second round passes that position as
        ``unchanged_since``, and only checks that the items have not changed. If that holds in every partition, the
        items all had those values at one moment between the two rounds.
        """
        positions = [key_hash(key.partition_key) for key in body.keys]
        self.must_lead(positions)
        if body.unchanged_since is None:
            await self.rows.wait_for([beside(intents.KIND, key) for key in body.keys], until)
            self.must_lead(positions)
        changed = self._changed_keys(body)
        reasons = tuple(CONFLICT if key in changed or self.rows.conflicts(key) else NO_REASON for key in body.keys)
        if CONFLICT in reasons:
            return Cancelled(reasons)
        if body.unchanged_since is not None:
            return ItemsTogether((), body.unchanged_since)
        if not self._reads.admits(self._clock()):
            return Cancelled((THROTTLED,) * len(body.keys))
        found = [self._node.items.get(self._group.name, *item) for item in zip(positions, body.keys, strict=True)]
        sizes = [len(item or b"") for item in found]
        if sum(sizes) > intents.MAX_STORED_BYTES:
            return WriteInvalid(TOO_LARGE)
        self._reads.take(2 * sum(read_units(size, strong=True) for size in sizes))
        return ItemsTogether(tuple(found), self._group.replica.applied_lsn)

    def _changed_keys(self, body: ReadTogether) -> set[ItemKey]:
        """Return the keys that may have been written since the first round.

        This reads the log, because comparing values would miss an item that was created and deleted again.
        """
        replica, since = self._group.replica, body.unchanged_since
        if since is None or since == replica.applied_lsn:
            return set()
        if since + 1 < replica.first_lsn:
            return set(body.keys)  # the entries are truncated, so assume that every item has changed
        entries = replica.entries(since + 1, replica.applied_lsn)
        return {
            ItemKey(change.partition_key, change.sort_key) for entry in entries for change in changes_of(entry.payload)
        }

    # --- the log --------------------------------------------------------------------------------------------------------

    def _stamp(self) -> str:
        """Return an identifier that tells this Begin or Prepare from a repeated one. It is compared, never parsed.

        It differs between any two writes of one row, because each holds the row's lock until it is applied.
        """
        return f"{self._group.name}@{self._group.replica.applied_lsn}"

    def must_lead(self, positions: Iterable[int]) -> None:
        """Raise unless this replica is the leader, and its partition holds all these ring positions, if any."""
        group = self._group
        if not group.leads():
            raise NotLogged
        if not all(map(group.partition.holds, positions)):
            raise StoreError(ErrorKind.UNAVAILABLE, "another partition holds the item")

    @asynccontextmanager
    async def holding(self, places: Sequence[Position], items: Iterable[ItemKey] = ()) -> AsyncIterator[None]:
        """Lock the system rows and items for the block, and check that this replica still leads.

        Locks are always taken in key order, so there is no deadlock.
        """
        keys = [*(ItemKey(b"", sort_key) for _, _, sort_key in places), *items]
        with ExitStack() as stack:
            for key in sorted(keys, key=lambda key: (key.partition_key, key.sort_key)):
                await self._locks.hold(key)
                stack.callback(self._locks.release, key)
            self.must_lead(position for position, _, _ in places)
            yield

    async def log(self, changes: Sequence[Change]) -> None:
        """Commit the changes as one entry, or raise."""
        if self._node.log.full:
            raise StoreError(ErrorKind.DISK_FULL, "no space left on the leader's disk")
        future: asyncio.Future[Decision] = asyncio.get_running_loop().create_future()

        def decided(decision: Decision) -> None:
            if isinstance(decision, Accepted):
                self.rows.applied(changes)  # here, because other requests may run before the ``await`` returns
            if not future.done():  # the request may have been cancelled
                future.set_result(decision)

        self._group.propose_then(encode_changes(changes), decided)
        if isinstance(decision := await future, Rejected):
            raise NotLogged(decision)
