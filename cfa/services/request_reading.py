"""Read the failed requests of services, and of those of their parts and hosts that an excuse names (shell)."""

from collections.abc import Collection, Sequence
from dataclasses import replace

import numpy as np

from cfa.services.chunks import chunk_seconds, split
from cfa.services.ledgers import LedgerSource
from cfa.uptime.book import UptimeBook
from cfa.uptime.ledger.own_probes import has_own_probes, without_own_probes
from cfa.uptime.ledger.request_rows import Counted
from cfa.uptime.masks import Mask
from fivenines_core.model.spans import clip, union
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.interval import whole_intervals
from fivenines_core.wire.observation import BAD, Outcome, Vantage
from fivenines_core.wire.totals import Totals, merge_totals


async def add_requests(book: UptimeBook, ledger: LedgerSource, tables: Totals, start: int, end: int) -> None:
    """Add the services' requests to the book, given the totals by service (``tables``) of a time."""
    if not book.shares.has_failed_requests(tables):  # the further reads below are made only for failures
        book.shares.add_requests(Counted.without_slots(tables))
        return
    for since, until in split(start, end, chunk_seconds(book.inventory, "checks")):
        totals = tables.take((since <= tables.start) & (tables.start < until))
        if has_own_probes(totals, book.inventory):
            # Servers count our probes as requests. Only the larger totals by check say how many to take off each route.
            totals = await ledger.totals("checks", since, until, "large")
        slots = await ledger.totals("slots", since, until, "large")
        book.shares.add_requests(Counted(totals, _real_requests(book, totals), slots))
    await add_excused_places(book, ledger, start, end)


async def add_excused_places(book: UptimeBook, ledger: LedgerSource, start: int, end: int) -> None:
    """Add the failures of single parts and hosts, for the times in which an excuse is limited to some."""
    for service, masks in book.limited_masks.items():
        if service not in book.shares.services:
            continue
        for chunk in _chunks(book, [mask for mask in masks if mask.names_parts], start, end):
            book.shares.add_places(service, await read_failing_parts(book, ledger, *chunk))
        for chunk in _chunks(book, [mask for mask in masks if mask.names_hosts], start, end):
            book.shares.add_places(service, Counted.without_slots(await ledger.totals("hosts", *chunk, "all")))


def _chunks(book: UptimeBook, masks: Collection[Mask], start: int, end: int) -> Sequence[tuple[int, int]]:
    times = clip(union(whole_intervals(mask.start, mask.end) for mask in masks), start, end)
    seconds = chunk_seconds(book.inventory, "checks")
    return [chunk for since, until in times for chunk in split(int(since), int(until), seconds)]


async def read_failing_parts(book: UptimeBook, ledger: LedgerSource, start: int, end: int) -> Counted:
    """Return the intervals in which each part had failures."""
    failing = await ledger.totals("tables", start, end, "failing")
    if not len(failing.key):
        return Counted.without_slots(failing)
    if has_own_probes(failing, book.inventory):
        failing = _with_probes(failing, await ledger.totals("checks", start, end, "large"))
    return Counted(failing, _real_requests(book, failing), await ledger.totals("slots", start, end, "all"))


async def read_all_requests(book: UptimeBook, ledger: LedgerSource, start: int, end: int) -> Totals:
    """Return every interval of every part, which is a lot."""
    totals = await ledger.totals("tables", start, end, "all")
    if has_own_probes(totals, book.inventory):
        totals = await ledger.totals("checks", start, end, "all")
    return _real_requests(book, totals)


def _with_probes(failing: Totals, by_check: Totals) -> Totals:
    """Return the ``failing`` rows together with the canaries' rows of ``by_check``, so that probes can be taken off.

    All keys of ``by_check`` are kept, even without a row, because they show which probed routes the servers count.
    """
    is_of_canary = np.array([key.vantage is Vantage.CANARY for key in by_check.keys], np.bool_)
    return merge_totals([replace(failing, kind="checks"), by_check.take(is_of_canary[by_check.key])])


def _real_requests(book: UptimeBook, totals: Totals) -> Totals:
    """Return totals without our own probes, which servers count as requests."""
    if totals.kind == "checks":
        totals = without_own_probes(totals, book.inventory, book.refused_times)
    if book.exclusions or not any(key.excluded for key in totals.keys):
        return totals

    # Excluded failures are usually left in, and the book's exclusions apply to them later. History files flag those
    # counts but lack the exclusions, so the flagged failures are turned into successes here.
    is_flagged = np.array([key.excluded for key in totals.keys])[totals.key]
    counts = totals.counts.copy()
    for outcome in BAD:
        counts[OUTCOMES.index(Outcome.SUCCESS), is_flagged] += counts[OUTCOMES.index(outcome), is_flagged]
        counts[OUTCOMES.index(outcome), is_flagged] = 0
    return replace(totals, counts=counts)
