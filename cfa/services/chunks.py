"""Divide a period into chunks that can each be read from the ledger at once (pure)."""

from itertools import pairwise

from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.interval import INTERVAL_SECONDS, whole_intervals
from fivenines_core.wire.totals import KINDS

CHUNK_BYTES = 10_000_000
"""The size of the sums that one read should return. They are copied a few times, here and in the collector."""


def chunk_seconds(inventory: Inventory, kind: str) -> int:
    """Return the longest part of a day whose sums of this kind fit :data:`CHUNK_BYTES`, but at least an hour."""
    checks = [check for service in inventory.services.values() for check in service.checks.values()]
    # Each interval has one row for each key, a distinct thing that is counted. Sums by table have at most one key for
    # each check. Sums by check have one key for each location of each check.
    key_count = len(checks) if kind == "tables" else sum(len(inventory.locations_of(check)) for check in checks)
    rows_per_hour = key_count * (3600 // INTERVAL_SECONDS)
    row_bytes = 8 * (3 + len(KINDS[kind]))  # its key, start and version, and then its counts
    for hours in (24, 12, 8, 6, 4, 3, 2):
        if hours * rows_per_hour * row_bytes <= CHUNK_BYTES:
            return hours * 3600
    return 3600


def chunks_of_parts(inventory: Inventory, start: float, end: float) -> list[tuple[int, int]]:
    """Divide the intervals that a time touches into the chunks in which the counts of parts are read."""
    return split(*whole_intervals(start, end), chunk_seconds(inventory, "checks"))


def split(start: int, end: int, seconds: int) -> list[tuple[int, int]]:
    """Split ``[start, end)`` at the multiples of ``seconds``.

    ``seconds`` divides a day, so no piece crosses midnight UTC, where the collector's daily history files end.
    """
    edges = range(start - start % seconds + seconds, end, seconds)
    return list(pairwise((start, *edges, end))) if start < end else []
