"""Count the lines that are new in a log's files, or that were pushed. This runs in a worker (shell)."""

import time
from collections.abc import Collection, Mapping
from dataclasses import replace
from pathlib import PurePath

from msgspec import msgpack

from collector.config.logs import LoggedRequests
from collector.ingest.batch import FUTURE_SECONDS
from collector.ingest.submission import Bookmark
from collector.logs.blocks import Blocks, decoded, header_in
from collector.logs.condition import UNREADABLE_FILE, Problem
from collector.logs.counting import Counted, LineCounter
from collector.logs.files import BLOCK_BYTES
from collector.logs.following import Follower, NewLines
from collector.logs.lost_lines import LostLines
from collector.logs.reader import ValidTimes
from collector.logs.served_routes import Successes
from collector.logs.time_limit import PatternTimeLimit
from fivenines_core.model.formatting import duration
from fivenines_core.model.late_counts import FRESH_SECONDS
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.series import TrafficTimes

ROUND_SECONDS = 2.0
BACKLOG_SECONDS = 15
"""Lines that wait longer than this to be read are reported."""
WRONG_CLOCK_SECONDS = 366 * 86_400
"""A new line that is up to so far in the future is dated by its arrival. Beyond that, its time has been misread."""
OLDEST_FILE_SECONDS = 10 * 366 * 86_400
"""No shipper's file goes back further. An older line has a wrong time, and must not vanish among those of the past."""
_READ_UNTIL = "read until"
"""The name of the bookmark that says when the log was last read to its end."""


def read_until_in(bookmarks: Mapping[str, bytes]) -> float:
    """Return when a log with these bookmarks was last read to its end, or ``NEVER``."""
    return msgpack.decode(bookmarks[_READ_UNTIL], type=float) if _READ_UNTIL in bookmarks else NEVER


class FileLines:
    """The lines in a log's files. One is too old if it is dated over ``late_seconds`` before counting began."""

    def __init__(
        self, log: LoggedRequests, bookmarks: Mapping[str, bytes], published: Collection[str], late_seconds: float
    ) -> None:
        self._time_limit = PatternTimeLimit()
        self._counter = LineCounter(log, bookmarks, published, self._time_limit)
        self._follower = Follower(log, bookmarks, self._counter.condition.arrived_at)
        self._oldest = self._follower.began_at - late_seconds
        self._caught_up_at = self._counter.condition.arrived_at or self._follower.began_at
        self._log = log
        self._backlog = LostLines()
        self._read_until = read_until_in(bookmarks)

    def learn_routes(self, successes: Successes) -> None:
        """Take in the routes that were served before counting began."""
        self._counter.learn_routes(successes)

    def count(self, now: float) -> Counted:
        """Count the new lines, or the first of them if there are many."""
        follower = self._follower
        follower.look(now)
        valid = self._valid_times(now)
        deadline = time.monotonic() + ROUND_SECONDS
        while follower.unfinished and not self._counter.is_full and time.monotonic() < deadline:
            self._time_limit.begin_block()
            self._add(follower.next_block(now), valid)
        counted = self._counter.take(now)
        if not follower.unfinished:
            counted = self._with_lost_times(counted, now)
            self._caught_up_at = now
        problem = self._problem_of_files() or counted.problem
        if not follower.unfinished and (problem is None or problem.is_about_time):
            follower.note_up_to_date(self._read_until, now)
            self._read_until = now
        counted = counted.with_bookmarks(follower.finish(now))
        # The time is saved only with counts, so that an idle log causes no writes. A restart that loses counts, as on
        # a full disk, then also goes back to the time from which they have to be read again.
        if counted.submission.bookmarks or counted.submission.traffic_times:
            counted = counted.with_bookmarks([Bookmark(self._log.name, _READ_UNTIL, msgpack.encode(self._read_until))])

        warnings = [*counted.warnings, *follower.listing.warnings]
        lag_seconds = self._counter.condition.lag_seconds
        if follower.unread_bytes and lag_seconds > BACKLOG_SECONDS:
            megabytes = follower.unread_bytes / 1e6
            warnings.insert(
                0, f"the log has a backlog of {megabytes:,.0f} MB, and is read {duration(lag_seconds)} late"
            )
        return replace(
            counted,
            problem=problem,
            warnings=tuple(warnings),
            left_writers=self._left_writers(),
            has_more=bool(follower.unfinished),
            read_until=self._read_until,
            skipped=follower.skipped,
        )

    def _add(self, new: NewLines, valid: ValidTimes) -> None:
        if not self._has_backlog(valid.now):
            self._counter.add(decoded(new.data), new.origin, valid, header_in(new.heading))
            return
        file = PurePath(new.path)
        for data in self._backlog.damage.cut(file, new.data):
            for times in self._counter.add(decoded(data), new.origin, valid, header_in(new.heading)):
                self._backlog.add(self._backlog.damage.piece_of(file), times)

    def _with_lost_times(self, counted: Counted, now: float) -> Counted:
        """Add what the files of a backlog lack. That is known only now that all of them have been read."""
        lost = self._backlog.within((self._caught_up_at, now))
        self._backlog = LostLines()
        if not lost:
            return counted
        submission = counted.submission
        times = submission.traffic_times or TrafficTimes(service=self._log.service, source=self._log.counted_by)
        return replace(counted, submission=replace(submission, traffic_times=replace(times, lost=(*times.lost, *lost))))

    def _has_backlog(self, now: float) -> bool:
        return now - self._caught_up_at > FRESH_SECONDS

    def _valid_times(self, now: float) -> ValidTimes:
        # A line from the future is usually dated by its arrival. In a backlog it is refused instead, because it may
        # have been written long before it is read, and an old outage would pass for a new one.
        return ValidTimes(now, self._oldest, FUTURE_SECONDS if self._has_backlog(now) else WRONG_CLOCK_SECONDS)

    def _left_writers(self) -> tuple[str, ...]:
        """Return the files that had lines of late, and have been removed."""
        if self._problem_of_files():  # the server of a file that cannot be found or read may still fail
            return ()
        return tuple(sorted(self._counter.condition.heard_at.keys() - self._follower.origins))

    def _problem_of_files(self) -> Problem | None:
        listing = self._follower.listing
        if listing.problems:
            return Problem(UNREADABLE_FILE, listing.problems[0])
        if listing.unmatched:
            return Problem("no_such_file", f"no file matches {listing.unmatched[0]}")
        return None


class PushedLines:
    """The lines that shippers send. They may be ``late_seconds`` old.

    The ``cut`` is the time at which counting began, if the log has a past. Earlier lines are counted from the files of
    that past. If they are pushed, they still go to the alerts, because they are new if their server's clock is behind.
    """

    def __init__(
        self,
        log: LoggedRequests,
        bookmarks: Mapping[str, bytes],
        published: Collection[str],
        late_seconds: float,
        cut: float | None = None,
    ) -> None:
        self._time_limit = PatternTimeLimit()
        self._counter = LineCounter(log, bookmarks, published, self._time_limit)
        self._late_seconds = late_seconds
        self._past = None if cut is None else (cut - OLDEST_FILE_SECONDS, cut)

    def learn_routes(self, successes: Successes) -> None:
        """Take in the routes that were served before counting began."""
        self._counter.learn_routes(successes)

    def count(self, body: bytes, now: float, shipper: str = "the shipper") -> Counted:
        """Count a batch. Its last line needs no line feed."""
        blocks = Blocks(body)
        oldest = now - self._late_seconds
        valid = ValidTimes(now, oldest, WRONG_CLOCK_SECONDS, counted_elsewhere=self._past, alerts_need_all=True)
        data = body + b"\n"
        for start in range(0, len(data), BLOCK_BYTES):
            self._time_limit.begin_block()
            self._counter.add(blocks.feed(data[start : start + BLOCK_BYTES]), shipper, valid)
        self._counter.add(blocks.finish(), shipper, valid)
        return self._counter.take(now)
