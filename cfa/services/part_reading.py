"""Read the counts of services' parts from a ledger (shell).

Reading every interval of every part would be too much. So only each part's sum is read, and the intervals in which it had
failures. Its healthy intervals are looked up where a rule depends on them (:mod:`cfa.services.run_reading`).
"""

import asyncio
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from itertools import groupby, islice
from math import ceil

from cfa.contracts.volumes import Volumes
from cfa.services.chunks import chunks_of_parts, cut_at, failing_chunk_seconds, split
from cfa.services.ledgers import LedgerSource
from cfa.services.request_reading import read_all_requests, read_failing_parts
from cfa.services.run_reading import DETAILED_CHUNK_SECONDS, RunReader, read_silences
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.ledger.edge_walk import Summed
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.requests.counts import Requests
from cfa.uptime.requests.everybody import (
    WITNESSES,
    has_worked_just_before,
    hour_before,
    possible_total_outages,
    runs_that_hit,
)
from cfa.uptime.requests.runs import SURROUNDING_SECONDS
from fivenines_core.model.spans import Span, clip, insert
from fivenines_core.wire.interval import whole_intervals

RUNS_TOGETHER_SECONDS = 6 * 3_600
"""A quiet service has many short runs, so the failures of all that begin in such a time are read together."""


async def read_part_counts(
    ledger: LedgerSource, calculator: UptimeCalculator, services: Collection[str], start: float, end: float
) -> PartCounts:
    """Return the counts of these services' parts in the intervals that a period touches."""
    counts = PartCounts(services, calculator.inventory.renames)
    if services:
        await add_part_counts(counts, ledger, calculator, start, end)
    return counts


async def add_part_counts(
    counts: PartCounts, ledger: LedgerSource, calculator: UptimeCalculator, start: float, end: float
) -> None:
    """Add all that the figures of a period depend on. The ``calculator`` must have the services' counts for it."""
    if inside := await add_period(counts, ledger, calculator, start, end):
        runs = RunReader(counts, ledger, calculator, inside)
        await runs.read_earlier()
        await runs.read_later()
        await read_silences(counts, ledger)


async def add_period(
    counts: PartCounts, ledger: LedgerSource, calculator: UptimeCalculator, start: float, end: float
) -> list[Summed]:
    """Add the sums and the failures of the intervals that a period touches, and return the sums in order."""
    counts.read_at = ceil(calculator.at)
    sums = []
    # The sums are read first. They show on which days many parts have failed, and the failing intervals of such a day
    # are then read in several pieces, which begin at the ``cuts``.
    cuts: list[int] = []
    for since, until in chunks_of_parts(calculator.inventory, start, end):
        summed = await ledger.totals("tables", since, until, "summed")
        sums.append(counts.add_sums((since, until), summed))
        cuts += [cut for cut, _ in split(since, until, failing_chunk_seconds(summed, until - since))]
    for chunk in chunks_of_parts(
        calculator.inventory, start - SURROUNDING_SECONDS, min(end + SURROUNDING_SECONDS, calculator.at)
    ):
        for piece in cut_at(chunk, cuts):
            counts.add_failing(await read_failing_parts(calculator, ledger, *piece))
    for service in counts.services:
        await _find_total_outages(counts, ledger, calculator, service, (start, end))
    return sums


async def add_volumes(
    volumes: Volumes, ledger: LedgerSource, calculator: UptimeCalculator, start: float, end: float
) -> None:
    """Add all requests of the intervals that a period touches, if any contract needs them."""
    if volumes.names:
        for chunk in split(*whole_intervals(start, end), DETAILED_CHUNK_SECONDS):
            volumes.add(*await read_all_requests(calculator, ledger, *chunk, needs_services=volumes.has_services))


async def _find_total_outages(
    counts: PartCounts, ledger: LedgerSource, calculator: UptimeCalculator, service: str, period: Span
) -> None:
    """Note the service's *total outages*, which count for every tenant, also for an idle one.

    A run of the whole service is one if at least ``WITNESSES`` tenants fail in it that had worked in the hour before.
    """
    start, end = period
    traffic = calculator.traffic(service)
    for source, own in traffic.sources.items():
        runs = possible_total_outages(own.requests, traffic.readable) if traffic.knows_parts(source) else []
        runs = [(since, until) for since, until in runs if since < end and start < until]
        counted_by = (service, source)
        for _, together in groupby(runs, key=lambda run: run[0] // RUNS_TOGETHER_SECONDS):
            failing_by_run = await _failing_tenants(ledger, calculator, counted_by, list(together))
            for run, failing in failing_by_run.items():
                if len(failing) >= WITNESSES and await _had_enough_worked(ledger, calculator, counted_by, run, failing):
                    insert(counts.total_outages.setdefault((service, source), []), *run)


async def _failing_tenants(
    ledger: LedgerSource, calculator: UptimeCalculator, counted_by: tuple[str, int], runs: Sequence[Span]
) -> dict[Span, dict[str, Requests]]:
    """Return the tenants that fail in each run. ``counted_by`` is the service and the number of a source.

    All tenants are read afresh, because the caller's counts may be limited to those of one customer.
    """
    service, source = counted_by
    everybody = PartCounts([service], calculator.inventory.renames)
    for chunk in chunks_of_parts(calculator.inventory, runs[0][0], runs[-1][1]):
        everybody.add_failing(await read_failing_parts(calculator, ledger, *chunk))
    failing: dict[Span, dict[str, Requests]] = defaultdict(dict)
    for part, requests in everybody.failing_parts(service, source):
        for run in runs_that_hit(requests, runs):
            failing[run][part] = requests
        await asyncio.sleep(0)  # the alarm engine shares this event loop
    return failing


async def _had_enough_worked(
    ledger: LedgerSource,
    calculator: UptimeCalculator,
    counted_by: tuple[str, int],
    run: Span,
    failing: Mapping[str, Requests],
) -> bool:
    """Return whether at least ``WITNESSES`` of the ``failing`` tenants had a success shortly before a run."""
    service, source = counted_by
    before = PartCounts([service], calculator.inventory.renames)
    for chunk in chunks_of_parts(calculator.inventory, *hour_before(run)):
        before.add_sums(chunk, await ledger.totals("tables", *chunk, "summed"))

    def had_worked(part: str) -> bool:
        earlier = before.requests_of(service, part).get(source, Requests())
        return bool(clip(earlier.worked, *hour_before(run))) or has_worked_just_before(failing[part], run)

    witnesses = list(islice(filter(had_worked, failing), WITNESSES))  # the search stops once there are enough
    return len(witnesses) == WITNESSES
