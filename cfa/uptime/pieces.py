"""Cut recorded outages into pieces that are excused or unexcused, and count no failure twice (pure).

A *stretch* is a time with the *share* of the service that failed in it. It is *excused* if planned work or an exclusion
covers it. Checks, servers and clients each have their own record of an outage. Records that name the same source in
``adds_to`` are about different requests, such as those of two tenants, so their shares add up.
"""

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

from cfa.uptime.counted_downtime import SAME_FAULT_FACTOR
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.record import RecordedOutage
from fivenines_core.model.spans import Span, Stretch, clip, subtract


class Piece(NamedTuple):
    """A stretch of an outage that is either wholly excused or wholly unexcused."""

    stretch: Stretch
    outage: RecordedOutage
    excuse: Excuse | None = None

    @property
    def is_excused(self) -> bool:
        """True if it does not count against the uptime."""
        return self.excuse is not None

    def cut_to(self, spans: Iterable[Span]) -> "list[Piece]":
        """Return a copy of this piece for each span, with that span's start and end."""
        return [Piece(Stretch(start, end, self.stretch.share), self.outage, self.excuse) for start, end in spans]


def split_at_excuses(
    outages: Sequence[RecordedOutage], downtime: Sequence[Sequence[Stretch]], evidence: UptimeEvidence
) -> list[Piece]:
    """Return the ``downtime`` of each of the ``outages`` as pieces.

    An excuse that is limited to a zone, an address, a check or a part covers only the outages that lie within its scope.
    Where an exclusion overlaps planned work, the time is planned work.
    """
    # Planned work has no note, so it comes first.
    excuses = sorted(evidence.excuses, key=lambda excuse: excuse.note is not None)
    pieces = []
    for outage, stretches in zip(outages, downtime, strict=True):
        covering = [excuse for excuse in excuses if excuse.concerns(outage) and excuse.covers(outage.scope)]
        for stretch in stretches:
            if stretch.share == 0 and outage.source != "checks":
                continue  # only a lone client failed
            spans = [stretch.span]
            for excuse in covering:
                excused = clip(spans, excuse.start, excuse.end)
                pieces += Piece(stretch, outage, excuse).cut_to(excused)
                spans = subtract(spans, excused)
            pieces += Piece(stretch, outage).cut_to(spans)
    return pieces


def worst_at_each_moment(pieces: Sequence[Piece]) -> list[Piece]:
    """Return what counts of the pieces, in order. Those that still overlap have the same start and end, and add up."""
    kept = []
    for span, simultaneous in _moments(pieces):
        unexcused = _worst([piece for piece in simultaneous if not piece.is_excused])
        excused = [piece for piece in simultaneous if piece.is_excused]
        # Work on one address does not excuse another's failure at the same time, so only the unexcused piece is kept.
        # Two tenants' failures are about different requests, and both stay.
        if unexcused:
            source = unexcused[0].outage.adds_to
            excused = [piece for piece in excused if source and piece.outage.adds_to == source]
        for piece in (*unexcused, *_worst(excused)):
            kept += piece.cut_to([span])
    return kept


def _moments(pieces: Sequence[Piece]) -> Iterator[tuple[Span, list[Piece]]]:
    """Yield each time in which the same pieces go on, with those pieces in the order of their starts."""
    waiting = deque(sorted(pieces, key=lambda piece: piece.stretch.start))
    begun: list[Piece] = []
    for start, end in pairwise(sorted({at for piece in pieces for at in piece.stretch.span})):
        while waiting and waiting[0].stretch.start <= start:
            begun.append(waiting.popleft())
        begun = [piece for piece in begun if piece.stretch.end > start]
        if begun:
            yield (start, end), begun


def _worst(simultaneous: list[Piece]) -> list[Piece]:
    """Return the worst single piece, or the pieces of the source whose failures add up to more."""
    if len(simultaneous) <= 1:
        return simultaneous
    # A view is one measurement of this moment: all pieces that add up within a source, or else a single piece.
    views: dict[str | int, list[Piece]] = {}
    for number, piece in enumerate(simultaneous):
        views.setdefault(piece.outage.adds_to or number, []).append(piece)
    worst = max(views.values(), key=_share)
    share = min(1.0, _share(worst))
    # A balancer has one record for all tenants. If a source that tells tenants apart saw nearly as much, its pieces are
    # used instead, scaled to the balancer's share. Each tenant's fault then keeps its own row.
    if not worst[0].outage.knows_parts:
        by_part = [view for view in views.values() if view[0].outage.failed and view[0].outage.knows_parts]
        worst = next((view for view in by_part if SAME_FAULT_FACTOR * _share(view) >= share), worst)
    if _share(worst) == share:
        return worst
    factor = share / _share(worst)
    return [piece._replace(stretch=piece.stretch._replace(share=piece.stretch.share * factor)) for piece in worst]


def _share(pieces: Iterable[Piece]) -> float:
    return sum(piece.stretch.share for piece in pieces)
