"""Judge a customer's lines by their contract, and put the result into a report (pure)."""

from collections.abc import Mapping, Sequence
from dataclasses import asdict, replace

from cfa.contracts.figure import Figure
from cfa.reports.contracts.doubts import with_doubts
from cfa.reports.contracts.lines import Lines
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.figures.named_parts import line_title, own_row
from cfa.reports.figures.retention import late_parts, missing_records
from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.model.period import SEALED_SECONDS
from cfa.reports.model.public_fields import PLACEHOLDERS
from cfa.reports.model.report import ContractTerms, Report, ReportedDowntime, ServiceUptime, TotalLine
from cfa.reports.model.sla import verdict_from_counts
from cfa.uptime.rows import DowntimeRow
from cfa.uptime.timeline import MIN_WATCHED, ExclusionRow
from fivenines_core.model.contracts import are_in_days
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.spans import subtract
from fivenines_core.wire.part import Part, ServiceOrPart, parts_among

ROUNDING_SECONDS = 0.001
"""A downtime is rounded to this, so rows can miss their total by as much each."""


def empty_report(contract: ContractPeriod, now: float) -> Report:
    """Return a customer's report without any figures."""
    period = contract.period
    return Report(
        public=True,
        services=contract.customer.services,
        objective=contract.customer.sla.target,
        period=period.name,
        start=period.start,
        end=period.end,
        until=period.elapsed_until(now),
        time_zone=period.zone,
        intervals=len(period.starts_before(now)),
        computed_at=now,
        provisional=True,
        accounting=(),
        **PLACEHOLDERS,
    )


def judged_by_contract(
    report: Report,
    names: Sequence[ServiceOrPart],
    contract: ContractPeriod,
    lines: Lines,
    incidents: Mapping[str, ReportedIncident],
) -> Report:
    """Return the report with a line for each of ``names``, and with the contract's target in place of every objective."""
    customer = contract.customer
    inventory = lines.book.inventory
    counted_period = replace(contract.period, start=contract.start)
    uptime = []
    downtime = []
    proof = []
    exclusions: list[ExclusionRow] = []
    titles = dict(report.titles)
    for name in names:
        figure = lines.figure(name, contract)
        line = with_doubts(judge_line(name, figure, contract, lines), figure, contract, lines)
        uptime.append(line)
        downtime += _downtime_rows(line, figure, contract, incidents, lines.book.at)
        exclusions += [replace(row, service=str(name)) for row in figure.exclusions()]
        proof.append(figure.proof(name))
        titles[str(name)] = line_title(name, report, inventory)

    missing = (
        *missing_records(lines.book, {name.service for name in names}, counted_period),
        *late_parts(lines.counts, parts_among(names), counted_period),
    )
    terms = ContractTerms(
        customer=customer.title,
        target=customer.sla.target,
        credits=customer.sla.credits,
        counted_from=contract.start,
        counted_seconds=contract.time.seconds,
        counting=customer.sla.counting,
        max_credit=customer.sla.max_credit,
        failure_rules=_failure_rules(uptime, inventory),
    )
    return replace(
        report,
        title=report.title or customer.title,
        contract=terms,
        objective=terms.target,
        titles=titles,
        uptime=tuple(uptime),
        downtime=tuple(downtime),
        exclusions=tuple(exclusions),
        proof=tuple(proof),
        totals=tuple(_against(terms.target, total) for total in report.totals),
        missing=missing,
        sample_until=inventory.sample_until,
        provisional=lines.book.at < report.end + SEALED_SECONDS,
    )


def _failure_rules(lines: Sequence[ServiceUptime], inventory: Inventory) -> tuple[str, ...]:
    """Return the sentences that say which requests count as failed, for the sources that the lines use.

    If all sources have the same rule, it is stated once. Otherwise each is labelled, such as ``API, as counted by the
    servers: …``. The keys of a service's ``part_labels`` are its sources of requests.
    """
    rules = {}
    for line in lines:
        if service := inventory.services.get(line.about.service):
            for source in service.part_labels:
                if source in line.uptime_from:
                    where = inventory.title_of(service.name)
                    if len(service.part_labels) > 1:
                        where += f", as counted by the {source}"
                    rules[where] = service.failure_rules.get(source)
    if len(set(rules.values())) == 1:
        return tuple(rule for rule in set(rules.values()) if rule)
    return tuple(f"{where}: {rule}" for where, rule in rules.items() if rule)


def judge_line(name: ServiceOrPart, figure: Figure, contract: ContractPeriod, lines: Lines) -> ServiceUptime:
    """Return the verdict and the credit of one service or part."""
    sla = contract.customer.sla
    start = contract.start
    end = contract.period.end
    figures = figure.uptime(start, end, sla.target)
    # A customer must not learn of the planned work or the exclusions of another tenant.
    if common := lines.common_figure(name, contract):
        of_everybody = common.uptime(start, end, sla.target)
        figures = replace(
            figures,
            planned_downtime_seconds=of_everybody.planned_downtime_seconds,
            excluded_downtime_seconds=of_everybody.excluded_downtime_seconds,
        )
    requests = None
    if isinstance(name, Part):
        requests = figure.period_requests or lines.requests(name, sla.counting)
    line = ServiceUptime(
        **asdict(figures),
        service=str(name),
        objective=sla.target,
        planned=tuple(figure.planned),
        has_requests=None if sla.counting.uptime_from == ("checks",) else lines.has_requests(name),
        requests=requests,
        uptime_from=tuple(lines.sources(name, sla.counting)),
        unwatched=tuple(subtract(contract.time.spans, figure.watched)),
    )
    # Later successes lower the failed share of a whole period, so no credit is certain before its end.
    may_improve = sla.counting.interval == "period" and line.uptime_from != ("checks",) and lines.book.at < end
    # A report may also name services that the contract does not cover. They get a verdict, but no credit.
    if may_improve or not sla.credits or name not in contract.customer.covered:
        return line

    downtime_seconds = figures.downtime_seconds or 0.0
    counted_seconds = contract.time.seconds
    credit = sla.credit(downtime_seconds, counted_seconds)
    measured_credit = sla.credit(downtime_seconds - figures.estimated_downtime_seconds, counted_seconds)
    is_incomplete = lines.book.at < end or figures.watched_seconds < MIN_WATCHED * counted_seconds
    return replace(
        line,
        credit_percent=None if are_in_days(sla.credits) else credit,
        credit_days=credit if are_in_days(sla.credits) else None,
        # Without any success, nothing shows that the service worked between the failures.
        credit_is_minimum=is_incomplete or figures.has_only_failures,
        credit_rests_on_estimate=measured_credit < credit,
    )


def _downtime_rows(
    line: ServiceUptime,
    figure: Figure,
    contract: ContractPeriod,
    incidents: Mapping[str, ReportedIncident],
    now: float,
) -> list[ReportedDowntime]:
    """Return the outages that count, and then one row for all scattered failures. They add up to the line's downtime."""
    outages = figure.outages()
    with_updates = [incident for incident in incidents.values() if incident.updates_for(line.about)]
    rows = []
    for row, own_incidents, _records in outages:
        # An incident may not list a quiet tenant, although the operator has addressed its updates to them too.
        at_that_time = [each.id for each in with_updates if _is_during(each, row, line.about.service)]
        rows.append(own_row(line.about, row, [*own_incidents, *at_that_time], incidents))
    scattered_seconds = (line.downtime_seconds or 0.0) - sum(row.downtime_seconds for row in rows)
    if scattered_seconds >= ROUNDING_SECONDS * max(1, len(rows)):
        estimated_seconds = line.estimated_downtime_seconds - sum(row.estimated_downtime_seconds for row in rows)
        failed_requests = (line.failed_requests or 0) - sum(outage.row.failed_requests for outage in outages)
        rows.append(
            ReportedDowntime(
                service=line.service,
                kind="counted",
                began_at=contract.start,
                ended_at=min(contract.period.end, now),
                downtime_seconds=round(scattered_seconds, 3),
                planned_downtime_seconds=0.0,
                estimated_downtime_seconds=max(0.0, round(estimated_seconds, 3)),
                failed_requests=max(0, failed_requests),  # an outage may have its count from another source
            )
        )
    return rows


def _is_during(incident: ReportedIncident, row: DowntimeRow, service: str) -> bool:
    return any(outage.overlaps(row.began_at, row.ended_at) for outage in incident.outages_of(service))


def _against(target: float, total: TotalLine) -> TotalLine:
    return replace(total, objective=target, verdict=verdict_from_counts(total.n - total.bad, total.bad, target))
