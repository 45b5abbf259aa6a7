"""Cut the recorded outages of checks into pieces that are excused or unexcused, and count no moment twice (pure)."""

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

from cfa.incidents.silence import lies_inside
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.masks import masks_of
from cfa.uptime.record import FailingTime, RecordedOutage
from fivenines_core.model.spans import Span, Stretch, clip, intersect, subtract, union


class Piece(NamedTuple):
    """A stretch of an outage that is either wholly excused or wholly unexcused."""

    stretch: Stretch
    outage: RecordedOutage
    excuse: Excuse | None = None

    @property
    def is_excused(self) -> bool:
        """True if it does not count against the uptime."""
        return self.excuse is not None

    def cut_to(self, spans: Iterable[Span]) -> list[Piece]:
        """Return a copy of this piece for each span, with that span's start and end."""
        return [Piece(Stretch(start, end, self.stretch.share), self.outage, self.excuse) for start, end in spans]


def pieces_of(evidence: UptimeEvidence) -> list[Piece]:
    """Return the worst piece of each moment in which the checks had results, or that an operator has recorded, in order."""
    if not evidence.outages:
        return []
    kept = []
    for span, simultaneous in _moments(_split_at_excuses(evidence)):
        # Work on one address does not excuse another's failure at the same time, so an unexcused piece comes first.
        # What the checks saw stays theirs, even if an operator has recorded the same time.
        worst = max(
            simultaneous, key=lambda piece: (not piece.is_excused, piece.stretch.share, not piece.outage.by_operator)
        )
        kept += worst.cut_to([span])
    return kept


def pieces_of_each(several: Iterable[UptimeEvidence]) -> Iterator[list[Piece]]:
    """Yield :func:`pieces_of` for each service or part, and reuse the previous result while the inputs are the same.

    They usually are, because all tenants have the checks of their service.
    """
    previous = None
    pieces: list[Piece] = []
    for evidence in several:
        # The failing times differ between tenants, but matter only to what an excuse covers.
        failing_times = evidence.failing_times if evidence.excuses else ()
        causes = (evidence.outages, evidence.excuses, evidence.probed_time, failing_times)
        if causes != previous:
            pieces = pieces_of(evidence)
        previous = causes
        yield pieces


def _split_at_excuses(evidence: UptimeEvidence) -> list[Piece]:
    """Return all outages as pieces. Where an exclusion overlaps planned work, the time is planned work."""
    excuses = sorted(evidence.excuses, key=lambda excuse: not excuse.is_planned_work)  # planned work comes first
    probed_time = evidence.probed_time
    pieces = []
    for outage in evidence.outages:
        covering = [(excuse, times) for excuse in excuses if (times := _excused_times(excuse, outage, evidence))]
        for stretch in outage.stretches:
            spans = [stretch.span] if outage.by_operator else clip(probed_time, *stretch.span)
            for excuse, times in covering:
                excused = intersect(spans, times)
                pieces += Piece(stretch, outage, excuse).cut_to(excused)
                spans = subtract(spans, excused)
            pieces += Piece(stretch, outage).cut_to(spans)
    return pieces


def _excused_times(excuse: Excuse, outage: RecordedOutage, evidence: UptimeEvidence) -> list[Span]:
    """Return the times in which an excuse applies to an outage."""
    if outage.by_operator and excuse.incident and not excuse.scope:
        # An outage that an operator has entered belongs to no incident. Excluding an incident still covers it, but only
        # for the times in which that incident affected the whole service.
        masks = masks_of(excuse, evidence.outages, evidence.failing_times)
        return union((mask.start, mask.end) for mask in masks if mask.part is None)
    return [(excuse.start, excuse.end)] if _covers(excuse, outage, evidence.failing_times) else []


def _covers(excuse: Excuse, outage: RecordedOutage, failing_times: Sequence[FailingTime]) -> bool:
    """Return whether an outage has an excuse's time, scope and incident."""
    overlaps = excuse.start < outage.ended_at and outage.started_at < excuse.end
    if not overlaps or not lies_inside(outage.scope, excuse.scope.items()):
        return False
    if excuse.incident is None:
        return True
    if outage.incident:
        return excuse.incident == outage.incident
    # While some requests fail, so do some probes. Those blips have no incident, but belong to that of the requests.
    own = (time for time in failing_times if time.incident == excuse.incident)
    return any(time.started_at <= outage.ended_at and outage.started_at <= time.ended_at for time in own)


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
