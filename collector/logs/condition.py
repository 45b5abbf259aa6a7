"""Judge from a log's latest lines whether it can be trusted, and which times it has watched (pure)."""

from collections.abc import Sequence
from math import inf
from typing import NamedTuple

import msgspec

from collector.ingest.batch import FUTURE_SECONDS
from collector.logs.shippers import Run
from collector.logs.tally import are_too_many_unreadable
from fivenines_core.model.formatting import duration, failed_percent
from fivenines_core.model.late_counts import FRESH_SECONDS
from fivenines_core.model.spans import Span, insert, subtract

RECENT_LINES = 100
"""Before new lines are added, the earlier counts are scaled down to at most this many lines, so that they fade."""
SILENT_SECONDS = 300
"""A dead server logs nothing, so this long without a line is unwatched."""
BUSY_LINES = 300
BUSY_PAUSE_SECONDS = 60
"""A log is *busy* if it has had so many lines without such a pause, for at least ``SILENT_SECONDS``."""
LATE_SECONDS = 30
"""A writer's lines may have wrong times for this long, as while a shipper catches up."""
AHEAD_SECONDS = 60
"""A writer's clock is taken to be right again once its lines have been free of future times for this long."""
LOST_SECONDS = 4
LOST_FAILURES = 10
"""A writer (a file or a shipper) is *lost* if it is silent for ``LOST_SECONDS`` after this many failed requests.

That only shows people why an alert stays open. The alarm engine follows each writer by itself.
"""
RECOVERED_SECONDS = 10
"""A writer still fails for this long after a failure, since a small batch may hold only other tenants' requests."""
WRITER_SECONDS = 600
"""A writer is forgotten after this long without a line."""
HIDDEN_SHARE = 0.005
"""If more than this share of the lines are unreadable and look like failures, the others prove no recovery."""
UNCOUNTED_SECONDS = 86_400
KEPT_SPANS = 20
LATE_LINES = "late_lines"
FUTURE_LINES = "future_lines"
UNREADABLE_FILE = "unreadable_file"


class Problem(NamedTuple):
    """The reason why a log says nothing about the present, as a short ``code`` and for people."""

    code: str
    detail: str

    @property
    def may_hide_failures(self) -> bool:
        """True if lines arrive, but the failures may be in what is not understood of them."""
        return self.code in ("unreadable_lines", "no_such_field")

    @property
    def is_about_time(self) -> bool:
        """True if the lines are counted, and only their times are doubtful."""
        return self.code in (LATE_LINES, FUTURE_LINES)


class _Failing(NamedTuple):
    """A writer's recent failed ``requests``, and when its last failure and its last batch arrived."""

    requests: int
    failed_at: float
    at: float


class _Late(NamedTuple):
    """From ``since`` to ``until``, even the newest lines in a writer's batches were over 90 seconds old."""

    since: float
    until: float
    lag_seconds: float


class _Ahead(NamedTuple):
    """From ``since`` to ``until``, a writer's batches had lines from more than five minutes in the future."""

    since: float
    until: float
    seconds: float


class Condition(msgspec.Struct):
    """The state of a log. It is saved with the counts, so that a restart is no all-clear."""

    lines: float = 0.0
    unreadable: float = 0.0
    """The fading counts (see ``RECENT_LINES``) of all lines, and of those that were not understood."""
    watched: list[Span] = []
    """The latest watched times."""
    arrived_at: float = 0.0
    lag_seconds: float = 0.0
    """When the service's lines last arrived, and the age of the newest of them."""
    heard_at: dict[str, float] = {}
    """When each writer's latest lines arrived."""
    failing_writers: dict[str, _Failing] = {}
    late_writers: dict[str, _Late] = {}
    ahead_writers: dict[str, _Ahead] = {}
    requested_at: float = 0.0
    """When the latest line arrived that was none of our own probes."""
    busy_since: float = 0.0
    busy_lines: int = 0
    """When the last pause of over ``BUSY_PAUSE_SECONDS`` ended, and the real requests since then."""
    unreadable_failures: float = 0.0
    """Those of the latest unreadable lines that look like failed requests."""
    uncounted_lines: int = 0
    uncounted_at: float = 0.0
    """The number of unreadable lines, and when the latest arrived. It starts again after ``UNCOUNTED_SECONDS`` with none."""
    shippers: dict[str, Run] = {}

    @property
    def is_unreadable(self) -> bool:
        """True if too many of the latest lines were not understood."""
        return are_too_many_unreadable(self.unreadable, self.lines)

    @property
    def hides_failures(self) -> bool:
        """True if so many failures seem to be unreadable that the other lines prove no recovery."""
        return self.unreadable_failures > max(1, HIDDEN_SHARE * self.lines)

    def note_lines(self, lines: int, unreadable: int, unreadable_failures: int, now: float) -> None:
        """Take in the number of the lines that have arrived, which is at least one."""
        weight = RECENT_LINES / max(RECENT_LINES, self.lines)
        self.lines = weight * self.lines + lines
        self.unreadable = weight * self.unreadable + unreadable
        self.unreadable_failures = weight * self.unreadable_failures + unreadable_failures
        if now - self.uncounted_at > UNCOUNTED_SECONDS:
            self.uncounted_lines = 0
        if unreadable:
            self.uncounted_lines += unreadable
            self.uncounted_at = now

    def note_requests(self, count: int, now: float) -> None:
        """Record that some new lines are real requests to this service, and not our own probes."""
        if now - self.requested_at > BUSY_PAUSE_SECONDS:
            self.busy_since = now
            self.busy_lines = 0
        self.busy_lines += count
        self.requested_at = now

    def note_own_lines(self, now: float) -> None:
        """Record that new lines belong to this service. In a shared log, the other lines say nothing about it."""
        self.arrived_at = now
        oldest = now - WRITER_SECONDS
        self.heard_at = {writer: at for writer, at in self.heard_at.items() if at > oldest}
        self.failing_writers = {writer: each for writer, each in self.failing_writers.items() if each.at > oldest}
        self.late_writers = {writer: each for writer, each in self.late_writers.items() if each.until > oldest}
        self.ahead_writers = {writer: each for writer, each in self.ahead_writers.items() if each.until > oldest}

    def note_writer(self, writer: str, failures: int, lag_seconds: float, now: float) -> None:
        """Take in a writer's batch: its failed requests, and the age of its newest line."""
        # The writer is taken out of ``failing_writers`` and ``late_writers``, and put back only if it still belongs there.
        earlier = self.failing_writers.pop(writer, _Failing(requests=0, failed_at=-inf, at=now))
        if failures:
            self.failing_writers[writer] = _Failing(requests=earlier.requests + failures, failed_at=now, at=now)
        elif now - earlier.failed_at < RECOVERED_SECONDS:
            self.failing_writers[writer] = earlier._replace(at=now)
        self.heard_at[writer] = now
        late = self.late_writers.pop(writer, None)
        if lag_seconds > FRESH_SECONDS:
            self.late_writers[writer] = _Late(since=late.since if late else now, until=now, lag_seconds=lag_seconds)

    def note_clock(self, writer: str, ahead_seconds: float, now: float) -> None:
        """Take in by how much the newest of some lines is dated after their arrival."""
        earlier = self.ahead_writers.get(writer)
        if ahead_seconds > FUTURE_SECONDS:
            self.ahead_writers[writer] = _Ahead(earlier.since if earlier else now, now, ahead_seconds)
        elif earlier and now - earlier.until >= AHEAD_SECONDS:  # a shipper may send several servers' lines in turn
            del self.ahead_writers[writer]

    def lost_writers(self) -> list[str]:
        """Return the writers that fell silent while failing. Good lines from other writers prove no recovery."""
        silent = {
            writer: each for writer, each in self.failing_writers.items() if self.arrived_at - each.at >= LOST_SECONDS
        }
        return sorted(writer for writer, each in silent.items() if each.requests >= LOST_FAILURES)

    def watch(self, seconds: Sequence[float], now: float) -> list[Span]:
        """Take in the seconds that have a line, in order. Return the times that are watched now, and were not before."""
        self.lag_seconds = now - seconds[-1]
        before = list(self.watched)
        for second in seconds:
            insert(self.watched, second, second + 1, max_gap=SILENT_SECONDS - 1)
        new = subtract(self.watched, before)
        self.watched = self.watched[-KEPT_SPANS:]
        return new

    def stop_watching(self, now: float) -> Span:
        """Record that the latest lines cannot be trusted, and return the time since the last trusted one.

        The watched times are forgotten. Otherwise :meth:`watch` would bridge that time when the next good line comes.
        """
        since = self.arrived_at or now
        if self.watched:
            _, since = self.watched[-1]
        self.watched = []
        return min(since, now - 1), now  # at least a second, so that the span is not empty

    def problem(self) -> Problem | None:
        """Return what is wrong, if anything."""
        if self.is_unreadable:
            share = failed_percent(self.unreadable / self.lines)
            return Problem("unreadable_lines", f"{share} of the latest lines have no known format, or a wrong time")
        if self.hides_failures:
            share = failed_percent(self.unreadable_failures / self.lines)
            return Problem("unreadable_lines", f"{share} of the latest lines look like failures, but cannot be read")
        for writer, late in self.late_writers.items():
            if late.until - late.since >= LATE_SECONDS:
                delay = f"{writer} is {duration(late.lag_seconds)} behind"
                return Problem(LATE_LINES, f"{delay}: a backlog, or a wrong clock or time zone")
        for writer, ahead in self.ahead_writers.items():
            if ahead.until - ahead.since >= LATE_SECONDS:
                lead = f"{writer} is {duration(ahead.seconds)} ahead"
                return Problem(FUTURE_LINES, f"{lead}: a wrong clock or time zone; its lines count when they arrive")
        return None

    def silence(self, now: float) -> Problem | None:
        """Return a problem if the log was busy and has fallen silent."""
        was_busy = self.busy_lines >= BUSY_LINES and self.requested_at - self.busy_since >= SILENT_SECONDS
        if was_busy and now - self.requested_at >= SILENT_SECONDS:
            return Problem("no_lines", "the log was busy, and has had no line of this service for over five minutes")
        return None
