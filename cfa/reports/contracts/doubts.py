"""Find what could make a line's verdict or credit wrong, although its figure follows the contract (pure).

* ``gaps``: times without requests, which may have been outages. They come on top of any unknown time.
* ``has_open_run``: under fivenines' own rules, a run of failures is still open after the period, and may yet add
  downtime to it.
* ``uncounted_run``: a contract by intervals is not missed, although runs of failures lasted longer than it allows.
"""

from copy import replace

from cfa.contracts.combined_figure import CombinedFigure
from cfa.contracts.figure import Figure
from cfa.contracts.gap_costs import counted_as_down
from cfa.contracts.interval_figure import IntervalFigure
from cfa.contracts.own_figure import OwnFigure
from cfa.reports.contracts.lines import Lines
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.figures.named_gaps import with_named_gaps
from cfa.reports.model.report import ServiceUptime
from cfa.uptime.gap_edges import Gaps, overlapping
from cfa.uptime.service_gaps import could_miss
from fivenines_core.model.spans import Span, intersect, length, subtract, union
from fivenines_core.model.unknown_wording import spans_of
from fivenines_core.wire.part import WholeService


def with_doubts(line: ServiceUptime, figure: Figure, contract: ContractPeriod, lines: Lines) -> ServiceUptime:
    """Return the line of one service or part with the doubts that could change its verdict or its credit."""
    line = _with_gaps(line, _gaps_of(line, figure, contract, lines), figure, contract)

    if isinstance(figure, OwnFigure):
        now = lines.calculator.at
        has_ended = contract.period.end < now
        return replace(line, has_open_run=has_ended and _could_change(line, figure.open_run_seconds(now), contract))

    if line.uptime_verdict == "missed":
        return line
    return _with_uncounted_run(line, figure, line.downtime_allowed_seconds or 0.0)


def with_combined_doubts(
    line: ServiceUptime, figure: CombinedFigure, contract: ContractPeriod, lines: Lines
) -> ServiceUptime:
    """Return a combined line whose members have their doubts, if those of one kind together could change its result."""
    gaps = {each.about: _gaps_of(each, figure.members[each.about], contract, lines) for each in line.members}
    line = _with_gaps(line, Gaps.united(gaps.values()), figure, contract)
    members = {each.about: _with_own_gaps(each, gaps[each.about], line) for each in line.members}

    runs = {name: _doubtful_runs(own, lines.calculator.at) for name, own in figure.members.items()}
    if _could_change(line, figure.seconds_up_in(union(run for own in runs.values() for run in own)), contract):
        for name, own in figure.members.items():
            if figure.seconds_up_in(runs[name]) > 0:
                members[name] = _with_run(members[name], own)
    return replace(line, members=tuple(members.values()))


def _gaps_of(line: ServiceUptime, figure: Figure, contract: ContractPeriod, lines: Lines) -> Gaps:
    """Return a line's gaps that are neither downtime nor excused. What is unknown is no gap."""
    gaps = lines.gaps(line.about, contract)
    return gaps.within(subtract(figure.unexplained(gaps.longest), spans_of(line.unknown)))


def _with_gaps(
    line: ServiceUptime, gaps: Gaps, figure: Figure | CombinedFigure, contract: ContractPeriod
) -> ServiceUptime:
    """Return a line with the gaps that matter, by the most downtime that its contract could make of them."""
    if not gaps.likely:
        return line
    down = counted_as_down(tuple(gaps.longest), contract.customer.sla.counting, contract.time.start)
    # One service's gap adds nothing where another is down already.
    more_seconds = figure.seconds_up_in(down) if isinstance(figure, CombinedFigure) else length(down)
    counted = gaps._replace(likely=overlapping(gaps.likely, down), longest=down)
    return with_named_gaps(line, counted, figure.watched, are_decisive=_could_change(line, more_seconds, contract))


def _with_own_gaps(member: ServiceUptime, gaps: Gaps, combined: ServiceUptime) -> ServiceUptime:
    """Return a member with those of its gaps that the combined line names."""
    return replace(
        member,
        gaps=tuple(overlapping(gaps.likely, combined.gaps)),
        long_gaps=tuple(overlapping(gaps.likely, combined.long_gaps)),
        left_out_gaps=tuple(overlapping(gaps.left_out, combined.left_out_gaps)),
        refused_gaps=tuple(overlapping(gaps.refused, combined.refused_gaps)),
    )


def _doubtful_runs(figure: Figure, now: float) -> list[Span]:
    """Return the counted times of the runs of failures that are open after the period, or that intervals leave out."""
    if isinstance(figure, OwnFigure):
        return figure.open_runs(now) if figure.time.end < now else []
    return intersect(union(run for _, runs in figure.lasting_runs() for run in runs), figure.time.spans)


def _with_run(member: ServiceUptime, figure: Figure) -> ServiceUptime:
    if isinstance(figure, OwnFigure):
        return replace(member, has_open_run=True)
    return _with_uncounted_run(member, figure, allowed_seconds=0.0)


def _with_uncounted_run(line: ServiceUptime, figure: IntervalFigure, allowed_seconds: float) -> ServiceUptime:
    run = figure.longest_run(allowed_seconds)
    if run and isinstance(line.about, WholeService):  # the number would tell a customer how busy the others are
        run = replace(run, failed_requests=None)
    return replace(line, uncounted_run=run)


def _could_change(line: ServiceUptime, more_seconds: float, contract: ContractPeriod) -> bool:
    """Return whether so much more downtime would change a line's verdict or its credit, with the unknown time."""
    if more_seconds <= 0:
        return False
    if could_miss(line, more_seconds):
        return True
    more = (line.most_downtime_seconds or 0.0) + more_seconds
    return line.credit is not None and contract.customer.sla.credit(more, contract.time.seconds) != line.credit
