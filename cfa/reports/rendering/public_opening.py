"""Word the first sentences of a customer's report: the verdict, and what is owed (pure)."""

from collections.abc import Iterator, Sequence

from cfa.reports.model.report import Report, ServiceUptime
from cfa.reports.rendering import wording
from cfa.reports.rendering.public_blocks import is_running
from fivenines_core.model.formatting import join_names, objective_percent

MAX_NAMED = 3


def opening(report: Report) -> str:
    """Return the verdicts and the credits of a report under a contract, and a warning if they may be wrong."""
    return " ".join((*_verdicts(report), *_credits(report), *_doubts(report)))


def _verdicts(report: Report) -> Iterator[str]:
    target = f"the agreed uptime of {objective_percent(report.objective)}"
    missed = [line for line in report.uptime if line.uptime_verdict == "missed"]
    met = [line for line in report.uptime if line.uptime_verdict == "met"]
    unjudged = [line for line in report.uptime if line.uptime_verdict not in ("met", "missed")]
    if missed:
        yield f"{_names(missed, report)} missed {target}."
    if met:
        yield f"{_names(met, report)} met {'it' if missed else target}."
    if unjudged and is_running(report):
        yield f"For {_names(unjudged, report)}, it is too early to say whether {target} will be met."
    elif unjudged:
        yield f"For {_names(unjudged, report)}, we measured too little to say whether {target} was met."


def _credits(report: Report) -> Iterator[str]:
    owed = [line for line in report.uptime if line.credit]
    if len(owed) > MAX_NAMED:
        yield f"You are owed credits for {len(owed):,} services, as listed below."
    elif owed:
        yield f"You are owed a credit of {join_names([_credit(line, report) for line in owed])}."
    elif any(line.credit is not None for line in report.uptime):
        is_certain = not any(line.credit_is_minimum or line.gaps or line.is_unknown_decisive for line in report.uptime)
        yield "No credit is due." if is_certain else "By what we have measured, no credit is due."


def _credit(line: ServiceUptime, report: Report) -> str:
    unit = "of this period's fee" if line.credit_days is None else "of service"
    service = f" for {report.title_of(line.service)}" if len(report.uptime) > 1 else ""
    return f"{wording.credit(line)} {unit}{service}"


def _doubts(report: Report) -> Iterator[str]:
    if idle := [line for line in report.single_lines if line.has_requests is False]:
        yield f"We counted no requests from you to {_names(idle, report)}."
    if any(line.gaps or line.is_unknown_decisive for line in report.uptime):
        yield "For some of the time we have no record, which could change this result."


def _names(lines: Sequence[ServiceUptime], report: Report) -> str:
    if len(lines) > MAX_NAMED:
        return f"{len(lines):,} services"
    return join_names([report.title_of(line.service) for line in lines])
