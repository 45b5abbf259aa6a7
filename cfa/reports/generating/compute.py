"""Read a period's request counts, at most a day at a time, and compute its availability report (shell).

The counts come from the ledger, the collector's database of five-minute sums. It offers four kinds of sums:

* ``cells``: outcomes by zone and check.
* ``tables``: outcomes by resource.
* ``latency``: histograms by resource.
* ``locations``: outcomes and histograms by service and zone. Where it is read, ``latency`` is derived from it.

Each chunk goes to three readers. :class:`IntervalAggregator` looks at each five-minute interval of the period.
:class:`ReportBins` sums longer spans, including earlier weeks. :class:`UptimeCalculator` computes uptime.

The argument ``"large"`` lets the ledger add up the small parts of a service that has many. The *audience* says which
services and parts a report covers, and whether it is public.
"""

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Sequence
from copy import replace

import numpy as np

from cfa.budgets.durations import Durations
from cfa.budgets.latency import latency_of_period, needed_time
from cfa.config import CfaConfig
from cfa.reports.contracts.judging import judged_by_contract
from cfa.reports.contracts.periods import contract_of_report, customers_in
from cfa.reports.figures.aggregate import IntervalAggregator
from cfa.reports.figures.groups import group_uptimes
from cfa.reports.figures.latency import with_latency_accounts
from cfa.reports.figures.named_parts import add_named_parts
from cfa.reports.figures.retention import without_expired
from cfa.reports.figures.summary import ReportBins
from cfa.reports.figures.trend_counts import TrendCounts
from cfa.reports.figures.work_on_parts import without_work_on_parts
from cfa.reports.generating.build import ReportTerms, assemble_report
from cfa.reports.generating.customers import CustomerFigures, read_lines
from cfa.reports.generating.parts import separate_small_parts, with_parts
from cfa.reports.generating.public import public_report
from cfa.reports.generating.selection import SelectedLedger, select_incidents
from cfa.reports.model.audience import OPERATORS, Audience
from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.model.period import Period
from cfa.reports.model.report import NamedCustomer, Report
from cfa.reports.model.trend_model import DEFAULT_WEEKS
from cfa.services.chunks import chunk_seconds, split
from cfa.services.duration_reading import read_durations
from cfa.services.ledgers import LedgerSource
from cfa.services.reading import add_totals, read_surroundings
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.terms import TermsHistory
from fivenines_core.io.tasks import cancel_and_wait
from fivenines_core.model.part_detail import PartDetail
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.api_accounts import Account
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.part import Part, WholeService
from fivenines_core.wire.totals import TotalKey, Totals

READ_AHEAD = 1
"""The days that are being read while one is summed."""


async def compute_report(
    config: CfaConfig,
    period: Period,
    ledger: LedgerSource,
    incidents: Sequence[ReportedIncident] | None,
    now: float,
    *,
    counters: Totals | None = None,
    record: UptimeRecord | None = None,
    audience: Audience = OPERATORS,
) -> Report:
    """Compute the report of a period. Raise ``FeedUnavailable`` if the ledger cannot be read.

    This blocks the event loop, so never call it in the process that evaluates alarms. ``incidents`` holds those since
    :func:`incidents_needed_from`, or is None if they are unknown. ``counters`` holds the sums of tables whose counts
    arrive on the separate bulk counter feed. Without the engine's ``record`` of that time, uptime is estimated.
    """
    names = dict.fromkeys(map(config.inventory.renames.name, audience.services))
    audience = replace(audience, services=tuple(names))
    record = without_expired(record or UptimeRecord(), now)
    history = TermsHistory(record.terms, config.inventory.renames)
    contract = contract_of_report(audience.covered, config.customers, history, period) if audience.public else None
    if contract:
        period = contract.period  # it may have a time zone of its own
    then = history.config_during(config, period.start, period.end)
    exclusions = await ledger.excluded_times()
    calculator = UptimeCalculator(then.inventory, record, now, exclusions)
    report = await _report_of_services(
        ReportTerms.of(then), period, ledger, incidents, calculator, counters=counters, audience=audience
    )
    # A part's uptime needs the counts of its whole service, which the audience may not be meant to see. A second
    # calculator keeps those counts out of the rest of the report.
    calculator_of_parts = UptimeCalculator(then.inventory, record, now, exclusions)
    if contract:
        with_uptime = {line.service for line in report.uptime}
        judged = [name for name in audience.covered if isinstance(name, Part) or name.service in with_uptime]
        # ``read_lines`` reads what a contract needs only for the names that it covers. The report may name others too.
        covering_all = replace(contract, customer=replace(contract.customer, services=tuple(map(str, judged))))
        lines = await read_lines(calculator_of_parts, ledger, contract.period_to_read, judged, [covering_all])
        report = judged_by_contract(report, judged, contract, lines, {each.id: each for each in incidents or ()})
    elif report.named_parts:
        lines = await read_lines(calculator_of_parts, ledger, period, report.named_parts)
        report = add_named_parts(report, calculator_of_parts, lines.counts, incidents or ())

    if audience.public:
        return public_report(report, config.supplier)
    if not audience.services and (of_period := customers_in(config.customers, history, period)):
        at_risk = await CustomerFigures(config, record, now).at_risk(ledger, period)
        at_the_time = (history.customer_during(each, period.start, period.end) for each in of_period)
        customers = (NamedCustomer(each.title, each.services) for each in at_the_time)
        return replace(report, customers_at_risk=tuple(at_risk), customers=tuple(customers))
    return report


async def _report_of_services(
    terms: ReportTerms,
    period: Period,
    ledger: LedgerSource,
    incidents: Sequence[ReportedIncident] | None,
    calculator: UptimeCalculator,
    *,
    counters: Totals | None,
    audience: Audience,
) -> Report:
    """Compute the report of the audience's whole services, which is empty if the audience has only parts."""
    if audience.services:
        services = {name.service for name in audience.covered if isinstance(name, WholeService)}
        terms = terms.limited_to(audience.services)
        selected = SelectedLedger(ledger, calculator.inventory, services)
        ledger = selected
        counters = counters and selected.select(counters)
        incidents = incidents and select_incidents(incidents, services)
    aggregator, bins = await _read_period(ledger, period, calculator, with_latency=bool(terms.slow))
    known_from = period.start  # the time from which the calculator has been given the ledger's counts
    if aggregator.rows and not audience.public:
        await _read_earlier_weeks(ledger, bins, calculator)
        await separate_small_parts(ledger, bins, calculator.inventory)
        if bins.has_services:
            known_from = min(known_from, bins.trends.since)
    await read_surroundings(calculator, ledger, period.start, bins.until, known_from=known_from)
    if counters is not None:
        bins.period_totals.add(counters)
    report = assemble_report(terms, aggregator, bins, incidents, calculator)
    # Counts of version 0 are not final yet.
    is_provisional = report.provisional or (counters is not None and not counters.version.all())
    report = replace(
        report, title=audience.title, services=audience.services, public=audience.public, provisional=is_provisional
    )
    if audience.public:
        return without_work_on_parts(report, calculator)
    if audience.note:
        report = replace(report, missing=(*report.missing, audience.note))
    report = with_latency_accounts(report, await _latency_accounts(terms, period, ledger, calculator))
    report = replace(report, groups=tuple(group_uptimes(report, calculator)))
    return await with_parts(report, calculator, ledger)


async def _latency_accounts(
    terms: ReportTerms, period: Period, ledger: LedgerSource, calculator: UptimeCalculator
) -> dict[str, Account]:
    """Return the period's latency account of each service that has such an objective."""
    services = terms.inventory.with_latency()
    span = (period.start, period.end)
    durations = Durations()
    if services:
        await read_durations(durations, calculator, ledger, *needed_time(span, calculator.at))
    return {service.name: latency_of_period(calculator, durations, service, span) for service in services}


async def _read_period(
    ledger: LedgerSource, period: Period, calculator: UptimeCalculator, *, with_latency: bool
) -> tuple[IntervalAggregator, ReportBins]:
    """Sum the period's intervals, including the running one, so that the counts reach as far as the outages."""
    aggregator = IntervalAggregator(period.starts_before(calculator.at), calculator.at)
    bins = ReportBins(period, aggregator.starts.stop)
    for start, end in split(period.start, bins.until, chunk_seconds(calculator.inventory, "locations")):
        cells, resources = [await ledger.totals(kind, start, end, "large") for kind in ("cells", "tables")]
        aggregator.add_totals(cells, resources)
        aggregator.add_unobserved(await ledger.unobserved(start, end))
        bins.add(cells, resources)
        await add_totals(calculator, ledger, resources)
        if with_latency or bins.has_services:
            latency = await _read_latency_and_locations(ledger, bins, start, end)
            aggregator.add_latency(latency)
            bins.add(latency)
    return aggregator, bins


async def _read_latency_and_locations(ledger: LedgerSource, bins: ReportBins, start: int, end: int) -> Totals:
    """Add the services' sums by location to ``bins``, and return the latency histograms, which are part of those sums."""
    if not bins.has_services:
        return await ledger.totals("latency", start, end, "large")
    by_location = await ledger.totals("locations", start, end, "large")
    bins.locations.add(by_location)
    return _latency_of(by_location)


def _latency_of(by_location: Totals) -> Totals:
    """Return the latency histograms of sums by location, with one key for all locations."""
    # Without their zones, several keys become equal. ``merged`` has the new number of each old key.
    numbers: dict[TotalKey, int] = {}
    merged = [numbers.setdefault(replace(key, zone=None), len(numbers)) for key in by_location.keys]
    # The counts by location begin with the outcomes. The latency buckets follow them.
    counts = by_location.counts[len(OUTCOMES) :]
    key = np.array(merged, dtype=np.int64)[by_location.key]
    return Totals("latency", tuple(numbers), key, by_location.start, by_location.version, counts)


def incidents_needed_from(period: Period, now: float) -> int:
    """Return the time from which a period's report needs incidents and outages, for itself and for its trends."""
    trends = TrendCounts(period.starts_before(now).stop, DEFAULT_WEEKS, period.zone)
    return min(period.start, trends.since)


async def _read_earlier_weeks(ledger: LedgerSource, bins: ReportBins, calculator: UptimeCalculator) -> None:
    """Add the time before the period. Without services, the sums by cell suffice, which are far fewer."""
    kind = "tables" if bins.has_services else "cells"
    async for totals in read_days(
        ledger, kind, bins.trends.since, bins.period.start, chunk_seconds(calculator.inventory, kind)
    ):
        bins.add_earlier(totals)
        if kind == "tables":
            await add_totals(calculator, ledger, totals)


async def read_days(
    ledger: LedgerSource, kind: str, start: int, end: int, seconds: int = DAY_SECONDS, *, parts: PartDetail = "large"
) -> AsyncIterator[Totals]:
    """Yield the ledger's sums of ``[start, end)``, one UTC day or one part of it at a time."""
    days = deque(split(start, end, seconds))
    reads: deque[asyncio.Task[Totals]] = deque()
    try:
        while days or reads:
            while days and len(reads) <= READ_AHEAD:
                reads.append(asyncio.create_task(ledger.totals(kind, *days.popleft(), parts)))
            yield await reads.popleft()
    finally:
        await cancel_and_wait(*reads)
