"""Turn the collector's feed into Prometheus remote-write requests, deterministically (pure).

A cursor is an entry's position in the feed.
Prometheus expects running totals at regular times, so the entries are grouped into time slots of fixed length. Each
slot yields a frame. For example, with 5 s slots, if entries 7 to 9 arrive between 12:00:00 and 12:00:05, the frame
says: send the totals up to entry 9 with the timestamp 12:00:05.

Frames are stored before they are sent, so a restarted collector resends exactly the same samples.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from collector.export import message
from collector.ledger.running_totals import ChangedKeys, ExportTotals, Sample, cell_samples, missed_sample
from fivenines_core.wire.categories import Source
from fivenines_core.wire.series import FeedEntry

FULL_FRAME_INTERVAL_MS = 60_000
"""All series are sent this often, changed or not, since Prometheus treats five minutes without a sample as stale."""


@dataclass(frozen=True, slots=True)
class Frame:
    """The totals up to ``cursor``, sent with the timestamp ``at_ms`` (epoch milliseconds)."""

    cursor: int
    at_ms: int


@dataclass(frozen=True, slots=True)
class EntryArrival:
    """The cursor and arrival time of a feed entry."""

    cursor: int
    received_ms: int


def plan_frames(
    before: Frame, arrivals: Sequence[EntryArrival], *, now_ms: int, step_ms: int, more: bool, max_frames: int = 1000
) -> tuple[Frame, ...]:
    """Return the frames whose time slots are complete, at most ``max_frames``.

    ``before`` is the last frame sent, and ``arrivals`` lists the entries after it, in order. ``more`` means that
    further entries follow, so the last time slot may be incomplete. A frame's time is the end of its slot. That time is
    later than the previous frame's, and no later than the clock or the newest entry, whichever is later.
    """
    frames: list[Frame] = []
    last = before
    latest_ms = max([now_ms, *(arrival.received_ms for arrival in arrivals)])
    for i, arrival in enumerate(arrivals):
        at_ms = max(_slot_end(arrival.received_ms, step_ms), last.at_ms + step_ms)
        following = arrivals[i + 1] if i + 1 < len(arrivals) else None
        # Only the last entry of a slot makes a frame.
        if following is not None and _slot_end(following.received_ms, step_ms) <= at_ms:
            continue
        # The last slot is incomplete if more entries are waiting to be read, or if it has not ended yet.
        if following is None and (more or at_ms > latest_ms):
            break
        last = Frame(arrival.cursor, at_ms)
        frames.append(last)
        if len(frames) == max_frames:
            return tuple(frames)
    # Without new entries, the same totals are repeated, so that the series do not go stale.
    if not arrivals and not more:
        idle_frame_ms = _slot_end(now_ms, step_ms) - step_ms
        if before.at_ms and idle_frame_ms - before.at_ms >= FULL_FRAME_INTERVAL_MS:
            frames.append(Frame(before.cursor, idle_frame_ms))
    return tuple(frames)


def is_full(before: Frame, frame: Frame) -> bool:
    """Return True if this frame is the first of its minute, and so includes every series, changed or not."""
    return before.at_ms // FULL_FRAME_INTERVAL_MS != frame.at_ms // FULL_FRAME_INTERVAL_MS


def _slot_end(at_ms: int, step_ms: int) -> int:
    return -(-at_ms // step_ms) * step_ms  # rounded up


type SeriesKey = tuple[str, tuple[tuple[str, str], ...]]
"""The name and labels of a series."""


@dataclass(frozen=True, slots=True)
class WriteBatch:
    """The series of one request, each with all its points, so that requests can be sent concurrently in any order."""

    series: tuple[tuple[bytes, tuple[tuple[int, float], ...]], ...]
    """Each series is its encoded labels and its points. A point is a time in epoch milliseconds and a value."""

    @property
    def samples(self) -> int:
        """The number of samples."""
        return sum(len(points) for _, points in self.series)

    def body(self) -> bytes:
        """Encode the batch as an uncompressed ``WriteRequest``."""
        return message.request(self.series)

    def split_by_time(self) -> list[WriteBatch]:
        """Split into one batch per timestamp, in order, so that one rejected timestamp does not lose the others."""
        times = sorted({at for _, points in self.series for at, _ in points})
        return [
            WriteBatch(
                tuple((labels, chosen) for labels, points in self.series if (chosen := _points_at(points, time)))
            )
            for time in times
        ]


def _points_at(points: Sequence[tuple[int, float]], time: int) -> tuple[tuple[int, float], ...]:
    return tuple(point for point in points if point[0] == time)


class SamplePacker:
    """Adds feed entries to ``totals``, and packs the resulting samples into requests.

    ``external`` holds labels to add to every series. The totals are kept in two maps: ``cells`` has the request counts
    of each set of label values, and ``missed`` has the counts of probes that gave no usable result.
    """

    def __init__(
        self, totals: ExportTotals, *, external: Iterable[tuple[str, str]], step_ms: int, samples_max: int
    ) -> None:
        self.totals = totals
        self._external_labels = tuple(external)
        self._step_ms = step_ms
        self._samples_max = samples_max
        self._encoded_labels: dict[SeriesKey, bytes] = {}
        self._exported = {(name, labels) for name, labels, _ in self._samples(self._all_keys())}

    def pack(
        self, before: Frame, frames: Sequence[Frame], entries: Sequence[FeedEntry]
    ) -> tuple[list[WriteBatch], ChangedKeys]:
        """Return the batches for ``frames`` and the changed totals. ``entries`` are all after ``before``, in order."""
        points: dict[SeriesKey, list[tuple[int, float]]] = {}
        all_changed = ChangedKeys()
        remaining_entries = iter(entries)
        entry = next(remaining_entries, None)
        for frame in frames:
            changed = ChangedKeys()
            while entry is not None and entry.cursor <= frame.cursor:
                self._add_entry(entry, changed)
                entry = next(remaining_entries, None)
            self.totals.settle_parts(changed)
            all_changed.cells |= changed.cells
            all_changed.missed |= changed.missed
            self._append_points(frame.at_ms, self._all_keys() if is_full(before, frame) else changed, points)
            before = frame
        return list(self._split_into_batches(points)), all_changed

    def stale_markers(self, at_ms: int) -> list[WriteBatch]:
        """Return batches with a staleness marker for every series that has been exported."""
        return list(self._split_into_batches({key: [(at_ms, message.STALE_MARKER)] for key in sorted(self._exported)}))

    def _all_keys(self) -> ChangedKeys:
        return ChangedKeys(set(self.totals.cells), set(self.totals.missed))

    def _add_entry(self, entry: FeedEntry, changed: ChangedKeys) -> None:
        is_untrusted = False
        if entry.source is not Source.SERVER:
            is_untrusted = self.totals.update_health(entry.host, entry.health, entry.received_at)
        self.totals.add_readings(entry.readings, untrusted=is_untrusted, changed=changed)
        self.totals.add_parts(entry.by_part)
        self.totals.add_unobserved(entry.zone, entry.unobserved, changed)

    def _samples(self, keys: ChangedKeys) -> Iterator[Sample]:
        for cell in sorted(keys.cells):
            yield from cell_samples(cell, self.totals.cells[cell])
        for key in sorted(keys.missed):
            yield missed_sample(key, self.totals.missed[key])

    def _append_points(self, at_ms: int, keys: ChangedKeys, points: dict[SeriesKey, list[tuple[int, float]]]) -> None:
        """Append the current values to ``points``. A new series gets a zero one step earlier, for ``increase()``."""
        for name, labels, value in self._samples(keys):
            key = (name, labels)
            series_points = points.setdefault(key, [])
            if key not in self._exported:
                self._exported.add(key)
                series_points.append((at_ms - self._step_ms, 0.0))
            series_points.append((at_ms, float(value)))

    def _split_into_batches(self, points: dict[SeriesKey, list[tuple[int, float]]]) -> Iterator[WriteBatch]:
        batch: list[tuple[bytes, tuple[tuple[int, float], ...]]] = []
        size = 0
        for key, series_points in points.items():
            if batch and size + len(series_points) > self._samples_max:
                yield WriteBatch(tuple(batch))
                batch, size = [], 0
            batch.append((self._encode_labels(key), tuple(series_points)))
            size += len(series_points)
        if batch:
            yield WriteBatch(tuple(batch))

    def _encode_labels(self, key: SeriesKey) -> bytes:
        encoded = self._encoded_labels.get(key)
        if encoded is None:
            name, labels = key
            own_labels = {label for label, _ in labels}
            external = [pair for pair in self._external_labels if pair[0] not in own_labels]
            encoded = self._encoded_labels[key] = message.labels(name, (*labels, *external))
        return encoded
