"""Compute a service's uptime, downtime and budget in time; every view takes them from here (pure).

Downtime is the length of the recorded outages, each with the share that failed. Outages that overlap count once, and
neither planned work nor unwatched time counts. Uptime is 1 − downtime ÷ watched time. See ``docs/guide/uptime.md``.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Literal, NamedTuple

from cfa.detectors.checks.record import RecordedOutage
from cfa.services.estimate import IntervalShares
from cfa.services.planned import PlannedWork
from cfa.statistics.spans import Span, Stretch, clip, intersect, length, subtract, union, worst_of

MIN_WATCHED = 0.9
Verdict = Literal["met", "missed", "not_enough_watched"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Uptime:
    """A service's figures for one period, under their names in the API and the exports. Unwatched, they are None.

    The allowance is that of the whole period, and ``downtime_budget_remaining`` the fraction of it that is left.
    ``planned_seconds`` is the length of excluded work, and ``planned_downtime_seconds`` the downtime that it took out.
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

    The kinds ``estimated`` and ``counted`` are runs of five-minute intervals with failed probes or requests.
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


class _Piece(NamedTuple):
    stretch: Stretch
    outage: RecordedOutage
    is_planned: bool


class Timeline:
    """One service's past. Outside the ``recorded`` times, the ledger's ``shares`` say what was watched and what failed.

    ``planned`` is its own work, whose scope is empty unless it is limited to a zone, an address or a check.
    """

    def __init__(
        self,
        service: str,
        recorded: Sequence[Span],
        outages: Sequence[RecordedOutage],
        shares: IntervalShares,
        planned: Sequence[PlannedWork],
    ) -> None:
        self.service, self._shares = service, shares
        self.watched = (
            union([*recorded, *shares.watched]) if recorded and shares.watched else recorded or shares.watched
        )
        self.planned = union((work.start, work.end) for work in planned if not work.scope)
        """The times of excluded work on the whole service."""
        self._unplanned = shares.outside(self.planned) if self.planned and shares.watched else shares
        self._pieces = self._cut(outages, [work for work in planned if work.scope]) if outages else []

    def _cut(self, outages: Sequence[RecordedOutage], partial_work: Sequence[PlannedWork]) -> list[_Piece]:
        """Return the watched downtime in order. Where planned and other downtime overlap, the other counts."""
        unplanned, planned = list[_Piece](), list[_Piece]()
        for outage in outages:
            own = [(work.start, work.end) for work in partial_work if work.covers(outage.scope)]
            excluded = union([*self.planned, *own]) if own else self.planned
            for start, end, share in outage.stretches:
                seen = clip(self.watched, start, end)
                if excluded:
                    planned += [_Piece(Stretch(*span, share), outage, True) for span in intersect(seen, excluded)]
                    seen = subtract(seen, excluded)
                unplanned += [_Piece(Stretch(*span, share), outage, False) for span in seen]
        counted = _without_overlaps(unplanned)
        taken = [piece.stretch[:2] for piece in counted]
        for stretch, outage, _ in _without_overlaps(planned):
            counted += [_Piece(Stretch(*span, stretch.share), outage, True) for span in subtract([stretch[:2]], taken)]
        return sorted(counted, key=lambda piece: piece.stretch)

    def _between(self, start: float, end: float) -> Iterator[_Piece]:
        first = bisect_right(self._pieces, start, key=lambda piece: piece.stretch.end)
        stop = bisect_left(self._pieces, end, key=lambda piece: piece.stretch.start)
        for (since, until, share), outage, is_planned in self._pieces[first:stop]:
            yield _Piece(Stretch(max(start, since), min(end, until), share), outage, is_planned)

    def _from_shares(self, start: float, end: float) -> tuple[float, float]:
        """Return the ledger's unplanned and planned downtime."""
        down = self._unplanned.seconds_in([(start, end)])
        return down, max(0.0, self._shares.seconds_in([(start, end)]) - down) if self.planned else 0.0

    def uptime(self, start: float, end: float, objective: float) -> Uptime:
        """Return the figures of a period, which may end in the future."""
        watched, allowed = length(clip(self.watched, start, end)), round((1.0 - objective) * (end - start), 6)
        if not watched:
            return Uptime(uptime_verdict="not_enough_watched", downtime_allowed_seconds=allowed)
        seconds = list(self._from_shares(start, end)) if self._shares.watched else [0.0, 0.0]
        for piece in self._between(start, end) if self._pieces else ():
            seconds[piece.is_planned] += piece.stretch.seconds
        down, is_watched = round(seconds[0], 3), watched >= MIN_WATCHED * (end - start)
        return Uptime(
            uptime=max(0.0, 1.0 - down / watched),
            uptime_verdict="missed" if down > allowed else "met" if is_watched else "not_enough_watched",
            downtime_seconds=down,
            downtime_allowed_seconds=allowed,
            downtime_budget_remaining=round(1.0 - down / allowed, 9) if allowed else float(not down),
            watched_seconds=watched,
            planned_seconds=length(clip(self.planned, start, end)),
            planned_downtime_seconds=round(seconds[1], 3),
            uptime_estimated=self._shares.is_estimate and bool(clip(self._shares.watched, start, end)),
        )

    def stretches(self, start: float, end: float) -> list[Stretch]:
        """Return the unplanned downtime of a period, in order."""
        recorded = [piece.stretch for piece in self._between(start, end) if not piece.is_planned]
        return sorted([*recorded, *self._unplanned.stretches([(start, end)])])

    def rows(self, start: float, end: float) -> list[DowntimeRow]:
        """Return the outages of a period in order, including those that were wholly planned."""
        by_outage: dict[str, list[_Piece]] = {}
        for piece in self._between(start, end):
            by_outage.setdefault(piece.outage.id, []).append(piece)
        rows = [self._row(pieces) for pieces in by_outage.values()]
        for since, until in union(stretch[:2] for stretch in self._shares.stretches([(start, end)])):
            down, planned = self._from_shares(since, until)
            rows.append(
                DowntimeRow(
                    service=self.service,
                    kind="estimated" if self._shares.is_estimate else "counted",
                    began_at=since,
                    ended_at=until,
                    downtime_seconds=round(down, 6),
                    planned_downtime_seconds=round(planned, 6),
                )
            )
        return sorted(rows, key=lambda row: row.began_at)

    def _row(self, pieces: Sequence[_Piece]) -> DowntimeRow:
        """Sum the pieces of one outage. Its times are those of its unplanned part, if it has one."""
        outage, unplanned = pieces[0].outage, [piece for piece in pieces if not piece.is_planned]
        return DowntimeRow(
            service=self.service,
            kind="blip" if outage.is_blip else "outage",
            began_at=(unplanned or pieces)[0].stretch.start,
            ended_at=(unplanned or pieces)[-1].stretch.end,
            downtime_seconds=round(sum(piece.stretch.seconds for piece in unplanned), 6),
            planned_downtime_seconds=round(sum(piece.stretch.seconds for piece in pieces if piece.is_planned), 6),
            incident=outage.incident,
            summary=outage.summary,
            is_ongoing=outage.is_ongoing,
        )


def _without_overlaps(pieces: Sequence[_Piece]) -> list[_Piece]:
    if all(before.stretch.end <= after.stretch.start for before, after in pairwise(pieces)):
        return list(pieces)
    return [_Piece(part, *pieces[index][1:]) for index, part in worst_of([piece.stretch for piece in pieces])]
