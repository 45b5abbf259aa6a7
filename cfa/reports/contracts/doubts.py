"""Find what could make a line's verdict or credit wrong, although its figure follows the contract (pure).

* ``gaps``: times without requests, which may have been outages.
* ``unread``: times whose requests have not been read. They are judged together with the gaps.
* ``has_open_run``: under fivenines' own rules, a run of failures is still open after the period, and may yet add
  downtime to it.
* ``uncounted_run``: a contract by intervals is not missed, although runs of failures lasted longer than it allows.
"""

from collections.abc import Sequence
from copy import replace

from cfa.contracts.combined_figure import CombinedFigure
from cfa.contracts.figure import Figure
from cfa.contracts.gap_costs import counted_as_down
from cfa.contracts.interval_figure import IntervalFigure
from cfa.contracts.own_figure import OwnFigure
from cfa.reports.contracts.lines import Lines
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.contracts.unread import unread_of_line, with_unread
from cfa.reports.figures.named_gaps import with_named_gaps
from cfa.reports.model.report import ServiceUptime
from cfa.uptime.gap_edges import Gaps, overlapping
from cfa.uptime.service_gaps import could_miss
from fivenines_core.model.spans import Span, intersect, length, subtract, union
from fivenines_core.model.unread import spans_of
from fivenines_core.wire.part import ServiceOrPart, WholeService
from fivenines_core.wire.progress import UnreadTime


def with_doubts(line: ServiceUptime, figure: Figure, contract: ContractPeriod, lines: Lines) -> ServiceUptime:
    """Return the line of one service or part with the doubts that could change its verdict or its credit."""
    gaps, unread = _unknown_times(line.about, figure, contract, lines)
    line = _with_unknown_times(line, gaps, unread, figure, contract)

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
    gaps = {}
    unread = []
    for name, own in figure.members.items():
        gaps[name], own_unread = _unknown_times(name, own, contract, lines)
        unread += own_unread
    line = _with_unknown_times(line, Gaps.united(gaps.values()), unread, figure, contract)
    members = {each.about: _with_own_gaps(each, gaps[each.about], line) for each in line.members}

    runs = {name: _doubtful_runs(own, lines.calculator.at) for name, own in figure.members.items()}
    if _could_change(line, figure.seconds_up_in(union(run for own in runs.values() for run in own)), contract):
        for name, own in figure.members.items():
            if figure.seconds_up_in(runs[name]) > 0:
                members[name] = _with_run(members[name], own)
    return replace(line, members=tuple(members.values()))


def _unknown_times(
    name: ServiceOrPart, figure: Figure, contract: ContractPeriod, lines: Lines
) -> tuple[Gaps, list[UnreadTime]]:
    """Return a line's gaps and unread times that are neither downtime nor excused. What is unread is no gap."""
    unread = unread_of_line(name, figure, contract, lines)
    gaps = lines.gaps(name, contract)
    return gaps.within(subtract(figure.unexplained(gaps.longest), spans_of(unread))), unread


def _with_unknown_times[AnyFigure: (Figure, CombinedFigure)](
    line: ServiceUptime, gaps: Gaps, unread: Sequence[UnreadTime], figure: AnyFigure, contract: ContractPeriod
) -> ServiceUptime:
    """Return a line with those of them that matter, by the most downtime that its contract could make of them."""

    def as_down(times: Sequence[Span]) -> Sequence[Span]:
        return counted_as_down(tuple(times), contract.customer.sla.counting, contract.time.start)

    def is_decisive(down: Sequence[Span]) -> bool:
        # One service's gap adds nothing where another is down already.
        more_seconds = figure.seconds_up_in(down) if isinstance(figure, CombinedFigure) else length(down)
        return _could_change(line, more_seconds, contract)

    if unread:
        all_down = as_down(union([*gaps.longest, *spans_of(unread)]))
        line = with_unread(line, unread, contract, could_change=is_decisive(all_down))
    if gaps.likely:
        down = as_down(gaps.longest)
        counted = gaps._replace(likely=overlapping(gaps.likely, down), longest=down)
        line = with_named_gaps(line, counted, figure.watched, are_decisive=is_decisive(down))
    return line


def _with_own_gaps(member: ServiceUptime, gaps: Gaps, combined: ServiceUptime) -> ServiceUptime:
    """Return a member with those of its gaps that the combined line names."""
    return replace(
        member,
        gaps=tuple(overlapping(gaps.likely, combined.gaps)),
        long_gaps=tuple(overlapping(gaps.likely, combined.long_gaps)),
        left_out_gaps=tuple(overlapping(gaps.left_out, combined.left_out_gaps)),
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
    """Return whether so much more downtime would change a line's verdict or its credit."""
    if more_seconds <= 0:
        return False
    if could_miss(line, more_seconds):
        return True
    more = (line.downtime_seconds or 0.0) + more_seconds
    return line.credit is not None and contract.customer.sla.credit(more, contract.time.seconds) != line.credit
