"""Sum and list fivenines' own figure within the time that a contract counts (pure)."""

from collections.abc import Sequence
from functools import cached_property, partial

from cfa.contracts.counted_time import CountedTime
from cfa.contracts.intervals import (
    FailedSeconds,
    ForEverybody,
    Grid,
    downtime_for_everybody,
    intervals_with,
    short_rows,
)
from cfa.contracts.own_proof import own_proof
from cfa.contracts.proof import Proof
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.requests.downtime import Downtime, merged
from cfa.uptime.service_gaps import unexplained_in
from cfa.uptime.stages import remembered, stages_of
from cfa.uptime.timeline import ExclusionRow, Timeline, Uptime
from cfa.uptime.whole_outages import WholeOutage, latest_outages
from fivenines_core.model.spans import Span, clip, intersect
from fivenines_core.wire.part import ServiceOrPart
from fivenines_core.wire.progress import UnknownTime
from fivenines_core.wire.slots import SLOT_SECONDS


class OwnFigure:
    """The figure of one period, for a contract without an ``interval``."""

    period_requests = None

    def __init__(self, evidence: UptimeEvidence, time: CountedTime) -> None:
        self.time = time
        self.planned = intersect(evidence.planned_time, time.spans)
        self.evidence = evidence
        self._timeline = Timeline(evidence)
        self._downtime_with = remembered(partial(_downtime, self._timeline))
        self.watched = intersect(self._timeline.watched, time.spans)

    def uptime(self, start: float, end: float, target: float) -> Uptime:
        """Return the figures of the period, or of some of it."""
        return self._timeline.uptime_in(clip(self.time.spans, start, end), target)

    def spread_in(self, spans: Sequence[Span]) -> dict[UnknownTime, float]:
        """Return the late counts whose failures could cost more in some counted times, each with those seconds."""
        return self._timeline.spread_in(spans)

    def unexplained(self, gaps: Sequence[Span]) -> list[Span]:
        """Return the pieces of some gaps that are neither downtime nor excused."""
        return unexplained_in(self._timeline, gaps)

    def open_runs(self, now: float) -> list[Span]:
        """Return the counted times of the runs that no success has ended yet."""
        return intersect(self.time.spans, self._timeline.open_runs(now))

    def open_run_seconds(self, now: float) -> float:
        """Return how much more downtime the period would have if the runs that are still open went on."""
        return self._timeline.open_run_seconds(self.time.spans, now)

    @cached_property
    def grid(self) -> Grid:
        """A row for each five minutes with downtime, excused or not, or for each slot if that is not spread evenly."""
        stages = stages_of(self.evidence, self._downtime_with)
        # Stages without further excuses are the same object, and are taken once.
        downtimes = {each for everybody, of_requests in stages for each in (everybody.of_checks, of_requests)}
        uneven = merged(*(downtime.uneven_intervals() for downtime in downtimes))
        return short_rows(intervals_with(downtimes), uneven, SLOT_SECONDS)

    def failed_in(self, grid: Grid, excuses: Sequence[Excuse]) -> FailedSeconds:
        """Return the downtime in the rows of any grid, if only these excuses apply."""
        everybody, of_requests = self._downtime_with(excuses)
        total, measured = FailedSeconds.of(of_requests, grid)
        return FailedSeconds(
            total + everybody.of_checks.seconds_in(*grid), measured + everybody.recorded.seconds_in(*grid)
        )

    def outages(self) -> list[WholeOutage]:
        """Return the outages that count, in order."""
        newest_first = list(latest_outages(self._timeline, (self.time.start, self.time.end), self.time.spans))
        return newest_first[::-1]

    def exclusions(self) -> list[ExclusionRow]:
        """Return the exclusions that take downtime out of the period."""
        return [row for span in self.time.spans for row in self._timeline.exclusions(*span)]

    def proof(self, about: ServiceOrPart) -> Proof:
        """Return the sections of time with a failure, for the service or part of this name."""
        return own_proof(about, self.evidence, self._timeline.stages, self.time)


def _downtime(timeline: Timeline, excuses: Sequence[Excuse]) -> tuple[ForEverybody, Downtime]:
    """Return the downtime of the checks, and what the worst source of requests adds to it."""
    return downtime_for_everybody(timeline.evidence, timeline.pieces, excuses), timeline.charges(excuses).of_requests
