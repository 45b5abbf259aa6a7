"""Read a period's request counts, one day at a time, and compute its availability report (shell).

The counts come from the ledger, the collector's database of five-minute sums. The ledger offers three kinds of sums:
``cells`` groups requests by zone and endpoint, ``tables`` groups them by table, and ``latency`` holds histograms.
"""

import asyncio
from collections.abc import Sequence
from dataclasses import replace
from itertools import pairwise
from typing import Protocol

from cfa.config import CfaConfig
from cfa.reports.aggregate import IntervalAggregator
from cfa.reports.build import ReportTerms, assemble_report
from cfa.reports.model import Report, ReportedIncident
from cfa.reports.period import Period
from cfa.reports.summary import ReportBins
from fivenines_core.wire.codec import UnobservedRow
from fivenines_core.wire.totals import Totals, merge_totals

CHUNK_SECONDS = 86400


class ReportSource(Protocol):
    """A source of ledger counts: one collector, several collectors, or a folder of history files."""

    async def totals(self, kind: str, start: float, end: float) -> Totals:
        """Return the sums of the intervals that begin in ``[start, end)``.

        ``kind`` is one of :data:`~fivenines_core.wire.totals.KINDS`. Raises ``FeedUnavailable``.
        """
        ...

    async def unobserved(self, start: float, end: float) -> list[UnobservedRow]:
        """Return the planned probes in ``[start, end)`` that were not made. Raises ``FeedUnavailable``."""
        ...


class CombinedLedgers:
    """Several ledgers read as one, by adding their sums. If any ledger does not respond, the read fails."""

    def __init__(self, sources: Sequence[ReportSource]) -> None:
        self._sources = tuple(sources)

    async def totals(self, kind: str, start: float, end: float) -> Totals:
        """Return the sums of all ledgers, added together."""
        per_ledger = await asyncio.gather(*(source.totals(kind, start, end) for source in self._sources))
        return await asyncio.to_thread(merge_totals, per_ledger)

    async def unobserved(self, start: float, end: float) -> list[UnobservedRow]:
        """Return the unobserved probes of all ledgers."""
        per_ledger = await asyncio.gather(*(source.unobserved(start, end) for source in self._sources))
        return [row for rows in per_ledger for row in rows]


async def compute_report(
    config: CfaConfig,
    period: Period,
    ledger: ReportSource,
    incidents: Sequence[ReportedIncident] | None,
    now: float,
    *,
    counters: Totals | None = None,
) -> Report:
    """Compute the report of a period. Raise ``FeedUnavailable`` if the ledger cannot be read.

    This blocks the event loop, so never call it in the process that evaluates alarms. ``incidents`` is None if they are
    unknown. ``counters`` holds the sums of tables whose counts arrive on the separate bulk counter feed.
    """
    aggregator, objectives = IntervalAggregator(period.starts_until(now)), config.objectives
    bins = ReportBins(period, aggregator.starts.stop)
    for start, end in _split_at_midnight(period.start, aggregator.starts.stop):
        cells, tables = [await ledger.totals(kind, start, end) for kind in ("cells", "tables")]
        aggregator.add_totals(cells, tables)
        aggregator.add_unobserved(await ledger.unobserved(start, end))
        bins.add(cells, tables)
        if objectives.slow or bins.has_services:
            latency = await ledger.totals("latency", start, end)
            aggregator.add_latency(latency)
            bins.add(latency)
    for start, end in _split_at_midnight(bins.since, period.start) if aggregator.rows else ():
        for kind in ("cells", "tables") if bins.has_services else ("cells",):
            bins.add(await ledger.totals(kind, start, end))
    if counters is not None:
        bins.period_totals.add(counters)
    terms = ReportTerms(
        region=config.region,
        objective=objectives.default,
        tables=objectives.tables,
        sla=config.sla,
        slow=objectives.slow,
        services=config.report.services if config.report else (),
        inventory=config.inventory,
    )
    report = assemble_report(terms, aggregator, bins, incidents, now=now)
    return report if counters is None or counters.version.all() else replace(report, provisional=True)


def _split_at_midnight(start: int, end: int) -> list[tuple[int, int]]:
    """Split ``[start, end)`` at midnight UTC, where the history files are split too."""
    midnights = range(start - start % CHUNK_SECONDS + CHUNK_SECONDS, end, CHUNK_SECONDS)
    return list(pairwise((start, *midnights, end))) if start < end else []
