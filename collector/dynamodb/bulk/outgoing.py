"""The sender's buffer for bulk counters: it counts, builds numbered batches and keeps them until acknowledged (pure).

Count with :meth:`Outgoing.add`; :meth:`Outgoing.cut` turns the counts so far into batches. Then, as long as
:meth:`Outgoing.next` returns a frame, post it and pass the response to :meth:`Outgoing.handle_response`.
:mod:`collector.dynamodb.bulk.sender` does that over HTTP.
"""

from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from collector.dynamodb.bulk.counts import IntervalCounts
from collector.dynamodb.bulk.dictionary import DIMENSIONS
from fivenines_core.dynamodb.column_batch import MAX_NAMES, Counts, Increments, encode, encode_names, sections_of
from fivenines_core.wire.series import Series
from fivenines_core.wire.stored_names import stored_value

KEPT_BYTES_MAX = 256 * 1024 * 1024
BATCH_SAMPLES_MAX = 500_000
"""The most increments in one batch, which is then at most six megabytes."""

type Range = tuple[int, int]


@dataclass(slots=True)
class _PendingBatch:
    sequence: int
    at: int
    body: bytes
    highest: int
    """The highest series number in it; -1 when it is empty."""
    total: int
    """The sum of its increments."""


class Outgoing:
    """The unsent counts and unacknowledged batches of one sender; ``boot`` is a unique id of its process run.

    Batches refer to series by number, so each series is registered with the collector before its first batch is sent.
    ``dropped`` is the sum of the increments discarded because the buffer was full or the collector rejected them.
    """

    def __init__(self, host: str, zone: str, boot: str, *, kept_bytes_max: int = KEPT_BYTES_MAX) -> None:
        self._sender = (host, zone, boot)
        self._kept_bytes_max = kept_bytes_max
        self._numbers: dict[Series, int] = {}
        self._series: list[Series] = []
        self._counts = IntervalCounts()
        self._batches: deque[_PendingBatch] = deque()
        self._sequence = 0
        self._registered_count = 0  # the collector knows all lower numbers, except those in the ranges below
        self._ranges_to_reregister: deque[Range] = deque()
        self._range_in_flight: Range | None = None
        """The first and last series number that the frame from :meth:`next` registers; None if that is a batch."""
        self.dropped = 0
        self.problem = ""
        """The reason why the collector did not accept the last frame; empty if it did."""

    @property
    def waiting(self) -> int:
        """The number of unacknowledged batches."""
        return len(self._batches)

    # --- counting -------------------------------------------------------------------------------------------------------------------

    def number(self, series: Series) -> int:
        """Return the number of ``series``, assigning one if it is new. Look it up once, then count by number."""
        series_number = self._numbers.setdefault(series, len(self._series))
        if series_number == len(self._series):
            self._series.append(series)
        return series_number

    def add(self, place: str, number: int, count: int = 1) -> None:
        """Add ``count`` to a series; ``place`` is an outcome or a latency bucket (``bucket_N``)."""
        self.add_columns(place, np.array([number], np.uint32), np.array([count], np.int64))

    def add_columns(self, place: str, numbers: NDArray[Any], values: NDArray[Any]) -> None:
        """Add ``values`` to many series at once; ``numbers`` may be in any order."""
        self._counts.add(place, numbers, values, len(self._series))

    def cut(self, at: int, *, sent_at: float) -> None:
        """Turn everything counted since the last cut into batches for the UTC second ``at``."""
        counts, self._counts = self._counts, IntervalCounts()
        used = counts.used_ids()
        step = max(1, BATCH_SAMPLES_MAX // max(1, len(counts.columns)))
        for first in range(0, len(used), step):
            self._queue_batch(counts, used[first : first + step], at, sent_at)
        self._enforce_size_limit(sent_at)

    def _queue_batch(self, counts: IntervalCounts, used: NDArray[Any], at: int, sent_at: float) -> None:
        increments, total = [], 0
        for place, values in counts.select(used).items():
            is_nonzero = values != 0
            narrow = np.uint32 if int(values.max()) < 2**32 else np.uint64
            increments.append(Increments(place, used[is_nonzero].astype(np.uint32), values[is_nonzero].astype(narrow)))
            total += int(values.sum())
        self._sequence += 1
        body = self._encode_body(self._sequence, at, sent_at, increments)
        self._batches.append(_PendingBatch(self._sequence, at, body, int(used[-1]), total))

    def _encode_body(
        self, sequence: int, at: int, sent_at: float, increments: list[Increments], dropped: int = 0
    ) -> bytes:
        host, zone, boot = self._sender
        sections, arrays = sections_of(increments)
        header = Counts(
            host=host, zone=zone, boot=boot, sequence=sequence, sent_at=sent_at, at=at, sections=sections, dropped=dropped
        )  # fmt: skip
        return encode(header, arrays)

    def _enforce_size_limit(self, sent_at: float) -> None:
        """Discard the counts of the oldest batches while the buffer is too large.

        Each emptied batch is still sent under its sequence number, and reports how much was lost.
        """
        size = sum(len(batch.body) for batch in self._batches)
        for batch in self._batches:
            if size <= self._kept_bytes_max:
                break
            size -= len(batch.body)
            self._drop_counts(batch, sent_at)
            size += len(batch.body)

    def _drop_counts(self, batch: _PendingBatch, sent_at: float) -> None:
        if batch.highest >= 0:
            self.dropped += batch.total
            batch.body = self._encode_body(batch.sequence, batch.at, sent_at, [], dropped=batch.total)
            batch.highest = -1

    # --- sending --------------------------------------------------------------------------------------------------------------------

    def next(self) -> bytes | None:
        """Return the next frame to post: series to register first, then the oldest batch; None if there is none."""
        self._range_in_flight = None
        if not self._batches:
            return None
        if self._ranges_to_reregister:
            self._range_in_flight = self._ranges_to_reregister[0]
        elif self._batches[0].highest >= self._registered_count:
            # Later series wait for their own batch, so that a name which is rejected cannot cost this one.
            last = min(self._batches[0].highest, self._registered_count + MAX_NAMES - 1)
            self._range_in_flight = (self._registered_count, last)
        if self._range_in_flight is None:
            return self._batches[0].body
        return self._encode_names_frame(*self._range_in_flight)

    def _encode_names_frame(self, first: int, last: int) -> bytes:
        series = self._series[first : last + 1]
        columns = [(name, _get_dimension_values(series, name)) for name in ("table", *DIMENSIONS)]
        return encode_names(self._sender, np.arange(first, last + 1, dtype=np.uint32), columns)

    def handle_response(self, status: int, response: dict[str, Any], *, at: float) -> None:
        """Handle the response to the frame from the last :meth:`next`; ``status`` 0 means that there was none.

        A frame that is neither accepted nor permanently rejected is sent again.
        """
        self.problem = "" if status == 200 else f"{status} {response.get('error', '')}: {response.get('detail', '')}"
        if status == 200:
            self._on_accepted()
        elif status == 409:  # the collector does not know these series numbers
            self._ranges_to_reregister.extend(_split_ranges(response.get("ranges", ()), len(self._series)))
        elif status in (400, 413, 422):
            self._on_rejected(at)

    def _on_accepted(self) -> None:
        if self._range_in_flight is None:
            self._batches.popleft()
        elif self._ranges_to_reregister:
            self._ranges_to_reregister.popleft()
        else:
            _, last = self._range_in_flight
            self._registered_count = last + 1

    def _on_rejected(self, at: float) -> None:
        """Replace a batch whose counts or names were permanently rejected with an empty one that reports the loss.

        If the empty batch is rejected too, it is discarded, and the collector sees a gap in the sequence numbers.
        """
        self._ranges_to_reregister.clear()  # the collector asks again for those that a later batch needs
        if self._batches[0].highest >= 0:
            self._drop_counts(self._batches[0], at)
        else:
            self._batches.popleft()


def _get_dimension_values(series: list[Series], dimension: str) -> list[str | None]:
    values = [stored_value(item, dimension) for item in series]
    return [None if value is None else str(value) for value in values]


def _split_ranges(ranges: Iterable[Any], size: int) -> list[Range]:
    """Clip ranges to this sender's series numbers, and split them so that each fits in one frame."""
    pieces = []
    for first, last in ranges:
        for begin in range(int(first), min(int(last), size - 1) + 1, MAX_NAMES):
            pieces.append((begin, min(begin + MAX_NAMES - 1, int(last), size - 1)))
    return pieces
