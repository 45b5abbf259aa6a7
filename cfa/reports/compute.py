"""Reads a period out of the collector's ledger piece by piece and has its report computed (shell)."""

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
    """One collector's ledger, or several, or a history."""

    async def totals(self, kind: str, start: float, end: float) -> Totals:
        """Sums of the intervals that begin in ``[start, end)``, of a kind that :data:`~fivenines_core.wire.totals.KINDS` has; raises ``FeedUnavailable``."""
        ...

    async def unobserved(self, start: float, end: float) -> list[UnobservedRow]:
        """What was not asked in ``[start, end)``; raises ``FeedUnavailable``."""
        ...


class Several:
    """Several ledgers as one: sums are added up, and any order gives the same. One that does not answer leaves no report."""

    def __init__(self, sources: Sequence[ReportSource]) -> None:
        self._sources = tuple(sources)

    async def totals(self, kind: str, start: float, end: float) -> Totals:
        """The sum of all."""
        found = await asyncio.gather(*(one.totals(kind, start, end) for one in self._sources))
        return await asyncio.to_thread(merged, found)

    async def unobserved(self, start: float, end: float) -> list[UnobservedRow]:
        """What was not asked, from all."""
        found = await asyncio.gather(*(one.unobserved(start, end) for one in self._sources))
        return [row for rows in found for row in rows]


async def week_report(
    config: CfaConfig,
    period: Period,
    ledger: ReportSource,
    incidents: Sequence[Interruption] | None,
    now: float,
    *,
    counters: Totals | None = None,
) -> Report:
    """The report of a period; raises ``FeedUnavailable`` when the ledger cannot be read. It blocks: never call it beside the judging.

    ``incidents``: None when they are not known. ``counters``: the sums of tables that are counted in columns.
    """
    fold, its = Fold(period.starts_until(now)), config.objectives
    sums = Sums(period, fold.starts.stop)
    for start, end in _pieces(period.start, fold.starts.stop):
        cells, tables = [await ledger.totals(kind, start, end) for kind in ("cells", "tables")]
        fold.add_totals(cells, tables)
        fold.add_unobserved(await ledger.unobserved(start, end))
        sums.add(cells, tables)
        if its.slow or sums.has_services:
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
        objective=its.default,
        tables=its.tables,
        sla=config.sla,
        slow=its.slow,
        services=config.report.services if config.report else (),
    )
    report = report_of(terms, fold, sums, incidents, now=now)
    return report if counters is None or counters.version.all() else replace(report, provisional=True)


def _pieces(start: int, end: int) -> list[tuple[int, int]]:
    """Cut at midnight UTC, as the history's files are."""
    midnights = range(start - start % PIECE_SECONDS + PIECE_SECONDS, end, PIECE_SECONDS)
    return list(pairwise((start, *midnights, end))) if start < end else []
