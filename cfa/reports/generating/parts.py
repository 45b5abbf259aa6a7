"""Add the parts of services, such as their tenants, to a report (shell).

The rest of the report reads the ledger with the small parts of large services added up
(:mod:`fivenines_core.model.part_detail`).
"""

from collections.abc import Sequence
from dataclasses import replace
from math import ceil

from cfa.parts.reading import add_part_counts, read_part_counts
from cfa.reports.figures.named_parts import add_named_parts
from cfa.reports.figures.summary import ReportBins, TimeBins
from cfa.reports.generating.selection import SelectedLedger
from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.model.report import Report
from cfa.services.ledgers import LedgerSource
from cfa.services.reading import chunk_seconds, read_shares, split
from cfa.uptime.book import UptimeBook
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.part_book import divided_services, part_uptimes
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.part_detail import small_parts_of
from fivenines_core.model.subject import owner_of


async def separate_small_parts(ledger: LedgerSource, bins: ReportBins, inventory: Inventory) -> None:
    """Replace the period's total of a service's small parts with the total of each."""
    sums = bins.period_totals.sums
    together = [(vantage, kind, name, level) for vantage, kind, name, level in sums if name == small_parts_of(name)]
    if not together:
        return
    by_part = TimeBins(bins.period_totals.edges, "part")
    for start, end in split(bins.period.start, bins.until, chunk_seconds(inventory, "tables")):
        by_part.add(await ledger.totals("tables", start, end, "summed"))
    for key in together:
        del sums[key]
    sums.update(by_part.sums)


async def with_parts(report: Report, book: UptimeBook, ledger: LedgerSource) -> Report:
    """Return the report with the uptime of each part of its services."""
    services = {line.service for line in report.uptime}.intersection(divided_services(book.inventory))
    counts = await read_part_counts(ledger, book, services, report.start, min(report.end, book.at))
    parts = tuple(part_uptimes(book, counts, (report.start, report.end)))
    with_totals = {line.scope for line in report.totals if line.scope_kind == "part"}
    without_figures = len(with_totals - {figure.scope for figure in report.figures})
    left_out = report.left_out | {"part": without_figures} if without_figures else report.left_out
    return replace(report, parts=parts, left_out=left_out)


async def with_named_parts(
    report: Report, book: UptimeBook, ledger: LedgerSource, incidents: Sequence[ReportedIncident]
) -> Report:
    """Return the report with a line for each part that it names. ``book`` must hold no counts yet."""
    inventory = book.inventory
    services = {owner_of(name) for name in report.named_parts}
    selected = SelectedLedger(ledger, inventory, services)
    until = min(report.end, ceil(book.at))
    await read_shares(book, selected, report.start, until)
    counts = PartCounts(services, inventory.renames, only=report.named_parts)
    await add_part_counts(counts, selected, book, report.start, until)
    return add_named_parts(report, book, counts, incidents)
