"""The scrub across regions: a leader checks that another region has all its items, and sends what is missing (shell).

It covers one *channel*: one partition of a global table, and one destination region. Items that only the destination
has are found by that region's own scrub.
"""

import asyncio
from dataclasses import dataclass

from cluster.contract.messages import Position
from cluster.contract.regions import Compare, Merge, Result
from cluster.contract.store import ErrorKind, ItemKey, StoreError
from cluster.global_tables import rows
from cluster.global_tables.state import State
from cluster.regions.channel import Channel
from cluster.storage.rows import place_of
from cluster.storage.system_rows import beside, item_beside

PAUSE_SECONDS = 0.05
"""The pause between two batches."""


@dataclass(slots=True)
class Comparison:
    """The result of one channel's scrub, which began at ``at`` (UTC seconds).

    The counts are of items and of tombstones, which mark deleted items.
    """

    table: str
    partition: str
    destination: str
    at: float
    compared: int = 0
    in_flight: int = 0
    """Those whose versions differ in a way that a write still on its way can explain."""
    mismatches: int = 0
    """Those that are damaged in either region, or that lack a write which the destination should have by now."""
    repaired: int = 0
    problem: str | None = None
    """Why the scrub stopped early, if it did."""

    @property
    def clean(self) -> bool:
        """True if everything was compared, and only writes in flight differ."""
        return self.problem is None and not self.mismatches


async def scrub(channel: Channel) -> Comparison:
    """Compare and repair the whole channel."""
    found = Comparison(*channel.labels, channel.node.wall_clock())
    after: Position | None = None
    try:
        while True:
            keys, after = _keys(channel, after)
            while keys:
                batch = channel.batch(keys)
                await _compare(channel, batch, found)
                keys = keys[len(batch) :]
                await asyncio.sleep(PAUSE_SECONDS)
            if after is None:
                break
    except StoreError as error:
        found.problem = str(error)
    return found


def _keys(channel: Channel, after: Position | None) -> tuple[list[ItemKey], Position | None]:
    """Return the item keys in the next page of rows, and the position to continue after, or None at the end.

    Every item or tombstone should have a *stamp*, a system row with its version. So keys are taken from the stamps, and
    from the items that wrongly lack one.
    """
    keys = []
    with channel.reading() as items:
        piece, more = items.rows(channel.group.name, after)
        for row in piece:
            key = ItemKey(row.partition_key, row.sort_key)
            if row.partition_key:  # an item: system rows have an empty partition key
                _, _, stamp_sort_key = beside(rows.STAMP, key)
                if channel.get(row.hash, ItemKey(b"", stamp_sort_key)) is None:
                    keys.append(key)
            elif row.sort_key.startswith(rows.STAMP):
                keys.append(item_beside(place_of(row)))
    return keys, place_of(piece[-1]) if more else None


async def _compare(channel: Channel, batch: dict[ItemKey, State], found: Comparison) -> None:
    """Compare a batch with the destination, send it the copies that it lacks, and add the counts to ``found``.

    An item's ``outbox`` names the regions that have not confirmed its latest local write. The batch is read before the
    destination is asked, and versions only rise. So a write that the batch shows as confirmed must be there.
    """
    repairs, relayed = [], []
    replies = await channel.ask([Compare(key) for key in batch])
    for (key, state), theirs in zip(batch.items(), replies, strict=True):
        if theirs is None:
            raise StoreError(ErrorKind.UNREACHABLE, f"{channel.destination} does not answer")
        found.compared += 1
        if not state.copy.sound:  # our own copy fails its checksum, so it must not be sent
            found.mismatches += 1
        elif _is_wrong(channel, state, theirs):
            found.mismatches += 1
            repairs.append(Merge(key, state.copy))
        elif theirs.version != state.copy.version:
            found.in_flight += 1
            if theirs.version < state.copy.version and channel.destination not in state.outbox:
                relayed.append(Merge(key, state.copy))  # a third region wrote it, and may be down
    results = await channel.ask(repairs + relayed)
    found.repaired += sum(result is not None and result.ok for result in results[: len(repairs)])


def _is_wrong(channel: Channel, state: State, theirs: Result) -> bool:
    """Return whether the destination's copy is damaged, or lacks a write that cannot be in flight."""
    version = state.copy.version
    # ``theirs.ok`` says whether their copy matches its checksum. Ours can repair it only if it is not older.
    if theirs.version >= version:
        return theirs.version == version and not theirs.ok
    is_in_outbox = channel.destination in state.outbox
    # A third region sends its writes itself, and we cannot see whether it has sent this one yet.
    is_from_third_region = version.region not in (channel.replication.region, channel.destination)
    return not is_in_outbox and not is_from_third_region
