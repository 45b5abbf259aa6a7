"""Take out of the evidence what a contract does not accept: too much planned work, and too short an outage (pure)."""

from collections.abc import Iterator, Sequence
from copy import replace
from math import inf
from typing import NamedTuple

from cfa.contracts.counted_time import CountedTime
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.ledger.interval_shares import START, IntervalShares, are_inside
from cfa.uptime.pieces import pieces_of
from cfa.uptime.record import RecordedOutage
from fivenines_core.model.contracts import Counting
from fivenines_core.model.spans import Span, Stretch, intersect, seconds_between, subtract, union, united
from fivenines_core.wire.interval import whole_intervals


class Limits(NamedTuple):
    """Where a contract's limits apply in one period."""

    overrun: Span | None
    """The rest of the period once ``max_maintenance`` is used up. Planned work is no excuse in it."""
    short_outages: tuple[Span, ...]
    """The outages of checks that are shorter than ``min_outage``."""


def limits_of(together: Sequence[UptimeEvidence], counting: Counting, time: CountedTime) -> Limits:
    """Return the limits of some services or parts that are judged together, or of one alone."""
    overrun = None
    if counting.max_maintenance_seconds is not None:
        excuses = [excuse for evidence in together for excuse in evidence.excuses]
        overrun = _overrun(counting.max_maintenance_seconds, excuses, time)
    short_outages: list[Span] = []
    # With ``down_at``, the shortest outage is about down intervals, and is applied to their costs.
    if counting.min_outage_seconds and counting.down_at is None:
        short_outages = _short_outages(together, counting.min_outage_seconds)
    return Limits(overrun, tuple(short_outages))


def within_limits(evidence: UptimeEvidence, limits: Limits) -> UptimeEvidence:
    """Return the evidence without the planned work and the outages that the contract does not accept."""
    if limits.overrun:
        evidence = replace(evidence, excuses=list(_without_work_in(limits.overrun, evidence.excuses)))
    if limits.short_outages:
        evidence = _without_outages(evidence, limits.short_outages)
    return evidence


def _uses_allowance(excuse: Excuse) -> bool:
    """Return whether it is planned work, unless that is on another customer's part."""
    return excuse.is_planned_work and not excuse.names_parts


def _overrun(allowed_seconds: float, excuses: Sequence[Excuse], time: CountedTime) -> Span | None:
    """Return the time after planned work in the counted time has used up its allowance, if it ever does."""
    planned = union((work.start, work.end) for work in excuses if _uses_allowance(work))
    seconds_left = allowed_seconds
    for start, end in intersect(planned, time.spans):
        if end - start > seconds_left:
            return start + seconds_left, time.end
        seconds_left -= end - start
    return None


def _without_work_in(span: Span, excuses: Sequence[Excuse]) -> Iterator[Excuse]:
    for excuse in excuses:
        if _uses_allowance(excuse):
            for start, end in subtract([(excuse.start, excuse.end)], [span]):
                yield replace(excuse, start=start, end=end)
        else:
            yield excuse


def _short_outages(together: Sequence[UptimeEvidence], least_seconds: float) -> list[Span]:
    """Return each unbroken time in which checks failed without an excuse, if it is shorter than ``least_seconds``.

    An outage that crosses the edge of the period is judged by its whole length.
    """
    stretches = []
    unwatched = []
    for evidence in together:
        # A recorded outage adds all its time to the length, and an estimate from probes only its failed share.
        stretches += [Stretch(*piece.stretch.span) for piece in pieces_of(evidence) if not piece.is_excused]
        stretches += evidence.estimated.stretches([(-inf, inf)])
        # A restart in the middle of an outage adds nothing to its length, but must not cut it in two.
        outages = union((outage.started_at, outage.ended_at) for outage in evidence.outages if not outage.by_operator)
        unwatched += subtract(outages, evidence.checked_time)
    failing = united(stretches)
    unbroken = union([*unwatched, *(stretch.span for stretch in failing)])
    return [span for span in unbroken if round(seconds_between(failing, *span), 3) < least_seconds]


def _without_outages(evidence: UptimeEvidence, short: Sequence[Span]) -> UptimeEvidence:
    """Take some times out of the recorded outages of checks, and out of the estimate for the times without a record."""
    estimated = evidence.estimated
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
    return replace(outage, stretches=tuple(stretches))
