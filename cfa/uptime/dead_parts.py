"""Estimate the outages of a quiet part that is dead, from the ledger's counts alone (pure).

A tenant that tries once in ten minutes, and fails for two hours, was down for two hours. As scattered failures, its
twelve requests would cost two minutes.

A *part* is a tenant or a route, and it is *dead* while all its requests fail. ``own`` has arrays with an entry for each
five-minute interval in which the part had failures. A *run* is the range of those entries that makes one outage.
"""

from collections.abc import Iterator, Mapping, Sequence

from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.ledger.dead_runs import dead_runs
from cfa.uptime.ledger.estimate import CLIENTS, TRAFFIC_SOURCES
from cfa.uptime.ledger.part_counts import PartRequests
from cfa.uptime.record import FailedRequests, RecordedOutage
from fivenines_core.model.spans import Span, Stretch, clip, subtract, union
from fivenines_core.wire.interval import INTERVAL_SECONDS


def dead_outages(
    requests: Mapping[int, PartRequests], measured: Sequence[RecordedOutage], evidence: UptimeEvidence
) -> Iterator[RecordedOutage]:
    """Yield the times in which a part was dead, as far as its ``measured`` outages do not have them."""
    for source, own in requests.items():
        for run in dead_runs(own, evidence.revised_at):
            intervals = (float(own.starts[run[0]]), float(own.starts[run[-1]] + INTERVAL_SECONDS))
            is_lone_client = source in CLIENTS and clip(evidence.lone_client_time, *intervals)
            # History files have the flags, but not the times of the exclusions.
            is_excluded = own.flagged[run].any() and not evidence.excluded_time
            if is_lone_client or is_excluded:
                continue
            recorded = union((outage.started_at, outage.ended_at) for outage in measured)
            timed = union([*recorded, *((each.started_at, each.ended_at) for each in evidence.outages)])
            if unrecorded := subtract([_first_to_last_failure(own, run, timed)], recorded):
                yield RecordedOutage(
                    id=f"dead {source} {intervals[0]}",
                    service=evidence.service,
                    source=TRAFFIC_SOURCES[source],
                    started_at=unrecorded[0][0],
                    stretches=tuple(Stretch(start, end) for start, end in unrecorded),
                    failed=(FailedRequests(*intervals, float(own.failed[run].sum())),),
                    estimate="dead",
                    summary=f"estimated from {own.failed[run].sum():,} failed requests in a row",
                )


def _first_to_last_failure(own: PartRequests, run: range, timed: Sequence[Span]) -> Span:
    """Return the best guess for a run's time. An outage that is ``timed`` at one of its ends knows better."""
    first = float(own.starts[run[0]])
    end = float(own.starts[run[-1]] + INTERVAL_SECONDS)
    at_start = clip(timed, first, first + INTERVAL_SECONDS)
    at_end = clip(timed, end - INTERVAL_SECONDS, end)
    since = at_start[0][0] if at_start else first - _overhang_seconds(own, run[0], neighbour=run[0] - 1)
    until = at_end[-1][1] if at_end else end + _overhang_seconds(own, run[-1], neighbour=run[-1] + 1)
    return since, until


def _overhang_seconds(own: PartRequests, outermost: int, neighbour: int) -> int:
    """Return how far a run reaches beyond its outermost interval, if requests are evenly spaced. It may be negative.

    Two requests in an interval are taken to be at 75 s and 225 s.
    """
    if 0 <= neighbour < len(own.starts) and abs(own.starts[neighbour] - own.starts[outermost]) == INTERVAL_SECONDS:
        has_changed_within = own.failed[neighbour] < own.requests[neighbour]
        if has_changed_within:
            return int(INTERVAL_SECONDS * (own.failed[neighbour] - 0.5) / own.requests[neighbour])
    return -int(INTERVAL_SECONDS * 0.5 / own.requests[outermost])
