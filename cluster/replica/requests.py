"""Serve the reads and writes that request routers send to one replica (shell).

Any replica with current items serves eventual reads. Only the leader, under its lease, serves strong reads and writes.
A write locks its key, is evaluated against the stored item, and is acknowledged once the group has committed it.
:meth:`Requests.answer` handles every request; ``answer_at_once`` and ``begin`` are fast paths for the simplest ones.

An *intent* is a transaction's pending write, which locks its item (see ``participant``). ``cutover.clear`` is True when
no split is in the way (see ``cutover``). The *scrub* repairs damaged rows. Deadlines are on the event loop's clock.
"""

import asyncio
from collections.abc import Callable

import msgspec

from cluster.archive.backlog import SPENT_REASON
from cluster.config.topology import key_hash
from cluster.contract.counters import Count
from cluster.contract.messages import (
    Body,
    ConditionFalse,
    GlobalSteps,
    ItemIs,
    ItemRequest,
    ItemsAre,
    NotLeader,
    Overwrite,
    ReadIndex,
    ReadItem,
    ReadPage,
    ReadRange,
    Refused,
    TransactionRequest,
    WriteInvalid,
    WriteItem,
    Written,
)
from cluster.contract.store import (
    ConditionFailed,
    ErrorKind,
    Evaluate,
    InvalidWrite,
    Item,
    StoreError,
)
from cluster.control.split_point import Heat
from cluster.replica.buckets import read_units, write_units
from cluster.replica.changes import changes_for
from cluster.replica.cutover import Cutover
from cluster.replica.global_requests import GlobalRequests
from cluster.replica.host import Group, Host
from cluster.replica.index_requests import read_index
from cluster.replica.key_locks import KeyLocks
from cluster.replica.participant import NotLogged, Participant
from cluster.replica.request_classes import UNCOUNTED, WRITING, operation_of, outcome_of, positions_of
from cluster.replication.messages import Accepted, Decision, Rejected
from cluster.replication.roles import ITEMS
from cluster.storage.records import encode_changes
from cluster.storage.table import CorruptItem, Page, TableDamaged

Writes = WriteItem | Overwrite
ANSWER_SECONDS = 0.1
"""Waits with a timeout end this long before the request's deadline, so that the response still reaches the router.

A plain write has no timeout while it waits for its key's lock or for the commit.
"""
REPAIR_BATCH_ROWS = 100
"""When a read of many items finds a damaged row, this many rows after it are checked and repaired too."""


class Requests:
    """One replica's request handler, with its key locks, token buckets and counters."""

    def __init__(self, group: Group, *, evaluate: Evaluate, node: Host, clock: Callable[[], float]) -> None:
        self._group, self._evaluate, self._node, self._clock = group, evaluate, node, clock
        self.locks = KeyLocks()
        """Held by whoever writes a key, or repairs it."""
        self._counts: dict[tuple[str, str], Count] = {}
        self._reads = node.capacity.buckets(lambda: group.table, writes=False)
        self._writes = node.capacity.buckets(lambda: group.table, writes=True)
        self.participant = Participant(
            group, node=node, evaluate=evaluate, clock=clock, locks=self.locks, reads=self._reads, writes=self._writes
        )
        self._intents = self.participant.rows
        replication = group.table.replication
        self._global: GlobalRequests | None = None
        if replication is not None:
            self._global = GlobalRequests(
                group,
                replication,
                node=node,
                participant=self.participant,
                evaluate=evaluate,
                clock=clock,
                reads=self._reads,
                writes=self._writes,
            )
        self.cutover = Cutover(group, node)
        self.read_heat, self.write_heat = Heat(), Heat()
        """Track throttling and the keys in use, to decide whether and where to split the partition."""

    def forget(self, *, split: bool = False) -> None:
        """Drop the cached stage of the split, and the index of the transactions' rows.

        Call it when the replica's role changes, or with ``split`` when a split moves the rows.
        """
        self.cutover.clear = False
        self._intents.forget(split=split)

    async def answer(self, body: ItemRequest, deadline: float) -> Body:
        """Handle a router's request, and count it in the metrics. The router stops waiting at ``deadline``."""
        answer = None if self.cutover.clear else await self._redirect(body, deadline)
        if answer is None:
            answer = await self._answer(body, deadline)
            # A split may have ended this partition's service meanwhile, so that what the request read is stale. A
            # request that may have written is not redirected, because the write could then happen twice.
            if not self.cutover.clear and _wrote_nothing(body, answer):
                answer = await self._redirect(body, deadline) or answer
        self._record(body, answer)
        return answer

    async def _redirect(self, body: ItemRequest, deadline: float) -> Body | None:
        # Only plain reads have a ``strong`` field. All other requests need the leader, as a strong read does.
        return await self.cutover.redirect(deadline - ANSWER_SECONDS, strong=getattr(body, "strong", True))

    async def _answer(self, body: ItemRequest, deadline: float) -> Body:
        """Dispatch a request by its type, and turn exceptions into responses."""
        try:
            try:
                if self._global is not None and self._global.takes(body):
                    answer = await self._global.answer(body, deadline - ANSWER_SECONDS)
                elif isinstance(body, GlobalSteps):
                    answer = Refused(ErrorKind.UNSUPPORTED, "the table is not global")
                elif isinstance(body, Writes):
                    answer = await self._write(body, deadline)
                elif isinstance(body, TransactionRequest):
                    answer = await self.participant.answer(body, deadline - ANSWER_SECONDS)
                else:
                    # An intent's transaction may already have committed, so a strong read waits for the outcome.
                    if body.strong and not self._intents.empty and self._group.leads():
                        await self._intents.wait_for(self._intents.met_by(body), deadline - ANSWER_SECONDS)
                    answer = self._read(body)
            except CorruptItem as error:
                answer = await self._handle_corrupt_item(error, body, deadline)
        except TableDamaged as error:
            self._node.metrics.corrupt.inc()
            self._node.condemn(str(error))
            answer = Refused(ErrorKind.CORRUPT, str(error))
        except NotLogged as error:
            answer = self._rejected(error.decision)
        except StoreError as error:
            answer = Refused(error.kind, str(error))
        return answer

    def answer_at_once(self, body: ReadItem) -> Body | None:
        """Serve a read of one item without waiting, or return None if it needs :meth:`answer`."""
        if self._global is not None and self._global.takes(body):
            return None
        if not self.cutover.clear:
            return None
        try:
            if not self._intents.empty and body.strong and self._group.leads() and self._intents.locks(body.key):
                return None
            answer = self._read(body)
        except CorruptItem, TableDamaged:
            return None
        # This is a shortcut for ``_record``. Keys are sampled only while the partition is *hot*, that is, throttling.
        if type(answer) is ItemIs and not self.read_heat.hot:
            self._count("strong_read" if body.strong else "eventual_read", "success")
        else:
            self._record(body, answer)
        return answer

    def _record(self, body: ItemRequest, answer: Body) -> None:
        """Update the metrics, and the load statistics for splits."""
        if isinstance(answer, NotLeader):
            self._node.metrics.redirects.inc()
        elif not isinstance(body, UNCOUNTED):
            operation = operation_of(body)
            outcome = outcome_of(answer)
            self._count(operation, outcome)
            heat = self.write_heat if isinstance(body, WRITING) else self.read_heat
            if outcome == "throttled" and positions_of(body):
                heat.throttled(self._clock())
            if heat.hot:
                heat.saw(positions_of(body))

    def _count(self, operation: str, outcome: str) -> None:
        count = self._counts.get((operation, outcome))
        if count is None:
            labels = (self._group.table.name, self._group.partition.id, operation, outcome)
            count = self._counts[operation, outcome] = self._node.metrics.requests.of(*labels)
        count.value += 1

    def refuse(self, body: ItemRequest) -> Refused:
        """Return the response for an injected storage failure, and count it like a real one."""
        refused = Refused(ErrorKind.INTERNAL, "storage failure")
        self._record(body, refused)
        return refused

    def _not_leader(self, reason: str = "not_leader") -> NotLeader:
        """Return a redirect to the likely leader. It never names this node, which has just declined the request."""
        leader = self._group.replica.leader_hint
        return NotLeader(None if leader == self._node.name else leader, reason)

    def _read(self, body: ReadItem | ReadRange | ReadPage | ReadIndex) -> Body:
        # This check prevents stale reads (see ``cluster.replication.lease``). Nothing is awaited between it and the
        # read.
        if body.strong and not self._group.leads():
            return self._not_leader()
        if self._group.kept is not ITEMS:
            return Refused(ErrorKind.UNAVAILABLE, "the replica holds no items")
        if not body.strong and not self._group.is_warm():
            return Refused(ErrorKind.UNAVAILABLE, "the replica is catching up")
        if not self._reads.admits(self._clock()):
            return Refused(ErrorKind.THROTTLED, "the partition's read units are used up")
        answer, size = self._read_table(body)
        self._reads.take(read_units(size, strong=body.strong))
        return answer

    async def _handle_corrupt_item(self, error: CorruptItem, body: ItemRequest, deadline: float) -> Body:
        """Handle a request that found a damaged item, which is never served.

        For a plain read, the leader repairs the item and reads again. Otherwise the damage is reported and the request
        refused.
        """
        group, items = self._group, self._node.items
        while True:
            self._node.metrics.corrupt.inc()
            refused = Refused(ErrorKind.CORRUPT, str(error))
            if isinstance(body, Writes | TransactionRequest | GlobalSteps) or not group.leads():
                self._node.scrub.met(group.name, error)
                return refused
            row_limit = 1 if isinstance(body, ReadItem) else REPAIR_BATCH_ROWS
            # A place is a row's position on the hash ring, with its key.
            places = items.damaged_from(group.name, error.place, row_limit)
            until = deadline - ANSWER_SECONDS
            if (
                not await self._node.scrub.repaired(group.name, places, until)
                or asyncio.get_running_loop().time() > until
            ):
                return refused
            try:
                return self._read(body)
            except CorruptItem as another:
                error = another

    def _read_table(self, body: ReadItem | ReadRange | ReadPage | ReadIndex) -> tuple[Body, int]:
        """Read from the item table, and return the response and the number of bytes to charge for."""
        items = self._node.items
        if isinstance(body, ReadItem):
            position = key_hash(body.key.partition_key) if body.position is None else body.position
            found = items.get(self._group.name, position, body.key)
            return ItemIs(found), len(found or b"")
        if isinstance(body, ReadIndex):
            return read_index(items, body)
        if isinstance(body, ReadRange):
            page = items.range(
                self._group.name,
                key_hash(body.partition_key),
                body.partition_key,
                body.bounds,
                forward=body.forward,
                limit=body.limit,
                after=body.after,
            )
        else:
            position = key_hash(body.after.partition_key) if body.after else 0
            page = items.page(
                self._group.name, hash_=position, after=body.after, limit=body.limit, segment=body.segment
            )
        return _items(page)

    def begin(self, body: Overwrite, reply: Callable[[Body], None]) -> bool:
        """Start an unconditional write without creating a task, and call ``reply`` when it is decided.

        Return False, with nothing written, if the write needs :meth:`answer`.
        """
        group, node = self._group, self._node
        may_write = (
            group.leads() and not node.log.full and not node.sheds_writes() and self._writes.admits(self._clock())
        )
        if not may_write or self._global is not None or not self.cutover.clear:
            return False
        # Overwrites of one key may share its lock, because none of them depends on the stored item.
        if not self.locks.share_now(body.key):
            return False
        try:
            payload = self._prepare_overwrite(body)
        except CorruptItem, TableDamaged, StoreError:
            self.locks.release(body.key)
            return False

        def decided(decision: Decision) -> None:
            self.locks.release(body.key)
            if type(decision) is Accepted:
                self._count("write", "success")
                if self.write_heat.hot:
                    self.write_heat.saw([body.position])
                reply(_WRITTEN)
                return
            assert isinstance(decision, Rejected)
            answer = self._rejected(decision)
            self._record(body, answer)
            reply(answer)

        group.propose_then(payload, decided)
        return True

    def _prepare_overwrite(self, body: Overwrite) -> bytes:
        """Charge for an unconditional write, and return the payload of its log entry."""
        if not self._intents.empty:
            self._intents.must_be_free(body.key)
        position = body.position
        stored = self._node.items.get(self._group.name, position, body.key)
        self._writes.take(write_units(max(len(stored or b""), len(body.body or b""))))
        changes = changes_for(self._node, self._group, position, body.key, body.body)
        return encode_changes(changes)

    async def _write(self, body: WriteItem | Overwrite, deadline: float) -> Body:
        # The lock is kept until the proposal is decided, also when nobody waits for the answer any more: otherwise the
        # next write of this key would be evaluated against an item that is about to change.
        await self.locks.hold(body.key)
        try:
            if asyncio.get_running_loop().time() > deadline:
                return Refused(ErrorKind.TIMEOUT, "the write waited too long for its turn and was not made")
            if not self._group.leads():
                return self._not_leader()
            if self._node.log.full:
                return Refused(ErrorKind.DISK_FULL, "no space left on the leader's disk")
            if self._node.sheds_writes():
                return Refused(ErrorKind.UNAVAILABLE, SPENT_REASON)
            if not self._writes.admits(self._clock()):
                return Refused(ErrorKind.THROTTLED, "the partition's write units are used up")
            try:
                return await self._replicate(body)
            except CorruptItem as error:
                if not await self._node.scrub.repaired_held(self._group.name, error.place):
                    raise
            if asyncio.get_running_loop().time() > deadline or not self._group.leads():
                return Refused(ErrorKind.TIMEOUT, "the item had to be repaired first, and the write was not made")
            return await self._replicate(body)
        finally:
            self.locks.release(body.key)

    async def _replicate(self, body: WriteItem | Overwrite) -> Body:
        """Evaluate a write, and commit the result through the log. The caller holds the key's lock."""
        if isinstance(body, Overwrite):
            decision = await self._group.propose(self._prepare_overwrite(body))
            return _WRITTEN if isinstance(decision, Accepted) else self._rejected(decision)
        if not self._intents.empty:
            self._intents.must_be_free(body.key)
        position = key_hash(body.key.partition_key)
        stored = self._node.items.get(self._group.name, position, body.key)
        # A ``blind`` write does not depend on the stored item. ``shows`` asks for the old and new item in the response.
        request = body.request
        try:
            result = self._evaluate(request, self._group.table, None if request.blind else _decode(stored))
        except ConditionFailed as failed:
            self._writes.take(write_units(len(stored or b"")))  # as in DynamoDB, a failed condition is charged too
            return ConditionFalse(None if failed.item is None else _encode(failed.item))
        except InvalidWrite as invalid:
            return WriteInvalid(str(invalid))
        image = None if result.new is None else _encode(result.new)
        self._writes.take(write_units(max(len(stored or b""), len(image or b""))))
        changes = changes_for(self._node, self._group, position, body.key, image)
        decision = await self._group.propose(encode_changes(changes))
        if isinstance(decision, Rejected):
            return self._rejected(decision)
        return Written(stored, image, result.updated) if request.shows else _WRITTEN

    def _rejected(self, decision: Rejected) -> Body:
        if decision.reason == "outcome_unknown":
            return Refused(ErrorKind.TIMEOUT, "leadership was lost meanwhile; whether the write was made is unknown")
        if decision.reason == "overloaded":
            return Refused(ErrorKind.UNAVAILABLE, "too many writes at once")
        return self._not_leader(decision.reason)


_WRITTEN = Written(None, None, ())
_encode = msgspec.msgpack.Encoder().encode


def _wrote_nothing(body: ItemRequest, answer: Body) -> bool:
    return not isinstance(body, WRITING) or isinstance(answer, NotLeader | ConditionFalse)


def _decode(body: bytes | None) -> Item | None:
    return None if body is None else msgspec.msgpack.decode(body, type=dict)


def _items(page: Page) -> tuple[ItemsAre, int]:
    return ItemsAre(page.bodies, page.more), sum(map(len, page.bodies))
