"""Turn the lines that arrive in a log into submissions for the ledger (pure).

:meth:`LineCounter.add` parses lines and has the *judge* give each request a part and a verdict. :meth:`LineCounter.take`
then sums the requests by *step*, a time of five or ten seconds. It also updates the log's *condition*, which says
whether the log can be trusted and which times it has watched. What must survive a restart is saved in bookmarks.

A part is counted by name if it holds one of a limited number of *places*.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import lru_cache
from math import inf

import numpy as np
from msgspec import msgpack
from numpy.typing import NDArray

from collector.config.logs import LoggedRequests
from collector.ingest.submission import Bookmark, ScrapeSubmission
from collector.logs import leads, served_routes, shippers
from collector.logs.absent_fields import AbsentFields
from collector.logs.condition import Condition, Problem
from collector.logs.judging import NO_TIME_LIMIT, Judge, Requests, TimeLimit
from collector.logs.lines.columns import ParsedLines
from collector.logs.lines.parsing import LogParser
from collector.logs.part_places import PartPlaces, Place
from collector.logs.reader import StreamReader, ValidTimes
from collector.logs.readings import STEP_SECONDS, readings, series_of, status_counts, steps_of
from collector.logs.served_routes import Successes
from collector.logs.tally import UNREADABLE_SHARE, Tally
from collector.logs.verdicts import FAILURES, Verdict
from fivenines_core.model.late_counts import FRESH_SECONDS
from fivenines_core.model.spans import Span, clip
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.leads import FieldTally
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.progress import LostTime
from fivenines_core.wire.series import PartReadings, TrafficTimes
from fivenines_core.wire.status_counts import StatusCounts

LINES_AT_ONCE = 100_000
STEPS_AT_ONCE = 500
"""A backlog is submitted in pieces of about this size."""
OUTAGE_SHARE = 0.1
OUTAGE_FAILURES = 3
"""A partly understood log still shows an outage if this many requests, and ``OUTAGE_SHARE``, have failed."""
OLD_LINES_SECONDS = 30
FORMER_ROUTE_SECONDS = 3_600
"""An old line, and a request for a route that is gone, are pointed out for this long."""
SAVED_PLACES_PER_SECOND = 200
SAVE_PLACES_SECONDS = 600
"""The places of parts, and the routes that were served, are saved this often.

They are saved sooner when there is a new one. All are written each time, so the pause grows with their number: at a
``SAVED_PLACES_PER_SECOND`` of 200, a thousand places are saved at most every five seconds.
"""
WRITERS_MAX = 5_000
_CONDITION, _PLACES, _SERVED, _ROUTES = "condition", "places", "served", "routes"
"""The names of the bookmarks.

The last two say which backends of HAProxy, and which routes of other proxies, have been served. They tell an outage
from a scanner's request for something that never existed.
"""
_SavedPlaces = tuple[str, dict[str, Place]]
"""The settings that named the parts, and each part's place."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Counted:
    """The result of some lines, and the state of the log after them. ``has_more`` means that further lines wait.

    ``lost_writers`` fell silent while their requests were failing. ``left_writers`` are recently removed files. All
    files were last read to their end at ``read_until``, except for the times that were ``skipped`` in lost ones.
    """

    submission: ScrapeSubmission
    lines: int
    unreadable: int
    statuses: StatusCounts | None
    problem: Problem | None
    warnings: tuple[str, ...]
    lost_writers: tuple[str, ...] = ()
    left_writers: tuple[str, ...] = ()
    has_more: bool = False
    read_until: float = NEVER
    skipped: tuple[Span, ...] = ()

    def with_bookmarks(self, bookmarks: Iterable[Bookmark]) -> Counted:
        """Return a copy whose submission has these bookmarks too."""
        return replace(self, submission=replace(self.submission, bookmarks=(*self.submission.bookmarks, *bookmarks)))


class LineCounter:
    """Counts one log, going on from its ``bookmarks``. The ``published`` parts are always counted by name."""

    def __init__(
        self,
        log: LoggedRequests,
        bookmarks: Mapping[str, bytes],
        published: Iterable[str] = (),
        time_limit: TimeLimit = NO_TIME_LIMIT,
    ) -> None:
        self._log = log
        self.condition = (
            msgpack.decode(bookmarks[_CONDITION], type=Condition) if _CONDITION in bookmarks else Condition()
        )
        # The saved places apply only while the settings that select and name the parts are unchanged.
        self._naming = repr((log.part, log.part_pattern, log.total))
        naming, places = msgpack.decode(bookmarks[_PLACES], type=_SavedPlaces) if _PLACES in bookmarks else ("", {})
        self._places = PartPlaces(log.parts_max, published, places if naming == self._naming else None)
        self._places_saved_at = -inf
        self._saved_admissions = 0
        """How many parts had been given a place at the last saving. The other ``_saved_`` numbers are such counts too."""
        self._judge = Judge(log, self._places, time_limit)
        if _SERVED in bookmarks:
            self._judge.backends.served = msgpack.decode(bookmarks[_SERVED], type=set[int])
        self._saved_served = len(self._judge.backends.served)
        if _ROUTES in bookmarks:
            self._judge.routes.successes = msgpack.decode(bookmarks[_ROUTES], type=Successes)
        self._routes_saved_at = -inf
        self._saved_routes = len(self._judge.routes.successes)
        self._former_route_at = -inf
        self._parser = LogParser(self._judge.fields, log.format)
        # Each writer keeps a reader of its own, which remembers what its earlier lines have shown.
        self._reader_of = lru_cache(WRITERS_MAX)(lambda _writer: StreamReader(self._parser, self._judge))
        self._tally = Tally()
        self._leads = leads.LogTallies(log)
        self._field_tallies: list[FieldTally] = []
        self._fault_of_leads = ""
        self._statuses: StatusCounts | None = None
        self._requests: list[tuple[str, Requests]] = []
        self._only_for_alerts: list[tuple[str, Requests]] = []
        """Pushed requests, each with its writer, from a time that is counted from the log's old files.

        They must not count twice. But the alerts get them, because they are new if their server's clock is behind.
        """
        self._newest_for_alerts: dict[str, float] = {}
        self._steps: set[tuple[str, float]] = set()
        self._absent = AbsentFields(log, self._judge.absent_fields)
        self._old_lines_at = -inf
        self._newest_by_writer: dict[str, float] = {}
        self._failures_by_writer = Counter[str]()
        """The time of each writer's newest request, and the number of its failures, since the last :meth:`take`."""

    @property
    def is_full(self) -> bool:
        """True if it is time to :meth:`take` the counts."""
        return self._tally.lines >= LINES_AT_ONCE or len(self._steps) >= STEPS_AT_ONCE

    def learn_routes(self, successes: Successes) -> None:
        """Take in the routes that were served before counting began."""
        self._judge.routes.add(successes)

    def add(self, text: str, writer: str, valid: ValidTimes, header: str = "") -> list[NDArray[np.float64]]:
        """Count whole lines from one file or shipper, and return their times. ``header`` may name their columns."""
        times = []
        reader = self._reader_of(writer)
        reader.stream.take_header(header)
        wants_leads = self._leads.are_wanted(valid.now)
        self._parser.fields = (*self._judge.fields, *leads.FIELDS) if wants_leads else self._judge.fields
        for block in reader.read(text, valid):
            self._tally.add(block.tally)
            for requests in block.only_for_alerts:
                self._add_for_alerts(requests, writer)
            for lines, requests in block.requests:
                self._absent.add(lines)
                self._add_requests(requests, writer, valid.now)
                self._add_to_leads(lines, requests, writer, valid.now)
                times.append(requests.ended_at)
        return times

    def _add_for_alerts(self, judged: Requests, writer: str) -> None:
        requests = judged.where(~np.isin(judged.verdict, (Verdict.UNREADABLE, Verdict.OTHER_SERVICE)))
        if not len(requests.ended_at):
            return
        self._only_for_alerts.append((writer, requests))
        # Lines that are merely sent again do not show that their writer is behind.
        newest = float(requests.ended_at.max())
        if newest > self._newest_for_alerts.get(writer, -inf):
            self._newest_for_alerts[writer] = newest
            self._newest_by_writer[writer] = max(newest, self._newest_by_writer.get(writer, -inf))
            self._failures_by_writer[writer] += int(np.isin(requests.verdict, FAILURES).sum())

    def _add_to_leads(self, lines: ParsedLines, requests: Requests, writer: str, now: float) -> None:
        try:
            self._leads.note(requests, now)
            if lines.columns.keys() >= set(leads.FIELDS):  # they are read only while leads are wanted
                self._field_tallies += self._leads.tally(lines, requests, list(self._judge.parts), writer, now)
        except Exception as error:  # noqa: BLE001 -- the counts must go on. Its message may quote a line
            self._fault_of_leads = type(error).__name__

    def _add_requests(self, judged: Requests, writer: str, now: float) -> None:
        requests = judged._replace(ended_at=_not_from_the_future(judged.ended_at, now))
        self._requests.append((writer, requests))
        is_own = ~np.isin(requests.verdict, (Verdict.UNREADABLE, Verdict.OTHER_SERVICE))
        if is_own.any():
            ahead_seconds = float(judged.ended_at[is_own].max()) - now  # by the times as they were logged
            self.condition.note_clock(writer, ahead_seconds, now)
            times = np.unique(requests.ended_at[is_own])
            self._steps.update((writer, step) for step in steps_of(times, now).tolist())
            self._newest_by_writer[writer] = max(float(times[-1]), self._newest_by_writer.get(writer, -inf))
            self._failures_by_writer[writer] += int(np.isin(requests.verdict, FAILURES).sum())

    def take(self, now: float) -> Counted:
        """Return the counts since the last call, which must then be stored."""
        tally = self._tally
        self._tally = Tally()
        by_writer = _readable_by_writer(self._requests)
        for_alerts = self._readings(_readable_by_writer(self._only_for_alerts), now)
        self._requests = []
        self._only_for_alerts = []
        self._steps = set()
        submission = ScrapeSubmission(zone="")
        if tally.of(Verdict.FORMER_ROUTE):
            self._former_route_at = now
        if lines := tally.possible_requests:
            self.condition.note_lines(lines, tally.unreadable, tally.of(Verdict.UNKNOWN_FAILURE), now)
            self._note_writers(now)
            # The condition also remembers earlier lines. They alone must not cast doubt on readable new ones.
            is_unreadable = self.condition.is_unreadable and tally.unreadable / lines >= UNREADABLE_SHARE
            # The counts are doubtful if too many lines are unreadable, or if they lack a field that the settings need.
            is_doubtful = is_unreadable or self._absent.problem() is not None
            if by_writer:
                submission = self._submission(by_writer, now, is_doubtful=is_doubtful)
            if is_doubtful:
                span = self.condition.stop_watching(now)
                times = TrafficTimes(service=self._log.service, source=self._log.counted_by, unreadable=(span,))
                submission = replace(submission, traffic_times=times)
                for_alerts = list(filter(_shows_an_outage, for_alerts))
            submission = replace(submission, only_for_alerts=tuple(for_alerts))
            submission = replace(submission, bookmarks=tuple(self._bookmarks(now)), tallies=tuple(self._field_tallies))
        self._field_tallies = []
        self._judge.parts.clear()
        self._places.has_overflowed = False
        return Counted(
            submission=submission,
            lines=tally.lines,
            unreadable=tally.unreadable,
            statuses=self._statuses,
            problem=self._problem(now),
            warnings=tuple(self._warnings(now)),
            lost_writers=tuple(self.condition.lost_writers()),
        )

    def _problem(self, now: float) -> Problem | None:
        # A silent shipper may have stalled. A silent file can be read, and the alarm engine judges its silence.
        silence = None if self._log.files else self.condition.silence(now)
        return self.condition.problem() or silence or self._absent.problem()

    def _note_writers(self, now: float) -> None:
        for writer, newest in self._newest_by_writer.items():
            self.condition.note_writer(writer, self._failures_by_writer.pop(writer), now - newest, now)
        self._newest_by_writer = {}

    def _readings(self, by_writer: Mapping[str, Requests], now: float) -> list[PartReadings]:
        """Return a reading for each writer and step."""
        timeouts = {writer: _timeout_seconds(requests) for writer, requests in by_writer.items()}
        return [
            replace(parts, has_overflowed=self._places.has_overflowed, writer=writer, timeout_seconds=timeouts[writer])
            for writer, requests in by_writer.items()
            for parts in readings(requests, list(self._judge.parts), series_of(self._log), now, self._log.slow_ms)
        ]

    def _submission(self, by_writer: Mapping[str, Requests], now: float, *, is_doubtful: bool) -> ScrapeSubmission:
        """Return the counts with the times that they have watched, and update the statuses and the condition."""
        requests = _joined(by_writer.values())
        earlier = [self._statuses] if self._statuses else []
        self._statuses = StatusCounts.summed([*earlier, status_counts(requests)])
        by_part = self._readings(by_writer, now)
        if is_doubtful:
            # The failures may be hidden in what is missing, so the rest proves no health. It may still prove an outage.
            return ScrapeSubmission(zone="", by_part=tuple(filter(_shows_an_outage, by_part)))
        service_times = requests.ended_at[requests.verdict != Verdict.OTHER_SERVICE]
        seconds_with_lines = np.unique(np.floor(service_times)).tolist()
        if not seconds_with_lines:
            return ScrapeSubmission(zone="")
        self.condition.note_own_lines(now)
        probe_count = int((requests.verdict == Verdict.OWN_PROBE).sum())
        if real_count := len(service_times) - probe_count:
            self.condition.note_requests(real_count, now)
        watched = self.condition.watch(seconds_with_lines, now)
        lost = tuple(self._lost_times(by_writer, watched, now))
        times = TrafficTimes(service=self._log.service, source=self._log.counted_by, watched=tuple(watched), lost=lost)
        # Lines that are too old to page still change the figures, so the engine is told to read those counts again.
        oldest = seconds_with_lines[0]
        if now - oldest > FRESH_SECONDS:
            self._old_lines_at = now
            times = replace(times, read_back=tuple(clip(watched, -inf, now - FRESH_SECONDS)), changed_since=oldest)
        return ScrapeSubmission(zone="", by_part=tuple(by_part), traffic_times=times)

    def _lost_times(self, by_writer: Mapping[str, Requests], watched: Iterable[Span], now: float) -> Iterator[LostTime]:
        yield from self._judge.routes.take_returned()
        if self.condition.hides_failures:
            yield from (LostTime(start, end, "unreadable") for start, end in watched)
        if not self._log.files:  # a file that can be read has lost nothing
            for writer, requests in by_writer.items():
                lines = shippers.Run(float(requests.ended_at.min()), float(requests.ended_at.max()))
                yield from shippers.note_lines(self.condition.shippers, writer, lines)
            self.condition.shippers = shippers.without_old(self.condition.shippers, now)

    def _bookmarks(self, now: float) -> Iterator[Bookmark]:
        """Yield the condition, and each other bookmark that is due, which then counts as saved."""
        yield Bookmark(self._log.name, _CONDITION, msgpack.encode(self.condition))
        served = self._judge.backends.served
        if len(served) > self._saved_served:
            self._saved_served = len(served)
            yield Bookmark(self._log.name, _SERVED, msgpack.encode(served))
        routes = self._judge.routes
        has_new_routes = len(routes.successes) != self._saved_routes
        if routes.successes and _is_due(now - self._routes_saved_at, len(routes.successes), has_new=has_new_routes):
            routes.forget_old(now)
            self._routes_saved_at = now
            self._saved_routes = len(routes.successes)
            yield Bookmark(self._log.name, _ROUTES, msgpack.encode(routes.successes))
        has_new_parts = self._places.admissions != self._saved_admissions
        if _is_due(now - self._places_saved_at, len(self._places), has_new=has_new_parts):
            self._places_saved_at = now
            self._saved_admissions = self._places.admissions
            yield Bookmark(self._log.name, _PLACES, msgpack.encode((self._naming, self._places.current())))

    def _warnings(self, now: float) -> Iterator[str]:
        yield from self._absent.warnings()
        if self._log.total and self._judge.formats and not self.condition.arrived_at:
            yield "total has matched no line so far"
        for writer in self.condition.lost_writers():
            yield f"{writer} has had no lines since its requests failed"
        if now - self._old_lines_at < OLD_LINES_SECONDS:
            yield "some of the latest lines are over 90 seconds old; if that lasts, check each server's clock and shipper"
        if lines := self.condition.uncounted_lines:
            yield f"recent lines that are not counted, since they have no known format or a wrong time: {lines:,}"
        if now - self._former_route_at < FORMER_ROUTE_SECONDS:
            yield "requests for a route that the proxy has lacked for over a day are left out, as if it had been removed"
        if len(self._judge.routes.successes) >= served_routes.PLACES_MAX:
            yield "the proxy serves too many hosts and paths to remember; if it loses a further one, that is no failure"
        if self._fault_of_leads:
            yield f"some requests are missing from the leads, because fivenines has a fault: {self._fault_of_leads}"
        if self._judge.has_slow_pattern:
            yield "a pattern in the settings was too slow for some lines, and was skipped for them; simplify it"


def _is_due(seconds_since_saving: float, size: int, *, has_new: bool) -> bool:
    """Return whether it is time to save a bookmark with so many entries."""
    return abs(seconds_since_saving) >= (size / SAVED_PLACES_PER_SECOND if has_new else SAVE_PLACES_SECONDS)


def _not_from_the_future(times: NDArray[np.float64], now: float) -> NDArray[np.float64]:
    """Move the lines of a clock that is ahead back to the present. They keep their distances.

    If ``now`` is 100, the times 90, 158 and 160 become 90, 98 and 100.
    """
    # A line may have been written while the file was read. If it is later still, the server's clock is ahead.
    if not (times > now + STEP_SECONDS).any():
        return times
    distinct = np.unique(times[np.isfinite(times)])
    # Only the lines after the last gap are shifted. Earlier ones may be another server's, and are just capped at now.
    after_gaps = distinct[np.diff(distinct, prepend=-inf) > STEP_SECONDS]
    ahead_seconds = distinct[-1] - now
    return np.where(times >= after_gaps[-1], times - ahead_seconds, np.minimum(times, now))


def _timeout_seconds(requests: Requests) -> int:
    """Return how much older one writer's failed lines usually are than the newest line before them.

    If a server dates its lines by their start, that is how long it waits before a request fails.
    """
    has_failed = np.isin(requests.verdict, FAILURES)
    if not has_failed.any():
        return 0
    behind = np.maximum.accumulate(requests.ended_at) - requests.ended_at
    return int(np.median(behind[has_failed]))


def _readable_by_writer(blocks: Iterable[tuple[str, Requests]]) -> dict[str, Requests]:
    readable = defaultdict(list)
    for writer, requests in blocks:
        is_readable = requests.verdict != Verdict.UNREADABLE
        if is_readable.any():
            readable[writer].append(requests.where(is_readable))
    return {writer: _joined(own) for writer, own in readable.items()}


def _joined(several: Iterable[Requests]) -> Requests:
    return Requests._make(np.concatenate(pieces) for pieces in zip(*several, strict=True))


def _shows_an_outage(parts: PartReadings) -> bool:
    """Return whether more of the service's requests, or of a part's, have failed than background errors explain."""
    good = parts.counts.get(Outcome.SUCCESS, {})
    failed = parts.counts.get(Outcome.SERVER_FAULT, {})
    counts = [(count, good.get(part, 0)) for part, count in failed.items()]
    counts.append((sum(failed.values()), sum(good.values())))
    return any(
        failures > successes or failures >= max(OUTAGE_FAILURES, OUTAGE_SHARE * (failures + successes))
        for failures, successes in counts
    )
