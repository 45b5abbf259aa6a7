"""Sum and list the downtime of a service or part under a contract that counts by intervals (pure).

The intervals near a failure are the *rows* of a grid, and every array here has an entry for each row. Their costs are
worked out in three *stages*: ``everything`` applies no excuse, ``unplanned`` takes off planned work, and ``unexcused``
takes off the exclusions too. The last is the downtime that counts.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial

from cfa.contracts.counted_time import CountedTime
from cfa.contracts.failing_times import failures_in
from cfa.contracts.interval_costs import IntervalCosts
from cfa.contracts.interval_exclusions import exclusion_rows
from cfa.contracts.interval_outages import IntervalOutages
from cfa.contracts.intervals import FailedSeconds, Grid
from cfa.contracts.most_downtime import added_by, charged_in, worst_arrangement
from cfa.contracts.proof import Proof, column, excuses_in, recorded_in, requests_column
from cfa.contracts.volumes import IntervalVolume
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.requests.downtime import Downtime
from cfa.uptime.rows import Seconds
from cfa.uptime.service_gaps import unexplained
from cfa.uptime.source_requests import SourceRequests
from cfa.uptime.spread import spread_times
from cfa.uptime.stages import remembered, stages_of
from cfa.uptime.timeline import ExclusionRow, Uptime, budget_remaining, most_of, verdict_of
from cfa.uptime.whole_outages import WholeOutage
from fivenines_core.model.contracts import Counting, allowed_seconds
from fivenines_core.model.spans import Span, clip, intersect, length, union
from fivenines_core.wire.api_customers import LongRun
from fivenines_core.wire.part import Part, ServiceOrPart
from fivenines_core.wire.progress import UnknownTime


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
        self.evidence = evidence
        self._counting = counting
        # Idle time is up, so it is enough that a source could be read.
        self.watched = intersect(union([*evidence.watched_time, *evidence.read_time]), time.spans)
        self._costs = IntervalCosts(evidence, counting, time, volumes, now)
        self.grid = self._costs.grid
        self._costs_with = remembered(self._costs.with_excuses)
        self._stages = stages_of(evidence, self._costs_with)

    def uptime(self, start: float, end: float, target: float) -> Uptime:
        """Return the figures of the period, or of some of it."""
        spans = clip(self.time.spans, start, end)
        counted = length(spans)
        watched = length(clip(self.watched, start, end))
        allowed = allowed_seconds(target, counted)
        unknown = self.evidence.unknown_in(spans)
        if not watched:
            return Uptime(uptime_verdict="not_enough_watched", downtime_allowed_seconds=allowed, unknown=unknown.times)
        rows = slice(*self.grid.start.searchsorted([start, end]))
        by_stage = [float(stage.seconds[rows].sum()) for stage in self._stages]
        down, planned_down, excluded_down = Seconds.of(by_stage, digits=3)
        estimated = round(float(self._stages.unexcused.estimated[rows].sum()), 3)
        spread = self.spread_in(spans)
        of_unknown = added_by(unknown.spans, self.grid, self._stages.unexcused, self._counting, self.time)
        most = most_of(down, of_unknown + sum(spread.values()), counted)
        return Uptime(
            uptime=max(0.0, 1.0 - down / counted),
            uptime_verdict=verdict_of(down, most, allowed, is_over=self.evidence.is_over(spans)),
            downtime_seconds=down,
            downtime_allowed_seconds=allowed,
            downtime_budget_remaining=budget_remaining(down, allowed),
            watched_seconds=watched,
            planned_seconds=length(clip(self.planned, start, end)),
            planned_downtime_seconds=planned_down,
            excluded_downtime_seconds=excluded_down,
            uptime_estimated=bool(estimated or clip(self.evidence.estimated.watched, start, end)),
            estimated_downtime_seconds=estimated,
            failed_requests=self._failed_in(rows),
            most_downtime_seconds=most,
            unknown=(*unknown.times, *spread),
            restart_seconds=unknown.restart_seconds,
        )

    def spread_in(self, spans: Sequence[Span]) -> dict[UnknownTime, float]:
        """Return the late counts whose failures could cost more in some counted times, each with those seconds."""

        def charged(span: Span) -> float:
            return charged_in([span], self.grid, self._stages.unexcused)

        return dict(spread_times(self.evidence, spans, partial(worst_arrangement, self._counting), charged))

    @property
    def period_requests(self) -> int | None:
        """The requests by which the failed ones are divided, if the period is one interval."""
        return self._stages.unexcused.period_requests if self._counting.interval == "period" else None

    def _failed_in(self, rows: slice) -> int:
        """Return the failed requests of some rows that have no excuse, and lie in the counted time."""
        costs = self._stages.unexcused
        return round(float((costs.unexcused[rows] * self._costs.is_counted[rows]).sum()))

    def unexplained(self, gaps: Sequence[Span]) -> list[Span]:
        """Return the pieces of some gaps that are neither downtime nor excused."""
        if not gaps:
            return []
        is_down = self._stages.everything.seconds >= self.grid.seconds
        down = zip(self.grid.start[is_down].tolist(), self.grid.end[is_down].tolist(), strict=True)
        return unexplained(gaps, self.evidence, down)

    def lasting_runs(self) -> Iterator[tuple[SourceRequests, list[Span]]]:
        """Yield each source with its lasting runs of failures in the period."""
        masks = self.evidence.masks_of(self.evidence.excuses)
        for source in self.evidence.requests:
            yield source, clip(source.lasting_runs(masks), self.time.start, self.time.end)

    def longest_run(self, allowed_seconds: float) -> LongRun | None:
        """Return the longest lasting run of failures in the period, if all of them together exceed the allowance."""
        for source, runs in self.lasting_runs():
            if length(intersect(runs, self.time.spans)) > allowed_seconds:
                start, end = max(runs, key=lambda run: length(clip(self.time.spans, *run)))
                _, failed = source.requests.counted_in(start, end)
                return LongRun(start, end, round(failed))
        return None

    def failed_in(self, grid: Grid, excuses: Sequence[Excuse]) -> FailedSeconds:
        """Return the failed time in the rows of another grid, if only these excuses apply."""
        costs = self._costs_with(excuses)
        failed = Downtime(*self.grid, costs.failed_seconds, costs.failed_seconds - costs.measured_seconds)
        return FailedSeconds.of(failed.take(failed.seconds > 0), grid)

    def outages(self) -> list[WholeOutage]:
        """Return the outages that count, in order."""
        if not self._stages.unexcused.seconds.any():
            return []
        outages = IntervalOutages(self.evidence, self.grid, self._stages.unexcused, self._costs.is_counted)
        return outages.listed(outages.notable(failures_in(self.evidence, self._counting, self.time)))

    def exclusions(self) -> list[ExclusionRow]:
        """Return the exclusions that take downtime out of the period."""
        rows = (row for _, row in exclusion_rows(self.evidence, self.grid, self._costs_with))
        return sorted(rows, key=lambda row: row.began_at)

    def proof(self, about: ServiceOrPart) -> Proof:
        """Return the intervals with a failure, for the service or part that the figure is about."""
        costs = self._stages.unexcused
        excuses = excuses_in(self.grid, self.evidence)
        # The counts of a whole service would tell one customer how busy the others are.
        has_counts = isinstance(about, Part) and bool(self.evidence.requests)
        has_excused_failure = (self._stages.everything.failed_seconds > 0) & (excuses != "")
        has_failure = (costs.failed_seconds > 0) | has_excused_failure
        if has_counts:
            has_failure |= (costs.failed > 0) | (costs.everybody_seconds > 0)
        rows = has_failure & self.grid.may_matter(self.time, self._counting)
        # A proof without counts shows all failures as seconds, in the column of the checks.
        checks_seconds = costs.everybody_seconds if has_counts else costs.failed_seconds
        proof = Proof(
            service=str(about),
            start=self.grid.start[rows].astype(int).tolist(),
            seconds=self.grid.seconds[rows].astype(int).tolist(),
            checks_seconds=column(checks_seconds[rows]),
            excuse=excuses[rows].tolist(),
            recorded=recorded_in(Grid(self.grid.start[rows], self.grid.end[rows]), self.evidence),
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
