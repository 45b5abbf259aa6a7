"""Keep what a failure has cost the service, or one part, in bounded memory (pure).

Downtime is a list of *stretches*, each with a start, an end and the *share* of requests that failed. A *step* is a
newly measured stretch. Failed requests are kept by the five-minute *intervals* of the ledger, the collector's database.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import pairwise

import msgspec

from cfa.uptime.record import FailedRequests
from fivenines_core.model.spans import Span, Stretch

EXACT_INTERVALS = 3
"""So many intervals at each end of a failure may have other failed requests of its subject as well."""


class Meter(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """Downtime, the ``failed`` requests behind it, and the share of its latest step."""

    stretches: tuple[Stretch, ...] = ()
    failed: tuple[FailedRequests, ...] = ()
    latest_share: float = 0.0

    def extended(self, steps: Sequence[Stretch], failed: Iterable[FailedRequests]) -> "Meter":
        """Return it with some later steps."""
        stretches = list(self.stretches)
        for step in steps:
            if stretches and (stretches[-1].end, stretches[-1].share) == (step.start, step.share):
                stretches[-1] = Stretch(stretches[-1].start, step.end, step.share)
            elif step.share:
                stretches.append(step)
        sums: defaultdict[Span, float] = defaultdict(float)
        for start, end, requests in (*self.failed, *failed):
            sums[start, end] += requests
        all_failed = (FailedRequests(*span, round(requests, 3)) for span, requests in sorted(sums.items()) if requests)
        return Meter(tuple(stretches), tuple(all_failed), steps[-1].share)

    def condensed(self, max_stretches: int) -> "Meter":
        """Join the most similar neighbours until so many stretches are left. The downtime stays the same."""
        kept = list(self.stretches)
        while len(kept) > max_stretches:
            costs = [_moved_seconds(first, second) for first, second in pairwise(kept)]
            index = costs.index(min(costs))
            kept[index : index + 2] = [_joined(kept[index], kept[index + 1])]
        return Meter(tuple(kept), self.failed, self.latest_share)

    def with_inner_intervals_joined(self) -> "Meter":
        """Join the intervals that lie well within the failure. It must have all of the failed requests in them."""
        inner = self.failed[EXACT_INTERVALS:-EXACT_INTERVALS]
        if not inner:
            return self
        joined = FailedRequests(inner[0].start, max(each.end for each in inner), sum(each.requests for each in inner))
        failed = (*self.failed[:EXACT_INTERVALS], joined, *self.failed[-EXACT_INTERVALS:])
        return Meter(self.stretches, failed, self.latest_share)


def _joined(first: Stretch, second: Stretch) -> Stretch:
    return Stretch(first.start, second.end, (first.seconds + second.seconds) / (second.end - first.start))


def _moved_seconds(first: Stretch, second: Stretch) -> float:
    """Return the downtime that joining two stretches would date wrongly."""
    share = _joined(first, second).share
    return sum(max(0.0, each.share - share) * (each.end - each.start) for each in (first, second))
