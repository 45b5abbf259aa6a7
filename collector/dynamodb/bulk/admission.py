"""Validate incoming bulk counters and apply them to the collector's in-memory state (pure).

A names frame registers series, and a counts frame carries one numbered batch of increments. Each frame is accepted,
recognised as a duplicate or rejected.

Ingestion has two steps. :meth:`Admission.admit` makes the decision, records the new series or the batch's sequence
number, and returns a record for the write-ahead log. Once the caller has synced that record, :meth:`Admission.count`
adds the counts. If the record cannot be written, the state in memory is ahead of the log and must be reloaded:
:meth:`Admission.replay` rebuilds the state from the log's records.
"""

from dataclasses import dataclass
from math import isfinite

import numpy as np

from collector.dynamodb.bulk import counts, names
from collector.dynamodb.bulk.counts import IntervalCounts
from collector.dynamodb.bulk.dictionary import SeriesDictionary
from collector.dynamodb.bulk.rejections import BulkRejectedError, BulkRejectionReason
from collector.dynamodb.bulk.senders import UNKNOWN, SenderRegistry, TrackedSender, record_sequence
from collector.ingest import sequence
from collector.ingest.batch import FUTURE_SECONDS, LATE_SECONDS
from collector.ingest.shape import COUNT_MAX, TEXT_LENGTH_MAX
from fivenines_core.dynamodb.column_batch import (
    Counts,
    FeedHeader,
    Frame,
    FrameError,
    Increments,
    Names,
    decode,
    encode,
    sections_of,
)
from fivenines_core.wire.feed_time import feed_time
from fivenines_core.wire.interval import interval_of

OPEN_INTERVALS_MAX = 16
"""The limit on five-minute intervals held in memory, each of which takes up to tens of megabytes.

At the limit, counts for any other interval are rejected until an interval has been sealed (written to a file).
"""
DROPPED_MAX = 2**53


@dataclass(frozen=True, slots=True)
class AdmissionLimits:
    """The configured limits on the number of series and on the age of counts."""

    series_max: int = 4_000_000
    late_seconds: float = LATE_SECONDS


@dataclass(frozen=True, slots=True)
class AcceptedFrame:
    """An accepted frame of counts: write ``record`` to the log and sync it, then call :meth:`Admission.count`.

    ``feed_header`` is the header under which the alarm engine reads the frame from the log. ``samples`` is the number
    of increments in the frame.
    """

    record: bytes
    feed_header: FeedHeader
    increments: tuple[Increments, ...]
    samples: int


@dataclass(frozen=True, slots=True)
class RegisteredFrame:
    """An accepted names frame with ``added`` new series; ``record`` must be made durable (None if nothing is new)."""

    record: bytes | None
    added: int


@dataclass(frozen=True, slots=True)
class DuplicateFrame:
    """A batch that was accepted before, and is ignored."""


type Decision = AcceptedFrame | RegisteredFrame | DuplicateFrame


def read(body: bytes) -> Frame:
    """Decode the single frame in ``body``; raises :class:`BulkRejectedError`."""
    try:
        frame = decode(body)
    except FrameError as error:
        raise BulkRejectedError(BulkRejectionReason.MALFORMED, str(error)) from error
    if frame.end != len(body):
        raise BulkRejectedError(BulkRejectionReason.MALFORMED, f"byte {frame.end}: more than one frame")
    if isinstance(frame.header, FeedHeader):
        raise BulkRejectedError(BulkRejectionReason.MALFORMED, "header: this is a feed entry, not a batch")
    return frame


class Admission:
    """The bulk counters' in-memory state: series dictionary, senders and the counts of open intervals.

    Accepted frames are numbered sequentially: ``cursor`` is the newest number, and ``received_at`` that frame's time.
    ``through[start]`` is the cursor of the last frame included in the sealed file of the interval that begins at
    ``start``.
    """

    def __init__(self, limits: AdmissionLimits | None = None) -> None:
        self.limits = limits or AdmissionLimits()
        self.dictionary = SeriesDictionary()
        self.senders = SenderRegistry()
        self.open_intervals: dict[int, IntervalCounts] = {}
        self.through: dict[int, int] = {}
        self.cursor = 0
        self.received_at = 0.0

    # --- deciding -----------------------------------------------------------------------------------------------------------

    def admit(self, frame: Frame, body: bytes, *, at: float) -> Decision:
        """Decide on ``frame``, decoded from ``body``, at the collector's time ``at``.

        Raises :class:`BulkRejectedError`.
        """
        header = frame.header
        for name in ("host", "zone", "boot"):
            _check_text(name, getattr(header, name))
        if isinstance(header, Names):
            return self._register(frame, header, body, at, series_max=self.limits.series_max)
        assert isinstance(header, Counts)
        return self._accept(frame, header, at)

    def _accept(self, frame: Frame, header: Counts, now: float) -> AcceptedFrame | DuplicateFrame:
        """Decide on a frame of counts. ``now`` is the collector's time, and ``header.at`` that of the counts."""
        known_sender = self.senders.get(header.host, header.boot)
        if known_sender is not None and sequence.contains(known_sender.seen, header.sequence):
            return DuplicateFrame()
        self._check(frame, header, now)
        sender = known_sender or TrackedSender(header.host, header.boot)
        # Each sender numbers its series itself. The log has the collector's ids instead.
        increments = tuple(Increments(i.place, sender.translate(i.numbers), i.values) for i in frame.increments)
        self._check_open_interval_limit(header.at, increments)
        sender = self.senders.touch(header.host, header.boot, header.zone, now)
        record_sequence(sender, header.sequence)
        sender.dropped += header.dropped
        self.cursor += 1
        self.received_at = feed_time(self.received_at, now)
        return _build_accepted_frame(header, self.cursor, self.received_at, increments)

    def _check(self, frame: Frame, header: Counts, now: float) -> None:
        if not 1 <= header.sequence <= 2**53:
            raise BulkRejectedError(BulkRejectionReason.SEQUENCE_NOT_POSITIVE, f"sequence: {header.sequence}")
        if not isfinite(header.sent_at) or not 0 <= header.dropped <= DROPPED_MAX:
            raise BulkRejectedError(
                BulkRejectionReason.NOT_FINITE, f"sent_at: {header.sent_at}, dropped: {header.dropped}"
            )
        if not frame.increments:
            return  # an empty batch (it replaces a rejected one) only uses up its number, so any time is fine
        if header.at > now + FUTURE_SECONDS:
            raise BulkRejectedError(
                BulkRejectionReason.FROM_THE_FUTURE, f"at: {header.at - now:.0f} s ahead, at most {FUTURE_SECONDS:.0f}"
            )
        if header.at < now - self.limits.late_seconds:
            raise BulkRejectedError(
                BulkRejectionReason.TOO_OLD, f"at: {now - header.at:.0f} s old, at most {self.limits.late_seconds:.0f}"
            )
        for n, section in enumerate(frame.increments):
            _check_section(n, section)

    def _check_open_interval_limit(self, counted_at: int, increments: tuple[Increments, ...]) -> None:
        start = interval_of(counted_at)
        if increments and start not in self.open_intervals and len(self.open_intervals) >= OPEN_INTERVALS_MAX:
            raise BulkRejectedError(
                BulkRejectionReason.TOO_MANY_INTERVALS, f"{len(self.open_intervals)} intervals are open: send it again"
            )

    def _register(self, frame: Frame, header: Names, body: bytes, at: float, *, series_max: int) -> RegisteredFrame:
        """Map a sender's series numbers to the collector's ids. A registered number cannot change its series."""
        definitions = names.check(frame, header)
        size = len(self.dictionary)
        if size + header.count > series_max and not definitions.is_known(self.dictionary):
            raise BulkRejectedError(
                BulkRejectionReason.TOO_MANY_SERIES, f"{size} series are known, at most {series_max}"
            )
        known_sender = self.senders.get(header.host, header.boot) or TrackedSender(header.host, header.boot)
        registered_ids = known_sender.lookup(frame.numbers)
        # ``keys`` adds new table names and shapes (all other dimensions) to the dictionary. A conflict undoes that.
        table_count, shape_count = len(self.dictionary.tables.values), len(self.dictionary.shapes.values)
        keys = definitions.keys(self.dictionary)
        differs = (registered_ids != UNKNOWN) & (registered_ids != self.dictionary.find(keys))
        if bool(np.any(differs)):
            self.dictionary.tables.truncate(table_count)
            self.dictionary.shapes.truncate(shape_count)
            number = int(frame.numbers[differs][0])
            raise BulkRejectedError(
                BulkRejectionReason.SERIES_CONFLICT,
                f"number {number} is already registered for another series in boot {header.boot!r}",
            )
        sender = self.senders.touch(header.host, header.boot, header.zone, at)
        if not bool(np.any(registered_ids == UNKNOWN)):
            return RegisteredFrame(None, 0)
        self.senders.register(sender, frame.numbers, self.dictionary.register(keys))
        return RegisteredFrame(body, len(self.dictionary) - size)

    # --- counting -----------------------------------------------------------------------------------------------------------

    def count(self, header: FeedHeader, increments: tuple[Increments, ...]) -> None:
        """Add the counts of a durable record, unless a sealed version of its interval already includes them."""
        start = interval_of(header.at)
        if increments and header.cursor > self.through.get(start, 0):
            counts.add_increments(self.open_intervals, start, increments, len(self.dictionary))

    def replay(self, frame: Frame, body: bytes) -> None:
        """Apply a log record again, restoring the state that it originally produced."""
        header = frame.header
        if isinstance(header, Names):
            # These series were accepted once, so a limit that has been lowered since must not reject them.
            self._register(frame, header, body, self.received_at, series_max=2**32)
        elif isinstance(header, FeedHeader) and header.cursor > self.cursor:
            sender = self.senders.touch(header.host, header.boot, header.zone, header.received_at)
            record_sequence(sender, header.sequence)
            sender.dropped += header.dropped
            self.cursor, self.received_at = header.cursor, header.received_at
            self.count(header, frame.increments)


def _build_accepted_frame(
    header: Counts, cursor: int, received_at: float, increments: tuple[Increments, ...]
) -> AcceptedFrame:
    sections, arrays = sections_of(increments)
    feed_header = FeedHeader(
        cursor=cursor, received_at=received_at, host=header.host, zone=header.zone, boot=header.boot,
        sequence=header.sequence, at=header.at, sections=sections, dropped=header.dropped,
    )  # fmt: skip
    return AcceptedFrame(encode(feed_header, arrays), feed_header, increments, sum(len(i.values) for i in increments))


def _check_text(name: str, text: str) -> None:
    if not 0 < len(text) <= TEXT_LENGTH_MAX:
        raise BulkRejectedError(BulkRejectionReason.TEXT_LENGTH, f"{name}: 1 to {TEXT_LENGTH_MAX} characters")
    if not text.isprintable():
        raise BulkRejectedError(BulkRejectionReason.NOT_PRINTABLE, f"{name}: holds control characters")


def _check_section(n: int, section: Increments) -> None:
    numbers, values = section.numbers, section.values
    if not bool(np.all(numbers[1:] > numbers[:-1])):
        raise BulkRejectedError(
            BulkRejectionReason.NOT_ASCENDING, f"sections[{n}]: series numbers must ascend strictly"
        )
    may_be_too_large = values.dtype.itemsize >= 4  # fewer bytes cannot exceed the limit
    if may_be_too_large and len(values) and int(values.max()) > COUNT_MAX:
        raise BulkRejectedError(
            BulkRejectionReason.COUNT_TOO_LARGE,
            f"sections[{n}]: an increment of {int(values.max())}, at most {COUNT_MAX} (a negative one looks like this, too)",
        )
