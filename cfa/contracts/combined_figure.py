"""Sum and list the downtime of several services or parts that one contract covers together (pure)."""

from collections.abc import Iterator, Mapping, Sequence
from copy import replace
from functools import cached_property

from cfa.contracts.combined_costs import CombinedCosts
from cfa.contracts.counted_time import CountedTime
from cfa.contracts.failing_times import failures_in
from cfa.contracts.figure import Figure
from cfa.contracts.interval_exclusions import exclusion_rows
from cfa.contracts.interval_outages import IntervalOutages
from cfa.contracts.intervals import Grid
from cfa.contracts.most_downtime import added_by, charged_in
from cfa.contracts.own_figure import OwnFigure
from cfa.contracts.proof import Proof, column, recorded_in
from cfa.uptime.episodes import MAX_PAUSE_SECONDS
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.rows import Seconds
from cfa.uptime.stages import stages_of
from cfa.uptime.timeline import ExclusionRow, Uptime, budget_remaining, most_of, verdict_of
from cfa.uptime.whole_outages import WholeOutage
from fivenines_core.model.contracts import Counting, allowed_seconds
from fivenines_core.model.spans import Span, clip, insert, length, union
from fivenines_core.model.unknown_wording import spans_of
from fivenines_core.wire.part import ServiceOrPart, combined_name
from fivenines_core.wire.progress import UnknownTime


class CombinedFigure:
    """The figure of one period. The figures of its ``members`` must have been made with the same limits."""

    def __init__(self, members: Mapping[ServiceOrPart, Figure], counting: Counting, time: CountedTime) -> None:
        self.members = members
        self.name = combined_name(members)
        self.time = time
        self.planned = union(span for member in members.values() for span in member.planned)
        self.watched = union(span for member in members.values() for span in member.watched)
        self._counting = counting
        self._events = _events_of(self.name, [member.evidence for member in members.values()])
        self._costs = CombinedCosts(list(members.values()), counting, time)
        self._grid = self._costs.grid
        self._stages = stages_of(self._events, self._costs.with_excuses)

    def uptime(self, start: float, end: float, target: float) -> Uptime:
        """Return the figures of the period, or of some of it."""
        of_members = [member.uptime(start, end, target) for member in self.members.values()]
        return self.uptime_with(of_members, start, end, target)

    def uptime_with(self, of_members: Sequence[Uptime], start: float, end: float, target: float) -> Uptime:
        """Return the same, given the members' own figures for that time."""
        spans = clip(self.time.spans, start, end)
        counted = length(spans)
        watched = length(clip(self.watched, start, end))
        allowed = allowed_seconds(target, counted)
        unknown = tuple(dict.fromkeys(time for each in of_members for time in each.unknown))
        if not watched:
            return Uptime(uptime_verdict="not_enough_watched", downtime_allowed_seconds=allowed, unknown=unknown)
        rows = slice(*self._grid.start.searchsorted([start, end]))
        by_stage = [float(stage.seconds[rows].sum()) for stage in self._stages]
        down, planned_down, excluded_down = Seconds.of(by_stage, digits=3)
        uptime = max(0.0, 1.0 - down / (counted if self._counting.interval else watched))
        most = most_of(down, self._added_by(unknown, spans), counted)
        # A member without any figure, such as a misspelt tenant, leaves the verdict open too.
        is_over = all(each.evidence.is_over(spans) and each.watched for each in self.members.values())
        verdict = verdict_of(down, most, allowed, is_over=is_over)
        if any(each.has_only_failures for each in of_members):
            uptime = 0.0
            verdict = "missed"
        return Uptime(
            uptime=uptime,
            uptime_verdict=verdict,
            downtime_seconds=down,
            downtime_allowed_seconds=allowed,
            downtime_budget_remaining=budget_remaining(down, allowed),
            watched_seconds=watched,
            planned_seconds=length(clip(self.planned, start, end)),
            planned_downtime_seconds=planned_down,
            excluded_downtime_seconds=excluded_down,
            uptime_estimated=any(each.uptime_estimated for each in of_members),
            estimated_downtime_seconds=round(float(self._stages.unexcused.estimated[rows].sum()), 3),
            has_only_failures=all(each.has_only_failures for each in of_members),
            most_downtime_seconds=most,
            unknown=unknown,
            restart_seconds=max(each.restart_seconds for each in of_members),
        )

    def _added_by(self, unknown: Sequence[UnknownTime], spans: Sequence[Span]) -> float:
        """Return the downtime that the members' unknown times could add."""
        unread = spans_of(each for each in unknown if each.reason != "spread")
        of_spread = sum(sum(member.spread_in(spans).values()) for member in self.members.values())
        return added_by(unread, self._grid, self._stages.unexcused, self._counting, self.time) + of_spread

    def seconds_up_in(self, times: Sequence[Span]) -> float:
        """Return how much more downtime there would be if some counted times were wholly down."""
        return round(length(times) - charged_in(times, self._grid, self._stages.unexcused), 3)

    def outages(self) -> list[WholeOutage]:
        """Return the outages that count, in order. Those of different members are one if they are close together."""
        times: list[Span] = []
        for of_member in self._outage_times.values():
            for start, end in of_member:
                insert(times, start, end, max_gap=MAX_PAUSE_SECONDS)
        of_members = [_during(member.evidence, self._outage_times[name]) for name, member in self.members.items()]
        return self._outages_of(_events_of(self.name, of_members)).listed(times)

    def members_hit(self, start: float, end: float) -> list[ServiceOrPart]:
        """Return the members that have a share in the outage of this time."""
        return [name for name, times in self._outage_times.items() if clip(times, start, end)]

    @cached_property
    def _outage_times(self) -> dict[ServiceOrPart, list[Span]]:
        return {name: list(self._outage_times_of(member)) for name, member in self.members.items()}

    def _outage_times_of(self, member: Figure) -> Iterator[Span]:
        if isinstance(member, OwnFigure):
            yield from ((outage.row.began_at, outage.row.ended_at) for outage in member.outages())
        elif self._stages.unexcused.seconds.any():
            # Under ``min_outage``, failures may cost something only together with those of another member.
            failures = failures_in(member.evidence, self._counting, self.time)
            yield from self._outages_of(member.evidence).notable(failures)

    def _outages_of(self, evidence: UptimeEvidence) -> IntervalOutages:
        return IntervalOutages(evidence, self._grid, self._stages.unexcused, self._costs.is_counted)

    def exclusions(self) -> list[ExclusionRow]:
        """Return the exclusions that take downtime out of the period, each with the members that it applies to."""
        rows = []
        for excuse, row in exclusion_rows(self._events, self._grid, self._costs.with_excuses):
            names = [str(name) for name, member in self.members.items() if excuse in member.evidence.excuses]
            rows.append(replace(row, services=tuple(names)))
        return sorted(rows, key=lambda row: row.began_at)

    def proof(self) -> Proof:
        """Return the rows in which any member has failed without an excuse. The members' own proofs have the rest."""
        costs = self._stages.unexcused
        rows = (costs.failed_seconds > 0) & self._grid.may_matter(self.time, self._counting)
        grid = Grid(self._grid.start[rows], self._grid.end[rows])
        by_line = zip(self.members, self._costs.of_each_line(self._events.excuses), strict=True)
        return Proof(
            service=self.name,
            start=grid.start.astype(int).tolist(),
            seconds=grid.seconds.astype(int).tolist(),
            checks_seconds=column(costs.failed_seconds[rows]),
            excuse=[""] * len(grid.start),
            recorded=recorded_in(grid, self._events),
            is_counted=self._costs.is_counted[rows].tolist(),
            downtime_seconds=column(costs.seconds[rows]),
            seconds_by_line={str(name): column(failed.total[rows]) for name, failed in by_line},
            united_seconds=column(costs.everybody_seconds[rows]) if costs.everybody_seconds.any() else (),
        )


def _during(evidence: UptimeEvidence, times: Sequence[Span]) -> UptimeEvidence:
    """Keep the events that describe a member's own outages at these times.

    A reason that was published for one service must not appear beside an outage that the customer had only in another.
    """
    return replace(
        evidence,
        outages=[each for each in evidence.outages if clip(times, each.started_at, each.ended_at)],
        failing_times=[each for each in evidence.failing_times if clip(times, each.started_at, each.ended_at)],
        explanations=[
            replace(each, start=start, end=end)
            for each in evidence.explanations
            for start, end in clip(times, each.start, each.end)
        ],
    )


def _events_of(name: str, members: Sequence[UptimeEvidence]) -> UptimeEvidence:
    """Return the incidents, records and excuses of all members. They describe the downtime, which is not taken from them."""
    excuses: list[Excuse] = []
    for evidence in members:
        excuses += [excuse for excuse in evidence.excuses if excuse not in excuses]
    return UptimeEvidence(
        service=name,
        outages=[outage for evidence in members for outage in evidence.outages],
        failing_times=[time for evidence in members for time in evidence.failing_times],
        explanations=[explanation for evidence in members for explanation in evidence.explanations],
        excuses=excuses,
    )
