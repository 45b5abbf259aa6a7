"""Sum a service's downtime, and compute its uptime and budget in time; every view takes them from here (pure).

:mod:`cfa.uptime.charges` decides what counts as downtime.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from math import inf
from typing import Literal

from cfa.uptime.charges import Charges, charge, charge_without_excuses
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.masks import masks_of
from cfa.uptime.pieces import Piece, pieces_of, pieces_of_each
from cfa.uptime.requests.downtime import Downtime
from cfa.uptime.requests.runs import LASTING_FAILURES
from cfa.uptime.rows import DowntimeRow, Rows, Seconds
from cfa.uptime.source_requests import SourceRequests
from cfa.uptime.spread import spread_times
from cfa.uptime.stages import stages_of
from fivenines_core.model.contracts import allowed_seconds
from fivenines_core.model.late_counts import LATE_SECONDS
from fivenines_core.model.spans import Span, Stretch, clip, intersect, length, subtract, union
from fivenines_core.wire.interval import BAD_MINUTE_SHARE
from fivenines_core.wire.progress import UnknownTime

SHORTEST_DAY_SECONDS = 23 * 3_600
"""A shorter time, such as a step of a graph, keeps its percentage even if all its requests failed."""
OLDEST_COUNTS_SECONDS = 600
"""The counts of thousands of parts are read only every few minutes. Older ones come from a source that has ended."""

Verdict = Literal["met", "missed", "not_enough_watched"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Uptime:
    """A service's figures for one period, under their names in the API and the exports.

    The uptime, the downtime and the remaining budget are None if the service was not watched in the period.
    The downtime is the least that it had, and ``most_downtime_seconds`` adds the ``unknown`` times so far.
    ``restart_seconds`` are the short unwatched times that cast no doubt (:mod:`cfa.uptime.unknown`).
    ``downtime_allowed_seconds`` is for the whole period, and ``downtime_budget_remaining`` is the fraction of it left.
    ``planned_seconds`` is the length of planned work, and ``planned_downtime_seconds`` the downtime that it excuses.
    ``excluded_downtime_seconds`` is the downtime that operators have taken out afterwards.
    ``uptime_estimated`` means that a part of the period has no record of outages, or has downtime that is an estimate.
    """

    uptime: float | None = None
    uptime_verdict: Verdict | None = None
    downtime_seconds: float | None = None
    downtime_allowed_seconds: float | None = None
    downtime_budget_remaining: float | None = None
    watched_seconds: float = 0.0
    planned_seconds: float = 0.0
    planned_downtime_seconds: float = 0.0
    excluded_downtime_seconds: float = 0.0
    uptime_estimated: bool = False
    estimated_downtime_seconds: float = 0.0
    """The portion of the downtime that is an estimate."""
    failed_requests: int = 0
    """The failed requests that count, by the source with the most."""
    has_only_failures: bool = False
    """True if several requests failed and none succeeded. The uptime is then 0, whatever their downtime."""
    most_downtime_seconds: float | None = None
    unknown: tuple[UnknownTime, ...] = ()
    restart_seconds: float = 0.0


def worst_first(line: Uptime) -> tuple[bool, float]:
    """Return the key that sorts services and parts: those without a success first, and then by the budget left."""
    left = line.downtime_budget_remaining
    return not line.has_only_failures, 1.0 if left is None else left


@dataclass(frozen=True, slots=True, kw_only=True)
class ExclusionRow:
    """The downtime that one exclusion takes out of a period. Customers never see ``incident``, ``by`` or ``reason``."""

    service: str
    began_at: float
    ended_at: float
    downtime_seconds: float
    public_reason: str = ""
    incident: str | None = None
    by: str = ""
    reason: str = ""
    services: tuple[str, ...] = ()
    """If ``service`` combines several services or parts, those that it applies to."""

    @classmethod
    def of(cls, service: str, exclusion: Excuse, times: Sequence[Span], seconds: float) -> ExclusionRow:
        """Return the row of an exclusion that takes so many ``seconds`` out of these ``times``."""
        assert exclusion.note is not None
        return cls(
            service=service,
            began_at=times[0][0],
            ended_at=times[-1][1],
            downtime_seconds=seconds,
            public_reason=exclusion.note.public_reason,
            incident=exclusion.incident,
            by=exclusion.note.by,
            reason=exclusion.note.reason,
        )


class Timeline:
    """The watched time and the downtime of one service, or of one of its parts.

    The downtime is the sum of two things:

    * The *pieces* are the recorded outages of checks, cut so that each is wholly excused or wholly unexcused. A caller
      that has worked them out already passes them as ``pieces``.
    * The *charges* are what the ledger's counts add to those: the downtime of requests, and an estimate from probes for
      the times without a record. ``stages`` holds them three times: with nothing excused (``everything``), with planned
      work excused (``unplanned``), and with the exclusions excused too (``unexcused``), which is what counts. A
      caller may pass the first too.
    """

    def __init__(
        self, evidence: UptimeEvidence, pieces: Sequence[Piece] | None = None, everything: Charges | None = None
    ) -> None:
        self.service = evidence.service
        self.planned = evidence.planned_time
        self.evidence = evidence
        self.pieces = pieces_of(evidence) if pieces is None else pieces
        self._without_excuses = everything or charge_without_excuses([(evidence, self.pieces)])[0]
        self.stages = stages_of(evidence, self.charges)

        self.watched = evidence.watched_time
        # The silence of a pushed log is not watched, but it can be estimated to be downtime, as between the failures of
        # a run. Downtime must lie in watched time, so such a source's downtime is added to it.
        for source in self.stages.everything.by_source:
            if source.downtime.estimated_seconds:
                self.watched = union([*self.watched, *source.downtime.spans()])

    def charges(self, excuses: Sequence[Excuse]) -> Charges:
        """Return what the ledger's counts add to the pieces, if only these excuses apply."""
        if not excuses:
            return self._without_excuses
        return charge(self.evidence, self.pieces, excuses, self._without_excuses.sections)

    def _between(self, start: float, end: float) -> Iterator[Piece]:
        """Yield the recorded pieces in a period, cut off at its edges."""
        first = bisect_right(self.pieces, start, key=lambda piece: piece.stretch.end)
        stop = bisect_left(self.pieces, end, key=lambda piece: piece.stretch.start)
        for (since, until, share), outage, excuse in self.pieces[first:stop]:
            yield Piece(Stretch(max(start, since), min(end, until), share), outage, excuse)

    def uptime(self, start: float, end: float, objective: float) -> Uptime:
        """Return the figures of a period, which may end in the future."""
        return self.uptime_in([(start, end)], objective)

    def uptime_in(self, spans: Sequence[Span], objective: float) -> Uptime:
        """Return the figures of several times together, such as the working hours of a month."""
        watched = length(intersect(spans, self.watched))
        allowed = allowed_seconds(objective, length(spans))
        unknown = self.evidence.unknown_in(spans)
        if not watched:
            return Uptime(uptime_verdict="not_enough_watched", downtime_allowed_seconds=allowed, unknown=unknown.times)
        by_span = [self._seconds_by_stage(*span) for span in spans]
        by_stage = [sum(seconds) for seconds in zip(*by_span, strict=True)]
        pieces = (piece for span in spans for piece in self._between(*span))
        down, planned_down, excluded_down = Seconds.of(by_stage, pieces, digits=3)
        estimated = round(sum(self.estimated_seconds(*span) for span in spans), 3)
        failed = sum(self.stages.unexcused.failed_in(*span) for span in spans)
        has_only_failures = failed >= LASTING_FAILURES and self._lacks_any_success(spans[0][0], spans[-1][1])
        spread = self.spread_in(spans)
        most = most_of(down, length(unknown.spans) + sum(spread.values()), length(spans))
        verdict = verdict_of(down, most, allowed, is_over=self.evidence.is_over(spans))
        return Uptime(
            uptime=0.0 if has_only_failures else max(0.0, 1.0 - down / watched),
            uptime_verdict="missed" if has_only_failures else verdict,
            downtime_seconds=down,
            downtime_allowed_seconds=allowed,
            downtime_budget_remaining=budget_remaining(down, allowed),
            watched_seconds=watched,
            planned_seconds=length(intersect(spans, self.planned)) if self.planned else 0,
            planned_downtime_seconds=planned_down,
            excluded_downtime_seconds=excluded_down,
            uptime_estimated=bool(estimated or intersect(spans, self.evidence.estimated.watched)),
            estimated_downtime_seconds=estimated,
            failed_requests=failed,
            has_only_failures=has_only_failures,
            most_downtime_seconds=most,
            unknown=(*unknown.times, *spread),
            restart_seconds=unknown.restart_seconds,
        )

    def downtime_in(self, start: float, end: float) -> float:
        """Return only the downtime of a period, which is quicker than all its figures."""
        recorded = sum(piece.stretch.seconds for piece in self._between(start, end) if not piece.is_excused)
        return round(recorded + self.stages.unexcused.seconds_in(start, end), 3)

    def spread_in(self, spans: Sequence[Span]) -> dict[UnknownTime, float]:
        """Return the late counts whose failures could cost more in some times, each with those seconds.

        Under these rules, failures cost about the same however they are arranged. But all may lie within the times.
        """

        def charged(span: Span) -> float:
            return sum(stretch.seconds for stretch in self.stretches(*span))

        return dict(spread_times(self.evidence, spans, lambda seconds: seconds, charged))

    def _seconds_by_stage(self, start: float, end: float) -> list[float]:
        if self.stages.everything is self.stages.unexcused:  # there are no excuses
            return [self.stages.everything.seconds_in(start, end)] * len(self.stages)
        return [stage.seconds_in(start, end) for stage in self.stages]

    def _lacks_any_success(self, start: float, end: float) -> bool:
        if end - start < SHORTEST_DAY_SECONDS:
            return False
        return not any(
            intersect(clip(each.readable, start, end), each.requests.worked) for each in self.evidence.requests
        )

    def estimated_seconds(self, start: float, end: float) -> float:
        """Return the downtime of a period that is an estimate."""
        charges = self.stages.unexcused
        of_requests = charges.of_requests.between(start, end)
        return charges.of_probes.seconds_in([(start, end)]) + of_requests.estimated_seconds

    def open_runs(self, now: float) -> list[Span]:
        """Return the times of the runs that no success has ended yet."""
        runs = []
        for source, charged in zip(self.evidence.requests, self.stages.unexcused.by_source, strict=True):
            if run := charged.open_run(source.readable, now):
                runs.append(run)
        return union(runs)

    def open_run_seconds(self, spans: Sequence[Span], now: float) -> float:
        """Return how much more downtime ``spans`` would have if the runs that no success has ended yet went on.

        The whole time of such a run would be downtime, so this is its length less the downtime that it has already.
        """
        times = intersect(spans, self.open_runs(now))
        down_by_checks = sum(stretch.seconds for span in times for stretch in self._check_stretches(*span))
        down_by_requests = self.stages.unexcused.of_requests.within(times).total_seconds
        return round(length(times) - down_by_checks - down_by_requests, 3)

    def awaits_counts_from(self) -> float:
        """Return the time after which failing traffic has not been counted yet, or infinity if none fails now.

        Counts lag behind the checks, so a lack of downtime after this time is no recovery. Either the ledger's counts
        or the detector's record (``failing_times``) can show that traffic is failing.
        """
        now = self.watched[-1][1] if self.watched else inf
        ongoing = [time for time in self.evidence.failing_times if time.is_ongoing]
        read_until = [each.readable[-1][1] for each in self.evidence.requests if each.readable]

        # If a source's latest counts end in a failure, its next ones are awaited. This comes first, because the counts
        # may show a failure earlier and for longer than the detector has recorded it.
        for until in sorted(read_until):
            if now - until <= OLDEST_COUNTS_SECONDS and self._was_failing_at(until):
                return until

        # Otherwise the record decides. A failure that has not been extended for a while is not waited for.
        last_failed_at = max((time.ended_at for time in ongoing), default=None)
        if last_failed_at is None or now - last_failed_at > 2 * LATE_SECONDS:
            return inf
        if not read_until:  # none of its requests has been counted yet
            return min(time.started_at for time in ongoing)
        return min(last_failed_at, *read_until)

    def _was_failing_at(self, at: float) -> bool:
        # The downtime within one second equals the share that failed in it.
        failed_share = self.stages.unexcused.of_requests.between(at - 1, at).total_seconds
        return failed_share >= BAD_MINUTE_SHARE

    def stretches(self, start: float, end: float) -> list[Stretch]:
        """Return the unexcused downtime of a period, in order. That of requests may lie on top of that of checks."""
        return self._stretches(start, end, of_requests=[(start, end)])

    def outage_stretches(self, start: float, end: float) -> list[Stretch]:
        """Return the unexcused downtime of a period without the scattered failures, in order."""
        return self._stretches(start, end, of_requests=clip(self._rows.outage_times, start, end))

    def _stretches(self, start: float, end: float, of_requests: Sequence[Span]) -> list[Stretch]:
        stretches = self.stages.unexcused.of_requests.within(of_requests).stretches()
        return sorted([*self._check_stretches(start, end), *stretches])

    def _check_stretches(self, start: float, end: float) -> list[Stretch]:
        recorded = [piece.stretch for piece in self._between(start, end) if not piece.is_excused]
        return [*recorded, *self.stages.unexcused.of_probes.stretches([(start, end)])]

    @cached_property
    def _rows(self) -> Rows:
        return Rows(self.evidence, self.stages)

    def rows(self, start: float, end: float) -> list[DowntimeRow]:
        """Return the outages and the scattered failures of a period in order, including those that are excused."""
        rows = self.outage_rows(start, end)
        if self.evidence.requests:
            rows += self._rows.of_scattered(start, end)
        return sorted(rows, key=lambda row: row.began_at)

    def outage_rows(self, start: float, end: float) -> list[DowntimeRow]:
        """Return the :meth:`rows` without the scattered failures, of which a month may have thousands."""
        rows = [*self._rows.of_outages(self._between(start, end), start, end), *self._rows.of_probes(start, end)]
        return sorted((row.explained_by(self.evidence.explanations) for row in rows), key=lambda row: row.began_at)

    def scattered_seconds(self, start: float, end: float) -> float:
        """Return the downtime of a period that is in none of its :meth:`outage_rows`."""
        times = subtract([(start, end)], self._rows.outage_times)
        return round(self.stages.unexcused.of_requests.within(times).total_seconds, 6)

    def exclusions(self, start: float, end: float) -> list[ExclusionRow]:
        """Return the exclusions that take downtime out of a period. One for a part is listed only for that part."""
        rows = []
        applied = self.evidence.planned_work
        after = self.stages.unplanned
        for excuse in self.evidence.excuses:
            masks = masks_of(excuse, self.evidence.outages, self.evidence.failing_times)
            if excuse.is_planned_work or excuse.names_parts or not masks:
                continue
            # The exclusions are applied one after another, and each is worth the difference that it makes.
            applied.append(excuse)
            before = after
            after = self.charges(applied)
            recorded = [piece.stretch for piece in self._between(start, end) if piece.excuse is excuse]
            seconds_of_checks = sum(stretch.seconds for stretch in recorded)
            seconds = seconds_of_checks + before.seconds_in(start, end) - after.seconds_in(start, end)
            if round(seconds, 3) <= 0:
                continue
            masked = union((mask.start, mask.end) for mask in masks)
            times = _excluded_times(masked, before.of_requests.between(start, end), after.of_requests)
            times = union([*times, *(each.span for each in recorded)])
            if not times:  # as when it takes out only an estimate from probes; it is then listed with its own times
                times = clip(masked, start, end) or masked
            rows.append(ExclusionRow.of(self.service, excuse, times, round(seconds, 3)))
        return sorted(rows, key=lambda row: row.began_at)


def timelines_of(several: Sequence[UptimeEvidence]) -> Iterator[Timeline]:
    """Return the timelines of several parts, which takes far less time than one by one."""
    # Each source is charged for all three stages in one go. It keeps the results, where the timelines then find them.
    wanted = []
    for evidence in several:
        for excuses in ([], evidence.planned_work, evidence.excuses):
            masks = evidence.masks_of(excuses)
            wanted += [(source, masks) for source in evidence.requests]
    SourceRequests.charge_together(wanted)
    pieces = list(pieces_of_each(several))
    return map(Timeline, several, pieces, charge_without_excuses(zip(several, pieces, strict=True)), strict=True)


def _excluded_times(masked: Sequence[Span], before: Downtime, after: Downtime) -> list[Span]:
    """Return the times whose downtime an exclusion has taken, given the downtime ``before`` and ``after`` it.

    They can reach beyond its own ``masked`` times: if it breaks up a run, the run's other silences stop being downtime.
    """
    was_wholly_down = before.shares == 1
    is_up_now = after.seconds_in(before.start, before.end) == 0
    vanished = before.take(was_wholly_down & is_up_now)
    return union([*before.within(masked).spans(), *vanished.spans()])


def most_of(down_seconds: float, unknown_seconds: float, counted_seconds: float) -> float:
    """Return the most downtime that a line may have had."""
    return round(max(down_seconds, min(counted_seconds, down_seconds + unknown_seconds)), 3)


def verdict_of(least_seconds: float, most_seconds: float, allowed_seconds: float, *, is_over: bool) -> Verdict:
    """Too much downtime is a miss, however little is known. Less proves nothing if more may have been, or may come."""
    if least_seconds > allowed_seconds:
        return "missed"
    return "met" if is_over and most_seconds <= allowed_seconds else "not_enough_watched"


def budget_remaining(down_seconds: float, budget_seconds: float) -> float:
    """Return the fraction of the allowed downtime that is left. An objective of 100 % has all of it or nothing."""
    if budget_seconds == 0:
        return 0.0 if down_seconds else 1.0
    return round(1.0 - down_seconds / budget_seconds, 9)
