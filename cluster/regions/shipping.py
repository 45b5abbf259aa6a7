"""A leader ships the items that its outbox marks for a region, and measures what is left (shell)."""

import asyncio
import math
from collections.abc import Sequence

from cluster.contract.regions import Merge, Shipped
from cluster.contract.store import ItemKey, StoreError
from cluster.global_tables import rows
from cluster.regions.channel import BATCH_ITEMS, Channel
from cluster.storage.system_rows import item_beside

LOOK_SECONDS = 0.1
RETRY_SECONDS = 0.5
"""After a batch of which nothing arrived, the outbox is only counted for so long."""


class Shipping:
    """Of one channel. It keeps nothing that a new leader would need."""

    def __init__(self, channel: Channel) -> None:
        self._channel, self._kind = channel, rows.outbox_kind(channel.replication, channel.destination)
        self.backlog = 0
        """Items that the destination has not confirmed, as of the latest pass."""
        self._oldest, self._retry_at = math.inf, -math.inf

    def lag_seconds(self) -> float:
        """The age of the oldest write that the destination has not confirmed; 0 if there is none."""
        return max(0.0, self._channel.node.wall_clock() - self._oldest)

    async def run(self) -> None:
        """Pass over the outbox whenever it may hold something, until cancelled."""
        passed = None
        while True:
            if (applied := self._channel.group.replica.applied_lsn) != passed or self.backlog:
                try:
                    await self._pass()
                    passed = applied
                except StoreError:
                    await asyncio.sleep(RETRY_SECONDS)
            await asyncio.sleep(LOOK_SECONDS)

    async def _pass(self) -> None:
        channel, after, left, oldest = self._channel, b"", 0, math.inf
        while True:
            with channel.reading() as items:
                places = items.system_places(channel.group.name, self._kind, after, BATCH_ITEMS)
                marks = {item_beside(place): rows.value_at(channel.get, place, float) or 0.0 for place in places}
            self.backlog, self._oldest = max(self.backlog, left + len(marks)), min([self._oldest, *marks.values()])
            for key in await self._ship(list(marks)):
                del marks[key]
            left, oldest = left + len(marks), min([oldest, *marks.values()])
            if len(places) < BATCH_ITEMS:
                self.backlog, self._oldest = left, oldest
                return
            after = places[-1][2]
            if marks:
                await asyncio.sleep(LOOK_SECONDS)

    async def _ship(self, keys: Sequence[ItemKey]) -> list[ItemKey]:
        """The keys that the destination has confirmed and the outbox has noted."""
        channel, loop = self._channel, asyncio.get_running_loop()
        done: list[ItemKey] = []
        while keys and loop.time() >= self._retry_at:
            merges, at = (
                [Merge(key, state.copy) for key, state in channel.batch(keys).items()],
                channel.node.wall_clock(),
            )
            receipts = [
                Shipped(merge.key, channel.destination, merge.copy.version, at)
                for merge, result in zip(merges, await channel.ask(merges), strict=True)
                if result is not None and result.ok
            ]
            noted = await channel.ask(receipts, here=True)
            done += [receipt.key for receipt, result in zip(receipts, noted, strict=True) if result is not None]
            keys = keys[len(merges) :]
            if not any(noted):
                self._retry_at = loop.time() + RETRY_SECONDS
        return done
