"""Sum the recorded counts for trends, with a second process if there are months of them in local files (shell).

Decompressing the five-minute counts is most of the work, in steps too short for threads to share.

The *calculator* computes each service's uptime from the record of outages and from its ``shares``, which hold the
five-minute counts that have been read from the ledger.

``records`` is where the installation keeps its data, and opens the ledger. ``sums`` is what the trends are made of.
"""

import asyncio
import os
from collections.abc import Callable

from msgspec import structs

from cfa.reports.figures.trend_counts import TrendCounts
from cfa.reports.generating.compute import read_days
from cfa.reports.generating.job_process import run_in_child
from cfa.services.reading import add_totals, read_intervals, read_surroundings
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.ledger.estimate import LedgerShares
from collector.config import CollectorConfig
from fivenines.clients.records import Records
from fivenines_core.io.tasks import cancel_and_wait
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of

Progress = Callable[[float], None]
"""A callback that gets the fraction of the work that is done."""

MIN_SHARED_SECONDS = 120 * DAY_SECONDS
"""A shorter period is read by one process, which finishes in the time that a second one would need to start."""
SLICE_SECONDS = 50 * DAY_SECONDS
"""The ledger is opened for this much at a time, because a year's manifests would take 140 MB."""
CHILD_SHARE = 0.55
"""The second process takes the larger part, because the first also reads the incidents."""


async def fill_counts(
    records: Records, sums: TrendCounts, outage_record: UptimeRecord, now: float, progress: Progress
) -> UptimeCalculator:
    """Add everything that the empty ``sums`` needs, and return the calculator of the same time. Raises ``OSError``."""
    calculator = await _begin_calculator(records, outage_record, sums.since, sums.until, now)
    seconds = sums.until - sums.since
    is_ledger_local = isinstance(records.counts, CollectorConfig)
    if not is_ledger_local or seconds < MIN_SHARED_SECONDS or (os.cpu_count() or 1) < 2:
        await _add_span(records, sums, calculator, (sums.since, sums.until), progress)
        return calculator
    middle = sums.since + round(CHILD_SHARE * seconds / DAY_SECONDS) * DAY_SECONDS
    # The child runs ``sum_span`` for the time before ``middle``, while this process sums the rest.
    child_sums = TrendCounts(sums.until, len(sums.weeks), sums.weeks[0].zone)
    child_calculator = _calculator_for_child(calculator, sums.since, middle)
    child = asyncio.create_task(
        run_in_child(
            "sum_span", records, child_sums, child_calculator, (sums.since, middle), program=__name__, niceness=0
        )
    )
    try:
        await _add_span(records, sums, calculator, (middle, sums.until), progress)
        earlier_sums, earlier_shares = await child
    finally:
        await cancel_and_wait(child)
    sums.merge(earlier_sums)
    calculator.shares.merge(earlier_shares)
    return calculator


async def _begin_calculator(
    records: Records, outage_record: UptimeRecord, since: int, until: int, now: float
) -> UptimeCalculator:
    """Return a calculator with the exclusions, and with the counts that uptime needs from outside the period."""
    # The exclusions are complete whichever span is opened, so open little: the period's last second, and the interval
    # that follows it.
    last_second = until - 1
    async with records.open_ledger((last_second, until + INTERVAL_SECONDS)) as ledger:
        calculator = UptimeCalculator(records.config.inventory, outage_record, now, await ledger.excluded_times())
        if until == interval_of(now):  # uptime is counted up to now, and so includes the running interval
            await read_intervals(calculator, ledger, until, until + INTERVAL_SECONDS)
    # What a run of failures at an edge of the period costs depends on the counts beyond that edge. Both calls add a
    # margin on each side of their span, so an empty span reads around the edge without opening the months between.
    for edge in (since, until):
        async with records.open_ledger((edge, edge)) as ledger:
            await read_surroundings(calculator, ledger, edge, edge)
    return calculator


def _calculator_for_child(calculator: UptimeCalculator, start: int, end: int) -> UptimeCalculator:
    """Return a calculator with shares of its own, and without the outages if it can, because they are slow to copy."""
    # For times that the engine did not record, downtime is estimated from the counts, less the known outages.
    has_unrecorded_time = bool(calculator.unrecorded(start, end))
    # Maintenance and exclusions (the excuses) may cover a service for as long as one that it needs has an outage.
    has_excuses = bool(calculator.excuses)
    outage_record = calculator.record
    if not has_unrecorded_time and not has_excuses:
        outage_record = structs.replace(outage_record, outages={})
    return UptimeCalculator(calculator.inventory, outage_record, calculator.at, calculator.exclusions)


async def _add_span(
    records: Records,
    sums: TrendCounts,
    calculator: UptimeCalculator,
    span: tuple[int, int],
    progress: Progress | None = None,
) -> None:
    start, end = span
    for first in range(start, end, SLICE_SECONDS):
        last = min(end, first + SLICE_SECONDS)
        async with records.open_ledger((first, last)) as ledger:
            async for resources in read_days(ledger, "tables", first, last):
                sums.add(resources)
                await add_totals(calculator, ledger, resources)
                if progress is not None and len(resources.start):
                    progress((int(resources.start.max()) - start) / (end - start))


def sum_span(
    records: Records, sums: TrendCounts, calculator: UptimeCalculator, span: tuple[int, int]
) -> tuple[TrendCounts, LedgerShares]:
    """In the child, add a span, and return the sums and the calculator's shares."""
    asyncio.run(_add_span(records, sums, calculator, span))
    return sums, calculator.shares
