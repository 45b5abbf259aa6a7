"""Follow the writers of one source, and ask where the requests of a silent one have gone (pure).

A silent writer has *left* if discovery has removed it, or if the others have taken over its requests. It is *idle* if it
had none. Otherwise it is *lost*: it may still get requests, and nobody knows how they end.
"""

from collections.abc import Collection, Iterable
from math import inf

import msgspec

from cfa.detectors.traffic.counts.clock import WriterClock
from cfa.detectors.traffic.counts.history import ORIGIN_SECONDS, CountHistory
from cfa.detectors.traffic.model import thresholds
from cfa.detectors.traffic.model.count_table import CountTable
from cfa.statistics.count_policy import TICK_SECONDS
from cfa.statistics.shares import evidence_against
from fivenines_core.model.spans import Span
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.marks import NEVER, Timestamp

KEPT_SECONDS = 3_600.0
"""A writer is remembered for this long, because a quiet log's wrong clock shows only over several of its lines."""
RATE_SECONDS = 120.0
"""The rates of requests before and after a writer fell silent are each measured over this time."""


class _Silence(msgspec.Struct):
    """A silent writer's former requests a second, and their ``share`` of its source's. An idle writer has zeros."""

    per_second: float = 0.0
    share: float = 0.0
    was_busy: bool = False


class Writer(msgspec.Struct, omit_defaults=True):
    """A scraped server, an instance behind a Prometheus, a log's file, a shipper, or a replica that pushes metrics."""

    needed_at: Timestamp
    """When it last had a count, or could not be read. It is forgotten an hour later."""
    heard_at: Timestamp = NEVER
    """When it was last read, or last delivered anything."""
    counted_until: Timestamp = NEVER
    """The end of its latest count that was no backlog."""
    sample_seconds: float = 0.0
    """The length of that count."""
    backlog_until: Timestamp | None = None
    """The end of its latest batch if that was a *backlog*, in which every count is too old to page."""
    clock: WriterClock | None = None
    """None if the collector dates its counts."""
    moved_seconds: float = 0.0
    """How much later than by its own times its latest failed requests were dated."""
    client: str = ""
    """The caller of which it is a replica."""
    ledger_name: str = ""
    """The name under which the ledger has that caller's counts."""
    process: str = ""
    """The pod or host of a replica that pushes metrics. Its own name is only a number."""
    target: str = ""
    """The scraped target that lists it."""
    is_instance: bool = False
    """True if it is a process behind a Prometheus."""
    unread_since: Timestamp | None = None
    is_down: bool = False
    """True if it cannot be read because its process is gone, and not because of the network on the way."""
    silence: _Silence | None = None
    """What it had before it fell silent. None while it delivers."""
    has_left: bool = False

    @property
    def shift(self) -> float:
        """The seconds by which its counts are dated later than by its own clock."""
        return self.clock.shift if self.clock else 0.0

    @property
    def pause_seconds(self) -> float:
        """The time after the end of a count at which the next one is overdue."""
        rhythm = self.clock.rhythm_seconds if self.clock else min(self.sample_seconds, thresholds.MAX_SAMPLE_SECONDS)
        return rhythm + 2 * TICK_SECONDS

    @property
    def known_until(self) -> float:
        """The time up to which its requests are known. A server that is read without showing any has had none."""
        if self.has_left:
            return inf
        return self.counted_until if self.clock or self.unread_since else max(self.counted_until, self.heard_at)

    def is_silent(self, now: float) -> bool:
        """Return whether it cannot be read, or its next delivery is overdue."""
        return self.unread_since is not None or now - self.known_until > self.pause_seconds

    def is_lost(self, now: float) -> bool:
        """Return whether it is silent, and has neither left nor been idle."""
        if self.has_left or self.silence is None or not self.silence.per_second:
            return False
        missing = self.silence.per_second * (now - self.counted_until)
        return self.unread_since is not None or missing >= thresholds.LOST_REQUESTS

    def record_count(self, covered: Span) -> None:
        """Note that it has counted requests of the present."""
        since, until = covered
        if until > self.counted_until:
            self.counted_until = until
            self.sample_seconds = until - since
        self.silence = None
        self.has_left = False


class Writers(msgspec.Struct, kw_only=True):
    """The writers of one source."""

    by_name: dict[str, Writer] = {}
    are_scraped: bool = False
    """True if the collector reports whether it can read them."""
    read_since: Timestamp = NEVER
    read_at: Timestamp = NEVER
    """Something has been read without a gap from ``read_since`` to ``read_at``."""
    backlog_at: Timestamp = NEVER
    """When a batch last had nothing about the present."""
    ticked_at: Timestamp = NEVER
    resumed_at: Timestamp = NEVER
    """The first tick after fivenines itself was last away."""
    doubtful_since: Timestamp | None = None
    """Since when the failures of their log may be among lines that are not understood."""
    attempts_at: dict[str, Timestamp] = {}
    """When each client last counted single attempts. Its counts of whole calls would repeat those."""

    def named(self, name: str, now: float) -> Writer:
        """Return a writer, which is added if it is new, and kept for another hour."""
        writer = self.by_name.setdefault(name, Writer(needed_at=now))
        writer.needed_at = now
        return writer

    # --- What the collector reports ---

    def record_reading(self, at: float) -> None:
        """Note that something of the source has been read."""
        if at - self.read_at > thresholds.UNREAD_SECONDS:
            self.read_since = at
        self.read_at = at

    def record_target(
        self, target: str, readable: Collection[str], unreadable: Collection[str], down: Collection[str], at: float
    ) -> None:
        """Note all writers that a scraped target has now. One that it no longer lists has left.

        ``down`` are those of the ``unreadable`` ones whose process is gone.
        """
        self.are_scraped = True
        # Add the new writers. Of the known ones, only the unreadable are kept for another hour.
        for name in (*unreadable, *(name for name in readable if name not in self.by_name)):
            self.named(name, at)
        for name, writer in self.by_name.items():
            if writer.target != target and name not in readable and name not in unreadable:
                continue
            writer.target = target
            writer.is_down = name in down
            writer.unread_since = (writer.unread_since or at) if name in unreadable else None
            if name in readable:
                writer.heard_at = at
                writer.has_left = False
            elif name not in unreadable:
                writer.has_left = True

    # --- Silences ---

    def follow_silences(self, history: CountHistory, now: float) -> None:
        """Find out what has become of the writers that are silent, and forget those that have been so for an hour."""
        if now - self.ticked_at > thresholds.UNREAD_SECONDS:
            self.resumed_at = now
        self.ticked_at = now
        self.attempts_at = {name: at for name, at in self.attempts_at.items() if now - at < thresholds.GIVEN_UP_SECONDS}
        for name, writer in list(self.by_name.items()):
            if now - writer.needed_at > KEPT_SECONDS:
                del self.by_name[name]
            elif not writer.is_silent(now):
                writer.silence = None
        silent = {name for name, writer in self.by_name.items() if writer.has_left or writer.is_silent(now)}
        # Only recent counts say who has written them.
        recent = [name for name in silent if history.until - self.by_name[name].counted_until < ORIGIN_SECONDS]
        undecided = [name for name in recent if self.by_name[name].counted_until and not self.by_name[name].has_left]
        if not undecided or not history.counts:
            return
        totals = history.totals()
        for name in undecided:
            writer = self.by_name[name]
            writer.silence = writer.silence or _silence_of(name, writer, totals)
            if writer.is_lost(now):
                writer.has_left = self._have_others_taken_over(writer, silent, totals)

    def _have_others_taken_over(self, writer: Writer, silent: Collection[str], totals: CountTable) -> bool:
        """Return whether the others' rise matches the rate of all silent writers. A rollback replaces several at once."""
        end = float(totals.until[-1])
        seconds_after = min(RATE_SECONDS, end - writer.counted_until)
        if seconds_after < thresholds.QUIET_SECONDS:
            return False
        since, until = _time_before(writer, totals)
        is_silent = totals.of_origins(lambda origin: origin.writer in silent)
        others = totals.rows(~is_silent)
        # These are numbers of requests, before and after this writer fell silent.
        others_before = others.between(since, until).requests
        others_after = others.aligned(end, self.awaited(end)).between(end - seconds_after, end).requests
        silent_before = totals.rows(is_silent).between(since, until).requests
        if not others_after or silent_before < thresholds.LEAST_WRITER_SHARE * (others_before + silent_before):
            return False
        # The two times may differ in length, so the later requests are scaled to the length of the earlier time.
        rise = others_after * (until - since) / seconds_after - others_before
        least, most = thresholds.TAKEN_OVER_FRACTIONS
        does_rise_match = least * silent_before <= rise <= most * silent_before
        # The rise must also be beyond chance. Without one, the requests would be divided by the lengths of the times.
        expected_fraction_after = seconds_after / (seconds_after + until - since)
        of_both_times = others_before + others_after
        evidence = evidence_against(expected_fraction_after, others_after / of_both_times, of_both_times)
        return does_rise_match and bool(evidence >= thresholds.TAKEN_OVER_EVIDENCE)

    def awaited(self, end: float) -> dict[str, float]:
        """Return the ``counted_until`` of each writer that is behind ``end``, but whose next count is not overdue."""
        return {
            name: writer.counted_until
            for name, writer in self.by_name.items()
            if not writer.silence and not writer.has_left and 0 < end - writer.counted_until < writer.pause_seconds
        }

    def backlog_until(self, now: float) -> float:
        """Return how far the backlogs have come that are being delivered, or infinity if there are none."""
        delivering = (each for each in self.by_name.values() if now - each.needed_at < thresholds.MAX_RHYTHM_SECONDS)
        return min((each.backlog_until or inf for each in delivering if not each.unread_since), default=inf)

    def is_given_up(self, name: str, now: float) -> bool:
        """Return whether nothing has been known of a writer's requests for so long that nobody waits for it any more."""
        writer = self.by_name.get(name)
        if writer is None:
            return True
        # It could not have delivered while fivenines was away.
        silent_since = max(writer.known_until, writer.unread_since or NEVER, self.resumed_at)
        return now - silent_since >= thresholds.GIVEN_UP_SECONDS

    def lost(self, now: float) -> dict[str, Writer]:
        """Return the writers that are lost."""
        return {name: writer for name, writer in self.by_name.items() if writer.is_lost(now)}

    def shown_names(self, names: Iterable[str]) -> list[str]:
        """Return the names by which people know some writers."""
        return sorted({self.by_name[name].process or name for name in names})

    def silent_since(self) -> float:
        """Return when any writer was last heard from, or if none ever was, when the first attempt failed."""
        heard_at = max([self.read_at, *(max(each.heard_at, each.counted_until) for each in self.by_name.values())])
        return heard_at or min((writer.unread_since or inf for writer in self.by_name.values()), default=inf)


def share_of_lost(writers: Collection[Writer]) -> float:
    """Return the share of their source's requests that some silent writers had."""
    return min(1.0, sum(writer.silence.share for writer in writers if writer.silence))


def _time_before(writer: Writer, totals: CountTable) -> Span:
    """Return the time in which the rates before a writer's silence are measured."""
    since = max(writer.counted_until - RATE_SECONDS, float(totals.since.min()))
    return min(since, writer.counted_until - 1), writer.counted_until


def _silence_of(name: str, writer: Writer, totals: CountTable) -> _Silence:
    """Measure the requests that a writer had before it fell silent."""
    # This is for how long it was still read without showing a request, before it became unreadable. A writer that is
    # only overdue has no ``unread_since``. ``NEVER`` is zero, so that gives a negative time, and it is not idle.
    idle_seconds = (writer.unread_since or NEVER) - writer.counted_until - writer.pause_seconds + TICK_SECONDS
    if idle_seconds >= thresholds.IDLE_SECONDS:
        return _Silence()
    since, until = _time_before(writer, totals)
    own = totals.rows(totals.of_origins(lambda origin: origin.writer == name))
    requests = own.between(since, until).requests
    return _Silence(
        per_second=requests / (until - since),
        share=requests / max(1.0, totals.between(since, until).requests),
        was_busy=own.between(until - INTERVAL_SECONDS, until).requests >= thresholds.BUSY_REQUESTS,
    )
