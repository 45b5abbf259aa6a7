"""Read the counts of services' parts from a ledger (shell)."""

from collections.abc import Collection
from dataclasses import replace
from math import ceil

import numpy as np

from cfa.services.ledgers import LedgerSource
from cfa.services.reading import chunk_seconds, split
from cfa.uptime.ledger.own_probes import counts_own_probes, without_own_probes
from cfa.uptime.ledger.part_counts import PartCounts
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.observation import Vantage
from fivenines_core.wire.totals import Totals, merge_totals


async def read_part_counts(
    ledger: LedgerSource, inventory: Inventory, services: Collection[str], start: float, end: float
) -> PartCounts:
    """Return the counts of these services' parts in the intervals that a period touches."""
    counts = PartCounts(services, inventory.renames)
    if services:
        await add_part_counts(counts, ledger, inventory, start, end)
    return counts


async def add_part_counts(
    counts: PartCounts, ledger: LedgerSource, inventory: Inventory, start: float, end: float
) -> None:
    """Add the intervals that a period touches, which must be later than those that ``counts`` has."""
    for since, until in split(interval_of(start), ceil(end), chunk_seconds(inventory, "checks")):
        sums = await ledger.totals("tables", since, until, "summed")
        if not len(sums.key):
            continue
        counts.add_sums(sums)
        failing = await ledger.totals("tables", since, until, "failing")
        if any(counts_own_probes(key, inventory) for key in failing.keys):
            by_check = await ledger.totals("checks", since, until, "large")
            failing = without_own_probes(_with_probes(failing, by_check), inventory)
        counts.add_failing(failing)


def _with_probes(failing: Totals, by_check: Totals) -> Totals:
    """Add the canaries' rows. All keys of ``by_check`` are kept, as they show which probed routes the servers count."""
    is_of_canary = np.array([key.vantage is Vantage.CANARY for key in by_check.keys], np.bool_)
    return merge_totals([replace(failing, kind="checks"), by_check.take(is_of_canary[by_check.key])])
