"""Sum and list fivenines' own figure within the time that a contract counts (pure)."""

from collections.abc import Sequence

from cfa.contracts.counted_time import CountedTime
from cfa.contracts.own_proof import own_proof
from cfa.contracts.proof import Proof
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.service_gaps import unexplained_in
from cfa.uptime.timeline import ExclusionRow, Timeline, Uptime
from cfa.uptime.whole_outages import WholeOutage, latest_outages
from fivenines_core.model.spans import Span, clip, intersect
from fivenines_core.wire.part import ServiceOrPart


class OwnFigure:
    """The figure of one period, for a contract without an ``interval``."""

    period_requests = None

    def __init__(self, evidence: UptimeEvidence, time: CountedTime) -> None:
        self.time = time
        self.planned = intersect(evidence.planned_time, time.spans)
        self._evidence = evidence
        self._timeline = Timeline(evidence)
        self.watched = intersect(self._timeline.watched, time.spans)

    def uptime(self, start: float, end: float, target: float) -> Uptime:
        """Return the figures of the period, or of some of it."""
        return self._timeline.uptime_in(clip(self.time.spans, start, end), target)

    def unexplained(self, gaps: Sequence[Span]) -> list[Span]:
        """Return the pieces of some gaps that are neither downtime nor excused."""
        return unexplained_in(self._timeline, gaps)

    def open_run_seconds(self, now: float) -> float:
        """Return how much more downtime the period would have if the runs that are still open went on."""
        return self._timeline.open_run_seconds(self.time.spans, now)

    def outages(self) -> list[WholeOutage]:
        """Return the outages that count, in order."""
        newest_first = list(latest_outages(self._timeline, (self.time.start, self.time.end), self.time.spans))
        return newest_first[::-1]

    def exclusions(self) -> list[ExclusionRow]:
        """Return the exclusions that take downtime out of the period."""
        return [row for span in self.time.spans for row in self._timeline.exclusions(*span)]

    def proof(self, about: ServiceOrPart) -> Proof:
        """Return the five minutes with a failure, for the service or part of this name."""
        return own_proof(about, self._evidence, self._timeline.stages, self.time)
