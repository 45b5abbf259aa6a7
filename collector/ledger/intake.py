"""Decide what becomes of each submission: drop duplicates, judge the host's health, number the feed's entries (pure).

All of this happens in memory, so it goes on while the ledger's file cannot be written.

An entry's number is its *cursor*. What is *admitted* is a feed entry together with its ``Record``, which has all else
that must be stored. The collector's own announcements, such as that of an exclusion, travel as an empty scrape.
"""

import contextlib
import zlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

from collector.ingest import sequence
from collector.ingest.batch import Duplicate, RejectedError, decide
from collector.ingest.cut_off import CutOffDetector, Retraction
from collector.ingest.sequence import Ranges
from collector.ingest.submission import (
    LastPoint,
    LedgerInput,
    ScrapeSubmission,
    Stored,
    Submission,
    WriteResult,
    build_feed_entry,
)
from collector.ingest.uplink import UplinkFilter
from collector.ledger.exclusion import Exclusion, select_excluded_readings
from collector.ledger.health_spans import GAP_SECONDS, HealthSpanRow, merge_report
from collector.ledger.pending import Admitted, Record
from fivenines_core.model.resources import trusted_readings
from fivenines_core.wire import codec
from fivenines_core.wire.categories import Level
from fivenines_core.wire.codec import MAX_READINGS_PER_BATCH, Batch
from fivenines_core.wire.counts import collect, counts_of
from fivenines_core.wire.feed_time import feed_time
from fivenines_core.wire.series import FeedEntry, Reading


@dataclass(slots=True)
class Intake:
    """The state that these decisions need.

    ``newest`` and ``received_at`` belong to the feed's newest entry. ``issued`` is the highest cursor that a reader
    may have seen; it is above ``newest`` if entries were lost. ``has_lost_batches`` means that batches may have been
    acknowledged and lost before this start.

    ``seen`` has the numbers of the received batches, by host and ``boot`` (its process run). ``spans`` has each host's
    latest span of health reports. The two fields that end in ``_before`` hold what :meth:`undo_on_error` restores.
    """

    newest: int
    issued: int
    received_at: float
    seen: dict[tuple[str, str], Ranges]
    spans: dict[str, HealthSpanRow]
    exclusions: Sequence[Exclusion]
    uplink_filter: UplinkFilter = field(default_factory=UplinkFilter)
    has_lost_batches: bool = False
    _seen_before: dict[tuple[str, str], Ranges] = field(default_factory=dict)
    _spans_before: dict[str, HealthSpanRow | None] = field(default_factory=dict)

    @contextlib.contextmanager
    def undo_on_error(self) -> Iterator[None]:
        """Forget what the block has admitted if it raises."""
        before = (self.newest, self.issued, self.received_at)
        self._seen_before, self._spans_before = {}, {}
        try:
            yield
        except BaseException:
            self.newest, self.issued, self.received_at = before
            self.seen.update(self._seen_before)
            if self._seen_before:
                self.uplink_filter.centre = CutOffDetector()  # it must not retract failures that were never stored
            for host, span in self._spans_before.items():
                self.spans.pop(host, None)
                if span is not None:
                    self.spans[host] = span
            raise

    def admit(self, submission: LedgerInput, at: float, admitted: list[Admitted], *, in_order: bool) -> WriteResult:
        """Return the result for the sender, and append to ``admitted`` if the submission is new.

        ``in_order`` means that the sender sends a batch only after all earlier ones were acknowledged.
        """
        if isinstance(submission, ScrapeSubmission):
            excluded = select_excluded_readings(self.exclusions, submission.readings)
            entry, body = self._next_entry(submission, at, excluded)
            record = Record(entry.cursor, at, body, unobserved=submission.unobserved, bookmarks=submission.bookmarks)
            admitted.append((record, entry))
            return Stored(entry.cursor)
        batch = submission if isinstance(submission, Batch) else submission.batch
        points = () if isinstance(submission, Batch) else submission.streams
        sender = (batch.host, batch.boot)
        seen = self.seen.get(sender, ())
        try:
            decision = decide(batch, seen)
        except RejectedError as rejection:
            return rejection
        if isinstance(decision, Duplicate):
            return decision
        self._seen_before.setdefault(sender, seen)
        # If this sender sends in order, any lower numbers that are missing were acknowledged and then lost. They never
        # come again, and their time is already recorded as unobserved, so they are marked as seen.
        closes_gap = in_order and self.has_lost_batches
        self.seen[sender] = sequence.fill_below(decision.seen, batch.sequence) if closes_gap else decision.seen
        return self._accept(batch, points, at, admitted)

    def _accept(self, batch: Batch, points: tuple[LastPoint, ...], at: float, admitted: list[Admitted]) -> Stored:
        untrusted, span = self._judge_health(batch, at)
        batch = self.uplink_filter.apply(batch, at)
        excluded = select_excluded_readings(
            self.exclusions, trusted_readings(batch.readings, host_is_untrusted=untrusted)
        )
        entry, body = self._next_entry(batch, at, excluded)
        seen = self.seen[batch.host, batch.boot]
        record = Record(
            entry.cursor, at, body, untrusted=untrusted, boot=batch.boot, seen=seen, span=span, points=points
        )
        admitted.append((record, entry))
        if retraction := self.uplink_filter.centre.find_retraction():
            admitted += self._retract(retraction, at)
        return Stored(entry.cursor, batch)

    def _retract(self, retraction: Retraction, at: float) -> list[Admitted]:
        """Take the failures of a centre that was cut off out of the counts, and notify the alarm engine."""
        # Sum the single failures by series and interval.
        readings = tuple(
            Reading(series=key.series, at=key.start, counts=counts_of(counts))
            for key, counts in collect(retraction.readings, untrusted=False).items()
        )
        planned = [each for each in readings if each.series.level is Level.ATTEMPT]
        # To the engine, they are announced like an exclusion. Those that are excluded already must not come off twice.
        changes = [each for each in planned if not select_excluded_readings(self.exclusions, [each])]
        admitted = self.announce_exclusion_changes(changes, at)
        entry, body = self._next_entry(ScrapeSubmission(zone="", cut_off=retraction.cut_off), at, ())
        return [*admitted, (Record(entry.cursor, at, body, retracted=readings), entry)]

    def announce_exclusion_changes(self, changes: Sequence[Reading], at: float) -> list[Admitted]:
        """Return feed entries with counts that were taken out of the statistics, or put back."""
        entries = (
            self._next_entry(ScrapeSubmission(zone=""), at, changes[first : first + MAX_READINGS_PER_BATCH])
            for first in range(0, len(changes), MAX_READINGS_PER_BATCH)
        )
        return [(Record(entry.cursor, at, body), entry) for entry, body in entries]

    def _next_entry(self, submission: Submission, at: float, excluded: Sequence[Reading]) -> tuple[FeedEntry, bytes]:
        """Return the feed's next entry and its stored form."""
        self.newest = self.issued = self.issued + 1
        self.received_at = feed_time(self.received_at, at)
        entry = build_feed_entry(submission, cursor=self.newest, received_at=self.received_at, excluded=tuple(excluded))
        return entry, zlib.compress(codec.encode_readings(entry), 1)

    def _judge_health(self, batch: Batch, at: float) -> tuple[bool, HealthSpanRow | None]:
        """Return whether the host's probes of tables are untrusted, and the span to store for its health report.

        Without a report, the host's previous one holds for a minute.
        """
        newest = self.spans.get(batch.host)
        if batch.health is None:
            is_still_untrusted = newest is not None and newest.untrusted and at <= newest.until + GAP_SECONDS
            return is_still_untrusted, None
        span = merge_report(newest, batch.health)
        self._spans_before.setdefault(batch.host, newest)
        self._note_span(batch.host, span)
        return batch.health.untrusted, span

    def _note_span(self, host: str, span: HealthSpanRow | None) -> None:
        if span is not None and (host not in self.spans or span.until >= self.spans[host].until):
            self.spans[host] = span

    def replay(self, record: Record, entry: FeedEntry) -> None:
        """Take over a submission that an earlier process run has admitted."""
        self.newest = self.issued = entry.cursor
        self.received_at = entry.received_at
        if record.boot is not None:
            self.seen[entry.host, record.boot] = record.seen
        self._note_span(entry.host, record.span)

    def skip_lost_cursors(self, at: float) -> None:
        """Skip all cursors that the previous process run may have served and then lost, so that none is used twice.

        That run could not store how far it got, so the time in milliseconds serves as a number that is high enough.
        """
        self.issued = max(self.issued + 1_000_000, int(at * 1000))
