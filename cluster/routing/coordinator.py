"""Coordinate transactions by two-phase commit (shell).

A write transaction *begins* by creating a record under the client's token. Each partition then *prepares* its writes as
*intents*, which lock their items; a *vote* identifies one prepared intent. The coordinator *decides* by storing the
votes in the record (no votes means abort), and *finishes* by having the intents applied or dropped.

A coordinator has no durable state. If it dies, the leaders that hold its intents run :meth:`Coordinator.recover`.
"""

import asyncio
import contextlib
from collections.abc import Awaitable, Callable, Sequence
from typing import NamedTuple

from cluster.config.topology import key_hash
from cluster.contract.messages import (
    BeginTransaction,
    Cancelled,
    DecideTransaction,
    FinishIntents,
    IntentsPrepared,
    ItemIs,
    ItemRequest,
    ItemsTogether,
    PrepareIntents,
    ReadItem,
    ReadTogether,
    Refused,
    TransactionIs,
    WriteInvalid,
    Written,
)
from cluster.contract.store import (
    Action,
    ErrorKind,
    InvalidWrite,
    ItemKey,
    Partition,
    ReadAnswer,
    StoreError,
    Table,
    TransactionAnswer,
    WriteResult,
)
from cluster.contract.transactions import (
    MAX_BYTES,
    NO_REASON,
    THROTTLED,
    TOO_LARGE,
    Attempt,
    TransactionCancelled,
    Vote,
)
from cluster.control import catalogue
from cluster.routing.leaders import Answered, item_in, refuse
from cluster.routing.redirects import PartitionSplit
from cluster.transactions import records

READ_TRIES = 3
"""How often a read that conflicts with a write is tried before the client gets the conflict."""


class _Share(NamedTuple):
    """One partition's share of a transaction. ``numbers`` are the indexes of its actions in the request."""

    table: Table
    partition: Partition
    group: str
    numbers: list[int]


type _Places = dict[int, tuple[Table, int]]
"""The table and key hash of each action, by its index in the request."""
type _MakeRequest = Callable[[_Share], ItemRequest]


class Coordinator:
    """Runs transactions for a router, or recovers them for a storage node.

    ``ask`` sends a request to a partition's leader. ``find`` looks a table up in a cache that may be stale;
    ``catalogue_table`` holds the current definitions.
    """

    def __init__(
        self,
        ask: Callable[[Table, Partition, ItemRequest], Awaitable[Answered]],
        find: Callable[[str], Awaitable[Table | None]],
        catalogue_table: Table,
    ) -> None:
        self._ask_leader, self._find, self._catalogue = ask, find, catalogue_table

    async def write(self, actions: Sequence[Action], token: str, fingerprint: bytes) -> TransactionAnswer:
        """Apply all actions or none; see :meth:`cluster.contract.store.Store.transact_write`."""
        answer = await self._ask_record_partition(
            token, lambda share: BeginTransaction(share.group, token, fingerprint)
        )
        begun = _expect(answer, TransactionIs)
        if begun.votes:
            # An earlier request with this token has already committed.
            return TransactionAnswer(tuple(vote.size for vote in begun.votes), None, answer.via)
        attempt, writes = begun.attempt, [(action.key, action.request) for action in actions]
        positions = [key_hash(action.key.partition_key) for action in actions]
        places = dict(enumerate(zip((action.table for action in actions), positions, strict=True)))
        shares, answers = await self._ask_all(
            places, lambda share: PrepareIntents(share.group, attempt, _part(writes, share))
        )
        votes, results = _prepared(shares, answers, positions)
        try:
            _all_agree(shares, answers, IntentsPrepared)
            _check_size(votes)
        except StoreError, TransactionCancelled, InvalidWrite:
            # Only this coordinator could commit, so the intents need not wait for the record.
            await asyncio.gather(self._abort(attempt), self.finish(attempt, votes, ()))
            raise
        try:
            committed = await self._decide(attempt, votes)
        except StoreError:
            # The decision may or may not be stored. Ask once more, in case the record's partition has a new leader.
            committed = await self._decide(attempt, votes)
        await self.finish(attempt, votes, committed)
        if not committed:
            raise StoreError(ErrorKind.TIMEOUT, "the transaction took too long and was aborted", via=answer.via)
        return TransactionAnswer(tuple(vote.size for vote in votes), results, answers[0].via)

    async def recover(self, attempt: Attempt, held: Sequence[Vote]) -> None:
        """Finish ``held`` intents as their record says; raises :class:`StoreError` while the attempt may still commit."""
        await self.finish(attempt, held, await self._decide(attempt, None))

    async def finish(self, attempt: Attempt, held: Sequence[Vote], committed: Sequence[Vote]) -> bool:
        """Apply the ``held`` intents that are ``committed``, and drop the others.

        Return True if none of them remains. An intent in a deleted table counts as gone.
        """
        try:
            found = [(await self._table(vote.table, vote.table_id), vote.position) for vote in held]
        except StoreError:
            return False
        places = [(table, position) for table, position in found if table is not None]
        positions = [position for _, position in places]
        stamps = tuple(dict.fromkeys(vote.stamp for vote in committed))
        _, answers = await self._ask_all(
            dict(enumerate(places)), lambda share: FinishIntents(share.group, attempt, _part(positions, share), stamps)
        )
        return all(isinstance(answer.body, Written) for answer in answers)

    async def read(self, items: Sequence[tuple[Table, ItemKey]]) -> list[ReadAnswer]:
        """Read the items as of one moment; see :meth:`cluster.contract.store.Store.transact_read`."""
        places = dict(enumerate((table, key_hash(key.partition_key)) for table, key in items))
        keys = [key for _, key in items]
        for _ in range(READ_TRIES - 1):
            try:
                return await self._read(places, keys)
            except TransactionCancelled as cancelled:
                if THROTTLED in cancelled.reasons:
                    raise
        return await self._read(places, keys)

    async def _read(self, places: _Places, keys: Sequence[ItemKey]) -> list[ReadAnswer]:
        """Read all items, then check that none has changed or is locked.

        If so, they all had these values at the moment between the two rounds.
        """
        shares, answers = await self._ask_all(places, lambda share: ReadTogether(share.group, _part(keys, share)))
        parts = list(zip(shares, _all_agree(shares, answers, ItemsTogether), strict=True))
        # A single partition reads all its items at one moment, and needs no second round.
        if len(shares) > 1:
            checks = (
                self._ask(share, ReadTogether(share.group, _part(keys, share), part.lsn)) for share, part in parts
            )
            try:
                _all_agree(shares, await asyncio.gather(*checks), ItemsTogether)
            except PartitionSplit:  # start again: the log position of the first round is void in the new partitions
                return await self._read(places, keys)
        found = {
            number: ReadAnswer(item=item_in(body), via=answer.via)
            for (share, part), answer in zip(parts, answers, strict=True)
            for number, body in zip(share.numbers, part.bodies, strict=True)
        }
        return [found[number] for number in range(len(keys))]

    async def _decide(self, attempt: Attempt, votes: tuple[Vote, ...] | None) -> tuple[Vote, ...]:
        """Ask the transaction's record for a decision. Return the committed votes, or none if the attempt is aborted.

        Pass the ``votes`` to commit, or an empty tuple to abort. Recovery passes None, which aborts an undecided
        attempt only if its coordinator has abandoned it.
        """
        answer = await self._ask_record_partition(
            attempt.token, lambda share: DecideTransaction(share.group, attempt, votes)
        )
        return _expect(answer, TransactionIs).votes

    async def _abort(self, attempt: Attempt) -> None:
        with contextlib.suppress(StoreError):  # then it is aborted later, as abandoned
            await self._decide(attempt, ())

    async def _ask_record_partition(self, token: str, request: _MakeRequest) -> Answered:
        """Ask the partition of a token's record."""
        table = await self._table(records.TABLE.name, records.TABLE.id)
        if table is None:
            raise StoreError(ErrorKind.UNAVAILABLE, "the table of transactions is not there yet")
        _, (answer,) = await self._ask_all({0: (table, records.place_of(token)[0])}, request)
        return answer

    async def _table(self, name: str, table_id: str) -> Table | None:
        """Return the table, or None only if the catalogue's leader confirms that it is gone."""
        table = await self._find(name)
        if table is None or table.id != table_id:
            request = ReadItem(catalogue.GROUP, catalogue.item_key(name), strong=True)
            answer = await self._ask_leader(self._catalogue, self._catalogue.partitions[0], request)
            item = item_in(_expect(answer, ItemIs).body)
            table = None if item is None else catalogue.table_in(item)
        return table if table is not None and table.id == table_id else None

    async def _ask_all(self, places: _Places, request: _MakeRequest) -> tuple[list[_Share], list[Answered]]:
        """Ask every partition for its share, at once. The share of one that was split is divided among its successors."""

        async def ask(share: _Share) -> tuple[list[_Share], list[Answered]]:
            try:
                return [share], [await self._ask(share, request(share))]
            except PartitionSplit as split:
                table = split.routes(share.table)
                return await self._ask_all({number: (table, places[number][1]) for number in share.numbers}, request)

        asked = await asyncio.gather(*map(ask, _shares(places)))
        all_shares = [share for shares, _ in asked for share in shares]
        all_answers = [answer for _, answers in asked for answer in answers]
        return all_shares, all_answers

    async def _ask(self, share: _Share, request: ItemRequest) -> Answered:
        """Ask one partition. A failure is returned as a refusal, so that the other partitions' answers are not lost."""
        try:
            return await self._ask_leader(share.table, share.partition, request)
        except PartitionSplit:
            raise
        except StoreError as error:
            return Answered(Refused(error.kind, str(error)), error.via)


def _shares(places: _Places) -> list[_Share]:
    shares: dict[str, _Share] = {}
    for number, (table, position) in places.items():
        partition = catalogue.partition_of(table, position)
        group = catalogue.group_of(table, partition)
        shares.setdefault(group, _Share(table, partition, group, [])).numbers.append(number)
    return list(shares.values())


def _part[T](values: Sequence[T], share: _Share) -> tuple[T, ...]:
    return tuple(values[number] for number in share.numbers)


def _expect[T](answer: Answered, kind: type[T]) -> T:
    if isinstance(answer.body, WriteInvalid):
        raise InvalidWrite(answer.body.message)
    if not isinstance(answer.body, kind):
        refuse(answer)
    return answer.body


def _all_agree[T](shares: Sequence[_Share], answers: Sequence[Answered], kind: type[T]) -> list[T]:
    """Return the responses if all are of ``kind``, and raise otherwise.

    A failure takes precedence over a cancellation, whose reasons would be incomplete.
    """
    agreed = [_expect(answer, kind) for answer in answers if not isinstance(answer.body, Cancelled)]
    if len(agreed) == len(answers):
        return agreed
    reasons = [NO_REASON for share in shares for _ in share.numbers]
    for share, answer in zip(shares, answers, strict=True):
        if isinstance(answer.body, Cancelled):
            for number, reason in zip(share.numbers, answer.body.reasons, strict=True):
                reasons[number] = reason
    raise TransactionCancelled(reasons)


def _prepared(
    shares: Sequence[_Share], answers: Sequence[Answered], positions: Sequence[int]
) -> tuple[tuple[Vote, ...], tuple[WriteResult, ...]]:
    """Return the votes and results of the actions that were prepared, in the request's order."""
    votes, results = {}, {}
    for share, (body, _) in zip(shares, answers, strict=True):
        if isinstance(body, IntentsPrepared):
            for number, size, (old, new) in zip(share.numbers, body.sizes, body.shown, strict=True):
                votes[number] = Vote(share.table.name, share.table.id, positions[number], body.stamp, size)
                results[number] = WriteResult(old=item_in(old), new=item_in(new))
    order = sorted(votes)
    return tuple(votes[number] for number in order), tuple(results[number] for number in order)


def _check_size(votes: Sequence[Vote]) -> None:
    if sum(vote.size for vote in votes) > MAX_BYTES:
        raise InvalidWrite(TOO_LARGE)
