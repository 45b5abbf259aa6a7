"""One strong read or write of an item: CASPaxos, with the three regions as acceptors (shell).

Source: Rystsov, "CASPaxos: Replicated State Machines without logs", 2018. Two additions: a chosen copy is stored like a write to an
eventual table, and a copy lists its latest writes, so that an interrupted proposer learns whether another has finished its write.
"""

import asyncio
import itertools
from collections.abc import Callable
from typing import TypeVar

from cluster.contract.regions import Accept, Copy, Merge, Peek, Prepare, Regions, Result, Step, Version
from cluster.contract.store import ErrorKind, ItemKey, Replication, StoreError

T = TypeVar("T")
MAJORITY = 2
REMEMBERED_WRITES = 8
ROUNDS = 3
"""A write that has lost so many rounds, and certainly has no effect, is a conflict."""
PEEKS = 3
"""A read looks so often for the outcome of a write in progress before it runs a round of its own."""
PAUSE_SECONDS = 0.01
LEAD_SECONDS = 0.1


class Proposer:
    """The caller sets the deadline: cancelling is safe at any point. Methods raise :class:`StoreError`."""

    def __init__(
        self, regions: Regions, table: str, key: ItemKey, replication: Replication, wall_clock: Callable[[], float]
    ) -> None:
        self._regions, self._table, self._key = regions, table, key
        self._replication, self._wall_clock = replication, wall_clock
        self._highest = Version()

    async def read(self) -> bytes | None:
        """The newest item. Usually one round trip, and nothing is written."""
        needed: Version | None = None
        for _ in range(PEEKS):
            stored, newest = _newest(await self._majority(Peek(self._key)))
            needed = needed or newest.version  # at least as new as all that was chosen before the read began
            if stored.version >= needed:
                return stored.body
            await asyncio.sleep(PAUSE_SECONDS)
        return await self.change(lambda body: (body, body), self._highest, yields=False)

    async def change(
        self, function: Callable[[bytes | None], tuple[bytes | None, T]], above: Version, *, yields: bool = True
    ) -> T:
        """Apply ``function`` (from the item to the new item and an answer) at most once.

        ``above``: a ballot that is known to be used. ``yields``: report a conflict instead of trying until the deadline.
        """
        self._highest = above
        loop = asyncio.get_running_loop()
        proposed: dict[Version, T] = {}
        for rounds in itertools.count(1):
            began = loop.time()
            ballot = self._ballot(rounds if proposed or not yields else 0)
            if promises := await self._majority(Prepare(self._key, ballot)):
                stored, newest = _newest(promises)
                body, writes = newest.body, newest.stamp.writes
                if (own := own_write(list(proposed), writes)) is not None:
                    answer = proposed[own]
                else:
                    body, answer = function(body)
                    if body != newest.body:
                        proposed[ballot], writes = answer, (*writes, ballot)[-REMEMBERED_WRITES:]
                    elif stored is newest and not proposed:
                        return answer
                if await self._majority(Accept(self._key, copy := Copy.of(ballot, body, writes))):
                    await self._store(copy)
                    return answer
            if yields and rounds >= ROUNDS and not proposed:
                break
            # The winner needs two round trips. Regions pause for different times, so that they do not meet again.
            turn = (self._replication.regions.index(self._replication.region) + rounds) % len(self._replication.regions)
            await asyncio.sleep((turn / 2 if proposed else 2 + turn) * max(PAUSE_SECONDS, loop.time() - began))
        raise StoreError(ErrorKind.REPLICATED_CONFLICT, "The item is being modified by a request in another Region")

    def _ballot(self, urgency: int) -> Version:
        """A request that cannot give up bids higher with each round, so that newcomers do not interrupt it again."""
        at = max(self._wall_clock(), self._highest.microseconds / 1e6) + urgency * LEAD_SECONDS
        self._highest = self._highest.successor(at, self._replication.region)
        return self._highest

    async def _majority(self, step: Step) -> list[Result]:
        """The first two answers if both agree; otherwise none. The third region may be dark, so nobody waits for it."""
        heard: asyncio.Queue[Result | None] = asyncio.Queue()
        for region in self._replication.regions:
            self._regions.begin(region, self._table, step, heard.put_nowait)
        results = []
        for _ in self._replication.regions:
            if (result := await heard.get()) is not None and result.stored.sound:
                self._highest = max(self._highest, result.version)
                results.append(result)
            if len(results) == MAJORITY:
                return results if all(result.ok for result in results) else []
        raise StoreError(ErrorKind.UNAVAILABLE, "fewer than two regions answer")

    async def _store(self, chosen: Copy) -> None:
        """The outbox here makes sure that every region gets it. Telling them now only saves their readers a wait."""
        if await self._regions.ask(self._replication.region, self._table, [Merge(self._key, chosen, ships=True)]) == (
            None,
        ):
            raise StoreError(ErrorKind.TIMEOUT, "the regions have agreed, but this one could not store the item")
        for region in self._replication.others:
            self._regions.begin(region, self._table, Merge(self._key, chosen), lambda _result: None)


def own_write(proposed: list[Version], writes: tuple[Version, ...]) -> Version | None:
    """Find the request's earlier proposal among an item's writes; raise :class:`StoreError` if it may have been forgotten."""
    own = next((ballot for ballot in proposed if ballot in writes), None)
    if own is None and proposed and len(writes) == REMEMBERED_WRITES and proposed[0] < writes[0]:
        raise StoreError(ErrorKind.TIMEOUT, "other regions overtook the write; whether it was made is unknown")
    return own


def _newest(results: list[Result]) -> tuple[Copy, Copy]:
    """The newest copy that is known to be chosen, and the newest that may be."""
    stored = max((result.stored for result in results), key=lambda copy: copy.version)
    return stored, max([stored, *(result.accepted for result in results)], key=lambda copy: copy.version)
