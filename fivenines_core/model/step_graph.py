"""Compute the SVG geometry that the graphs of the console and of the report share (pure)."""

from collections.abc import Iterable, Sequence

FLOORS = (0.9999, 0.999, 0.995, 0.99, 0.95, 0.9, 0.5, 0.0)
"""The possible lower ends of an axis of uptime or availability."""


def axis_floor(ratios: Iterable[float | None]) -> float:
    """Return the lower end of an axis that has room for all the known ``ratios``."""
    lowest = min((ratio for ratio in ratios if ratio is not None), default=1.0)
    return next((floor for floor in FLOORS if floor < lowest), 0.0)


def y_of(value: float, low: float, high: float) -> float:
    """Return the y coordinate of a value: 0 for ``high`` at the top, and 100 for ``low`` at the bottom."""
    return round(100 * (high - value) / (high - low), 1)


def step_path(values: Sequence[float | None], low: float, high: float, width: float = 100) -> str:
    """Return a path that is level within each step, and broken where a value is None.

    A slope from one step to the next would begin before the change that it shows.
    """
    path = ""
    for index, value in enumerate(values):
        if value is None:
            continue
        y = y_of(value, low, high)
        continues_line = index > 0 and values[index - 1] is not None
        path += f"V{y:g}" if continues_line else f"M{width * index / len(values):.1f},{y:g}"
        path += f"H{width * (index + 1) / len(values):.1f}"
    return path
