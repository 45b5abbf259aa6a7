"""Read a period from the collector's ledger, one day at a time, and compute its report (shell)."""

import asyncio
from collections.abc import Sequence
from dataclasses import replace
from itertools import pairwise
from typing import Protocol

from cfa.config import CfaConfig
from cfa.reports.build import Terms, report_of
from cfa.reports.figures import Interruption, Report
from cfa.reports.fold import Fold
from cfa.reports.period import Period
from cfa.reports.summary import Sums
from fivenines_core.wire.totals import Totals, merged
from fivenines_core.wire.codec import UnobservedRow

PIECE_SECONDS = 86400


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


class Several:
    """Several ledgers read as one. Their sums are added, in any order; if one does not respond, there is no report."""

    def __init__(self, sources: Sequence[ReportSource]) -> None:
        self._sources = tuple(sources)

    async def totals(self, kind: str, start: float, end: float) -> Totals:
        """Return the sums of all ledgers, added together."""
        per_ledger = await asyncio.gather(*(source.totals(kind, start, end) for source in self._sources))
        return await asyncio.to_thread(merged, per_ledger)

    async def unobserved(self, start: float, end: float) -> list[UnobservedRow]:
        """Return the unobserved probes of all ledgers."""
        per_ledger = await asyncio.gather(*(source.unobserved(start, end) for source in self._sources))
        return [row for rows in per_ledger for row in rows]


async def week_report(
    config: CfaConfig,
    period: Period,
    ledger: ReportSource,
    incidents: Sequence[Interruption] | None,
    now: float,
    *,
    counters: Totals | None = None,
) -> Report:
    """Compute the report of a period. Raise ``FeedUnavailable`` if the ledger cannot be read.

    This blocks the event loop, so never call it in the process that evaluates alarms. ``incidents`` is None if they are
    unknown. ``counters`` holds the sums of the tables that report columnar counters.
    """
    fold, objectives = Fold(period.starts_until(now)), config.objectives
    sums = Sums(period, fold.starts.stop)
    for start, end in _pieces(period.start, fold.starts.stop):
        cells, tables = [await ledger.totals(kind, start, end) for kind in ("cells", "tables")]
        fold.add_totals(cells, tables)
        fold.add_unobserved(await ledger.unobserved(start, end))
        sums.add(cells, tables)
        if objectives.slow or sums.has_services:
            latency = await ledger.totals("latency", start, end)
            fold.add_latency(latency)
            sums.add(latency)
    for start, end in _pieces(sums.since, period.start) if fold.rows else ():
        for kind in ("cells", "tables") if sums.has_services else ("cells",):
            sums.add(await ledger.totals(kind, start, end))
    if counters is not None:
        sums.whole.add(counters)
    terms = Terms(
        region=config.region,
        objective=objectives.default,
        tables=objectives.tables,
        sla=config.sla,
        slow=objectives.slow,
        services=config.report.services if config.report else (),
    )
    report = report_of(terms, fold, sums, incidents, now=now)
    return report if counters is None or counters.version.all() else replace(report, provisional=True)


def _pieces(start: int, end: int) -> list[tuple[int, int]]:
    """Split ``[start, end)`` at midnight UTC, where the history files are split too."""
    midnights = range(start - start % PIECE_SECONDS + PIECE_SECONDS, end, PIECE_SECONDS)
    return list(pairwise((start, *midnights, end))) if start < end else []
