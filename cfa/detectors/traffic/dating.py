"""Find out when a failure began, and since when its subject has not been seen to work (pure)."""

from collections.abc import Sequence
from itertools import accumulate

from cfa.detectors.traffic.failure import STRAY_FRACTION, Failure
from cfa.detectors.traffic.tally import Tally, total
from cfa.statistics.change_point import change_point
from cfa.statistics.shares import evidence_of_difference, is_clearly_worse

MIN_FAILURES_FOR_SHARE = 5
WORKED_EVIDENCE = 6.0
MAX_PAUSE_SECONDS = 900.0
"""Failed requests that are further apart than this are not taken for one failure."""
_MAX_BACKGROUND = 0.99


def date(failure: Failure, counts: Sequence[Tally], of_others: float = 0.0) -> None:
    """Fill a new failure from its subject's latest counts. ``of_others`` is the failed share of the other parts."""
    background = min(max(failure.healthy_share, of_others), _MAX_BACKGROUND)
    first = _first_count(counts, background)
    end = first + _failing_length(counts[first:], failure.healthy_share)
    failure.counted = total(counts[first:end])
    failure.recent_share = failure.counted.share
    failure.quiet = total(counts[end:])
    failure.usual_per_second = total(counts[:first]).per_second
    failure.traced_to = failure.counted.since


def _first_count(counts: Sequence[Tally], background: float) -> int:
    first = change_point([(count.good, count.bad) for count in counts], background)
    # The count in which a failure begins is partly healthy, so its share may be nearer to the counts before it.
    while first > 0:
        before = counts[first - 1]
        if before.bad < MIN_FAILURES_FOR_SHARE or not is_clearly_worse(before.share, background):
            break
        first -= 1
    return first


def _failing_length(counts: Sequence[Tally], healthy_share: float) -> int:
    """Return how many of the counts belong to the failure. The usual errors after a blip must not prolong it."""
    boundary = max(healthy_share, STRAY_FRACTION * total(counts).share)
    surpluses = list(accumulate(count.bad - boundary * count.requests for count in counts))
    return surpluses.index(max(surpluses)) + 1


def trace_back(failure: Failure, counts: Sequence[Tally]) -> None:
    """Set ``traced_to`` and ``worked_at`` from all of the subject's counts."""
    counted = failure.counted
    _, began_by = counted.first_failing
    better = Tally()
    for count in reversed([count for count in counts if count.until < began_by]):
        better += count
        if is_clearly_worse(counted.share, better.share):
            # Where every request fails, a single success shows that this was not so before.
            evidence = evidence_of_difference(counted.share, counted.requests, better.share, better.requests)
            if evidence >= WORKED_EVIDENCE or not counted.good:
                failure.worked_at = count.since
                return
        elif failure.traced_to - count.until <= MAX_PAUSE_SECONDS:
            failure.traced_to = min(failure.traced_to, count.since)
            better = Tally()
