"""Judge a customer's lines by their contract, and put the result into a report (pure)."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from cfa.contracts.combined_figure import CombinedFigure
from cfa.contracts.figure import Figure
from cfa.contracts.proof import Proof
from cfa.reports.contracts.doubts import with_combined_doubts, with_doubts
from cfa.reports.contracts.lines import Lines
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.contracts.verdicts import judge_line, judge_together
from cfa.reports.figures.named_parts import line_title, own_row
from cfa.reports.figures.retention import late_parts, missing_records
from cfa.reports.figures.unknown_notes import unknown_notes
from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.model.period import SEALED_SECONDS
from cfa.reports.model.public_fields import PLACEHOLDERS
from cfa.reports.model.report import ContractTerms, Report, ReportedDowntime, ServiceUptime, TotalLine
from cfa.reports.model.sla import verdict_from_counts
from cfa.uptime.rows import DowntimeRow
from cfa.uptime.whole_outages import WholeOutage
from fivenines_core.model.formatting import join_names
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.part import ServiceOrPart, parts_among

ROUNDING_SECONDS = 0.001
"""A downtime is rounded to this, so rows can miss their total by as much each."""
MAX_NAMED_MEMBERS = 4


class _Judged(NamedTuple):
    line: ServiceUptime
    figure: Figure | CombinedFigure
    proofs: Sequence[Proof]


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
    inventory = lines.calculator.inventory
    counted_period = replace(contract.period, start=contract.start, end=contract.end)
    judged = _judged_lines(names, contract, lines)
    uptime = [each.line for each in judged]
    titles = report.titles | {str(name): line_title(name, report, inventory) for name in names}
    titles |= {line.service: _title_of_members(line, titles) for line in uptime if line.members}
    downtime = [row for each in judged for row in _downtime_rows(each, contract, incidents, lines.calculator.at)]
    exclusions = [replace(row, service=each.line.service) for each in judged for row in each.figure.exclusions()]

    missing = (
        *missing_records(lines.calculator, {name.service for name in names}, counted_period),
        *late_parts(lines.counts, parts_among(names), counted_period),
        *dict.fromkeys(unknown_notes(uptime, lines.calculator, counted_period)),
    )
    terms = ContractTerms(
        customer=customer.title,
        target=customer.sla.target,
        credits=customer.sla.credits,
        counted_from=contract.start,
        counted_until=contract.end if customer.until else None,
        counted_seconds=contract.time.seconds,
        counting=customer.sla.counting,
        max_credit=customer.sla.max_credit,
        failure_rules=_failure_rules([each for line in uptime for each in line.single_lines], inventory),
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
        proof=tuple(proof for each in judged for proof in each.proofs),
        totals=tuple(_against(terms.target, total) for total in report.totals),
        missing=missing,
        sample_until=inventory.sample_until,
        provisional=lines.calculator.at < report.end + SEALED_SECONDS,
    )


def _judged_lines(names: Sequence[ServiceOrPart], contract: ContractPeriod, lines: Lines) -> list[_Judged]:
    """Return a line for each name. Under a combined contract, the customer's lines are one if all of them are named."""
    customer = contract.customer
    judged = []
    if customer.is_combined and set(customer.covered) <= set(names):
        combined = lines.combined_figures(contract)
        figure = combined.figure
        line = with_combined_doubts(judge_together(combined, contract, lines), figure, contract, lines)
        proofs = [figure.proof(), *(member.proof(name) for name, member in figure.members.items())]
        judged.append(_Judged(line, figure, proofs))
        names = [name for name in names if name not in figure.members]
    for name in names:
        single = lines.figures(name, contract)
        line = with_doubts(judge_line(name, single, contract, lines), single.figure, contract, lines)
        judged.append(_Judged(line, single.figure, [single.figure.proof(name)]))
    return judged


def _title_of_members(line: ServiceUptime, titles: Mapping[str, str]) -> str:
    if len(line.members) > MAX_NAMED_MEMBERS:
        return f"{len(line.members):,} services together"
    return f"{join_names([titles[member.service] for member in line.members])} together"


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


def _downtime_rows(
    judged: _Judged, contract: ContractPeriod, incidents: Mapping[str, ReportedIncident], now: float
) -> list[ReportedDowntime]:
    """Return the outages that count, and then one row for all scattered failures. They add up to the line's downtime."""
    line, figure, _ = judged
    outages = figure.outages()
    if isinstance(figure, CombinedFigure):
        rows = [_row_of_members(figure, outage, incidents) for outage in outages]
    else:
        with_updates = _with_updates(line.about, incidents)
        rows = [_row_of(line.about, outage, with_updates, incidents) for outage in outages]
    scattered_seconds = (line.downtime_seconds or 0.0) - sum(row.downtime_seconds for row in rows)
    if scattered_seconds >= ROUNDING_SECONDS * max(1, len(rows)):
        estimated_seconds = line.estimated_downtime_seconds - sum(row.estimated_downtime_seconds for row in rows)
        failed_requests = (line.failed_requests or 0) - sum(outage.row.failed_requests for outage in outages)
        rows.append(
            ReportedDowntime(
                service=line.service,
                kind="counted",
                began_at=contract.start,
                ended_at=min(contract.end, now),
                downtime_seconds=round(scattered_seconds, 3),
                planned_downtime_seconds=0.0,
                estimated_downtime_seconds=max(0.0, round(estimated_seconds, 3)),
                failed_requests=max(0, failed_requests),  # an outage may have its count from another source
            )
        )
    return rows


def _row_of(
    name: ServiceOrPart,
    outage: WholeOutage,
    candidates: Iterable[ReportedIncident],
    incidents: Mapping[str, ReportedIncident],
) -> ReportedDowntime:
    # An incident may not list a quiet tenant, although the operator has addressed its updates to them too.
    at_that_time = [each.id for each in candidates if _is_during(each, outage.row, name.service)]
    return own_row(name, outage.row, [*outage.incidents, *at_that_time], incidents)


def _row_of_members(
    figure: CombinedFigure, outage: WholeOutage, incidents: Mapping[str, ReportedIncident]
) -> ReportedDowntime:
    """Return the row of an outage, with the members that it hit, and the updates that were addressed to any of those."""
    names = figure.members_hit(outage.row.began_at, outage.row.ended_at)
    rows = [_row_of(name, outage, _with_updates(name, incidents), incidents) for name in names]
    updates = dict.fromkeys(update for row in rows for update in row.updates)
    return replace(rows[0], service=figure.name, services=tuple(map(str, names)), updates=tuple(updates))


def _with_updates(name: ServiceOrPart, incidents: Mapping[str, ReportedIncident]) -> list[ReportedIncident]:
    return [incident for incident in incidents.values() if incident.updates_for(name)]


def _is_during(incident: ReportedIncident, row: DowntimeRow, service: str) -> bool:
    return any(outage.overlaps(row.began_at, row.ended_at) for outage in incident.outages_of(service))


def _against(target: float, total: TotalLine) -> TotalLine:
    return replace(total, objective=target, verdict=verdict_from_counts(total.n - total.bad, total.bad, target))
