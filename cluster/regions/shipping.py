"""Send (*ship*) a partition's new writes from its leader to another region, and measure the replication lag (shell).

A write to a global table also adds its item to the *outbox* for each other region. An outbox is a set of replicated
system rows, each with the time of its item's oldest unconfirmed write. The destination's confirmation removes the row.
"""

import asyncio
import math
from collections.abc import Sequence

from cluster.contract.regions import Merge, Shipped
from cluster.contract.store import ItemKey, StoreError
from cluster.global_tables import rows
from cluster.regions.channel import BATCH_ITEMS, Channel
from cluster.storage.system_rows import item_beside

LOOK_SECONDS = 0.1
"""The pause between two checks of the outbox, and after a batch that was not shipped completely."""
RETRY_SECONDS = 0.5
"""Sending pauses this long after a batch that failed entirely. The outbox is still counted meanwhile."""


class Shipping:
    """Ships one partition's outbox to one region. It keeps no state that a new leader would need."""

    def __init__(self, channel: Channel) -> None:
        # ``_kind`` is the prefix that the sort keys of this outbox's rows share.
        self._channel, self._kind = channel, rows.outbox_kind(channel.replication, channel.destination)
        self.backlog = 0
        """Items that the destination has not confirmed, as of the latest pass."""
        # ``_oldest`` is the UTC time of the oldest unconfirmed write, or infinity if there is none. Nothing is sent
        # before ``_retry_at``, which is on the event loop's clock.
        self._oldest, self._retry_at = math.inf, -math.inf

    def lag_seconds(self) -> float:
        """Return the age of the oldest write that the destination has not confirmed; 0 if there is none."""
        return max(0.0, self._channel.node.wall_clock() - self._oldest)

    async def run(self) -> None:
        """Pass over the outbox whenever it may hold something, until cancelled."""
        applied_at_last_pass = None
        while True:
            applied = self._channel.group.replica.applied_lsn
            # An empty outbox stays empty until the replica applies another log entry.
            if applied != applied_at_last_pass or self.backlog:
                try:
                    await self._pass()
                    applied_at_last_pass = applied
                except StoreError:
                    await asyncio.sleep(RETRY_SECONDS)
            await asyncio.sleep(LOOK_SECONDS)

    async def _pass(self) -> None:
        """Ship the whole outbox in batches, and update the backlog and the lag."""
        channel = self._channel
        after = b""
        left = 0  # the number of items that this pass could not ship
        oldest = math.inf  # the time of their oldest write
        while True:
            with channel.reading() as items:
                places = items.system_places(channel.group.name, self._kind, after, BATCH_ITEMS)
                # Map the key of each row's item to the time of its oldest unconfirmed write.
                pending = {item_beside(place): rows.value_at(channel.get, place, float) or 0.0 for place in places}
            # Only part of the outbox has been seen, so the metrics may rise now, but fall only at the end of the pass.
            self.backlog = max(self.backlog, left + len(pending))
            self._oldest = min([self._oldest, *pending.values()])
            for key in await self._ship(list(pending)):
                del pending[key]
            left += len(pending)
            oldest = min([oldest, *pending.values()])
            if len(places) < BATCH_ITEMS:
                self.backlog, self._oldest = left, oldest
                return
            _, _, after = places[-1]  # the last row's sort key
            if pending:
                await asyncio.sleep(LOOK_SECONDS)

    async def _ship(self, keys: Sequence[ItemKey]) -> list[ItemKey]:
        """Send items, record their confirmations in the outbox, and return the keys for which both worked."""
        channel, loop = self._channel, asyncio.get_running_loop()
        done: list[ItemKey] = []
        while keys and loop.time() >= self._retry_at:
            merges = [Merge(key, state.copy) for key, state in channel.batch(keys).items()]
            at = channel.node.wall_clock()
            receipts = [
                Shipped(merge.key, channel.destination, merge.copy.version, at)
                for merge, result in zip(merges, await channel.ask(merges), strict=True)
                if result is not None and result.ok
            ]
            # The receipts go to our own region. Each removes its outbox row, unless the item was written again since.
            noted = await channel.ask(receipts, here=True)
            done += [receipt.key for receipt, result in zip(receipts, noted, strict=True) if result is not None]
            keys = keys[len(merges) :]
            if not any(noted):
                self._retry_at = loop.time() + RETRY_SECONDS
        return done
