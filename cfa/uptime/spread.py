"""Work out how much downtime the failures of a late count could be, if they all happened together (pure).

Such a count says how many requests failed, and not when. The figures spread them evenly. But twelve minutes in which
everything failed are then 4 % of five hours, which a contract with ``down_at: 5 %`` does not count at all.
"""

from collections.abc import Callable, Iterator, Sequence

from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.requests.counts import divided
from fivenines_core.model.spans import Span, clip, length, subtract
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.progress import UnknownTime

type Worst = Callable[[float], float]
"""A function from the seconds in which all requests failed to the most downtime that those failures can cost."""


def spread_times(
    evidence: UptimeEvidence, counted: Sequence[Span], worst: Worst, charged: Callable[[Span], float]
) -> Iterator[tuple[UnknownTime, float]]:
    """Yield each late count's time that may cost more than it is ``charged``, with the further seconds."""
    unknown = evidence.unknown
    if unknown is None or not evidence.requests:
        return
    for late in unknown.late:
        if pieces := subtract(clip(counted, *late), unknown.vouched):
            most_seconds = min(length(pieces), worst(_failed_seconds(evidence, late)))
            further_seconds = round(most_seconds - sum(map(charged, pieces)), 3)
            if further_seconds >= 1:
                yield UnknownTime(unknown.service, pieces[0][0], pieces[-1][1], "spread"), further_seconds


def _failed_seconds(evidence: UptimeEvidence, span: Span) -> float:
    """Return for how long all requests must have failed to give a time's failures, by the source with the most."""
    masks = evidence.masks_of(evidence.excuses)
    by_source = []
    for source in evidence.requests:
        requests = source.charged(masks).requests.between(*span)
        slots = requests.by_slot(requests.intervals, source.readable)
        failed = slots.failed.sum(axis=1)
        by_source.append(float(divided(failed, failed + slots.good.sum(axis=1)).sum()) * INTERVAL_SECONDS)
    return max(by_source)
