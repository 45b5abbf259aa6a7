"""Read the counts of services' parts from a ledger (shell).

A *part* is a tenant or a route, and the *ledger* is the collector's database of five-minute counts. Totals of the kind
``tables`` are by service or part. Reading every interval of every part would be too much, so they are read twice:
``summed`` gives one sum for each part, and ``failing`` gives only the intervals in which a part had failures.
"""

from collections import defaultdict
from collections.abc import Collection
from dataclasses import replace
from math import ceil

import numpy as np

from cfa.services.ledgers import LedgerSource
from cfa.services.reading import chunk_seconds, split
from cfa.uptime.book import UptimeBook
from cfa.uptime.ledger.dead_runs import dead_runs, gaps_in
from cfa.uptime.ledger.own_probes import counts_own_probes, without_own_probes
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.unexplained import ACTIVE_SECONDS, active_time, unexplained_outages
from fivenines_core.model.spans import Span
from fivenines_core.wire.interval import interval_of, whole_intervals
from fivenines_core.wire.observation import Vantage
from fivenines_core.wire.totals import Totals, merge_totals


async def read_part_counts(
    ledger: LedgerSource, book: UptimeBook, services: Collection[str], start: float, end: float
) -> PartCounts:
    """Return the counts of these services' parts in the intervals that a period touches."""
    counts = PartCounts(services, book.inventory.renames)
    if services:
        await add_part_counts(counts, ledger, book, start, end)
    return counts


async def add_part_counts(counts: PartCounts, ledger: LedgerSource, book: UptimeBook, start: float, end: float) -> None:
    """Add the intervals that a period touches, which must be later than those that ``counts`` has."""
    inventory = book.inventory
    for since, until in split(interval_of(start), ceil(end), chunk_seconds(inventory, "checks")):
        sums = await ledger.totals("tables", since, until, "summed")
        if not len(sums.key):
            continue
        counts.add_sums(sums)
        counts.add_dead_time((since, until), sums)
        failing = await ledger.totals("tables", since, until, "failing")
        # Servers count our own probes as requests. The totals by check say how many to take off.
        if any(counts_own_probes(key, inventory) for key in failing.keys):
            by_check = await ledger.totals("checks", since, until, "large")
            failing = without_own_probes(_with_probes(failing, by_check), inventory, book.refused_times)
        counts.add_failing(failing)
    await _read_gaps(counts, ledger, book)
    await _read_activity(counts, ledger, book, (start, end))


async def _read_gaps(counts: PartCounts, ledger: LedgerSource, book: UptimeBook) -> None:
    """Find out whether the parts that seem dead had a success between their failures.

    A part seems dead if all its requests failed in several intervals. The ``failing`` totals do not show whether it
    was idle or healthy in the gaps between those. A *line* is the index of one part's counts by one source.
    """
    lines_by_gap = defaultdict(list)
    for service in counts.services:
        for part in counts.parts_of(service):
            for source, own in counts.requests_of(service, part).items():
                line = counts.line_of(service, part, source)
                gaps = [gap for run in dead_runs(own, book.revised_at) for gap in gaps_in(own, run)]
                for gap in gaps:
                    if counts.may_have_worked(line, gap):
                        lines_by_gap[gap].append(line)
    for gap, lines in lines_by_gap.items():
        counts.add_gap(gap, lines, await _sums(ledger, book, gap))


async def _read_activity(counts: PartCounts, ledger: LedgerSource, book: UptimeBook, period: Span) -> None:
    """Find out which parts had requests around each outage that no part explains. Only they are charged for it."""
    times: list[Span] = []
    for service in counts.services:
        times += map(active_time, unexplained_outages(book, service, period))
    _, end = period
    if end >= book.at:  # the counts are kept for some minutes, in which another outage may begin
        times.append(whole_intervals(book.at - ACTIVE_SECONDS, book.at))
    # Of several times with the same start, the dictionary keeps the last, which is the one with the latest end.
    latest_ends = dict(sorted(times))
    for since, until in latest_ends.items():
        counts.add_activity(since, await _sums(ledger, book, (since, until)))


async def _sums(ledger: LedgerSource, book: UptimeBook, span: Span) -> Totals:
    start, end = span
    chunks = split(int(start), int(end), chunk_seconds(book.inventory, "checks"))
    return merge_totals([await ledger.totals("tables", *chunk, "summed") for chunk in chunks])


def _with_probes(failing: Totals, by_check: Totals) -> Totals:
    """Add the canaries' rows. All keys of ``by_check`` are kept, as they show which probed routes the servers count."""
    is_of_canary = np.array([key.vantage is Vantage.CANARY for key in by_check.keys], np.bool_)
    return merge_totals([replace(failing, kind="checks"), by_check.take(is_of_canary[by_check.key])])
