"""Cut recorded outages into pieces that are planned or unplanned, and do not overlap (pure)."""

from collections.abc import Iterable, Sequence
from itertools import pairwise
from typing import NamedTuple

from cfa.statistics.spans import Span, Stretch, intersect, subtract, union, worst_of
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.record import RecordedOutage


class Piece(NamedTuple):
    """A stretch of an outage that is either wholly planned or wholly unplanned."""

    stretch: Stretch
    outage: RecordedOutage
    is_planned: bool

    def cut_to(self, spans: Iterable[Span]) -> "list[Piece]":
        """Return a copy of this piece for each span, with that span's start and end."""
        return [Piece(Stretch(start, end, self.stretch.share), self.outage, self.is_planned) for start, end in spans]


def split_at_planned_work(
    outages: Sequence[RecordedOutage], downtime: Sequence[Sequence[Stretch]], evidence: UptimeEvidence
) -> list[Piece]:
    """Return the ``downtime`` of each of the ``outages`` as pieces.

    Work that is limited to a zone, an address, a check or a part excuses only the outages that lie within its scope.
    """
    wholly_planned = evidence.wholly_planned_time
    limited_work = [work for work in evidence.planned if work.scope]
    pieces = []
    for outage, stretches in zip(outages, downtime, strict=True):
        covering = [(work.start, work.end) for work in limited_work if work.covers(outage.scope)]
        excluded = union([*wholly_planned, *covering]) if covering else wholly_planned
        for stretch in stretches:
            if stretch.share == 0 and outage.source != "checks":
                continue  # only a lone client failed
            spans = [stretch.span]
            if excluded:
                pieces += Piece(stretch, outage, is_planned=True).cut_to(intersect(spans, excluded))
                spans = subtract(spans, excluded)
            pieces += Piece(stretch, outage, is_planned=False).cut_to(spans)
    return pieces


def worst_at_each_moment(pieces: Sequence[Piece]) -> list[Piece]:
    """Return the pieces in order, and without overlaps.

    Where planned and unplanned pieces overlap, only the unplanned one is kept: work on one address does not excuse
    another's failure at the same time.
    """
    kept = _without_overlaps([piece for piece in pieces if not piece.is_planned])
    unplanned_spans = [piece.stretch.span for piece in kept]
    for planned in _without_overlaps([piece for piece in pieces if piece.is_planned]):
        kept += planned.cut_to(subtract([planned.stretch.span], unplanned_spans))
    return sorted(kept, key=lambda piece: piece.stretch)


def _without_overlaps(pieces: Sequence[Piece]) -> list[Piece]:
    """Cut pieces so that each moment counts once, with the highest share that failed then."""
    if all(before.stretch.end <= after.stretch.start for before, after in pairwise(pieces)):
        return list(pieces)
    worst = worst_of([piece.stretch for piece in pieces])
    return [pieces[index]._replace(stretch=stretch) for index, stretch in worst]
