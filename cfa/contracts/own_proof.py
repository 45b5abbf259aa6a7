"""List what fivenines' own figure is made of: each source's seconds in five minutes, and the slots behind them (pure)."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from cfa.contracts.counted_time import CountedTime
from cfa.contracts.intervals import Grid, counts_in, downtime_for_everybody, grid_of
from cfa.contracts.proof import Proof, ProofSlots, column, excuses_in, recorded_in, requests_column
from cfa.uptime.charges import Charges
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.ledger.interval_shares import are_inside
from cfa.uptime.pieces import pieces_of
from cfa.uptime.requests.counts import are_among
from cfa.uptime.requests.downtime import Array, slot_times
from cfa.uptime.stages import Stages
from fivenines_core.model.spans import union
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.part import Part, ServiceOrPart
from fivenines_core.wire.slots import SLOT_SECONDS
from fivenines_core.wire.traffic import TrafficSource


def own_proof(about: ServiceOrPart, evidence: UptimeEvidence, stages: Stages[Charges], time: CountedTime) -> Proof:
    """Return a row for each five minutes with downtime, excused or not. It costs the seconds of its worst source.

    ``stages.everything`` has the downtime of requests before any excuse, and ``stages.unexcused`` what is left of it.
    """
    pieces = pieces_of(evidence)
    of_checks = downtime_for_everybody(evidence, pieces, evidence.excuses).of_checks
    unexcused = [of_checks, *(each.downtime for each in stages.unexcused.by_source)]
    before_excuses = [downtime_for_everybody(evidence, pieces, []).of_checks, stages.everything.of_requests]
    grid = grid_of([], [*unexcused, *before_excuses], INTERVAL_SECONDS, time.start)

    excuses = excuses_in(grid, evidence)
    has_failure = np.any([each.seconds_in(*grid) for each in unexcused], axis=0) | (excuses != "")
    rows = has_failure & are_inside(grid.start, [(time.start, time.end)])
    grid = Grid(grid.start[rows], grid.end[rows])
    checks_seconds = of_checks.seconds_in(*grid)
    # ``of_requests`` is only what the worst source of requests has beyond the checks, so the sum is the worst of all.
    seconds = checks_seconds + stages.unexcused.of_requests.seconds_in(*grid)
    by_source = _seconds_by_source(grid, evidence, stages, seconds)
    is_counted = are_inside(grid.start, time.spans)
    proof = Proof(
        service=str(about),
        start=grid.start.astype(int).tolist(),
        seconds=grid.seconds.astype(int).tolist(),
        checks_seconds=column(checks_seconds),
        servers_seconds=_seconds_of("servers", evidence, by_source),
        clients_seconds=_seconds_of("clients", evidence, by_source),
        excuse=excuses[rows].tolist(),
        recorded=recorded_in(grid, evidence),
        is_counted=is_counted.tolist(),
        downtime_seconds=column(seconds * is_counted),
    )
    if isinstance(about, Part) and by_source:
        return _with_counts(proof, grid, evidence, stages, by_source)
    return proof


def _seconds_by_source(grid: Grid, evidence: UptimeEvidence, stages: Stages[Charges], worst: Array) -> list[Array]:
    """Return each row's seconds by each source of requests. ``worst`` has the seconds that each row costs."""
    # Where a late count was spread over several rows, the figure compares the sources over all that time, and not row
    # by row. A source that failed in such a row shows the row's cost, so that no column is higher than that cost.
    is_late = are_inside(grid.start, union(span for each in evidence.requests for span in each.requests.late_time))
    by_source = [each.downtime.seconds_in(*grid) for each in stages.unexcused.by_source]
    return [np.where(is_late & (seconds > 0), worst, seconds) for seconds in by_source]


def _seconds_of(source: TrafficSource, evidence: UptimeEvidence, by_source: Sequence[Array]) -> list[float]:
    """Return the column of the servers or the clients. If clients count both attempts and calls, it has the worse."""
    own = [seconds for each, seconds in zip(evidence.requests, by_source, strict=True) if each.source == source]
    return column(np.max(own, axis=0)) if own else []


def _with_counts(
    proof: Proof, grid: Grid, evidence: UptimeEvidence, stages: Stages[Charges], seconds: Sequence[Array]
) -> Proof:
    """Add a part's counts of requests to its proof. ``seconds`` has each source's seconds in each row."""
    readable = evidence.requests[0].readable  # any source's will do, as it only matters to rows under five minutes
    counts = [counts_in(grid, each.requests, readable) for each in stages.everything.by_source]
    unexcused = [counts_in(grid, each.requests, readable).failed for each in stages.unexcused.by_source]
    # Each row shows the source with the most seconds. Among equals, it is the one with the most failed requests.
    has_most_seconds = seconds == np.max(seconds, axis=0)
    worst = np.where(has_most_seconds, [each.failed for each in counts], -1).argmax(axis=0)
    failed = np.choose(worst, [each.failed for each in counts])
    return replace(
        proof,
        requests=requests_column(np.choose(worst, [each.requests for each in counts])),
        failed_requests=column(failed),
        excused_requests=column(failed - np.choose(worst, unexcused)),
        slots=tuple(_slots(grid, evidence, stages)),
    )


def _slots(grid: Grid, evidence: UptimeEvidence, stages: Stages[Charges]) -> Iterator[ProofSlots]:
    for source, charged in zip(evidence.requests, stages.unexcused.by_source, strict=True):
        intervals = grid.start[are_among(grid.start, charged.requests.slots.starts)]
        slots = charged.requests.by_slot(intervals, source.readable)
        starts = slot_times(intervals)
        requests = slots.good + slots.failed
        seconds = charged.downtime.seconds_in(starts, starts + SLOT_SECONDS)
        is_listed = (requests > 0) | (seconds > 0)
        yield ProofSlots(
            source=source.source,
            start=starts[is_listed].astype(int).tolist(),
            requests=column(requests[is_listed].round(3)),
            failed_requests=column(slots.failed[is_listed].round(3)),
            downtime_seconds=column(seconds[is_listed]),
        )
