"""Compute customers' statements from the sums of a log, as the alarm engine does from its ledger (shell)."""

import json
from collections.abc import Sequence
from dataclasses import replace

from cfa.config import CfaConfig
from cfa.reports.contracts.periods import ContractPeriod
from cfa.reports.generating.customers import CustomerFigures
from cfa.reports.model.period import Period
from cfa.reports.model.report import Report
from fivenines.config import parse
from fivenines.log_report.building import LogLedger, computed_as_of
from fivenines.log_report.counted_log import CountedLog, Statement
from fivenines.log_report.edges import missing_edges
from fivenines.log_report.record import record_of
from fivenines.log_report.terms import source_for
from fivenines.log_report.wording import ONLY_THE_LOG, origin, uncovered_time, unreadable_lines
from fivenines_core.model.kept_slots import kept_share
from fivenines_core.wire.traffic import TrafficSource

_SECTIONS: dict[TrafficSource, str] = {"clients": "clients", "servers": "counters"}
"""The section of a service's settings that configures each source."""


async def statements_of(
    log: CountedLog, contracts: Sequence[ContractPeriod], settings: CfaConfig, now: float
) -> list[Statement]:
    """Return a statement for each contract. The ``settings`` give the supplier and the title."""
    share = kept_share({contract.customer.sla for contract in contracts})
    statements = []
    for source, period in dict.fromkeys(map(_source_and_period, contracts)):
        alike = [contract for contract in contracts if _source_and_period(contract) == (source, period)]
        record = record_of(log.service, log.sums, [*log.lost, *missing_edges(log.sums, period, now)], log.given)
        figures = CustomerFigures(_config_of(log, source, settings), record, computed_as_of(period, log.sums, now))
        ledger = LogLedger(log.service, log.parts, log.sums, source, share)
        async for row, report in figures.reports(ledger, alike):
            statements.append(Statement(row, replace(_with_notes(report, log), computed_at=now)))
    return statements


def _with_notes(report: Report, log: CountedLog) -> Report:
    """Add notes on where a statement's figures come from, and on what the log does not show.

    They go only by the statement's own lines, so that no customer learns of downtime that was given for another.
    """
    span = replace(report.span, end=report.counted_until)
    has_given_downtime = bool(log.downtime_in(span, report.covered))
    uncovered = uncovered_time(log, span, report.covered)
    source = origin(has_given_downtime=has_given_downtime)
    assert report.contract is not None
    return replace(
        report,
        accounting=(source, ONLY_THE_LOG, *report.accounting),
        contract=replace(report.contract, failure_rules=(*report.contract.failure_rules, source)),
        missing=(
            *unreadable_lines(log.unreadable.count_in((report.span.start, report.span.end))),
            *uncovered,
            *report.missing,
        ),
    )


def _source_and_period(contract: ContractPeriod) -> tuple[TrafficSource, Period]:
    return source_for(contract.customer.sla), contract.period


def _config_of(log: CountedLog, source: TrafficSource, settings: CfaConfig) -> CfaConfig:
    """Return a configuration with one service, whose only source is a log that is divided into parts.

    The lines have already been counted, so the values of ``log`` and ``part`` are only placeholders. The text that says
    which requests fail is replaced with the rule by which they were counted.
    """
    service = log.service
    written = {"title": settings.inventory.title_of(service), _SECTIONS[source]: {"log": "pushed", "part": "tenant"}}
    config = parse(json.dumps({"services": {service: written}}, ensure_ascii=False), "")
    inventory = config.cfa.inventory
    as_counted = replace(inventory.services[service], failure_rules={source: log.failure_rule})
    inventory = replace(inventory, services={service: as_counted})
    return config.cfa.model_copy(update={"supplier": settings.supplier, "inventory": inventory})
