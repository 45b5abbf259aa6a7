"""List what fivenines' own figure is made of: each source's seconds in each section, and the slots behind them (pure)."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

import numpy as np

from cfa.contracts.counted_time import CountedTime
from cfa.contracts.intervals import Grid, counts_in, downtime_for_everybody, intervals_with
from cfa.contracts.proof import Proof, ProofSlots, column, excuses_in, recorded_in, requests_column
from cfa.uptime.charges import Charges
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.ledger.interval_shares import are_inside
from cfa.uptime.pieces import pieces_of
from cfa.uptime.requests.counts import are_among
from cfa.uptime.requests.downtime import NO_DOWNTIME, Array, Downtime, merged, slot_times, steps_between
from cfa.uptime.requests.sections import Sections
from cfa.uptime.stages import Stages
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.part import Part, ServiceOrPart
from fivenines_core.wire.slots import SLOT_SECONDS
from fivenines_core.wire.traffic import TrafficSource


def own_proof(about: ServiceOrPart, evidence: UptimeEvidence, stages: Stages[Charges], time: CountedTime) -> Proof:
    """Return a row for each section with downtime, excused or not. It costs the seconds of its worst source.

    ``stages.everything`` has the downtime of requests before any excuse, and ``stages.unexcused`` what is left of it.
    """
    pieces = pieces_of(evidence)
    of_checks = downtime_for_everybody(evidence, pieces, evidence.excuses).of_checks
    unexcused = [of_checks, *(each.downtime for each in stages.unexcused.by_source)]
    before_excuses = [downtime_for_everybody(evidence, pieces, []).of_checks, stages.everything.of_requests]
    sections = stages.everything.sections
    grid = _grid_of(intervals_with([*unexcused, *before_excuses]), sections, time)

    excuses = excuses_in(grid, evidence)
    rows = _have_downtime(grid, unexcused)
    if evidence.excuses:
        rows |= (excuses != "") & _have_downtime(grid, before_excuses)
    grid = Grid(grid.start[rows], grid.end[rows])
    checks_seconds = of_checks.seconds_in(*grid)
    # ``of_requests`` is only what the worst source of requests has beyond the checks, so the sum is the worst of all.
    seconds = checks_seconds + stages.unexcused.of_requests.seconds_in(*grid)
    counting = {each.source for each in evidence.requests}
    by_source = {source: column(_seconds_of(source, grid, stages, seconds)) for source in counting}
    is_counted = are_inside(grid.start, time.spans)
    proof = Proof(
        service=str(about),
        start=grid.start.astype(int).tolist(),
        seconds=grid.seconds.astype(int).tolist(),
        checks_seconds=column(checks_seconds),
        servers_seconds=by_source.get("servers", []),
        clients_seconds=by_source.get("clients", []),
        excuse=excuses[rows].tolist(),
        recorded=recorded_in(grid, evidence),
        is_counted=is_counted.tolist(),
        downtime_seconds=column(seconds * is_counted),
    )
    if isinstance(about, Part) and by_source:
        return _with_counts(proof, grid, evidence, stages)
    return proof


def _have_downtime(grid: Grid, downtimes: Sequence[Downtime]) -> Array:
    return np.asarray(np.any([each.seconds_in(*grid) for each in downtimes], axis=0))


def _grid_of(intervals: Array, sections: Sections, time: CountedTime) -> Grid:
    """Return rows that cover those of some intervals that lie in the period. Each is a section, or a piece of one.

    An event is cut where the time that counts begins or ends, and a late count has a row for each of its intervals.
    """
    dated = Sections(sections.event_edges)
    cuts = merged(np.array([time.start, time.end]), np.ravel(time.spans))
    starts, _ = dated.around(merged(intervals, sections.event_edges))
    starts = merged(starts, cuts)
    starts = starts[(time.start <= starts) & (starts < time.end)]
    _, ends = dated.around(starts)
    next_cuts = cuts[cuts.searchsorted(starts, "right")]
    return Grid(starts, np.minimum(ends, next_cuts))


def _seconds_of(source: TrafficSource, grid: Grid, stages: Stages[Charges], worst: Array) -> Array:
    """Return each row's seconds by the servers or the clients. ``worst`` has the seconds that each row costs."""
    seconds = stages.unexcused.compared.get(source, NO_DOWNTIME).seconds_in(*grid)
    # Where a section has several rows, the figure compares the sources over all that time, and not row by row. A source
    # that failed in such a row shows the row's cost, so that no column is higher than that cost.
    since, until = stages.everything.sections.around(grid.start)
    is_piece = grid.seconds < until - since
    return np.where(is_piece & (seconds > 0), worst, seconds)


def _with_counts(proof: Proof, grid: Grid, evidence: UptimeEvidence, stages: Stages[Charges]) -> Proof:
    """Add a part's counts of requests to its proof."""
    seconds = [each.downtime.seconds_in(*grid) for each in stages.unexcused.by_source]
    readable = evidence.requests[0].readable  # any source's will do, as it only matters where rows divide an interval
    counts = [counts_in(grid, each.requests, readable) for each in stages.everything.by_source]
    unexcused = [each.failed for each in counts]
    if stages.unexcused is not stages.everything:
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
    of_rows = steps_between(*grid, INTERVAL_SECONDS)
    for source, charged in zip(evidence.requests, stages.unexcused.by_source, strict=True):
        intervals = of_rows[are_among(of_rows, charged.requests.slots.starts)]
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
