"""The scrub over regions: a leader checks that another region has all that it has in its range of the ring, and sends what is missing (shell).

What only the other region has is found by that region's scrub.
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
"""Between two batches."""


@dataclass(slots=True)
class Comparison:
    """Items and tombstones of one channel. ``problem``: why the scrub did not reach the end; ``at``: UTC seconds."""

    table: str
    partition: str
    destination: str
    at: float
    compared: int = 0
    in_flight: int = 0
    mismatches: int = 0
    repaired: int = 0
    problem: str | None = None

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
    """Of the next rows: the keys that have a stamp, and of items that wrongly lack one. Then where to go on."""
    keys = []
    with channel.reading() as items:
        piece, more = items.rows(channel.group.name, after)
        for row in piece:
            key = ItemKey(row.partition_key, row.sort_key)
            if not row.partition_key:
                keys += [item_beside(place_of(row))] if row.sort_key.startswith(rows.STAMP) else []
            elif channel.get(row.hash, ItemKey(b"", beside(rows.STAMP, key)[2])) is None:
                keys.append(key)
    return keys, place_of(piece[-1]) if more else None


async def _compare(channel: Channel, batch: dict[ItemKey, State], found: Comparison) -> None:
    """``batch`` was read before the destination answers, and versions only rise: what it confirmed by then, it must have."""
    repairs, relayed = [], []
    for (key, state), theirs in zip(batch.items(), await channel.ask([Compare(key) for key in batch]), strict=True):
        if theirs is None:
            raise StoreError(ErrorKind.UNREACHABLE, f"{channel.destination} does not answer")
        found.compared += 1
        if not state.copy.sound:
            found.mismatches += 1
        elif _is_wrong(channel, state, theirs):
            found.mismatches += 1
            repairs.append(Merge(key, state.copy))
        elif theirs.version != state.copy.version:
            found.in_flight += 1
            if theirs.version < state.copy.version and channel.destination not in state.outbox:
                relayed.append(Merge(key, state.copy))  # a third region wrote it, and may be dark
    results = await channel.ask(repairs + relayed)
    found.repaired += sum(result is not None and result.ok for result in results[: len(repairs)])


def _is_wrong(channel: Channel, state: State, theirs: Result) -> bool:
    version = state.copy.version
    if theirs.version >= version:
        return theirs.version == version and not theirs.ok
    return channel.destination not in state.outbox and version.region in (
        channel.replication.region,
        channel.destination,
    )
