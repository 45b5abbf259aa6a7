"""Make a customer's row of the list from their report, and rank the rows (pure)."""

from math import inf

from msgspec import structs

from cfa.reports.contracts.lines import Lines
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.model.report import Report, ServiceUptime
from fivenines_core.model.gap_wording import named_gaps
from fivenines_core.wire.api_customers import CustomerLine, CustomerRow, MeasuredLine, Silence

AT_RISK = 0.75
"""The weekly report names a customer who has used this fraction of the allowed downtime."""


def customer_row(contract: ContractPeriod, report: Report, lines: Lines) -> CustomerRow:
    """Return the figures and the terms of a customer's report."""
    customer = contract.customer
    return CustomerRow(
        name=customer.name,
        title=customer.title,
        sla=customer.sla.name,
        target=customer.sla.target,
        period=contract.period.name,
        start=contract.start,
        end=contract.end,
        lines=tuple(map(_line, report.uptime)),
        to=customer.to,
        time_zone=contract.period.zone,
        longest_silence=None if any(map(named_gaps, report.uptime)) else _longest_silence(contract, lines),
    )


def _longest_silence(contract: ContractPeriod, lines: Lines) -> Silence | None:
    by_service = {line.service: lines.longest_silence(line, contract) for line in contract.customer.covered}
    silences = (Silence(service, *span) for service, span in by_service.items() if span)
    return max(silences, key=lambda silence: silence.end - silence.start, default=None)


def _line(line: ServiceUptime) -> CustomerLine:
    allowed_seconds = line.downtime_allowed_seconds or 0.0
    return CustomerLine(
        **structs.asdict(_measured(line)),
        uptime_verdict=line.uptime_verdict or "not_enough_watched",
        downtime_allowed_seconds=allowed_seconds,
        time_left_seconds=None if line.downtime_seconds is None else round(allowed_seconds - line.downtime_seconds, 3),
        credit_percent=line.credit_percent,
        credit_is_minimum=line.credit_is_minimum,
        credit_rests_on_estimate=line.credit_rests_on_estimate,
        credit_days=line.credit_days,
        members=tuple(map(_measured, line.members)),
    )


def _measured(line: ServiceUptime) -> MeasuredLine:
    return MeasuredLine(
        service=line.service,
        uptime=line.uptime,
        uptime_estimated=line.uptime_estimated,
        watched_seconds=line.watched_seconds,
        downtime_seconds=line.downtime_seconds,
        planned_downtime_seconds=line.planned_downtime_seconds,
        excluded_downtime_seconds=line.excluded_downtime_seconds,
        lacks_requests=all(each.has_requests is False for each in line.single_lines),
        estimated_downtime_seconds=line.estimated_downtime_seconds,
        failed_requests=line.failed_requests,
        has_only_failures=line.has_only_failures,
        requests=line.requests,
        gaps=line.gaps,
        long_gaps=line.long_gaps,
        left_out_gaps=line.left_out_gaps,
        refused_gaps=line.refused_gaps,
        uncounted_run=line.uncounted_run,
        has_open_run=line.has_open_run,
        most_downtime_seconds=line.most_downtime_seconds,
        unknown=line.unknown,
        is_unknown_decisive=line.is_unknown_decisive,
    )


def used_fraction(line: CustomerLine) -> float:
    """Return how much of the allowed downtime is used."""
    if any(each.has_only_failures for each in line.single_lines):
        return inf
    if not line.downtime_allowed_seconds:  # the target is 100 %
        return inf if line.downtime_seconds else 0.0
    return (line.downtime_seconds or 0.0) / line.downtime_allowed_seconds


def is_at_risk(row: CustomerRow) -> bool:
    """Return whether a line has missed its target, or is close to that."""
    return any(used_fraction(line) >= AT_RISK for line in row.lines)


def worst_first(row: CustomerRow) -> tuple[bool, float, bool, bool, float, str]:
    """Return a key that puts first: no success at all, a high credit, a missed target, no data, and much time used."""
    has_only_failures = any(line.has_only_failures for line in row.single_lines)
    credit = max(line.credit or 0.0 for line in row.lines)
    has_missed = any(line.uptime_verdict == "missed" for line in row.lines)
    has_data = all(line.uptime is not None and not line.lacks_requests for line in row.single_lines)
    return not has_only_failures, -credit, not has_missed, has_data, -max(map(used_fraction, row.lines)), row.name
