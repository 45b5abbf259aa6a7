"""Build the availability :class:`Report` from the request counts in the ledger, the collector's database (pure).

Availability is computed per scope (the region, a service, a table, a zone …) and per source (who counted: canaries,
customers or servers). Each is computed with several formulas, or "views"; see :data:`cfa.reports.model.report.View`.
:mod:`cfa.reports.generating.compute` reads the ledger and calls this module.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from fractions import Fraction
from itertools import compress, pairwise
from typing import Self

import numpy as np

from cfa.config import CfaConfig
from cfa.config.slow import SlowObjective
from cfa.reports.figures.accounting import accounting_notes, uptime_notes
from cfa.reports.figures.aggregate import IntervalAggregator, ScopeKey
from cfa.reports.figures.downtime import add_uptime
from cfa.reports.figures.latency import latency_lines
from cfa.reports.figures.over_time import daily_lines, interval_lines, worst_intervals
from cfa.reports.figures.retention import missing_records
from cfa.reports.figures.summary import ReportBins, build_summaries, total_lines
from cfa.reports.figures.trends import build_trends
from cfa.reports.figures.unknown_notes import vouched_notes
from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.model.report import AvailabilityFigure, CoverageLine, JobRuns, Provenance, Report, View
from cfa.reports.model.sla import (
    OBJECTIVES,
    Verdict,
    compute_uptime,
    credit_percent,
    request_availability,
    requests_needed,
    verdict,
)
from cfa.reports.rendering.layout import counts_requests
from cfa.services.budget import full_budgets
from cfa.uptime.calculator import UptimeCalculator
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.resources import owner_of
from fivenines_core.wire.interval import INTERVAL_SECONDS

CLIENTS_REASONS = frozenset({"csm_dropped", "csm_lost", "hook_overflow"})
"""Reasons why counts from customers went missing. These are not missed probes, so they add no unobserved minutes."""
MIN_OFF_SECONDS = 3_600
"""A shorter stretch without data may lie between two probes, and is not taken to mean that fivenines was off."""
MAX_DETAILED_NAMES = 200
"""The number of services, and of tables, that get per-interval statistics. Those with the most failures are chosen."""
SERVICE_KINDS = {"service": "service", "check": "endpoint", "part": "table"}
"""Internal scope kinds of services, mapped to the ``scope_kind`` that the report's JSON and tables use."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ReportTerms:
    """The objectives that the report measures against.

    ``resources`` holds the availability objectives of individual tables and services, and ``slow`` their latency
    objectives. ``sla`` names an agreement whose literal calculation is reported as well.
    """

    region: str
    objective: float
    resources: dict[str, float]
    sla: str | None = None
    slow: Mapping[str, SlowObjective] = field(default_factory=dict)
    services: tuple[str, ...] = ()
    """Services that are listed even if the ledger has no counts for them."""
    inventory: Inventory = field(default_factory=Inventory)
    only: frozenset[str] = frozenset()
    """The services and parts that the report is limited to, if any."""

    @classmethod
    def of(cls, config: CfaConfig) -> Self:
        """Return the terms that a configuration sets."""
        return cls(
            region=config.region,
            objective=config.objectives.default,
            resources=config.objectives.tables,
            sla=config.sla,
            slow=config.objectives.slow,
            services=config.report.services if config.report else (),
            inventory=config.inventory,
        )

    def limited_to(self, services: Iterable[str]) -> Self:
        """Return the terms of only these services. A part among them does not bring in its service."""
        only = frozenset(services)
        known = {name: service for name, service in self.inventory.services.items() if name in only}
        return replace(
            self,
            only=only,
            services=tuple(known),
            slow={name: limit for name, limit in self.slow.items() if owner_of(name) in only},
            inventory=replace(self.inventory, services=known),
        )

    @property
    def slow_without_account(self) -> dict[str, SlowObjective]:
        """The latency objectives of tables and parts. Those of services have accounts."""
        with_account = {name for name, service in self.inventory.services.items() if not service.has_tables}
        return {name: limit for name, limit in self.slow.items() if name not in with_account}

    def objective_of(self, kind: str, scope: str) -> float:
        """Return a scope's objective. A part of a service inherits the service's unless it has its own."""
        if kind not in ("table", "service", "part"):
            return self.objective
        return self.resources.get(scope, self.resources.get(owner_of(scope), self.objective))


def assemble_report(
    terms: ReportTerms,
    aggregator: IntervalAggregator,
    bins: ReportBins,
    incidents: Sequence[ReportedIncident] | None,
    calculator: UptimeCalculator,
) -> Report:
    """Assemble the report from aggregated counts, the incidents, and the ``calculator`` of the services' downtime.

    The incidents and the calculator must also cover the earlier weeks that the trends show.
    """
    aggregator.select_worst_names(MAX_DETAILED_NAMES)
    services = [name for name in calculator.services() if not terms.only or name in terms.only]
    report = _report_of_counts(terms, aggregator, bins, incidents, calculator.at)
    report = add_uptime(report, calculator, services, lambda name: terms.objective_of("service", name))
    report = replace(report, names_from_data=tuple(sorted(calculator.names_from_data())))
    runs = {job: calculator.record.runs_between(job, report.start, report.end) for job in report.jobs}
    notes = uptime_notes(report.uptime, terms.inventory) if report.uptime else ()
    trended = _services_of(aggregator).difference(report.names_from_data)
    return replace(
        report,
        runs=tuple(JobRuns(job, *counts) for job, counts in runs.items() if counts),
        accounting=(*notes, *report.accounting) if counts_requests(report) else notes,
        missing=(
            *missing_records(calculator, services, bins.period),
            *vouched_notes(services, calculator, bins.period),
        ),
        trends=build_trends(
            bins.trends, incidents, terms.inventory, terms.objective_of, trended, calculator=calculator
        ),
    )


def _report_of_counts(
    terms: ReportTerms,
    aggregator: IntervalAggregator,
    bins: ReportBins,
    incidents: Sequence[ReportedIncident] | None,
    now: float,
) -> Report:
    period = bins.period
    until = period.elapsed_until(now)
    lines = tuple(interval_lines(aggregator))
    services = terms.inventory.services
    # These get a total even without any counts. A service that is only a scheduled job is not measured, and gets none.
    always_listed = [name for name in terms.services if name not in services or services[name].is_measured]
    listed = [incident for incident in incidents or () if incident.overlaps(period.start, period.end)]
    budgets = full_budgets(terms.inventory, terms.objective)
    return Report(
        region=terms.region,
        period=period.name,
        start=period.start,
        end=period.end,
        until=until,
        computed_at=now,
        sample_until=terms.inventory.sample_until,
        # Rows of version 0 are not final yet.
        provisional=until < period.end or aggregator.rows_by_version[0] > 0,
        objective=terms.objective,
        intervals=len(aggregator.starts),
        excluded_intervals=int(aggregator.excluded_intervals().sum()),
        figures=tuple(_availability_figures(terms, aggregator)),
        timeline=lines,
        worst=worst_intervals(lines),
        coverage=tuple(_coverage_lines(aggregator)),
        unwatched_minutes=_count_unwatched_intervals(aggregator) * INTERVAL_SECONDS // 60,
        incidents=tuple(sorted(listed, key=lambda incident: incident.began_at)),
        incidents_known=incidents is not None,
        provenance=_build_provenance(aggregator),
        accounting=accounting_notes(terms.sla),
        sla=terms.sla,
        days=tuple(daily_lines(aggregator, period)),
        latency=tuple(latency_lines(aggregator.latency, terms.slow_without_account)),
        left_out={kind: count for kind, count in aggregator.left_out.items() if count},
        time_zone=period.zone,
        summaries=tuple(build_summaries(aggregator, bins, terms.objective_of, budgets, terms.slow)),
        totals=total_lines(bins, terms.objective_of, always_listed),
        off_spans=_find_off_spans(aggregator, terms.inventory, until),
        titles={name: service.title for name, service in services.items() if service.title},
        jobs={name: service.job.description for name, service in services.items() if service.job},
        locations=tuple(bins.locations.lines(terms.inventory, terms.slow, aggregator.due)),
    )


def _services_of(aggregator: IntervalAggregator) -> set[str | None]:
    """Return the services that have figures, and None if there are tables that belong to no service."""
    return {
        scope if kind == "service" else None for _, kind, scope, _ in aggregator.scopes if kind in ("service", "table")
    }


def _find_off_spans(aggregator: IntervalAggregator, inventory: Inventory, until: int) -> tuple[tuple[int, int], ...]:
    """Return the stretches without data from any source that are too long to lie between two probes."""
    has_data = aggregator.any_of(counts.has_data for counts in aggregator.scopes.values())
    watched = list(compress(aggregator.starts, has_data))
    intervals = [check.interval_seconds for service in inventory.services.values() for check in service.checks.values()]
    min_seconds = max(MIN_OFF_SECONDS, 3 * min(intervals, default=0.0))
    if not watched or not inventory.expects_results:  # if only jobs are monitored, no results are expected
        return ()
    # The outer edges catch gaps at the period's start and end.
    edges = (aggregator.starts.start - INTERVAL_SECONDS, *watched, until)
    gaps = ((before + INTERVAL_SECONDS, after) for before, after in pairwise(edges))
    return tuple((start, end) for start, end in gaps if end - start >= min_seconds)


def _availability_figures(terms: ReportTerms, aggregator: IntervalAggregator) -> Iterable[AvailabilityFigure]:
    """Yield each scope's availability in every view.

    The main view comes first: the SLA view if an agreement is configured, otherwise the customer view.
    """
    for key in sorted(aggregator.scopes, key=_figure_order):
        objective = terms.objective_of(key.kind, key.scope)
        figures = [
            _sla_figure(key, aggregator, objective, terms.sla),
            _count_based_figure(key, aggregator, objective, "requests"),
        ]
        # The customer view includes unanswered requests, which servers cannot count.
        if key.source != "server":
            figures.append(_count_based_figure(key, aggregator, objective, "customer"))
        is_sla_first = terms.sla and key.kind not in SERVICE_KINDS
        if not is_sla_first:
            figures.reverse()
        yield from figures


def _figure_order(key: ScopeKey) -> tuple[int, str, str, str]:
    kinds = ("service", "region", "store", "side", "part", "table", "check", "endpoint", "zone")
    return kinds.index(key.kind), key.scope, key.source, key.level


def _sla_figure(key: ScopeKey, aggregator: IntervalAggregator, objective: float, sla: str | None) -> AvailabilityFigure:
    counts = aggregator.scopes[key].by_interval()
    left_out = aggregator.excluded_intervals_of(key) | ~aggregator.due(counts.has_data)
    measured = compute_uptime(counts.processed, counts.errors, left_out)
    # By way of text, 0.9999 becomes exactly 9999/10000. Credits apply only if that is the objective of an agreement.
    target = Fraction(str(objective))
    agreement = next((name for name, bound in OBJECTIVES.items() if sla and bound == target), None)
    sla_verdict: Verdict = "unobserved"
    if measured.requests:
        sla_verdict = "ok" if measured.ratio >= target else "breach"
    return AvailabilityFigure(
        vantage=key.source,
        level=key.level,
        scope_kind=SERVICE_KINDS.get(key.kind, key.kind),
        scope=key.scope,
        view="sla",
        n=measured.requests,
        bad=measured.errors,
        excluded=0,
        ratio=float(measured.ratio),
        objective=objective,
        verdict=sla_verdict,
        intervals=measured.intervals,
        empty_intervals=measured.empty,
        failing_intervals=measured.failing,
        lost_seconds=measured.lost_seconds,
        credit_percent=credit_percent(measured.ratio, agreement) if agreement and key.kind == "region" else None,
        note=_sla_note(measured.empty, sla_requested=bool(sla) and key.kind not in SERVICE_KINDS),
        coverage=_fraction(measured.intervals - measured.empty, measured.intervals),
        of_service=key.kind in SERVICE_KINDS,
    )


def _sla_note(empty: int, *, sla_requested: bool) -> str:
    notes = [] if sla_requested else ["as DynamoDB's SLA defines it, although that SLA is not configured"]
    if empty:
        notes.append(f"{empty} intervals without requests count as 100 %")
    return "; ".join(notes)


def _count_based_figure(
    key: ScopeKey, aggregator: IntervalAggregator, objective: float, view: View
) -> AvailabilityFigure:
    counts = aggregator.scopes[key].by_interval()
    rows = np.flatnonzero(counts.has_data)
    bad = (counts.bad - counts.unanswered if view == "requests" else counts.bad)[rows]
    measured = request_availability(int(counts.good[rows].sum()), int(bad.sum()))
    scope_verdict = verdict(measured, objective)
    note = ""
    if scope_verdict == "not_enough_evidence":
        note = _insufficient_evidence_note(measured.good + measured.bad, objective)
    intervals = int((aggregator.due(counts.has_data) & ~aggregator.excluded_intervals_of(key)).sum())
    return AvailabilityFigure(
        vantage=key.source,
        level=key.level,
        scope_kind=SERVICE_KINDS.get(key.kind, key.kind),
        scope=key.scope,
        view=view,
        n=measured.good + measured.bad,
        bad=measured.bad,
        excluded=int(counts.excluded[rows].sum()),
        ratio=measured.ratio,
        low=measured.low,
        high=measured.high,
        objective=objective,
        verdict=scope_verdict,
        intervals=intervals,
        empty_intervals=intervals - len(rows),
        failing_intervals=int((bad > 0).sum()),
        note=note,
        coverage=_fraction(len(rows), intervals),
        of_service=key.kind in SERVICE_KINDS,
    )


def _insufficient_evidence_note(n: int, objective: float) -> str:
    if objective == 1:
        return "no number of requests proves 100 %"
    needed = requests_needed(objective)
    if n < needed:
        return f"not resolvable with {n:,} requests: {needed:,} without a failure would prove {objective * 100:.10g} %"
    return "the confidence interval contains the objective: it may or may not have been met"


def _fraction(count: int, total: int) -> float:
    return count / total if total else 0.0


def _coverage_lines(aggregator: IntervalAggregator) -> Iterable[CoverageLine]:
    """Yield, for each zone and check, how much of the period canaries probed it."""
    for zone_and_check in sorted(set(aggregator.cells) | set(aggregator.unobserved)):
        zone, check = zone_and_check
        probed = aggregator.cells.get(zone_and_check, {})
        # An interval counts as observed only if this zone probed every one of the check's operations in it.
        has_all_operations = bool(probed) and probed.keys() >= aggregator.operations[check]
        if has_all_operations:
            is_observed = np.logical_and.reduce(list(probed.values()))
        else:
            is_observed = np.zeros(len(aggregator.starts), dtype=np.bool_)
        observed = int(is_observed.sum())
        intervals = int(aggregator.due(is_observed).sum())
        reasons: dict[str, int] = dict(aggregator.unobserved.get(zone_and_check, {}))
        lacks_only_client_counts = not probed and bool(reasons) and reasons.keys() <= CLIENTS_REASONS
        yield CoverageLine(
            zone=zone,
            endpoint=check,
            intervals=intervals,
            observed_intervals=observed,
            unobserved_minutes=0 if lacks_only_client_counts else (intervals - observed) * INTERVAL_SECONDS // 60,
            attempts=aggregator.attempts[zone_and_check],
            unobserved=sum(reasons.values()),
            reasons=reasons,
        )


def _count_unwatched_intervals(aggregator: IntervalAggregator) -> int:
    """Count the intervals in which no canary sent any probe."""
    watched = aggregator.any_of(mask for probed in aggregator.cells.values() for mask in probed.values())
    return int((aggregator.due(watched) & ~watched).sum())


def _build_provenance(aggregator: IntervalAggregator) -> Provenance:
    return Provenance(
        rows=aggregator.rows,
        rows_by_version={str(version): count for version, count in sorted(aggregator.rows_by_version.items())},
        recused_rows=aggregator.untrusted_rows,
        excluded_attempts=dict(sorted(aggregator.excluded_attempts.items())),
        digest=aggregator.digest,
    )
