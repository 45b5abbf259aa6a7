"""Count good, bad and excluded canary attempts over rolling windows from 5 minutes to 30 days (pure).

Counts are kept for every scope, such as a zone or a check. The arrays are indexed by ``node`` (the scope's index),
``side`` (read or write) and ``kind`` (good, bad or excluded).

A *bucket* holds the counts of one short period. The buckets are stored in three ring buffers: 10 s buckets for an hour,
5 min buckets for a day and 1 h buckets for 30 days. Each window uses one of these rings, and its edge is as precise as
that ring's buckets: 10 s for the 5 min window.

A bucket's number is its start divided by its length, and its *slot* in the ring is that number modulo the ring's size.
In the code, ``i`` is the index of a ring, ``w`` that of a window, and ``now`` the number of the ring's current bucket.

Each window also has a running sum. New counts are added to the sum, and a bucket is subtracted when it becomes too old
for the window. Starting a bucket therefore costs O(scopes), adding counts costs only the scopes that they concern, and a
query costs O(1).

Most scopes have only good reads. A ring therefore has a *column* only for each (node, side, kind) that has had a count,
which makes it up to six times smaller. All others share column 0, which stays zero.
"""

import datetime as dt
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from math import ceil
from typing import Any

import numpy as np
from numpy.typing import NDArray

from cfa.config.policy import WINDOWS
from cfa.statistics.packing import pack, unpack
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.interval import INTERVAL_SECONDS

Counts = NDArray[np.int64]
KINDS = 3
GOOD, BAD, EXCLUDED = range(KINDS)
ALL = slice(None)
KIND_OF: dict[str, int] = {
    outcome: BAD if outcome.is_bad else EXCLUDED if outcome.is_excluded else GOOD for outcome in Outcome
}


def sum_by_kind(counts: Mapping[Outcome, int]) -> tuple[int, int, int]:
    """Sum counts by outcome into (good, bad, excluded)."""
    kinds = [0] * KINDS
    for outcome, count in counts.items():
        kinds[KIND_OF[outcome]] += count
    return kinds[GOOD], kinds[BAD], kinds[EXCLUDED]


@dataclass(frozen=True)
class RingResolution:
    """One ring buffer's bucket width in seconds and the windows it serves (indices into ``WINDOWS``)."""

    seconds: int
    windows: tuple[int, ...]

    @cached_property
    def slots(self) -> int:
        """The number of buckets needed for the ring's longest window."""
        return max(map(self.buckets_in, self.windows))

    def buckets_in(self, window: int) -> int:
        """Return the number of buckets that make up a window."""
        _name, seconds = WINDOWS[window]
        return seconds // self.seconds


RESOLUTIONS = (RingResolution(10, (0, 1, 2)), RingResolution(300, (3, 4)), RingResolution(3_600, (5, 6)))
FINEST, HOURLY = 0, len(RESOLUTIONS) - 1
"""The indexes of the first and the last ring."""
BLOCK_SLOTS = 12
"""A snapshot stores each ring in blocks of this many buckets, and compresses only those that have changed."""


class RollingWindows:
    """Rolling counts for all scopes; ``sums[window, node, side, kind]`` is current as of the last :meth:`advance`."""

    stored_type = Any
    """Declares no service names or times to be rewritten in a snapshot. :meth:`set_back` moves the times instead."""

    def __init__(self, bucket_type: type[np.signedinteger] = np.int32) -> None:
        self._bucket_type = bucket_type
        self.capacity = 64
        self._current_buckets: list[int | None] = [None] * len(RESOLUTIONS)
        self._clear_rings()
        self.sums: Counts = np.zeros((len(WINDOWS), self.capacity, 2, KINDS), np.int64)
        self._packed_blocks: dict[tuple[int, int], dict[str, Any]] = {}
        """The blocks that have not changed since the last snapshot, by ring and number."""

    def _clear_rings(self) -> None:
        self._rings: list[NDArray[Any]] = [np.zeros((r.slots, 64), self._bucket_type) for r in RESOLUTIONS]
        self._columns: NDArray[np.intp] = np.zeros((self.capacity, 2, KINDS), np.intp)
        self._columns_used = 1

    def _columns_for(self, nodes: NDArray[np.intp] | slice, needed: NDArray[np.bool_] | np.bool_) -> NDArray[np.intp]:
        """Return the numbers of the rings' columns for ``nodes``, indexed by ``[position in nodes, side, kind]``.

        ``needed`` has the same shape. Where it is true and there is no column yet, a new one is assigned.

        This may replace the rings with wider arrays, so take a view of a ring only afterwards.
        """
        columns = self._columns[nodes]
        missing = needed & (columns == 0)
        if count := int(np.count_nonzero(missing)):
            columns[missing] = np.arange(self._columns_used, self._columns_used + count)
            self._columns[nodes] = columns
            self._columns_used += count
            width = self._rings[FINEST].shape[1]
            if self._columns_used > width:
                for i, ring in enumerate(self._rings):
                    self._rings[i] = np.pad(ring, ((0, 0), (0, max(self._columns_used - width, width // 4))))
        return columns

    def reserve(self, nodes: int) -> None:
        """Grow the arrays to hold at least ``nodes`` scopes."""
        if nodes <= self.capacity:
            return
        extra = max(nodes - self.capacity, self.capacity // 4)
        self._packed_blocks.clear()
        self._columns = np.pad(self._columns, ((0, extra), (0, 0), (0, 0)))
        self.sums = np.pad(self.sums, ((0, 0), (0, extra), (0, 0), (0, 0)))
        self.capacity += extra

    def advance(self, at: float) -> None:
        """Advance the windows to ``at`` and expire old buckets; an earlier time is ignored.

        An empty ring has no time of its own yet. Otherwise a status request before the first result would tie it to the
        alarm engine's clock, and it would drop the results of a collector whose clock is behind.
        """
        for i, resolution in enumerate(RESOLUTIONS):
            bucket = int(at // resolution.seconds)
            now = self._current_buckets[i]
            if now is None or (bucket < now and not self._rings[i].any()):
                self._current_buckets[i] = bucket
                continue
            for new in range(now + 1, min(bucket, now + resolution.slots) + 1):
                self._start_bucket(i, resolution, new)
            self._current_buckets[i] = max(now, bucket)

    def set_back(self, seconds: int) -> None:
        """Shift all counts ``seconds`` earlier, rounded up to whole buckets, after the clock was set back."""
        self._packed_blocks.clear()
        for i, resolution in enumerate(RESOLUTIONS):
            now, buckets = self._current_buckets[i], ceil(seconds / resolution.seconds)
            if now is not None:
                self._current_buckets[i] = now - buckets
                self._rings[i] = np.roll(self._rings[i], -buckets, axis=0)

    def _start_bucket(self, i: int, resolution: RingResolution, bucket: int) -> None:
        """Subtract the buckets that now leave each window from its sum, and clear the new bucket of ring ``i``."""
        ring = self._rings[i]
        for w in resolution.windows:
            leaving = bucket - resolution.buckets_in(w)
            self.sums[w] -= ring[leaving % resolution.slots].take(self._columns)
        self._bucket_to_change(i, bucket).fill(0)

    def _bucket_to_change(self, i: int, bucket: int) -> NDArray[Any]:
        """Return a view of a bucket of ring ``i``, and forget the packed copy of its block."""
        slot = bucket % len(self._rings[i])
        self._packed_blocks.pop((i, slot // BLOCK_SLOTS), None)
        view: NDArray[Any] = self._rings[i][slot]
        return view

    def add(self, at: float, counts: Counts, nodes: NDArray[np.intp] | None = None) -> None:
        """Add ``counts[row, side, kind]`` at time ``at``; negative counts subtract; a future time counts as now.

        ``nodes`` names the scope of each row, without repeats. By default a row's index is its scope.
        """
        scopes = slice(len(counts)) if nodes is None else nodes
        columns = self._columns_for(scopes, counts != 0)
        for i, resolution in enumerate(RESOLUTIONS):
            now = self._current_buckets[i]
            if now is None:
                continue
            bucket = min(int(at // resolution.seconds), now)
            if now - bucket >= resolution.slots:
                continue
            self._bucket_to_change(i, bucket)[columns] += counts.astype(self._bucket_type)
            for w in resolution.windows:
                if now - bucket < resolution.buckets_in(w):
                    self.sums[w, scopes] += counts

    def holds(self, ring: int, bucket: int) -> bool:
        """Return whether a ring reaches back to a bucket."""
        now = self._current_buckets[ring]
        return now is not None and 0 <= now - bucket < RESOLUTIONS[ring].slots

    def overwrite(self, ring: int, bucket: int, counts: Counts) -> None:
        """Set a bucket that the ring :meth:`holds` to ``counts[node, side, kind]``, for the scopes that have any."""
        nodes = np.flatnonzero(counts.any(axis=(1, 2)))
        resolution = RESOLUTIONS[ring]
        columns = self._columns_for(nodes, counts[nodes] != 0)
        held = self._bucket_to_change(ring, bucket)
        for w in resolution.windows:
            if (self._current_buckets[ring] or 0) - bucket < resolution.buckets_in(w):
                self.sums[w, nodes] += counts[nodes] - held[columns]
        held[columns] = counts[nodes]

    def exclude(self, start: int, counts: Counts) -> None:
        """Reclassify good and bad ``counts`` as excluded, in the five-minute interval that begins at ``start``.

        Negative counts undo an exclusion. The interval may span several buckets, and it is unknown which of them hold
        the attempts in question. The amount is therefore split among the buckets in proportion to their counts. No
        bucket gives up more than it holds.
        """
        nodes = np.flatnonzero(counts.any(axis=(1, 2)))
        counts = counts[nodes]
        self._packed_blocks.clear()
        for i, resolution in enumerate(RESOLUTIONS):
            now = self._current_buckets[i]
            if now is None:
                continue
            first, last = start // resolution.seconds, (start + INTERVAL_SECONDS - 1) // resolution.seconds
            buckets = np.arange(max(first, now - resolution.slots + 1), min(last, now) + 1)
            # This shape makes ``held`` a copy of the counts that is indexed by [bucket, node, side, kind].
            slots = (buckets % resolution.slots).reshape(-1, 1, 1, 1)
            held = self._rings[i][slots, self._columns[nodes]].astype(np.int64)
            before = held.copy()
            for kind in (BAD, GOOD):
                excluded = _apportion(held[..., kind], counts[..., kind])  # where ``counts`` is positive
                restored = _apportion(held[..., EXCLUDED], -counts[..., kind])  # where it is negative
                moved = excluded - restored
                held[..., kind] -= moved
                held[..., EXCLUDED] += moved
            columns = self._columns_for(nodes, held.any(axis=0))
            self._rings[i][slots, columns] = held
            for w in resolution.windows:
                within = buckets > now - resolution.buckets_in(w)
                self.sums[w, nodes] += (held - before)[within].sum(axis=0)

    def counts_over(self, seconds: int) -> Counts:
        """Return the ``[node, side, kind]`` counts of the last ``seconds``, up to 30 days.

        The standard windows use their running sums. Other lengths are summed from the finest ring that covers them, so
        2 h is precise to 5 minutes, and 3 d or a month to an hour.
        """
        for w, (_, width) in enumerate(WINDOWS):
            if width == seconds:
                return np.asarray(self.sums[w])
        i = next((i for i, ring in enumerate(RESOLUTIONS) if seconds <= ring.slots * ring.seconds), HOURLY)
        resolution = RESOLUTIONS[i]
        return self._sum_newest(i, ceil(seconds / resolution.seconds))

    def oldest_count_at(self, node: int) -> float | None:
        """Return the start of the oldest hour in which a scope has counts, or None if it has none."""
        filled_slots = np.flatnonzero(self._rings[HOURLY][:, self._columns[node]].any(axis=(1, 2)))
        if not filled_slots.size:
            return None
        now, hourly = self._current_buckets[HOURLY] or 0, RESOLUTIONS[HOURLY]
        hours_ago = (now - filled_slots) % hourly.slots
        return float((now - hours_ago.max()) * hourly.seconds)

    def counts_by_step(self, nodes: list[int], starts: range) -> Counts:
        """Return the ``[step, kind]`` counts of these scopes together, reads plus writes; 0 beyond the last hour.

        The steps must be multiples of the finest ring's 10 s.
        """
        finest, now = RESOLUTIONS[FINEST], self._current_buckets[FINEST] or 0
        buckets = np.arange(starts.start // finest.seconds, starts.stop // finest.seconds)
        by_slot = self._rings[FINEST][:, self._columns[nodes]].sum(axis=(1, 2), dtype=np.int64)  # [slot, kind]
        counts = by_slot[buckets % finest.slots]
        counts[(buckets > now) | (buckets <= now - finest.slots)] = 0
        steps: Counts = np.maximum(counts.reshape(len(starts), -1, KINDS).sum(axis=1), 0)
        return steps

    def failing_since(self, node: int, at: float, timely: NDArray[np.float64]) -> float:
        """Return when a scope began to fail, if results that arrived late show that this was before ``at``.

        Otherwise return ``at``. Late results are counted in these windows, but the detector does not see them, so an
        outage can be older than the detector knows. ``timely`` holds the times of all attempts that arrived in time.
        The search goes backwards from ``at``. It stops at a bucket with a timely attempt, at a bucket with only
        successes, or after a minute without results.
        """
        width = RESOLUTIONS[FINEST].seconds
        slots = RESOLUTIONS[FINEST].slots
        since = at
        timely_buckets = set(np.unique(timely // width).tolist())
        for bucket in range(int(at // width) - 1, (self._current_buckets[FINEST] or 0) - slots, -1):
            counts = self._rings[FINEST][bucket % slots, self._columns[node]].sum(axis=0)
            has_only_successes = counts[GOOD] and not counts[BAD]
            seconds_without_results = since - (bucket + 1) * width
            if bucket in timely_buckets or has_only_successes or seconds_without_results > 60:
                break
            if counts[BAD]:
                since = float(bucket * width)
        return since

    def _sum_newest(self, i: int, slots: int, nodes: list[int] | slice = ALL) -> Counts:
        """Sum the newest ``slots`` buckets of ring ``i``, including the current one."""
        now, count = self._current_buckets[i], min(RESOLUTIONS[i].slots, slots)
        if now is None:
            zeros: Counts = np.zeros_like(self.sums[0][nodes])
            return zeros
        rows = [(now - back) % RESOLUTIONS[i].slots for back in range(count)]
        ring, columns = self._rings[i], self._columns[nodes]
        if isinstance(nodes, slice):
            return np.asarray(ring[rows].sum(axis=0, dtype=np.int64).take(columns))
        return np.asarray(ring[:, columns][rows].sum(axis=0, dtype=np.int64))

    def month_to_date(self, at: float, nodes: list[int] | slice = ALL) -> tuple[Counts, bool]:
        """Return the counts so far in the calendar month (UTC) of ``at``, and whether they cover the entire month.

        They come from the hourly ring, which holds 30 days, so on the 31st the first day is missing and the flag is
        false. Results from before this alarm engine started are not included; the report gets those from the ledger.
        """
        moment = dt.datetime.fromtimestamp(at, tz=dt.UTC)
        month_start = moment.replace(day=1, hour=0, minute=0, second=0, microsecond=0).timestamp()
        hours = int(at // 3_600) - int(month_start // 3_600) + 1
        return self._sum_newest(HOURLY, hours, nodes), hours <= RESOLUTIONS[HOURLY].slots

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        return {
            "now": list(self._current_buckets),
            "blocks": [self._pack_ring(i) for i in range(len(RESOLUTIONS))],
            "sums": pack(self.sums),
        }

    def _pack_ring(self, i: int) -> list[dict[str, Any]]:
        """Return the packed blocks of ring ``i``, each indexed by ``[slot, node, side, kind]``."""
        ring, blocks = self._rings[i], self._packed_blocks
        starts = range(0, len(ring), BLOCK_SLOTS)
        empty: dict[str, Any] = {}  # most blocks of a new engine are empty, and compress to the same bytes
        for number, start in enumerate(starts):
            if (i, number) not in blocks:
                block = ring[start : start + BLOCK_SLOTS]
                if block.any():
                    blocks[i, number] = pack(block.take(self._columns, axis=1))
                else:
                    if not empty:
                        empty = pack(block.take(self._columns, axis=1))
                    blocks[i, number] = empty
        return [blocks[i, number] for number in range(len(starts))]

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        self._current_buckets = state["now"]
        self._packed_blocks = {}
        self.sums = unpack(state["sums"])
        self.capacity = self.sums.shape[1]
        self._clear_rings()
        self._columns_for(ALL, self.sums.any(axis=0))  # nearly all at once, so that the rings are not copied often
        for i, blocks in enumerate(state["blocks"]):
            start = 0
            for block in map(unpack, blocks):
                columns = self._columns_for(ALL, block.any(axis=0))
                used = columns != 0
                self._rings[i][start : start + len(block), columns[used]] = block[:, used]
                start += len(block)


def _apportion(held: Counts, wanted: Counts) -> Counts:
    """Split an amount among buckets in proportion to their counts, and return each bucket's portion.

    ``held`` has the buckets along its first axis. For example, splitting ``wanted`` = 4 over ``held`` = [6, 2] gives
    [3, 1]. No portion exceeds its bucket's count, and a negative ``wanted`` counts as 0.
    """
    running = np.cumsum(np.maximum(held, 0), axis=0)
    if not len(running):
        return running
    # The running total is scaled and rounded down, and not each bucket, so that the portions add up exactly.
    taken = running * np.clip(wanted, 0, running[-1]) // np.maximum(running[-1], 1)
    return np.asarray(np.diff(taken, axis=0, prepend=0))
