"""Add the parts of services, such as their tenants, to a report (shell).

The rest of the report reads the ledger with the small parts of large services added up
(:mod:`fivenines_core.model.part_detail`).
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import asdict, replace

from cfa.reports.figures.failing_parts import with_failing_parts
from cfa.reports.figures.named_gaps import with_own_gaps
from cfa.reports.figures.named_parts import own_rows
from cfa.reports.figures.summary import ReportBins, TimeBins
from cfa.reports.model.report import Report, ReportedDowntime, ReportedPart, ServiceUptime
from cfa.services.chunks import chunk_seconds, split
from cfa.services.ledgers import LedgerSource
from cfa.services.part_reading import read_part_counts
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.part_calculator import PartCalculator, divided_services, part_uptimes
from cfa.uptime.service_gaps import unexplained_gaps
from cfa.uptime.timeline import ExclusionRow, Timeline
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.part_detail import small_parts_of
from fivenines_core.model.spans import Span, clip, union
from fivenines_core.wire.part import Part, parts_among


async def separate_small_parts(ledger: LedgerSource, bins: ReportBins, inventory: Inventory) -> None:
    """Replace the period's total of a service's small parts with the total of each."""
    sums = bins.period_totals.sums
    # The ledger gives that total a name such as ``shop/``, which ``small_parts_of`` leaves as it is.
    together = [key for key in sums if key.scope == small_parts_of(key.scope)]
    if not together:
        return
    by_part = TimeBins(bins.period_totals.edges, "part")
    for start, end in split(bins.period.start, bins.until, chunk_seconds(inventory, "tables")):
        by_part.add(await ledger.totals("tables", start, end, "summed"))
    for key in together:
        del sums[key]
    sums.update(by_part.sums)


async def with_parts(report: Report, calculator: UptimeCalculator, ledger: LedgerSource) -> Report:
    """Return the report with the uptime of each part of its services."""
    services = {line.service for line in report.uptime}.intersection(divided_services(calculator.inventory))
    counts = await read_part_counts(ledger, calculator, services, report.start, min(report.end, calculator.at))
    parts = tuple(ReportedPart(**asdict(line)) for line in part_uptimes(calculator, counts, (report.start, report.end)))
    # The parts that have a total but no detailed figures are counted again, as the small ones now have totals too.
    with_totals = {line.scope for line in report.totals if line.scope_kind == "part"}
    without_figures = len(with_totals - {figure.scope for figure in report.figures})
    left_out = report.left_out | {"part": without_figures} if without_figures else report.left_out
    exclusions = (*report.exclusions, *_exclusions_of_parts(calculator, counts, (report.start, report.end)))
    recorded = _recorded_for_parts(calculator, counts, (report.start, report.end))
    downtime = (*with_failing_parts(report.downtime, counts), *recorded)
    uptime = tuple(_with_gaps_of_parts(line, parts, report, calculator) for line in report.uptime)
    return replace(report, uptime=uptime, parts=parts, downtime=downtime, left_out=left_out, exclusions=exclusions)


def _with_gaps_of_parts(
    line: ServiceUptime, parts: Sequence[ReportedPart], report: Report, calculator: UptimeCalculator
) -> ServiceUptime:
    """Name the gaps that could change a tenant's verdict, even if its service has missed the objective anyway."""
    own = [part for part in parts if part.service == line.service]
    if line.gaps or not own:
        return line
    timeline = calculator.timeline(line.service)
    gaps = unexplained_gaps(calculator, timeline, (report.start, report.end), report.time_zone)
    return with_own_gaps(line, gaps, timeline.watched, own)


def _recorded_for_parts(calculator: UptimeCalculator, counts: PartCounts, period: Span) -> Iterator[ReportedDowntime]:
    """Yield the downtime that was recorded for single parts, which is in no row of their service."""
    recorded = (each for each in calculator.record.recorded_times if clip([(each.start, each.end)], *period))
    parts = set(parts_among(calculator.inventory.renames.of(each.about) for each in recorded))
    for part, timeline in _timelines(parts, calculator, counts, period):
        own_times = union((each.start, each.end) for each in calculator.recorded_times(part, "downtime"))
        rows = timeline.outage_rows(*period)
        own = [row for row in rows if row.kind == "recorded" and clip(own_times, row.began_at, row.ended_at)]
        yield from own_rows(part, own, incidents={})


def _exclusions_of_parts(calculator: UptimeCalculator, counts: PartCounts, period: Span) -> Iterator[ExclusionRow]:
    """Yield the exclusions of the parts that have one of their own."""
    parts = {excuse.note.part for excuse in calculator.excuses if excuse.note and excuse.note.part}
    for part, timeline in _timelines(parts, calculator, counts, period):
        for row in timeline.exclusions(*period):
            yield replace(row, service=str(part))


def _timelines(
    parts: Collection[Part], calculator: UptimeCalculator, counts: PartCounts, period: Span
) -> Iterator[tuple[Part, Timeline]]:
    """Yield those of the parts whose service is in ``counts``, each with its timeline, in the order of their names."""
    services = {part.service for part in parts}.intersection(counts.services)
    calculators = {service: PartCalculator(calculator, counts, service, period) for service in services}
    for part in sorted(parts, key=str):
        if part.service in calculators:
            yield part, calculators[part.service].timeline(part.name)
