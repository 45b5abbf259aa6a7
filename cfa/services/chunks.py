"""Divide a period into chunks that can each be read from the ledger at once (pure)."""

from collections.abc import Sequence
from itertools import pairwise

from cfa.statistics.counting import good_and_bad, left_out
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.interval import INTERVAL_SECONDS, whole_intervals
from fivenines_core.wire.totals import KINDS, Totals

CHUNK_BYTES = 10_000_000
"""The size of the sums that one read should return. They are copied a few times, here and in the collector."""
FAILING_ROWS = 500_000
"""The most failing intervals of parts that one read should return. Each read repeats the names of all parts."""


def chunk_seconds(inventory: Inventory, kind: str) -> int:
    """Return the longest part of a day whose sums of this kind fit :data:`CHUNK_BYTES`, but at least an hour."""
    checks = [check for service in inventory.services.values() for check in service.checks.values()]
    # Each interval has one row for each key, a distinct thing that is counted. Sums by resource have at most one key
    # for each check. Sums by check have one key for each location of each check.
    key_count = len(checks) if kind == "tables" else sum(len(inventory.locations_of(check)) for check in checks)
    rows_per_hour = key_count * (3600 // INTERVAL_SECONDS)
    row_bytes = 8 * (3 + len(KINDS[kind]))  # its key, start and version, and then its counts
    return _part_of_a_day(CHUNK_BYTES / max(1, rows_per_hour * row_bytes))


def failing_chunk_seconds(summed: Totals, seconds: int) -> int:
    """Return the longest part of a day for reading the parts' failing intervals, given their sums over some ``seconds``."""
    # A part has no more failing intervals than failed requests. Without errors, even thousands of parts have few.
    good, failed = good_and_bad(summed)
    # Left-out requests add only the intervals without a success, which are rare unless they are a large share.
    refused = left_out(summed)
    alone = refused * (refused / (good + refused).clip(min=1))
    rows = int((failed + alone).clip(max=seconds // INTERVAL_SECONDS).sum())
    if rows <= FAILING_ROWS:
        return _part_of_a_day(24)
    rows_per_hour = rows * 3600 / seconds
    return _part_of_a_day(FAILING_ROWS / rows_per_hour)


def _part_of_a_day(max_hours: float) -> int:
    """Return the seconds of the longest time that divides a day and has at most so many hours, but at least one."""
    return 3600 * next((hours for hours in (24, 12, 8, 6, 4, 3, 2) if hours <= max_hours), 1)


def chunks_of_parts(inventory: Inventory, start: float, end: float) -> list[tuple[int, int]]:
    """Divide the intervals that a time touches into the chunks in which the counts of parts are read."""
    return split(*whole_intervals(start, end), chunk_seconds(inventory, "checks"))


def cut_at(chunk: tuple[int, int], times: Sequence[int]) -> list[tuple[int, int]]:
    """Divide a chunk at those of some sorted times that lie within it."""
    start, end = chunk
    return list(pairwise((start, *(at for at in times if start < at < end), end)))


def split(start: int, end: int, seconds: int) -> list[tuple[int, int]]:
    """Split ``[start, end)`` at the multiples of ``seconds``.

    ``seconds`` divides a day, so no piece crosses midnight UTC, where the collector's daily history files end.
    """
    edges = range(start - start % seconds + seconds, end, seconds)
    return list(pairwise((start, *edges, end))) if start < end else []
