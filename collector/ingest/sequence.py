"""Track exactly which batch sequence numbers have arrived from one sender, as compact ranges (pure).

A sender numbers its batches 1, 2, 3, … without gaps; they may arrive twice or out of order. The numbers received are
kept as sorted, disjoint, non-adjacent ranges: one pair for a sender that loses nothing, and one more for each gap.
"""

from bisect import bisect_right

Ranges = tuple[tuple[int, int], ...]
"""Inclusive ``(first, last)`` pairs."""

RANGES_MAX = 1000
"""The limit on ranges for one process run of a sender; more gaps mean a broken sender rather than lost batches."""


def contains(ranges: Ranges, number: int) -> bool:
    """Return whether ``number`` lies in one of the ranges."""
    # A range that starts at ``number`` may sort after this pair, so the next range is tested too.
    i = bisect_right(ranges, (number, number)) - 1
    return any(first <= number <= last for first, last in ranges[max(i, 0) : i + 2])


def add(ranges: Ranges, number: int) -> Ranges:
    """Return ``ranges`` with ``number`` added."""
    if contains(ranges, number):
        return ranges
    if ranges and ranges[-1][1] + 1 == number:  # the common case: the next one
        return (*ranges[:-1], (ranges[-1][0], number))
    first = last = number
    untouched = []
    for low, high in ranges:
        if high == number - 1:
            first = low
        elif low == number + 1:
            last = high
        else:
            untouched.append((low, high))
    return tuple(sorted([*untouched, (first, last)]))


def fill_below(ranges: Ranges, number: int) -> Ranges:
    """Return ``ranges``, which contain ``number``, with all lower numbers added."""
    (_, last), *higher = [(first, last) for first, last in ranges if last >= number]
    return ((1, last), *higher)
