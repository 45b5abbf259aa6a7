"""Say how a public report's figures were counted: in a few sentences for its reader, and exactly for its workbook (pure)."""

from collections.abc import Iterator

from cfa.contracts import method
from cfa.reports.figures.accounting import DOWNTIME_NOTES, ONLY_FAILURES_NOTE
from cfa.reports.model.report import Report
from fivenines_core.model.contracts import Counting
from fivenines_core.model.formatting import join_names

_OWN_RULE_IN_BRIEF = (
    "Downtime is the time in which the service failed. If only some requests failed, only that share of the time counts. "
    "Time without requests counts too, as an estimate, if it lies within an outage in which everything failed."
)
_OF_WATCHED_TIME = "Uptime is the share of the monitored time that was not downtime."


def brief_rule(report: Report) -> Iterator[str]:
    """Yield the sentences with which a reader who is no engineer can follow the figures."""
    assert report.contract is not None
    counting = report.contract.counting
    if counting.uptime_from != ("checks",):
        yield "A request is one use of the service, by a person or by a program."
    if counting.interval:
        yield from _interval_rule(report, counting)
    else:
        yield method.BY_CHECKS if counting.uptime_from == ("checks",) else _OWN_RULE_IN_BRIEF
        yield _OF_WATCHED_TIME
    # The rule for requests in intervals has said how recorded downtime counts.
    if _has_recorded_downtime(report) and (not counting.interval or counting.uptime_from == ("checks",)):
        yield method.RECORDED
    if _is_combined(report):
        yield method.COMBINED
    yield from _limits(report, counting)


def exact_rule(report: Report) -> Iterator[str]:
    """Yield all the sentences that a customer needs to recompute the figures."""
    counting = report.contract.counting if report.contract else Counting()
    if report.contract:
        yield from report.contract.failure_rules
    if _has_recorded_downtime(report):
        yield method.RECORDED
    if counting.interval:
        yield from _interval_rule(report, counting)
        yield method.NOT_COUNTED
    else:
        yield from _own_rule(counting)
    if _is_combined(report):
        yield from method.combined_rule(counting)
    yield from _limits(report, counting)
    goal = "target" if report.contract else "objective"
    yield (
        f"The {goal} is missed if the downtime exceeds the time that it allows in the whole period, and is "
        "met if it would not even if everything had failed in the time that is unknown. Otherwise there is no verdict."
    )
    if not counting.interval and counting.uptime_from != ("checks",):
        yield ONLY_FAILURES_NOTE


def _is_combined(report: Report) -> bool:
    return any(line.members for line in report.uptime)


def _interval_rule(report: Report, counting: Counting) -> Iterator[str]:
    sources = {source for line in report.uptime for source in line.uptime_from}
    return method.interval_rule(counting, sources, has_recorded=_has_recorded_downtime(report))


def _limits(report: Report, counting: Counting) -> Iterator[str]:
    first_day = report.span.local(report.start).date()
    last_day = report.span.local(report.counted_until - 1).date()
    holidays = [day for day in counting.holidays if first_day <= day <= last_day]
    return method.limits(counting, report.counted_seconds, holidays, report.time_zone)


def _has_recorded_downtime(report: Report) -> bool:
    # A record may be a small portion of an outage's row. Then only the proof names it.
    return any(row.kind == "recorded" for row in report.downtime) or any(proof.recorded for proof in report.proof)


def _own_rule(counting: Counting) -> Iterator[str]:
    if counting.uptime_from == ("checks",):
        yield f"{method.BY_CHECKS} {method.NOT_COUNTED}"
    else:
        yield from DOWNTIME_NOTES
        if counting.uptime_from:
            yield f"Of these sources, this contract counts {join_names(counting.uptime_from)}."
    yield f"{_OF_WATCHED_TIME} Time that was not monitored is neither up nor down."
