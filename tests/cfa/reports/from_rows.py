"""Build a report from a list of ledger rows, without a ledger to read them from."""

from collections.abc import Iterable, Sequence

import numpy as np

from cfa.reports.figures.aggregate import IntervalAggregator
from cfa.reports.figures.summary import ReportBins
from cfa.reports.generating.build import ReportTerms, assemble_report
from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.model.period import Period
from cfa.reports.model.report import Report
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.ledger.request_rows import Counted
from fivenines_core.wire.codec import IntervalRow, UnobservedRow
from fivenines_core.wire.totals import sum_rows


def build_report(
    terms: ReportTerms,
    week: str | Period,
    intervals: Iterable[IntervalRow],
    unobserved: Iterable[UnobservedRow] = (),
    incidents: Sequence[ReportedIncident] | None = (),
    *,
    now: float,
    record: UptimeRecord | None = None,
) -> Report:
    """Build the report of a period from ledger rows. Raise ``ValueError`` if ``week`` cannot be parsed."""
    period = week if isinstance(week, Period) else Period.parse(week)
    aggregator = IntervalAggregator(period.starts_before(now), now)
    rows = tuple(intervals)
    bins = ReportBins(period, aggregator.starts.stop)
    cells, tables, latency = (sum_rows(kind, rows) for kind in ("cells", "tables", "latency"))
    aggregator.add_totals(cells, tables)
    aggregator.add_latency(latency.take(np.isin(latency.start, aggregator.starts)))
    aggregator.add_unobserved(unobserved)
    bins.add(cells, tables, latency)
    bins.locations.add(sum_rows("locations", rows))
    calculator = UptimeCalculator(terms.inventory, record or UptimeRecord(), now)
    if len(tables.start):
        failing = calculator.shares.add_resources(
            tables, calculator.unrecorded(min(period.start, bins.trends.since), now)
        )
        calculator.shares.add_checks(
            sum_rows("checks", rows), {service for service, _ in failing}, calculator.unexplained_share
        )
        calculator.shares.add_requests(Counted.without_slots(tables))
    return assemble_report(terms, aggregator, bins, incidents, calculator)
