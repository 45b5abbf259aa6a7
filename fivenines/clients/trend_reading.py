"""Sum the recorded counts for trends, with a second process if there are months of them in local files (shell).

Decompressing the five-minute counts is most of the work, in steps too short for threads to share. As a program, this
module sums the part that it gets on standard input, and prints the sums.
"""

import asyncio
import os
import pickle
import sys
from collections.abc import Callable

from cfa.reports.compute import read_days
from cfa.reports.job_process import run_in_child
from cfa.reports.trend_counts import DAY_SECONDS, TrendCounts
from collector.config import CollectorConfig
from fivenines.clients.records import Records

Progress = Callable[[float], None]
"""A callback that gets the fraction of the work that is done."""

MIN_SHARED_SECONDS = 120 * DAY_SECONDS
"""Less than this is read before a second process has started."""
SLICE_SECONDS = 50 * DAY_SECONDS
"""The ledger is opened for this much at a time, because a year's manifests would take 140 MB."""
CHILD_SHARE = 0.55
"""The second process takes the larger part, because the first also reads the incidents."""


async def fill_counts(records: Records, counts: TrendCounts, progress: Progress) -> None:
    """Add everything that the empty ``counts`` needs. Raises ``OSError``."""
    seconds = counts.until - counts.since
    if not isinstance(records.counts, CollectorConfig) or seconds < MIN_SHARED_SECONDS or (os.cpu_count() or 1) < 2:
        await _add_span(records, counts, counts.since, counts.until, progress)
        return
    middle = counts.since + round(CHILD_SHARE * seconds / DAY_SECONDS) * DAY_SECONDS
    empty = TrendCounts(counts.until, len(counts.weeks), counts.weeks[0].zone)
    child = asyncio.create_task(run_in_child("sum", records, empty, counts.since, middle, program=__name__))
    try:
        await _add_span(records, counts, middle, counts.until, progress)
        counts.merge(pickle.loads(await child))  # noqa: S301 -- a pipe from our own child
    finally:
        child.cancel()
        await asyncio.gather(child, return_exceptions=True)


async def _add_span(
    records: Records, counts: TrendCounts, start: int, end: int, progress: Progress | None = None
) -> None:
    for first in range(start, end, SLICE_SECONDS):
        last = min(end, first + SLICE_SECONDS)
        async with records.open_ledger((first, last)) as ledger:
            async for tables in read_days(ledger, "tables", first, last):
                counts.add(tables)
                if progress is not None and len(tables.start):
                    progress((int(tables.start.max()) - start) / (end - start))


def main() -> None:
    """Sum the span that the parent passed."""
    records, counts, start, end = pickle.load(sys.stdin.buffer)  # noqa: S301 -- a pipe from the parent
    try:
        asyncio.run(_add_span(records, counts, start, end))
    except (OSError, ValueError) as error:
        sys.exit(str(error))
    pickle.dump(counts, sys.stdout.buffer)


if __name__ == "__main__":
    main()
