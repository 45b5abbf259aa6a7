"""A leader's index in memory of its transaction rows: which exist, how old they are, and who waits for them (shell).

An *intent* is a transaction's pending write, which locks its item. It is *overdue* after ``intents.OVERDUE_SECONDS``. A
*record* says whether a transaction has committed. Both are system rows in the item table. A row's *place* is the tuple
(position on the hash ring, partition key, sort key); a system row has an empty partition key, and its sort key starts
with its kind.
"""

import asyncio
from collections.abc import Callable, Iterable, Sequence
from itertools import takewhile
from typing import Final

import msgspec

from cluster.contract.messages import Position, ReadIndex, ReadItem, ReadPage, ReadRange
from cluster.contract.store import ErrorKind, ItemKey, StoreError
from cluster.replica.host import Host
from cluster.storage.records import Change
from cluster.storage.system_rows import beside, item_beside
from cluster.transactions import intents, records

_SORT_KEY: Final = 2
"""The index of the sort key in a place."""
_UNRESOLVED = "the outcome of a transaction on the item is not known yet"


class TransactionRows:
    """The index, valid only while the replica leads. Ages are on its monotonic clock, and are reset by an election."""

    def __init__(self, group: str, node: Host, clock: Callable[[], float]) -> None:
        self._group, self._node, self._clock = group, node, clock
        self.empty = False
        """True if it is known that there are no such rows, so that plain requests can skip all other checks."""
        self._since: dict[Position, float] | None = None
        """The time from which each row's age counts. None until it is loaded from the item table."""
        self._gone: dict[Position, asyncio.Event] = {}
        """For each row that a read waits for, the event that is set when the row is deleted."""
        self._role_changes = 0
        """How often the index was dropped, also for a split. It tells a waiting read why it was woken."""
        self._inherited_age = intents.OVERDUE_SECONDS
        """The age given to the intents that already exist when the index is loaded."""

    def forget(self, *, split: bool = False) -> None:
        """Drop the index and wake all waiting reads, because the role has changed or a ``split`` moves the rows."""
        self._inherited_age = 0.0 if split else intents.OVERDUE_SECONDS
        self.empty, self._since = False, None
        self._role_changes += 1
        while self._gone:
            _, event = self._gone.popitem()
            event.set()

    def places(self) -> dict[Position, float]:
        """Return each row's place and the time from which its age counts, oldest first."""
        if self._since is None:
            listed, now = self._node.items.system_places, self._clock()
            # An earlier leader's intent is overdue at once, so that its outcome is looked up without further delay.
            # One that a split has moved starts at age 0.
            inherited = dict.fromkeys(listed(self._group, intents.KIND), now - self._inherited_age)
            self._since = inherited | dict.fromkeys(listed(self._group, records.KIND), now)
            self.empty = not self._since
        return self._since

    def applied(self, changes: Iterable[Change]) -> None:
        """Update the index with changes that the leader has just applied."""
        if self._since is None:
            return
        for change in changes:
            if change.partition_key or not change.sort_key.startswith((intents.KIND, records.KIND)):
                continue
            place = (change.hash, b"", change.sort_key)
            self._since.pop(place, None)  # a rewritten row moves to the end, so that the oldest stay first
            if change.body is not None:
                self._since[place] = self._clock()
            elif place in self._gone:
                self._gone.pop(place).set()
        self.empty = not self._since

    def postpone(self, place: Position) -> None:
        """Count the row's age from now, so that a cleanup that has failed is tried again only later."""
        if self._since is not None and self._since.pop(place, None) is not None:
            self._since[place] = self._clock()

    def read[T](self, place: Position, kind: type[T]) -> T | None:
        """Return the row decoded as ``kind``, or None if there is none. Raise :class:`CorruptItem` if it is damaged."""
        if place not in self.places():
            return None
        position, _, sort_key = place
        body = self._node.items.get(self._group, position, ItemKey(b"", sort_key))
        return None if body is None else msgspec.msgpack.decode(body, type=kind)

    def age(self, place: Position) -> float:
        """Return the row's age in seconds, or 0 if there is no such row."""
        since = self.places().get(place)
        return 0.0 if since is None else self._clock() - since

    def older_than(self, seconds: float) -> list[Position]:
        """Return the places of the rows that are at least this old, oldest first."""
        return list(takewhile(lambda place: self.age(place) >= seconds, self.places()))

    def locks(self, key: ItemKey) -> bool:
        """Return True if the item has an intent."""
        return beside(intents.KIND, key) in self.places()

    def conflicts(self, key: ItemKey) -> bool:
        """Return True if the item has an intent, or raise :class:`StoreError` if that intent is overdue.

        A conflict counts as the customer's fault, but an overdue intent is one that the store has failed to finish.
        """
        if self.age(beside(intents.KIND, key)) >= intents.OVERDUE_SECONDS:
            raise StoreError(ErrorKind.UNAVAILABLE, _UNRESOLVED)
        return self.locks(key)

    def must_be_free(self, key: ItemKey) -> None:
        """Raise :class:`StoreError` if the item has an intent, which blocks a plain write."""
        if self.conflicts(key):
            raise StoreError(ErrorKind.CONFLICT)

    def met_by(self, read: ReadItem | ReadRange | ReadPage | ReadIndex) -> list[Position]:
        """Return the places of the intents that could change what a read finds."""
        if isinstance(read, ReadItem):
            return [beside(intents.KIND, read.key)]
        places = [place for place in self.places() if place[_SORT_KEY].startswith(intents.KIND)]
        if isinstance(read, ReadPage):  # a scan may reach any item
            return places
        # A read of an index may name no partition key (None). Every intent then counts.
        wanted = read.partition_key if isinstance(read, ReadRange) else read.wanted.partition_key
        return [place for place in places if wanted in (None, item_beside(place).partition_key)]

    async def wait_for(self, places: Sequence[Position], until: float) -> None:
        """Wait until the intents now at ``places`` are gone.

        Later intents do not delay the read, because their transactions commit after it began. Raise :class:`StoreError`
        at ``until`` (event loop time), or if the index is dropped meanwhile.
        """
        before = self._role_changes
        events = [self._gone.setdefault(place, asyncio.Event()) for place in places if place in self.places()]
        try:
            async with asyncio.timeout_at(until):
                for event in events:
                    await event.wait()
        except TimeoutError:
            raise StoreError(ErrorKind.UNAVAILABLE, _UNRESOLVED) from None
        if before != self._role_changes:
            raise StoreError(ErrorKind.UNAVAILABLE, _UNRESOLVED)
