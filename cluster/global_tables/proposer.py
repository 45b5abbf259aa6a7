"""Run one read or write of an item in a strong global table: CASPaxos, with three regions as acceptors (shell).

A round has two phases. *Prepare* gets a majority's promise for a ballot, and their copies of the item. *Accept*
proposes the changed copy, which is *chosen* once a majority accepts it.

Source: Rystsov, "CASPaxos: Replicated State Machines without logs", 2018. There are two additions. A chosen copy is
*stored* like a write to an eventual table. And a copy lists the ballots of its latest writes, so that an interrupted
proposer learns whether another has finished its write.
"""

import asyncio
import itertools
from collections.abc import Callable

from cluster.contract.regions import Accept, Copy, Merge, Peek, Prepare, Regions, Result, Step, Version
from cluster.contract.store import ErrorKind, ItemKey, Replication, StoreError

MAJORITY = 2
REMEMBERED_WRITES = 8
"""How many ballots of its latest writes a copy lists."""
ROUNDS = 3
"""After this many lost rounds, a write that has certainly had no effect fails as a conflict."""
PEEKS = 3
"""How many times a read polls for the outcome of a write in progress before it runs a round of its own."""
PAUSE_SECONDS = 0.01
LEAD_SECONDS = 0.1
"""Ballots are timestamps. Each level of urgency moves a ballot this far ahead."""


class Proposer:
    """The proposer of one request. Its methods raise :class:`StoreError`.

    The caller enforces the deadline: cancelling is safe at any point.
    """

    def __init__(
        self, regions: Regions, table: str, key: ItemKey, replication: Replication, wall_clock: Callable[[], float]
    ) -> None:
        self._regions, self._table, self._key = regions, table, key
        self._replication, self._wall_clock = replication, wall_clock
        self._highest = Version()

    async def read(self) -> bytes | None:
        """Return the newest item. This usually takes one round trip, and writes nothing."""
        needed: Version | None = None
        for _ in range(PEEKS):
            stored, newest = _newest(await self._majority(Peek(self._key)))
            # The first poll sees a version at least as new as every write chosen before the read began. Later polls
            # keep that target, so that the read does not wait for newer writes.
            needed = needed or newest.version
            if stored.version >= needed:
                return stored.body
            await asyncio.sleep(PAUSE_SECONDS)
        # The write in progress has not finished. Settle it with a round that leaves the item unchanged.
        return await self.change(lambda body: (body, body), self._highest, yields=False)

    async def change[T](
        self, function: Callable[[bytes | None], tuple[bytes | None, T]], above: Version, *, yields: bool = True
    ) -> T:
        """Change the item at most once. ``function`` maps the current item to the new item and an answer.

        ``above`` is a ballot known to be in use. If ``yields`` is True and no write has been proposed after ``ROUNDS``
        rounds, raise a conflict. Otherwise retry until the caller's deadline.
        """
        self._highest = above
        loop = asyncio.get_running_loop()
        proposed: dict[Version, T] = {}  # by ballot, the answer for each proposal that may have taken effect
        for rounds in itertools.count(1):
            began = loop.time()
            # A conflict tells the client that nothing was written, so it cannot be reported after a proposal.
            must_finish = bool(proposed) or not yields
            ballot = self._ballot(urgency=rounds if must_finish else 0)
            if promises := await self._majority(Prepare(self._key, ballot)):
                stored, newest = _newest(promises)
                body, writes = newest.body, newest.stamp.writes
                if (own := own_write(list(proposed), writes)) is not None:
                    # The item already includes our earlier proposal, so the change must not be applied again.
                    answer = proposed[own]
                else:
                    body, answer = function(body)
                    if body != newest.body:
                        proposed[ballot] = answer
                        writes = (*writes, ballot)[-REMEMBERED_WRITES:]
                    elif stored is newest and not proposed:
                        return answer  # nothing changes, and the copy that was read is already chosen
                copy = Copy.of(ballot, body, writes)
                if await self._majority(Accept(self._key, copy)):
                    await self._store(copy)
                    return answer
            if yields and rounds >= ROUNDS and not proposed:
                break
            # The winner needs two round trips. Regions back off for different times, so as not to collide again.
            turn = (self._replication.regions.index(self._replication.region) + rounds) % len(self._replication.regions)
            # A request whose write may have taken effect retries sooner, ahead of those that can still give up.
            rounds_to_wait = turn / 2 if proposed else 2 + turn
            round_seconds = max(PAUSE_SECONDS, loop.time() - began)
            await asyncio.sleep(rounds_to_wait * round_seconds)
        raise StoreError(ErrorKind.REPLICATED_CONFLICT, "The item is being modified by a request in another Region")

    def _ballot(self, urgency: int) -> Version:
        """Return a ballot above all that were seen.

        A request that cannot give up raises ``urgency`` with each round, so that new requests do not preempt it again.
        """
        at = max(self._wall_clock(), self._highest.microseconds / 1e6) + urgency * LEAD_SECONDS
        self._highest = self._highest.successor(at, self._replication.region)
        return self._highest

    async def _majority(self, step: Step) -> list[Result]:
        """Send a step to all regions, and return the first two intact replies, or [] if either is a rejection.

        The third region may be down, so its reply is not awaited.
        """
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
        """Store the chosen copy in this region, whose outbox ensures that every other region gets it."""
        merge = Merge(self._key, chosen, ships=True)
        results = await self._regions.ask(self._replication.region, self._table, [merge])
        # None means that the outcome of the step is unknown.
        if results == (None,):
            raise StoreError(ErrorKind.TIMEOUT, "the regions have agreed, but this one could not store the item")
        # Sending it right away only saves the readers in other regions a wait.
        for region in self._replication.others:
            self._regions.begin(region, self._table, Merge(self._key, chosen), lambda _result: None)


def own_write(proposed: list[Version], writes: tuple[Version, ...]) -> Version | None:
    """Find the request's earlier proposal among an item's writes; raise :class:`StoreError` if it may have been forgotten."""
    own = next((ballot for ballot in proposed if ballot in writes), None)
    # An item lists only its latest writes. If that list is full and begins after our first proposal, the proposal may
    # have taken effect and then dropped off the list.
    if own is None and proposed and len(writes) == REMEMBERED_WRITES and proposed[0] < writes[0]:
        raise StoreError(ErrorKind.TIMEOUT, "other regions overtook the write; whether it was made is unknown")
    return own


def _newest(results: list[Result]) -> tuple[Copy, Copy]:
    """Return the newest copy that is known to be chosen, and the newest that may be."""
    stored = max((result.stored for result in results), key=lambda copy: copy.version)
    return stored, max([stored, *(result.accepted for result in results)], key=lambda copy: copy.version)
