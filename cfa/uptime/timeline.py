"""Compute a service's uptime, downtime and budget in time; every view takes them from here (pure).

Downtime is the length of the recorded outages, each with the share that failed, plus the *scattered* failed requests
that belong to none. Outages that overlap count once, and neither planned work nor unwatched time counts. Uptime is
1 − downtime ÷ watched time. See ``docs/guide/uptime.md``.

A ``Span`` is a start and an end. A ``Stretch`` is a span of downtime with the share of the service that failed in it:
60 seconds with a share of 0.5 count as 30 ``seconds`` of downtime.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import pairwise
from math import inf
from typing import Literal, NamedTuple

from cfa.statistics.spans import Span, Stretch, clip, intersect, length, subtract, union, worst_of
from cfa.uptime.charged_once import SHORT_BLIP_SECONDS, Measurement, charged_once
from cfa.uptime.ledger.interval_shares import IntervalShares
from cfa.uptime.planned import PlannedWork
from cfa.uptime.record import RecordedOutage
from cfa.uptime.same_outage import SameOutage, same_outages
from cfa.uptime.scattered import LATE_SECONDS, less_charged, without_explained
from fivenines_core.wire.traffic import EvidenceSource

MIN_WATCHED = 0.9
"""An objective counts as met only if at least this fraction of the period was watched."""
Verdict = Literal["met", "missed", "not_enough_watched"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Uptime:
    """A service's figures for one period, under their names in the API and the exports.

    The uptime, the downtime and the remaining budget are None if the service was not watched in the period.
    ``downtime_allowed_seconds`` is for the whole period, and ``downtime_budget_remaining`` is the fraction of it left.
    ``planned_seconds`` is the length of planned work, and ``planned_downtime_seconds`` the downtime that it excuses.
    ``uptime_estimated`` means that a part of the period has no record of outages.
    """

    uptime: float | None = None
    uptime_verdict: Verdict | None = None
    downtime_seconds: float | None = None
    downtime_allowed_seconds: float | None = None
    downtime_budget_remaining: float | None = None
    watched_seconds: float = 0.0
    planned_seconds: float = 0.0
    planned_downtime_seconds: float = 0.0
    uptime_estimated: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class DowntimeRow:
    """The part of one outage that lies in a period. A service's rows add up to its downtime.

    The kinds ``estimated`` and ``counted`` are runs of five-minute intervals with failed probes, or with scattered
    failed requests. The other kinds are recorded, and have the sources that they were ``seen_by``.
    """

    service: str
    kind: Literal["outage", "blip", "estimated", "counted"]
    began_at: float
    ended_at: float
    downtime_seconds: float
    planned_downtime_seconds: float
    incident: str | None = None
    summary: str = ""
    is_ongoing: bool = False
    seen_by: tuple[EvidenceSource, ...] = ()


class _Piece(NamedTuple):
    """A part of an outage that is either wholly planned or wholly unplanned."""

    stretch: Stretch
    outage: RecordedOutage
    is_planned: bool

    def cut_to(self, spans: Iterable[Span]) -> "list[_Piece]":
        """Return a copy of this piece for each span, with that span's start and end."""
        return [_Piece(Stretch(start, end, self.stretch.share), self.outage, self.is_planned) for start, end in spans]


class _Downtime(NamedTuple):
    """Seconds of downtime."""

    unplanned: float = 0.0
    planned: float = 0.0


class _LedgerDowntime(NamedTuple):
    """Downtime that is known only by five-minute intervals: all of it, and the part outside planned work."""

    kind: Literal["estimated", "counted"]
    total: IntervalShares
    unplanned: IntervalShares

    def between(self, start: float, end: float) -> _Downtime:
        unplanned = self.unplanned.seconds_in([(start, end)])
        total = self.total.seconds_in([(start, end)])
        return _Downtime(unplanned, planned=max(0.0, total - unplanned))


class Timeline:
    """The watched time and the downtime of one service.

    The alarm engine has noted the ``outages`` to the second, and the results of checks during the ``recorded`` spans.
    The collector's database (the ledger) adds the failed share of each five minutes: ``estimated`` is that of the probes
    at other times, and ``counted`` that of the real requests.

    ``planned`` is the service's excluded maintenance, whose scope is empty unless it is limited to a zone, an address
    or a check.
    """

    def __init__(
        self,
        service: str,
        recorded: Sequence[Span],
        outages: Sequence[RecordedOutage],
        planned: Sequence[PlannedWork],
        *,
        estimated: IntervalShares,
        counted: IntervalShares,
    ) -> None:
        self.service = service
        self._outages = outages
        self._estimated_time = estimated.watched
        self._checked_time = _joined(recorded, estimated.watched)
        self._traffic_time = counted.watched
        self.watched = _joined(self._checked_time, self._traffic_time)
        self.planned = union((work.start, work.end) for work in planned if not work.scope) if planned else []
        """The times of excluded work on the whole service."""
        self._pieces = self._cut(outages, [work for work in planned if work.scope]) if outages else []

        self._from_ledger: list[_LedgerDowntime] = []
        if estimated.failures.size:
            estimated = self._beyond_traffic_outages(estimated)
            self._from_ledger.append(_LedgerDowntime("estimated", estimated, estimated.outside(self.planned)))
        if counted.failures.size:
            scattered = self._scattered(counted, estimated)
            unplanned = IntervalShares(subtract(scattered.watched, self.planned), scattered.failures)
            self._from_ledger.append(_LedgerDowntime("counted", scattered, unplanned))

    def _beyond_traffic_outages(self, estimated: IntervalShares) -> IntervalShares:
        """Return the estimate without the downtime that was recorded from servers and clients in the same time."""
        charged = []
        for piece in self._pieces:
            if piece.outage.source != "checks":
                charged += piece.cut_to(clip(estimated.watched, *piece.stretch.span))
        return less_charged(estimated, [piece.stretch for piece in charged])

    def _scattered(self, counted: IntervalShares, estimated: IntervalShares) -> IntervalShares:
        """Return the failed requests that no other downtime accounts for."""
        blips = [piece.stretch for piece in self._pieces if _is_short_blip(piece.outage)]
        outages = [piece.stretch for piece in self._pieces if not _is_short_blip(piece.outage)]
        outages += estimated.stretches([(-inf, inf)])
        return less_charged(without_explained(counted, outages), [*outages, *blips])

    def _cut(self, outages: Sequence[RecordedOutage], partial_work: Sequence[PlannedWork]) -> list[_Piece]:
        """Split the watched downtime into planned and unplanned pieces, and return them in order, without overlaps.

        ``partial_work`` is the work that is limited to a zone, an address or a check. It excuses only the outages that
        lie within its scope.
        """
        unplanned: list[_Piece] = []
        planned: list[_Piece] = []
        charged = charged_once([self._while_watched(outage) for outage in outages])
        for outage, stretches in zip(outages, charged, strict=True):
            covering = [(work.start, work.end) for work in partial_work if work.covers(outage.scope)]
            excluded = union([*self.planned, *covering]) if covering else self.planned
            for stretch in stretches:
                if stretch.share == 0 and outage.source != "checks":
                    continue  # only a lone client failed
                seen = [stretch.span]
                if excluded:
                    planned += _Piece(stretch, outage, is_planned=True).cut_to(intersect(seen, excluded))
                    seen = subtract(seen, excluded)
                unplanned += _Piece(stretch, outage, is_planned=False).cut_to(seen)

        # Where planned and unplanned pieces overlap, only the unplanned one is kept: work on one address does not
        # excuse another's failure at the same time.
        pieces = _without_overlaps(unplanned)
        unplanned_spans = [piece.stretch.span for piece in pieces]
        for piece in _without_overlaps(planned):
            pieces += piece.cut_to(subtract([piece.stretch.span], unplanned_spans))
        return sorted(pieces, key=lambda piece: piece.stretch)

    def _while_watched(self, outage: RecordedOutage) -> Measurement:
        # That one source could be read says nothing about how another's outage went on.
        watched = self._checked_time if outage.source == "checks" else self._traffic_time
        return outage.measurement.within(watched)

    def _between(self, start: float, end: float) -> Iterator[_Piece]:
        """Yield the recorded pieces in a period, cut off at its edges."""
        first = bisect_right(self._pieces, start, key=lambda piece: piece.stretch.end)
        stop = bisect_left(self._pieces, end, key=lambda piece: piece.stretch.start)
        for (since, until, share), outage, is_planned in self._pieces[first:stop]:
            yield _Piece(Stretch(max(start, since), min(end, until), share), outage, is_planned)

    def _downtime(self, start: float, end: float) -> _Downtime:
        """Return a period's downtime from the shares and the recorded outages together, to the millisecond."""
        unplanned = 0.0
        planned = 0.0
        for shares in self._from_ledger:
            seconds = shares.between(start, end)
            unplanned += seconds.unplanned
            planned += seconds.planned
        for piece in self._between(start, end):
            if piece.is_planned:
                planned += piece.stretch.seconds
            else:
                unplanned += piece.stretch.seconds
        return _Downtime(round(unplanned, 3), round(planned, 3))

    def uptime(self, start: float, end: float, objective: float) -> Uptime:
        """Return the figures of a period, which may end in the future."""
        watched = length(clip(self.watched, start, end))
        allowed = round((1.0 - objective) * (end - start), 6)
        if not watched:
            return Uptime(uptime_verdict="not_enough_watched", downtime_allowed_seconds=allowed)
        down, planned_down = self._downtime(start, end)

        # Downtime above the allowance misses the objective, however little was watched. Downtime within it proves
        # nothing unless most of the period was watched.
        verdict: Verdict
        if down > allowed:
            verdict = "missed"
        elif watched >= MIN_WATCHED * (end - start):
            verdict = "met"
        else:
            verdict = "not_enough_watched"
        return Uptime(
            uptime=max(0.0, 1.0 - down / watched),
            uptime_verdict=verdict,
            downtime_seconds=down,
            downtime_allowed_seconds=allowed,
            downtime_budget_remaining=_budget_remaining(down, allowed),
            watched_seconds=watched,
            planned_seconds=length(clip(self.planned, start, end)) if self.planned else 0,
            planned_downtime_seconds=planned_down,
            uptime_estimated=bool(self._estimated_time and clip(self._estimated_time, start, end)),
        )

    def awaits_counts_from(self) -> float:
        """Return the time after which failing traffic has not been counted yet, or infinity if none fails now."""
        now = self.watched[-1][1] if self.watched else inf
        ends = (outage.ended_at for outage in self._outages if outage.is_ongoing and outage.source != "checks")
        return max((end for end in ends if now - end <= 2 * LATE_SECONDS), default=inf)

    def stretches(self, start: float, end: float) -> list[Stretch]:
        """Return the unplanned downtime of a period, in order. Scattered failures may lie on top of an outage."""
        return sorted([*self.outage_stretches(start, end), *self._ledger_stretches("counted", start, end)])

    def outage_stretches(self, start: float, end: float) -> list[Stretch]:
        """Return the unplanned downtime of a period without the scattered failures, in order."""
        recorded = [piece.stretch for piece in self._between(start, end) if not piece.is_planned]
        return sorted([*recorded, *self._ledger_stretches("estimated", start, end)])

    def _ledger_stretches(self, kind: str, start: float, end: float) -> Iterator[Stretch]:
        for shares in self._from_ledger:
            if shares.kind == kind:
                yield from shares.unplanned.stretches([(start, end)])

    @cached_property
    def _outage_of_record(self) -> dict[str, SameOutage]:
        return same_outages(self._outages)

    def rows(self, start: float, end: float) -> list[DowntimeRow]:
        """Return the outages of a period in order, including those that were wholly planned."""
        by_outage: dict[SameOutage, list[_Piece]] = {}
        for piece in self._between(start, end):
            by_outage.setdefault(self._outage_of_record[piece.outage.id], []).append(piece)
        rows = [self._row(outage, pieces) for outage, pieces in by_outage.items()]
        for shares in self._from_ledger:
            rows += self._ledger_rows(shares, start, end)
        return sorted(rows, key=lambda row: row.began_at)

    def _ledger_rows(self, shares: _LedgerDowntime, start: float, end: float) -> Iterator[DowntimeRow]:
        """Yield a row for each run of consecutive intervals with failures."""
        failed_intervals = shares.total.stretches([(start, end)])
        for since, until in union(stretch.span for stretch in failed_intervals):
            down, planned = shares.between(since, until)
            yield DowntimeRow(
                service=self.service,
                kind=shares.kind,
                began_at=since,
                ended_at=until,
                downtime_seconds=round(down, 6),
                planned_downtime_seconds=round(planned, 6),
            )

    def _row(self, outage: SameOutage, pieces: Sequence[_Piece]) -> DowntimeRow:
        """Sum the pieces of one outage. Its times are those of its unplanned part, if it has one."""
        main = outage.main
        unplanned = [piece for piece in pieces if not piece.is_planned]
        dated = unplanned or pieces
        return DowntimeRow(
            service=self.service,
            kind="blip" if main.is_blip else "outage",
            began_at=dated[0].stretch.start,
            ended_at=dated[-1].stretch.end,
            downtime_seconds=round(sum(piece.stretch.seconds for piece in unplanned), 6),
            planned_downtime_seconds=round(sum(piece.stretch.seconds for piece in pieces if piece.is_planned), 6),
            incident=outage.incident,
            summary=main.summary,
            is_ongoing=any(record.is_ongoing for record in outage.records),
            seen_by=outage.seen_by,
        )


def _joined(spans: Sequence[Span], others: Sequence[Span]) -> Sequence[Span]:
    """Return the times that are in either. Most services have only one of the two, and need no merge."""
    return union([*spans, *others]) if spans and others else spans or others


def _budget_remaining(down_seconds: float, allowed_seconds: float) -> float:
    """Return the fraction of the allowed downtime that is left. An objective of 100 % has all of it or nothing."""
    if allowed_seconds == 0:
        return 0.0 if down_seconds else 1.0
    return round(1.0 - down_seconds / allowed_seconds, 9)


def _without_overlaps(pieces: Sequence[_Piece]) -> list[_Piece]:
    """Cut pieces so that each moment counts once, with the highest share that failed then."""
    if all(before.stretch.end <= after.stretch.start for before, after in pairwise(pieces)):
        return list(pieces)
    parts = worst_of([piece.stretch for piece in pieces])
    return [pieces[source_index]._replace(stretch=part) for source_index, part in parts]


def _is_short_blip(outage: RecordedOutage) -> bool:
    # In a longer blip, callers retry as they do in an outage.
    return outage.is_blip and outage.ended_at - outage.started_at < SHORT_BLIP_SECONDS
