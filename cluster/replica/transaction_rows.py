"""The intents and records that a leader holds: which there are, how old they are, and who waits for them (shell)."""

import asyncio
from collections.abc import Callable, Iterable, Sequence
from itertools import takewhile
from typing import TypeVar

import msgspec

from cluster.contract.messages import Position, ReadIndex, ReadItem, ReadPage, ReadRange
from cluster.contract.store import ErrorKind, ItemKey, StoreError
from cluster.replica.host import Host
from cluster.storage.records import Change
from cluster.storage.system_rows import beside, item_beside
from cluster.transactions import intents, records

T = TypeVar("T")
_UNRESOLVED = "the outcome of a transaction on the item is not known yet"


class TransactionRows:
    """Valid only while the replica leads. Ages are on the leader's monotonic clock, and begin anew when it takes office."""

    def __init__(self, group: str, node: Host, clock: Callable[[], float]) -> None:
        self._group, self._node, self._clock = group, node, clock
        self.empty = False
        """True when it is known that there are none: plain requests test only this."""
        self._since: dict[Position, float] | None = None
        self._gone: dict[Position, asyncio.Event] = {}
        self._role_changes = 0
        self._inherited_age = intents.OVERDUE_SECONDS

    def forget(self, *, split: bool = False) -> None:
        """The replica's role has changed, or a ``split`` moves the rows."""
        self._inherited_age = 0.0 if split else intents.OVERDUE_SECONDS
        self.empty, self._since = False, None
        self._role_changes += 1
        while self._gone:
            self._gone.popitem()[1].set()

    def places(self) -> dict[Position, float]:
        """Each row's place and time, oldest first."""
        if self._since is None:
            listed, now = self._node.items.system_places, self._clock()
            # An intent that has outlived its leader is overdue at once. One that a split has moved is not.
            inherited = dict.fromkeys(listed(self._group, intents.KIND), now - self._inherited_age)
            self._since = inherited | dict.fromkeys(listed(self._group, records.KIND), now)
            self.empty = not self._since
        return self._since

    def applied(self, changes: Iterable[Change]) -> None:
        """The leader has applied these."""
        if self._since is None:
            return
        for change in changes:
            if change.partition_key or not change.sort_key.startswith((intents.KIND, records.KIND)):
                continue
            place = (change.hash, b"", change.sort_key)
            self._since.pop(place, None)
            if change.body is not None:
                self._since[place] = self._clock()
            elif place in self._gone:
                self._gone.pop(place).set()
        self.empty = not self._since

    def postpone(self, place: Position) -> None:
        """Count the row's age from now."""
        if self._since is not None and self._since.pop(place, None) is not None:
            self._since[place] = self._clock()

    def read(self, place: Position, kind: type[T]) -> T | None:
        """The row's value; raises :class:`CorruptItem`."""
        if place not in self.places():
            return None
        body = self._node.items.get(self._group, place[0], ItemKey(b"", place[2]))
        return None if body is None else msgspec.msgpack.decode(body, type=kind)

    def age(self, place: Position) -> float:
        """In seconds; 0 when there is no such row."""
        since = self.places().get(place)
        return 0.0 if since is None else self._clock() - since

    def older_than(self, seconds: float) -> list[Position]:
        """Oldest first."""
        return list(takewhile(lambda place: self.age(place) >= seconds, self.places()))

    def locks(self, key: ItemKey) -> bool:
        """Return True if the item has an intent."""
        return beside(intents.KIND, key) in self.places()

    def conflicts(self, key: ItemKey) -> bool:
        """As :meth:`locks`, but raises :class:`StoreError` when the intent is overdue."""
        if self.age(beside(intents.KIND, key)) >= intents.OVERDUE_SECONDS:
            raise StoreError(ErrorKind.UNAVAILABLE, _UNRESOLVED)
        return self.locks(key)

    def must_be_free(self, key: ItemKey) -> None:
        """Raise :class:`StoreError` when a plain write meets an intent."""
        if self.conflicts(key):
            raise StoreError(ErrorKind.CONFLICT)

    def met_by(self, read: ReadItem | ReadRange | ReadPage | ReadIndex) -> list[Position]:
        """The places of the intents that could change what a read finds."""
        if isinstance(read, ReadItem):
            return [beside(intents.KIND, read.key)]
        places = [place for place in self.places() if place[2].startswith(intents.KIND)]
        if isinstance(read, ReadPage):
            return places
        wanted = read.partition_key if isinstance(read, ReadRange) else read.wanted.partition_key
        return [place for place in places if wanted in (None, item_beside(place).partition_key)]

    async def wait_for(self, places: Sequence[Position], until: float) -> None:
        """Wait until the intents that are at ``places`` now are gone; raises :class:`StoreError` at ``until`` (the loop's clock).

        Later intents do not hold a read up: their transactions commit after it began.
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
