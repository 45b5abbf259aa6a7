"""Judge every tenant of a log by one contract, and gather their statements in one report for the operator (pure)."""

from collections.abc import Iterator, Sequence
from dataclasses import fields, replace

from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.contracts.rows import worst_first
from cfa.reports.model.period import Period
from cfa.reports.model.report import Report, ReportedPart, ServiceUptime
from fivenines.log_report import wording
from fivenines.log_report.building import watched_time
from fivenines.log_report.counted_log import CountedLog, Statement
from fivenines.log_report.terms import contract_for, is_as_long_as
from fivenines_core.model import customer_wording
from fivenines_core.model.contracts import Customer, Sla
from fivenines_core.model.subject import owner_of, part_of
from fivenines_core.wire.traffic import OTHER


def contracts_of_tenants(log: CountedLog, sla: Sla, period: Period) -> Iterator[ContractPeriod]:
    """Yield a contract for each part with requests. Those without a tenant have figures, but nobody to get a credit."""
    is_whole_unit = is_as_long_as(period, sla.every)
    for part in log.parts_in(period):
        customer = Customer(name=part, title=part, sla=sla, services=(f"{log.service}/{part}",))
        yield contract_for(customer, period, earns_credit=is_whole_unit and part != OTHER)


def report_of_tenants(log: CountedLog, sla: Sla, label: str, statements: Sequence[Statement]) -> Report:
    """Return a report that has the lines of all statements, and no other figure."""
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
    if sla.counting.interval and not customer_wording.silence(ranked[0].row):
        report = replace(report, accounting=(wording.NO_SILENCE, *report.accounting))
    return replace(report, missing=tuple(_notes(log, sla, report, ranked[0])))


def _as_part(line: ServiceUptime, label: str) -> ReportedPart:
    shared = {field.name: getattr(line, field.name) for field in fields(ReportedPart) if hasattr(line, field.name)}
    part = ReportedPart(**shared, label=label, part=part_of(line.service))
    return replace(part, service=owner_of(line.service))


def _notes(log: CountedLog, sla: Sla, report: Report, any_statement: Statement) -> Iterator[str]:
    if sla.credits and not is_as_long_as(report.span, sla.every):
        yield wording.no_credit(sla, report.span)
    yield from wording.uncovered_time(log.sums, report.span)
    if sla.counting.interval is None:
        yield from wording.limits_of_figures(report, watched_time(log.sums))
    else:
        if silence := customer_wording.silence(any_statement.row):
            yield silence
        yield from wording.without_a_part(report)
