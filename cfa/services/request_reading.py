"""Read the failed requests of services, and of those of their parts and hosts that an excuse names (shell)."""

from collections.abc import Collection, Sequence
from dataclasses import replace

import numpy as np

from cfa.services.chunks import chunk_seconds, split
from cfa.services.ledgers import LedgerSource
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.ledger.request_rows import Counted
from cfa.uptime.masks import Mask
from cfa.uptime.own_probes import has_own_probes, may_have_probes_as_a_tenant, without_own_probes
from fivenines_core.model.spans import clip, union
from fivenines_core.wire.categories import BAD, Outcome, Source
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.interval import whole_intervals
from fivenines_core.wire.totals import Totals, merge_totals


async def add_requests(
    calculator: UptimeCalculator, ledger: LedgerSource, resources: Totals, start: int, end: int
) -> None:
    """Add the services' requests to the calculator, given the totals by service (``tables``) of a time."""
    if not calculator.shares.has_failed_requests(resources):  # the further reads below are made only for failures
        calculator.shares.add_requests(Counted.without_slots(resources))
        return
    for since, until in split(start, end, chunk_seconds(calculator.inventory, "checks")):
        totals = resources.take((since <= resources.start) & (resources.start < until))
        if has_own_probes(totals, calculator.inventory) or may_have_probes_as_a_tenant(totals, calculator.inventory):
            # Servers count our probes as requests. Only the larger totals by check say how many to take off each route.
            totals = await ledger.totals("checks", since, until, "large")
        slots = await ledger.totals("slots", since, until, "large")
        calculator.shares.add_requests(Counted(totals, _real_requests(calculator, totals, of_services=True), slots))
    await add_excused_places(calculator, ledger, start, end)


async def add_excused_places(calculator: UptimeCalculator, ledger: LedgerSource, start: int, end: int) -> None:
    """Add the failures of single parts and hosts, for the times in which an excuse is limited to some."""
    for service, masks in calculator.limited_masks.items():
        if not masks or service not in calculator.shares.services:
            continue
        for chunk in _chunks(calculator, [mask for mask in masks if mask.names_parts], start, end):
            calculator.shares.add_places(service, await read_failing_parts(calculator, ledger, *chunk))
        for chunk in _chunks(calculator, [mask for mask in masks if mask.names_hosts], start, end):
            calculator.shares.add_places(service, Counted.without_slots(await ledger.totals("hosts", *chunk, "all")))


def _chunks(calculator: UptimeCalculator, masks: Collection[Mask], start: int, end: int) -> Sequence[tuple[int, int]]:
    times = clip(union(whole_intervals(mask.start, mask.end) for mask in masks), start, end)
    seconds = chunk_seconds(calculator.inventory, "checks")
    return [chunk for since, until in times for chunk in split(int(since), int(until), seconds)]


async def read_failing_parts(calculator: UptimeCalculator, ledger: LedgerSource, start: int, end: int) -> Counted:
    """Return the intervals in which each part had failures, or only left-out requests."""
    failing = await ledger.totals("tables", start, end, "failing")
    if not len(failing.key):
        return Counted.without_slots(failing)
    if has_own_probes(failing, calculator.inventory):
        failing = _with_probes(failing, await ledger.totals("checks", start, end, "large"))
    return Counted(failing, _real_requests(calculator, failing), await ledger.totals("slots", start, end, "all"))


async def read_all_requests(
    calculator: UptimeCalculator, ledger: LedgerSource, start: int, end: int, *, needs_services: bool
) -> tuple[Totals, Totals]:
    """Return every interval of every part, which is a lot: once to be summed by service, and once by part."""
    totals = await ledger.totals("tables", start, end, "all")
    do_they_differ = needs_services and may_have_probes_as_a_tenant(totals, calculator.inventory)
    if do_they_differ or has_own_probes(totals, calculator.inventory):
        totals = await ledger.totals("checks", start, end, "all")
    of_parts = _real_requests(calculator, totals)
    of_services = _real_requests(calculator, totals, of_services=True) if do_they_differ else of_parts
    return of_services, of_parts


def _with_probes(failing: Totals, by_check: Totals) -> Totals:
    """Return the ``failing`` rows together with the canaries' rows of ``by_check``, so that probes can be taken off.

    All keys of ``by_check`` are kept, even without a row, because they show which probed routes the servers count.
    """
    is_of_canary = np.array([key.source is Source.CANARY for key in by_check.keys], np.bool_)
    return merge_totals([replace(failing, kind="checks"), by_check.take(is_of_canary[by_check.key])])


def _real_requests(calculator: UptimeCalculator, totals: Totals, *, of_services: bool = False) -> Totals:
    """Return totals without our own probes, which servers count as requests."""
    if totals.kind == "checks":
        totals = without_own_probes(totals, calculator.inventory, calculator.record.watched, of_services=of_services)
    if calculator.exclusions or not any(key.excluded for key in totals.keys):
        return totals

    # Excluded failures are usually left in, and the calculator's exclusions apply to them later. History files flag
    # those counts but lack the exclusions, so the flagged failures are turned into successes here.
    is_flagged = np.array([key.excluded for key in totals.keys])[totals.key]
    counts = totals.counts.copy()
    for outcome in BAD:
        counts[OUTCOMES.index(Outcome.SUCCESS), is_flagged] += counts[OUTCOMES.index(outcome), is_flagged]
        counts[OUTCOMES.index(outcome), is_flagged] = 0
    return replace(totals, counts=counts)
