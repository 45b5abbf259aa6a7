"""Sum and list the downtime of a service or part under a contract that counts by intervals (pure).

The intervals near a failure are the *rows* of a grid, and every array here has an entry for each row. Their costs are
worked out in three *stages*: ``everything`` applies no excuse, ``unplanned`` takes off planned work, and ``unexcused``
takes off the exclusions too. The last is the downtime that counts.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

import numpy as np

from cfa.contracts.counted_time import CountedTime
from cfa.contracts.failing_times import failures_in
from cfa.contracts.interval_costs import IntervalCosts
from cfa.contracts.interval_outages import IntervalOutages
from cfa.contracts.intervals import Grid
from cfa.contracts.proof import Proof, column, excuses_in, recorded_in, requests_column
from cfa.contracts.volumes import IntervalVolume
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.masks import masks_of
from cfa.uptime.requests.downtime import Array, overlap_seconds
from cfa.uptime.rows import Seconds
from cfa.uptime.service_gaps import unexplained
from cfa.uptime.stages import stages_of
from cfa.uptime.timeline import ExclusionRow, Uptime, budget_remaining, verdict_of
from cfa.uptime.whole_outages import WholeOutage
from fivenines_core.model.contracts import Counting, allowed_seconds
from fivenines_core.model.spans import Span, clip, intersect, length, union
from fivenines_core.wire.api_customers import LongRun
from fivenines_core.wire.part import Part, ServiceOrPart


class IntervalFigure:
    """The figure of one period. An interval belongs to the time in which it begins."""

    def __init__(
        self,
        evidence: UptimeEvidence,
        counting: Counting,
        time: CountedTime,
        volumes: Mapping[int, IntervalVolume],
        now: float,
    ) -> None:
        self.time = time
        self.planned = intersect(evidence.planned_time, time.spans)
        self._evidence = evidence
        self._counting = counting
        # Idle time is up, so it is enough that a source could be read.
        self.watched = intersect(union([*evidence.watched_time, *evidence.read_time]), time.spans)
        self._costs = IntervalCosts(evidence, counting, time, volumes, now)
        self._grid = self._costs.grid
        self._stages = stages_of(evidence, self._costs.with_excuses)

    def uptime(self, start: float, end: float, target: float) -> Uptime:
        """Return the figures of the period, or of some of it."""
        counted = length(clip(self.time.spans, start, end))
        watched = length(clip(self.watched, start, end))
        allowed = allowed_seconds(target, counted)
        if not watched:
            return Uptime(uptime_verdict="not_enough_watched", downtime_allowed_seconds=allowed)
        rows = slice(*self._grid.start.searchsorted([start, end]))
        by_stage = [float(stage.seconds[rows].sum()) for stage in self._stages]
        down, planned_down, excluded_down = Seconds.of(by_stage, digits=3)
        estimated = round(float(self._stages.unexcused.estimated[rows].sum()), 3)
        return Uptime(
            uptime=max(0.0, 1.0 - down / counted),
            uptime_verdict=verdict_of(down, allowed, watched / counted),
            downtime_seconds=down,
            downtime_allowed_seconds=allowed,
            downtime_budget_remaining=budget_remaining(down, allowed),
            watched_seconds=watched,
            planned_seconds=length(clip(self.planned, start, end)),
            planned_downtime_seconds=planned_down,
            excluded_downtime_seconds=excluded_down,
            uptime_estimated=bool(estimated or clip(self._evidence.estimated.watched, start, end)),
            estimated_downtime_seconds=estimated,
            failed_requests=self._failed_in(rows),
        )

    @property
    def period_requests(self) -> int | None:
        """The requests by which the failed ones are divided, if the period is one interval."""
        return self._stages.unexcused.period_requests if self._counting.interval == "period" else None

    def _failed_in(self, rows: slice) -> int:
        """Return the failed requests of some rows that have no excuse, and lie in the counted time."""
        costs = self._stages.unexcused
        return round(float((costs.unexcused[rows] * self._costs.is_counted[rows]).sum()))

    def unexplained(self, gaps: Sequence[Span]) -> list[Span]:
        """Return the pieces of some gaps that are neither downtime nor excused, and are long enough to count."""
        if not gaps:
            return []
        is_down = self._stages.everything.seconds >= self._grid.seconds
        down = zip(self._grid.start[is_down].tolist(), self._grid.end[is_down].tolist(), strict=True)
        pieces = unexplained(gaps, self._evidence, down)
        return [piece for piece in pieces if length([piece]) >= self._counting.min_outage_seconds]

    def longest_run(self, allowed_seconds: float) -> LongRun | None:
        """Return the longest lasting run of failures in the period, if all of them together exceed the allowance."""
        masks = self._evidence.masks_of(self._evidence.excuses)
        for source in self._evidence.requests:
            runs = clip(source.lasting_runs(masks), self.time.start, self.time.end)
            if length(intersect(runs, self.time.spans)) > allowed_seconds:
                start, end = max(runs, key=lambda run: length(clip(self.time.spans, *run)))
                _, failed = source.requests.counted_in(start, end)
                return LongRun(start, end, round(failed))
        return None

    def outages(self) -> list[WholeOutage]:
        """Return the outages that count, in order."""
        if not self._stages.unexcused.seconds.any():
            return []
        outages = IntervalOutages(self._evidence, self._grid, self._stages.unexcused, self._costs.is_counted)
        return outages.among(failures_in(self._evidence, self._counting, self.time))

    def exclusions(self) -> list[ExclusionRow]:
        """Return the exclusions that take downtime out of the period. One for a part is listed only for that part."""
        return sorted(self._exclusions(), key=lambda row: row.began_at)

    def _exclusions(self) -> Iterator[ExclusionRow]:
        evidence = self._evidence
        applied = evidence.planned_work  # a new list, to which each exclusion is added in turn
        after = self._stages.unplanned
        for excuse in evidence.excuses:
            masked = union(
                (mask.start, mask.end) for mask in masks_of(excuse, evidence.outages, evidence.failing_times)
            )
            if excuse.is_planned_work or excuse.names_parts or not overlap_seconds(masked, *self._grid).any():
                continue
            # The exclusions are applied one after another, and each is worth the difference that it makes.
            applied.append(excuse)
            before = after
            after = self._costs.with_excuses(applied)
            saved = before.seconds - after.seconds
            if (seconds := round(float(saved.sum()), 3)) > 0:
                # The rest of an outage may now be shorter than ``min_outage``, and cost nothing either. Those seconds
                # are credited to the exclusion, but its listed times stay within those that it covers.
                changed = (float(self._grid.start[saved > 0][0]), float(self._grid.end[saved > 0][-1]))
                yield ExclusionRow.of(evidence.service, excuse, clip(masked, *changed) or masked, seconds)

    def proof(self, about: ServiceOrPart) -> Proof:
        """Return the intervals with a failure, for the service or part that the figure is about."""
        costs = self._stages.unexcused
        excuses = excuses_in(self._grid, self._evidence)
        # The counts of a whole service would tell one customer how busy the others are.
        has_counts = isinstance(about, Part) and bool(self._evidence.requests)
        has_excused_failure = (self._stages.everything.failed_seconds > 0) & (excuses != "")
        has_failure = (costs.failed_seconds > 0) | has_excused_failure
        if has_counts:
            has_failure |= (costs.failed > 0) | (costs.everybody_seconds > 0)
        rows = has_failure & self._may_matter()
        # A proof without counts shows all failures as seconds, in the column of the checks.
        checks_seconds = costs.everybody_seconds if has_counts else costs.failed_seconds
        proof = Proof(
            service=str(about),
            start=self._grid.start[rows].astype(int).tolist(),
            seconds=self._grid.seconds[rows].astype(int).tolist(),
            checks_seconds=column(checks_seconds[rows]),
            excuse=excuses[rows].tolist(),
            recorded=recorded_in(Grid(self._grid.start[rows], self._grid.end[rows]), self._evidence),
            is_counted=self._costs.is_counted[rows].tolist(),
            downtime_seconds=column(costs.seconds[rows]),
        )
        if not has_counts:
            return proof
        return replace(
            proof,
            requests=requests_column(costs.requests[rows]),
            failed_requests=column(costs.failed[rows]),
            excused_requests=column((costs.failed - costs.unexcused)[rows]),
            period_requests=self.period_requests,
            elapsed_seconds=None if self.period_requests is None else self._costs.elapsed_seconds,
        )

    def _may_matter(self) -> Array:
        """Mark the rows of the period, and those around it that may make an outage long enough."""
        margin = self._counting.min_outage_seconds if self._counting.down_at else 0
        return np.asarray((self.time.start - margin < self._grid.end) & (self._grid.start < self.time.end + margin))
