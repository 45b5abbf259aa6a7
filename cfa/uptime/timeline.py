"""Sum a service's downtime, and compute its uptime and budget in time; every view takes them from here (pure).

:mod:`cfa.uptime.corrections` decides what counts as downtime.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from math import inf
from typing import Literal, NamedTuple

from cfa.uptime.corrections import LedgerDowntime, charge
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.pieces import Piece
from cfa.uptime.same_outage import SameOutage, same_outages
from cfa.uptime.scattered import LATE_SECONDS
from fivenines_core.model.contracts import allowed_seconds
from fivenines_core.model.formatting import failed_percent
from fivenines_core.model.spans import Span, Stretch, clip, length, union
from fivenines_core.wire.traffic import EvidenceSource

MIN_WATCHED = 0.9
"""An objective counts as met only if at least this fraction of the period was watched."""
RowKind = Literal["outage", "blip", "estimated", "counted"]
Verdict = Literal["met", "missed", "not_enough_watched"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Uptime:
    """A service's figures for one period, under their names in the API and the exports.

    The uptime, the downtime and the remaining budget are None if the service was not watched in the period.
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


@dataclass(frozen=True, slots=True, kw_only=True)
class DowntimeRow:
    """The part of one outage that lies in a period. A service's rows add up to its downtime.

    The kind ``counted`` is a run of five-minute intervals with scattered failed requests. ``estimated`` comes from such
    intervals too: from failed probes, unless its ``summary`` says otherwise. The other kinds are recorded, and have the
    sources that they were ``seen_by``. ``parts`` are the tenants or routes that it hit, if it spared the others.
    """

    service: str
    kind: RowKind
    began_at: float
    ended_at: float
    downtime_seconds: float
    planned_downtime_seconds: float
    excluded_downtime_seconds: float = 0.0
    incident: str | None = None
    summary: str = ""
    is_ongoing: bool = False
    seen_by: tuple[EvidenceSource, ...] = ()
    parts: tuple[str, ...] = ()
    estimated_downtime_seconds: float = 0.0
    failed_requests: int = 0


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


class _Downtime(NamedTuple):
    """Seconds of downtime."""

    unexcused: float
    planned: float
    excluded: float


class Timeline:
    """The watched time and the downtime of one service, or of one of its parts."""

    def __init__(self, evidence: UptimeEvidence) -> None:
        self.service = evidence.service
        self.watched = evidence.watched_time
        self.planned = evidence.planned_time
        self._excuses = evidence.excuses
        self._estimated_times = (evidence.estimated.watched, evidence.read_back_time)
        self._late_time = evidence.late_time
        self._charges = charge(evidence)

    def _between(self, start: float, end: float) -> Iterator[Piece]:
        """Yield the recorded pieces in a period, cut off at its edges."""
        first = bisect_right(self._charges.pieces, start, key=lambda piece: piece.stretch.end)
        stop = bisect_left(self._charges.pieces, end, key=lambda piece: piece.stretch.start)
        for (since, until, share), outage, excuse in self._charges.pieces[first:stop]:
            yield Piece(Stretch(max(start, since), min(end, until), share), outage, excuse)

    def _downtime(self, start: float, end: float) -> _Downtime:
        """Return a period's downtime from the ledger's counts and the recorded outages together, to the millisecond."""
        sums = [self._ledger_seconds(shares, start, end) for shares in self._charges.from_ledger]
        sums.append(_recorded_seconds(self._between(start, end)))
        return _Downtime(
            unexcused=round(sum(each.unexcused for each in sums), 3),
            planned=round(sum(each.planned for each in sums), 3),
            excluded=round(sum(each.excluded for each in sums), 3),
        )

    def _ledger_seconds(self, shares: LedgerDowntime, start: float, end: float) -> _Downtime:
        unexcused = shares.unexcused.seconds_in([(start, end)])
        total = shares.total.seconds_in([(start, end)])
        excluded = sum(
            (_excused_in(shares, clip(each.spans, start, end)) for each in self._charges.excluded_times), 0.0
        )
        return _Downtime(unexcused, planned=max(0.0, total - unexcused - excluded), excluded=excluded)

    def uptime(self, start: float, end: float, objective: float) -> Uptime:
        """Return the figures of a period, which may end in the future."""
        watched = length(clip(self.watched, start, end))
        allowed = allowed_seconds(objective, end - start)
        if not watched:
            return Uptime(uptime_verdict="not_enough_watched", downtime_allowed_seconds=allowed)
        down, planned_down, excluded_down = self._downtime(start, end)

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
            excluded_downtime_seconds=excluded_down,
            uptime_estimated=self._is_estimated(start, end),
        )

    def _is_estimated(self, start: float, end: float) -> bool:
        if any(times and clip(times, start, end) for times in self._estimated_times):
            return True
        return self.estimated_seconds(start, end) > 0

    def estimated_seconds(self, start: float, end: float) -> float:
        """Return the downtime of a period that is an estimate."""
        estimates = (shares.unexcused for shares in self._charges.from_ledger if shares.kind == "estimated")
        of_ledger = sum(shares.seconds_in([(start, end)]) for shares in estimates)
        pieces = (
            piece for piece in self._between(start, end) if piece.outage.estimate or self._was_counted_late(piece)
        )
        return of_ledger + _recorded_seconds(pieces).unexcused

    def _was_counted_late(self, piece: Piece) -> bool:
        return piece.outage.source != "checks" and bool(clip(self._late_time, *piece.stretch.span))

    def awaits_counts_from(self) -> float:
        """Return the time after which failing traffic has not been counted yet, or infinity if none fails now.

        Counts lag behind the checks, so a lack of downtime after this time is no recovery. An open outage that has not
        grown for twice ``LATE_SECONDS`` is not waited for.
        """
        now = self.watched[-1][1] if self.watched else inf
        ends = (outage.ended_at for outage in self._charges.outages if outage.is_ongoing and outage.source != "checks")
        return max((end for end in ends if now - end <= 2 * LATE_SECONDS), default=inf)

    def stretches(self, start: float, end: float) -> list[Stretch]:
        """Return the unexcused downtime of a period, in order. Scattered failures may lie on top of an outage."""
        return sorted([*self.outage_stretches(start, end), *self.ledger_stretches("counted", start, end)])

    def outage_stretches(self, start: float, end: float) -> list[Stretch]:
        """Return the unexcused downtime of a period without the scattered failures, in order."""
        recorded = [piece.stretch for piece in self._between(start, end) if not piece.is_excused]
        return sorted([*recorded, *self.ledger_stretches("estimated", start, end)])

    def ledger_stretches(self, kind: str, start: float, end: float) -> Iterator[Stretch]:
        """Yield the unexcused downtime of a period that is ``estimated``, or ``counted``."""
        for shares in self._charges.from_ledger:
            if shares.kind == kind:
                yield from shares.unexcused.stretches([(start, end)])

    @cached_property
    def _outage_of_record(self) -> dict[str, SameOutage]:
        return same_outages(self._charges.outages)

    def rows(self, start: float, end: float) -> list[DowntimeRow]:
        """Return the outages and the scattered failures of a period in order, including those that are excused."""
        rows = self.outage_rows(start, end)
        for shares in self._charges.from_ledger:
            if shares.kind == "counted":
                rows += self._ledger_rows(shares, start, end)
        return sorted(rows, key=lambda row: row.began_at)

    def outage_rows(self, start: float, end: float) -> list[DowntimeRow]:
        """Return the :meth:`rows` without the scattered failures, of which a month may have thousands."""
        by_outage: dict[SameOutage, list[Piece]] = {}
        for piece in self._between(start, end):
            by_outage.setdefault(self._outage_of_record[piece.outage.id], []).append(piece)
        rows = [self._row(outage, pieces) for outage, pieces in by_outage.items()]
        for shares in self._charges.from_ledger:
            if shares.kind == "estimated":
                rows += self._ledger_rows(shares, start, end)
        return sorted(rows, key=lambda row: row.began_at)

    def exclusions(self, start: float, end: float) -> list[ExclusionRow]:
        """Return the exclusions that take downtime out of a period. One for a part is listed only for that part."""
        rows = []
        for excuse in self._excuses:
            # An excuse without a note is planned work, and the key ``table`` limits one to a part.
            if excuse.note is None or "table" in excuse.scope:
                continue
            recorded = [piece.stretch for piece in self._between(start, end) if piece.excuse is excuse]
            intervals = next((each.spans for each in self._charges.excluded_times if each.excuse is excuse), ())
            intervals = clip(intervals, start, end)
            seconds = sum(stretch.seconds for stretch in recorded)
            seconds += sum(_excused_in(shares, intervals) for shares in self._charges.from_ledger)
            if not round(seconds, 3):
                continue
            times = [stretch.span for stretch in recorded] or intervals
            rows.append(
                ExclusionRow(
                    service=self.service,
                    began_at=max(excuse.start, min(since for since, _ in times)),
                    ended_at=min(excuse.end, max(until for _, until in times)),
                    downtime_seconds=round(seconds, 3),
                    public_reason=excuse.note.public_reason,
                    incident=excuse.incident,
                    by=excuse.note.by,
                    reason=excuse.note.reason,
                )
            )
        return sorted(rows, key=lambda row: row.began_at)

    def _ledger_rows(self, shares: LedgerDowntime, start: float, end: float) -> Iterator[DowntimeRow]:
        """Yield a row for each run of consecutive intervals with failures."""
        failed_intervals = shares.total.stretches([(start, end)])
        for since, until in union(stretch.span for stretch in failed_intervals):
            down, planned, excluded = self._ledger_seconds(shares, since, until)
            yield DowntimeRow(
                service=self.service,
                kind=shares.kind,
                summary=shares.summary,
                began_at=since,
                ended_at=until,
                downtime_seconds=round(down, 6),
                planned_downtime_seconds=round(planned, 6),
                excluded_downtime_seconds=round(excluded, 6),
            )

    def _row(self, outage: SameOutage, pieces: Sequence[Piece]) -> DowntimeRow:
        """Sum the pieces of one outage. Its times are those of its unexcused part, if it has one."""
        main = outage.main
        unexcused = [piece for piece in pieces if not piece.is_excused]
        dated = unexcused or pieces
        seconds = _recorded_seconds(pieces)
        kind: RowKind = "blip" if main.is_blip else "outage"
        return DowntimeRow(
            service=self.service,
            kind="estimated" if main.estimate == "dead" else kind,
            began_at=dated[0].stretch.start,
            ended_at=dated[-1].stretch.end,
            downtime_seconds=round(seconds.unexcused, 6),
            planned_downtime_seconds=round(seconds.planned, 6),
            excluded_downtime_seconds=round(seconds.excluded, 6),
            incident=outage.incident,
            summary=self._summary(outage, dated),
            is_ongoing=any(record.is_ongoing for record in outage.records),
            seen_by=outage.seen_by,
            parts=outage.parts,
        )

    def _summary(self, outage: SameOutage, pieces: Sequence[Piece]) -> str:
        main = outage.main
        if main.estimate or not main.failed:
            return main.summary
        # The row may have several tenants' records, or only some of a balancer's, so the share is computed anew.
        watched_seconds = length(clip(self.watched, pieces[0].stretch.start, pieces[-1].stretch.end))
        share = sum(piece.stretch.seconds for piece in pieces) / watched_seconds
        summary = f"{failed_percent(round(share, 9))} of requests failed"
        return f"an estimated {summary}" if any(map(self._was_counted_late, pieces)) else summary


def _recorded_seconds(pieces: Iterable[Piece]) -> _Downtime:
    unexcused = 0.0
    planned = 0.0
    excluded = 0.0
    for piece in pieces:
        if piece.excuse is None:
            unexcused += piece.stretch.seconds
        elif piece.excuse.note is None:
            planned += piece.stretch.seconds
        else:
            excluded += piece.stretch.seconds
    return _Downtime(unexcused, planned, excluded)


def _excused_in(shares: LedgerDowntime, spans: Sequence[Span]) -> float:
    return max(0.0, shares.total.seconds_in(spans) - shares.unexcused.seconds_in(spans))


def _budget_remaining(down_seconds: float, budget_seconds: float) -> float:
    """Return the fraction of the allowed downtime that is left. An objective of 100 % has all of it or nothing."""
    if budget_seconds == 0:
        return 0.0 if down_seconds else 1.0
    return round(1.0 - down_seconds / budget_seconds, 9)
