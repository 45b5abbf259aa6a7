"""Find what could make a line's verdict or credit wrong, although its figure follows the contract (pure)."""

from dataclasses import replace

from msgspec import structs

from cfa.contracts.figure import Figure
from cfa.contracts.own_figure import OwnFigure
from cfa.reports.contracts.lines import Lines
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.model.report import ServiceUptime
from cfa.uptime.service_gaps import could_miss
from fivenines_core.model.spans import length
from fivenines_core.wire.part import WholeService


def with_doubts(line: ServiceUptime, figure: Figure, contract: ContractPeriod, lines: Lines) -> ServiceUptime:
    """Return a line with the doubts that could change its verdict or its credit. There are three kinds.

    * ``gaps``: times without requests, which may have been outages.
    * ``has_open_run``: under fivenines' own rules, a run of failures is still open after the period, and may yet add
      downtime to it.
    * ``uncounted_run``: a contract by intervals is not missed, although runs of failures lasted longer than it allows.
    """
    gaps = figure.unexplained(lines.gaps(line.about, contract))
    if _could_change(line, length(gaps), contract):
        watched_seconds = sum(figure.uptime(*gap, line.objective).watched_seconds for gap in gaps)
        line = replace(line, gaps=tuple(gaps), unwatched_gap_seconds=length(gaps) - watched_seconds)

    if isinstance(figure, OwnFigure):
        now = lines.book.at
        has_ended = contract.period.end < now
        return replace(line, has_open_run=has_ended and _could_change(line, figure.open_run_seconds(now), contract))

    if line.uptime_verdict == "missed":
        return line
    run = figure.longest_run(line.downtime_allowed_seconds or 0.0)
    if run and isinstance(line.about, WholeService):  # the number would tell a customer how busy the others are
        run = structs.replace(run, failed_requests=None)
    return replace(line, uncounted_run=run)


def _could_change(line: ServiceUptime, more_seconds: float, contract: ContractPeriod) -> bool:
    """Return whether so much more downtime would change a line's verdict or its credit."""
    if more_seconds <= 0:
        return False
    if could_miss(line, more_seconds):
        return True
    more = (line.downtime_seconds or 0.0) + more_seconds
    return line.credit is not None and contract.customer.sla.credit(more, contract.time.seconds) != line.credit
