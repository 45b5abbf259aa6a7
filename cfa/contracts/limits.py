"""Take out of the evidence what a contract does not accept: too much planned work, and too short an outage (pure)."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from math import inf

from msgspec import structs

from cfa.contracts.counted_time import CountedTime
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.ledger.interval_shares import START, IntervalShares, are_inside
from cfa.uptime.pieces import pieces_of
from cfa.uptime.record import RecordedOutage
from fivenines_core.model.contracts import Counting
from fivenines_core.model.spans import Span, Stretch, clip, intersect, length, subtract, union
from fivenines_core.wire.interval import whole_intervals


def within_limits(evidence: UptimeEvidence, counting: Counting, time: CountedTime) -> UptimeEvidence:
    """Return the evidence with ``max_maintenance`` applied, and ``min_outage`` unless that is about down intervals."""
    if counting.max_maintenance_seconds is not None:
        used_up_at = _used_up_at(counting.max_maintenance_seconds, evidence.excuses, time)
        evidence = replace(evidence, excuses=list(_without_work_in((used_up_at, time.end), evidence.excuses)))
    if counting.min_outage_seconds and counting.down_at is None:
        evidence = _without_short_outages(evidence, counting.min_outage_seconds)
    return evidence


def _uses_allowance(excuse: Excuse) -> bool:
    """Return whether it is planned work, unless that is on another customer's part."""
    return excuse.is_planned_work and not excuse.names_parts


def _used_up_at(allowed_seconds: float, excuses: Sequence[Excuse], time: CountedTime) -> float:
    """Return when planned work in the counted time has used up its allowance, or the period's end if it never does."""
    planned = union((work.start, work.end) for work in excuses if _uses_allowance(work))
    seconds_left = allowed_seconds
    for start, end in intersect(planned, time.spans):
        if end - start > seconds_left:
            return start + seconds_left
        seconds_left -= end - start
    return time.end


def _without_work_in(span: Span, excuses: Sequence[Excuse]) -> Iterator[Excuse]:
    for excuse in excuses:
        if _uses_allowance(excuse):
            for start, end in subtract([(excuse.start, excuse.end)], union([span])):
                yield structs.replace(excuse, start=start, end=end)
        else:
            yield excuse


def _without_short_outages(evidence: UptimeEvidence, least_seconds: float) -> UptimeEvidence:
    """Drop each unbroken time in which checks failed without an excuse, if it is shorter than ``least_seconds``.

    An outage that crosses the edge of the period is judged by its whole length. The checks' downtime has two forms, and
    a short outage is taken out of both: the recorded outages, and the estimate for the times without a record.
    """
    recorded = [piece.stretch.span for piece in pieces_of(evidence) if not piece.is_excused]
    estimated = evidence.estimated
    # A restart in the middle of an outage adds nothing to its length, but must not cut it in two.
    whole_outages = union((outage.started_at, outage.ended_at) for outage in evidence.outages if not outage.by_operator)
    unwatched = subtract(whole_outages, evidence.checked_time)
    failing = union([*recorded, *unwatched, *(stretch.span for stretch in estimated.stretches([(-inf, inf)]))])

    def seconds_of(span: Span) -> float:
        return length(clip(recorded, *span)) + estimated.seconds_in([span])

    short = [span for span in failing if round(seconds_of(span), 3) < least_seconds]
    outages = (_without_times(outage, short) for outage in evidence.outages)
    # The estimate has a column for each failed five minutes, so it can lose only whole intervals.
    short_intervals = union(whole_intervals(*span) for span in intersect(short, estimated.watched))
    is_short = are_inside(estimated.failures[START].astype(int), short_intervals)
    return replace(
        evidence,
        outages=[outage for outage in outages if outage.stretches],
        estimated=IntervalShares(estimated.watched, estimated.failures[:, ~is_short]),
    )


def _without_times(outage: RecordedOutage, times: Sequence[Span]) -> RecordedOutage:
    stretches = (Stretch(*span, each.share) for each in outage.stretches for span in subtract([each.span], times))
    return structs.replace(outage, stretches=tuple(stretches))
