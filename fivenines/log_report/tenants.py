"""Judge every tenant of a log by one contract, and gather their statements in one report for the operator (pure)."""

from collections.abc import Iterator, Sequence
from dataclasses import fields, replace

from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.contracts.rows import worst_first
from cfa.reports.model.period import Period
from cfa.reports.model.report import Report, ReportedPart, ServiceUptime
from fivenines.log_report import wording
from fivenines.log_report.counted_log import CountedLog, Statement
from fivenines.log_report.terms import contract_for, is_as_long_as
from fivenines_core.model import customer_wording
from fivenines_core.model.contracts import Customer, Sla
from fivenines_core.model.gap_wording import named_gaps
from fivenines_core.wire.part import Part
from fivenines_core.wire.traffic import OTHER


def contracts_of_tenants(log: CountedLog, sla: Sla, period: Period) -> Iterator[ContractPeriod]:
    """Yield a contract for each part that has requests in the period, unless only a scanner has called it.

    The part ``other`` holds the requests without a tenant. It gets figures, but no credit, since nobody is owed one.
    """
    is_whole_unit = is_as_long_as(period, sla.every)
    real_parts = {log.parts[number] for number in log.real_parts}
    for part in filter(real_parts.__contains__, log.parts_in(period)):
        customer = Customer(name=part, title=part, sla=sla, services=(str(Part(log.service, part)),))
        yield contract_for(customer, period, earns_credit=is_whole_unit and part != OTHER)


def report_of_tenants(log: CountedLog, sla: Sla, label: str, statements: Sequence[Statement]) -> Report:
    """Return a report that has the lines of all statements, the worst first, and no other figure.

    The statements share their contract and period, so the first serves as a template. ``label`` is the name of the
    field by which the log is divided into parts.
    """
    ranked = sorted(statements, key=lambda each: (each.row.name == OTHER, worst_first(each.row)))
    reports = [each.report for each in ranked]
    lines = tuple(line for each in reports for line in each.uptime)
    first = reports[0]
    assert first.contract is not None
    subject = "" if log.service == wording.UNNAMED_SERVICE else f" of {log.service}"
    report = replace(
        first,
        public=False,
        from_logs=True,
        title=f"Availability{subject} under the SLA “{sla.name}”",
        contract=replace(first.contract, customer=""),
        services=tuple(line.service for line in lines),
        titles={},
        uptime=lines,
        parts=tuple(_as_part(line, label) for line in lines),
        downtime=tuple(row for each in reports for row in each.downtime),
        proof=tuple(proof for each in reports for proof in each.proof),
    )
    accounting = tuple(_method(log, sla, report, ranked[0]))
    return replace(report, accounting=accounting, missing=tuple(_notes(log, sla, report, ranked[0])))


def _method(log: CountedLog, sla: Sla, report: Report, any_statement: Statement) -> Iterator[str]:
    """Yield a statement's notes on the method, with the first one changed so that it holds for all tenants."""
    period = report.span
    has_given_downtime = bool(log.downtime_in(period, report.covered))
    # NO_SILENCE claims that every interval has requests. It is not enough that ``longest_silence`` is None, because
    # that field does not cover gaps, given times or unwatched time.
    has_given_time = has_given_downtime or any(each.kind == "idle" for each in log.given)
    has_other_silences = has_given_time or _has_gaps(report) or any(wording.long_silences(log.watched, period))
    if sla.counting.interval and not any_statement.row.longest_silence and not has_other_silences:
        yield wording.NO_SILENCE
    yield wording.origin(has_given_downtime=has_given_downtime)
    yield from any_statement.report.accounting[1:]


def _has_gaps(report: Report) -> bool:
    return any(map(named_gaps, report.uptime))


def _as_part(line: ServiceUptime, label: str) -> ReportedPart:
    """Convert a statement's line, such as that of ``api/acme``, to the part ``acme`` of the service ``api``."""
    shared = {field.name: getattr(line, field.name) for field in fields(ReportedPart) if hasattr(line, field.name)}
    part = ReportedPart(**shared, label=label, part=line.about.name)
    return replace(part, service=line.about.service)


def _notes(log: CountedLog, sla: Sla, report: Report, any_statement: Statement) -> Iterator[str]:
    if sla.credits and not is_as_long_as(report.span, sla.every):
        yield wording.no_credit(sla, report.span)
    yield from wording.uncovered_time(log, report.span)
    if sla.counting.interval is None:
        yield from wording.limits_of_figures(report)
    else:
        if any_statement.row.longest_silence and not _has_gaps(report):
            yield customer_wording.silence(any_statement.row)
        yield from wording.without_a_part(report)
