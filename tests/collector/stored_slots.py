"""Write slots beside intervals that are put straight into a ledger's file."""

import sqlite3
from collections.abc import Mapping, Sequence

import numpy as np

from collector.ledger.slot_sums import WHOLE_SERVICE, Sheet, SlotSeries
from collector.ledger.slot_tables import settle, store_sheets
from fivenines_core.wire import slots
from fivenines_core.wire.categories import Level, OperationClass, Source
from fivenines_core.wire.interval import BAD_MINUTE_SHARE


def scattered(counts: np.ndarray, seed: int) -> np.ndarray:
    """Put each part's requests into slots at random."""
    chances = np.full(slots.SLOTS_PER_INTERVAL, 1 / slots.SLOTS_PER_INTERVAL)
    return np.random.default_rng(seed).multinomial(counts, chances)


def kept_sheet(parts: Sequence[str], good: np.ndarray, failed: np.ndarray) -> Sheet | None:
    """Return what a collector keeps of these requests, which are indexed by ``[part, slot]``."""
    counts = np.zeros((len(slots.SLOT_COLUMNS), len(parts)), np.int64)
    counts[slots.GOOD_SLOTS] = good.T
    counts[slots.FAILED_SLOTS] = failed.T
    counts[slots.BOOKED_GOOD] = good.sum(axis=1)
    counts[slots.BOOKED_FAILED] = failed.sum(axis=1)
    counts *= slots.ONE_REQUEST
    sheet = Sheet()
    sheet.add(parts, counts)
    sheet.add([WHOLE_SERVICE], counts.sum(axis=1, keepdims=True))
    return sheet.worth_keeping(BAD_MINUTE_SHARE)


def write_slots(
    database: sqlite3.Connection, start: int, source: Source, by_service: Mapping[str, Sheet | None]
) -> None:
    """Store the sheets of one interval."""
    for service, sheet in by_service.items():
        if sheet:
            store_sheets(database, {(start, SlotSeries(service, source, Level.ATTEMPT, OperationClass.CHECK)): sheet})
    settle(database, start, BAD_MINUTE_SHARE)
