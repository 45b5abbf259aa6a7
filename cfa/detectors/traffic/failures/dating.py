"""Find out when a failure began, and since when its subject has not been seen to work (pure).

Replicas are sampled in turn, so if one of them fails, its counts alternate with healthy ones. Shares are therefore those
of *rounds*, which have one count of each replica.

A *subject* is a tenant, a route or the whole service. A *count* holds its requests between two samples of one replica's
counter, and a *share* is the fraction of requests that failed. *Evidence* is a log likelihood ratio.
"""

from collections.abc import Sequence
from itertools import accumulate

from msgspec.structs import replace

from cfa.detectors.traffic.failures.failure import STRAY_FRACTION, Failure
from cfa.detectors.traffic.model.count_table import CountTable
from cfa.detectors.traffic.model.tally import Tally, total
from cfa.statistics.change_point import change_point
from cfa.statistics.paging_limits import DOWN_SHARE
from cfa.statistics.shares import evidence_of_difference, is_clearly_worse

MIN_FAILURES_FOR_SHARE = 5
MILD_START_EVIDENCE = 10.0
"""The evidence needed to include an earlier round in a failure, if its share alone would count as healthy."""
WORKED_EVIDENCE = 6.0
"""The evidence needed to say that a subject did better before its failure."""
MAX_PAUSE_SECONDS = 900.0
"""Failed requests that are further apart than this are not taken for one failure."""
JITTER_FRACTION = 0.1
"""The time between two samples of one replica may be this much shorter than usual."""
_MAX_BACKGROUND = 0.99


def date(failure: Failure, counts: Sequence[Tally], of_others: float = 0.0) -> None:
    """Set a new failure's start and totals from its subject's latest counts.

    ``of_others`` is the failed share of the service's other tenants or routes.
    """
    background = min(max(failure.healthy_share, of_others), _MAX_BACKGROUND)
    rounds = _rounds(counts, failure.sample_seconds)
    totals = [total(each) for each in rounds]
    first_round = _first_round(totals, background, of_others)
    end_round = first_round + _failing_length(totals[first_round:], failure.healthy_share)

    first = sum(map(len, rounds[:first_round]))
    end = sum(map(len, rounds[:end_round]))
    # Within those rounds, the failure begins and ends with a count of a failing replica.
    while counts[first].share < totals[first_round].share / 2:
        first += 1
    while counts[end - 1].share < totals[end_round - 1].share / 2:
        end -= 1

    failure.counted = _with_likely_start(total(counts[first:end]), counts[first], failure.sample_seconds)
    failure.dating_seconds = counts[first].until - counts[first].since
    failure.recent_share = failure.counted.share
    failure.quiet = total(counts[end:])
    failure.usual_per_second = total(counts[:first]).per_second
    failure.traced_to, _ = failure.counted.first_failing


def _rounds(counts: Sequence[Tally], sample_seconds: float) -> list[list[Tally]]:
    """Divide counts into rounds, oldest first. They are formed from the newest back, so that the last is complete."""
    rounds: list[list[Tally]] = []
    for count in reversed(counts):
        if rounds and rounds[-1][0].until - count.until < (1 - JITTER_FRACTION) * sample_seconds:
            rounds[-1].append(count)
        else:
            rounds.append([count])
    return [each[::-1] for each in reversed(rounds)]


def _first_round(rounds: Sequence[Tally], background: float, of_others: float) -> int:
    """Return the index of the round in which the failure began. A share up to ``background`` counts as normal."""
    first = change_point([(each.good, each.bad) for each in rounds], background)
    # The round in which a failure begins is partly healthy, so its share may be nearer to those before it.
    while first > 0:
        before = rounds[first - 1]
        earlier = total(rounds[: first - 1])
        usual = min(background, max(earlier.share, of_others)) if earlier.requests else background
        if before.bad < MIN_FAILURES_FOR_SHARE or not is_clearly_worse(before.share, usual):
            break
        # Some rounds have several times the usual errors by chance.
        evidence = evidence_of_difference(before.share, before.requests, earlier.share, earlier.requests)
        if before.share <= background and evidence < MILD_START_EVIDENCE:
            break
        first -= 1
    return first


def _with_likely_start(counted: Tally, first: Tally, sample_seconds: float) -> Tally:
    """Narrow the start of a failure whose first count is the sum of many samples.

    If that count covers a minute, and has half of the failure's share, the failure began about 30 s before its end.
    """
    seconds = first.until - first.since
    if not first.bad or seconds < 2 * sample_seconds:
        return counted
    failing_seconds = max(sample_seconds, round(seconds * min(1.0, first.share / counted.share)))
    start = first.until - failing_seconds
    return replace(counted, first_failing=(start, start + sample_seconds))


def _failing_length(counts: Sequence[Tally], healthy_share: float) -> int:
    """Return how many of the counts belong to the failure. The usual errors after a blip must not prolong it."""
    boundary = max(healthy_share, STRAY_FRACTION * total(counts).share)
    # The running sum grows while the counts fail more than ``boundary`` allows, so the failure ends at its peak.
    surpluses = list(accumulate(count.bad - boundary * count.requests for count in counts))
    return surpluses.index(max(surpluses)) + 1


def onset_seconds(failure: Failure, counts: CountTable) -> float:
    """Return the length of the sample before ``traced_to`` if it has failures too, and otherwise zero."""
    earlier = failure.traced_to - failure.sample_seconds
    rows = (earlier < counts.until) & (counts.until <= failure.traced_to)
    has_failed = counts.failed[rows].sum() > failure.healthy_share * counts.requests[rows].sum()
    return failure.sample_seconds if has_failed else 0.0


def trace_back(failure: Failure, counts: Sequence[Tally]) -> None:
    """Set ``traced_to``, ``down_by`` and ``worked_at`` from all of the subject's counts.

    This goes back from the failure's start. ``traced_to`` moves back over the rounds that look about as bad. ``better``
    sums the rounds before those, and ``worked_at`` is set once they prove that the subject did better.
    """
    counted = failure.counted
    _, began_by = counted.first_failing
    better = Tally()
    earlier = [count for count in counts if count.until < began_by]
    for count in map(total, reversed(_rounds(earlier, failure.sample_seconds))):
        better += count
        is_near = failure.traced_to - count.until <= MAX_PAUSE_SECONDS
        # Old counts are joined, so a quiet tenant's first failure may share one with its last success.
        if is_near and better.share >= DOWN_SHARE:
            failure.down_by = count.until
        if is_clearly_worse(counted.share, better.share):
            # Where every request fails, a single success shows that this was not so before.
            evidence = evidence_of_difference(counted.share, counted.requests, better.share, better.requests)
            if evidence >= WORKED_EVIDENCE or not counted.good:
                failure.worked_at = count.since
                return
        elif is_near:
            failure.traced_to = min(failure.traced_to, count.since)
            better = Tally()
