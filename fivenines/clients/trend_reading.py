"""Sum the recorded counts for trends, with a second process if there are months of them in local files (shell).

Decompressing the five-minute counts is most of the work, in steps too short for threads to share. As a program, this
module sums the part that it gets on standard input, and prints the sums.

The *book* computes each service's uptime from the record of outages and from its ``shares``, which hold the five-minute
counts that have been read from the ledger.
"""

import asyncio
import os
import pickle
import sys
from collections.abc import Callable

from msgspec import structs

from cfa.reports.figures.trend_counts import DAY_SECONDS, TrendCounts
from cfa.reports.generating.compute import read_days
from cfa.reports.generating.job_process import run_in_child
from cfa.services.reading import add_totals, read_intervals, read_surroundings
from cfa.uptime.book import UptimeBook, UptimeRecord
from collector.config import CollectorConfig
from fivenines.clients.records import Records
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
    records: Records, counts: TrendCounts, record: UptimeRecord, now: float, progress: Progress
) -> UptimeBook:
    """Add everything that the empty ``counts`` needs, and return the book of the same time. Raises ``OSError``."""
    async with records.open_ledger((counts.until - 1, counts.until + INTERVAL_SECONDS)) as ledger:
        book = UptimeBook(records.config.inventory, record, now, await ledger.excluded_times())
        if counts.until == interval_of(now):  # uptime is counted up to now, and so includes the running interval
            await read_intervals(book, ledger, counts.until, counts.until + INTERVAL_SECONDS)
    for edge in (counts.since, counts.until):
        async with records.open_ledger((edge, edge)) as ledger:
            await read_surroundings(book, ledger, edge, edge)
    seconds = counts.until - counts.since
    if not isinstance(records.counts, CollectorConfig) or seconds < MIN_SHARED_SECONDS or (os.cpu_count() or 1) < 2:
        await _add_span(records, counts, book, (counts.since, counts.until), progress)
        return book
    middle = counts.since + round(CHILD_SHARE * seconds / DAY_SECONDS) * DAY_SECONDS
    empty = TrendCounts(counts.until, len(counts.weeks), counts.weeks[0].zone)
    own_book = _book_for_child(book, counts.since, middle)
    child = asyncio.create_task(run_in_child("sum", records, empty, own_book, (counts.since, middle), program=__name__))
    try:
        await _add_span(records, counts, book, (middle, counts.until), progress)
        earlier_counts, earlier_shares = pickle.loads(await child)  # noqa: S301 -- a pipe from our own child
    finally:
        child.cancel()
        await asyncio.gather(child, return_exceptions=True)
    counts.merge(earlier_counts)
    book.shares.merge(earlier_shares)
    return book


def _book_for_child(book: UptimeBook, start: int, end: int) -> UptimeBook:
    """Return a book with shares of its own. Only estimates and excuses need the outages, which are slow to copy."""
    record = book.record if book.unrecorded(start, end) or book.excuses else structs.replace(book.record, outages={})
    return UptimeBook(book.inventory, record, book.at, book.exclusions)


async def _add_span(
    records: Records, counts: TrendCounts, book: UptimeBook, span: tuple[int, int], progress: Progress | None = None
) -> None:
    start, end = span
    for first in range(start, end, SLICE_SECONDS):
        last = min(end, first + SLICE_SECONDS)
        async with records.open_ledger((first, last)) as ledger:
            async for tables in read_days(ledger, "tables", first, last):
                counts.add(tables)
                await add_totals(book, ledger, tables)
                if progress is not None and len(tables.start):
                    progress((int(tables.start.max()) - start) / (end - start))


def main() -> None:
    """Sum the span that the parent passed."""
    records, counts, book, span = pickle.load(sys.stdin.buffer)  # noqa: S301 -- a pipe from the parent
    try:
        asyncio.run(_add_span(records, counts, book, span))
    except (OSError, ValueError) as error:
        sys.exit(str(error))
    pickle.dump((counts, book.shares), sys.stdout.buffer)


if __name__ == "__main__":
    main()
