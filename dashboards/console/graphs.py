"""Compute the SVG geometry of the console's graphs and daily bars, in a 100 × 100 box that the page stretches (pure).

Lines are broken where there is no data. A mood is the name of a colour: ``well`` (healthy), ``warn`` (minor problem),
``hurt`` (failing) or ``blind`` (no data).
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import groupby

from dashboards.console import wording
from dashboards.console.payloads import Series

FLOORS = (0.9999, 0.999, 0.995, 0.99, 0.95, 0.9, 0.5, 0.0)
"""The possible lower ends of the availability axis."""
BAND_WIDTH_MIN = 0.8
"""The minimum width of a band, so that an incident of a few seconds stays visible in a month's graph."""
BAD_DAY_BUDGETS = 10
"""A day's bar is red if the day spent this many days' worth of error budget."""


@dataclass(frozen=True, slots=True)
class Band:
    """A full-height shaded time span, for an incident or missing data. ``mood`` selects its colour."""

    mood: str
    x: float
    width: float


@dataclass(frozen=True, slots=True)
class Graph:
    """A graph to draw.

    ``lines`` holds SVG paths by name. ``limit`` is the y coordinate of the objective or latency limit, if there is one.
    ``axis`` holds the labels of the y axis, from the top down.
    """

    lines: dict[str, str]
    bands: list[Band]
    limit: float | None
    axis: list[str]
    summary: str


def availability(series: Series, objective: float | None) -> Graph:
    """Build the graph of the fraction of good attempts."""
    ratios = [good / (good + bad) if good + bad else None for good, bad in _counts(series)]
    lowest = min((ratio for ratio in ratios if ratio is not None), default=None)
    floor = next(
        (candidate for candidate in FLOORS if candidate < min(1.0 if lowest is None else lowest, objective or 1.0)), 0.0
    )
    return Graph(
        lines={"availability": _svg_path(ratios, floor, 1.0)},
        bands=_bands(series, ratios),
        limit=None if objective is None else _height(objective, floor, 1.0),
        axis=[wording.objective(round(value, 6)) for value in (1.0, (1 + floor) / 2, floor)],
        summary="no data" if lowest is None else f"lowest {wording.percent_short(lowest)}",
    )


def latency(series: Series, slow_ms: float | None) -> Graph:
    """Build the graph of median and 99th-percentile latency."""
    highest = max((value for value in series.p99_ms if value is not None), default=None)
    needed = max(highest or 0.0, slow_ms or 0.0, 1.0)
    decade = 10.0 ** math.floor(math.log10(needed))
    top = next(factor * decade for factor in (1.2, 2, 3, 4, 6, 8, 12) if factor * decade > needed)
    return Graph(
        lines={"p50": _svg_path(series.p50_ms, 0.0, top), "p99": _svg_path(series.p99_ms, 0.0, top)},
        bands=_bands(series, series.p99_ms),
        limit=None if slow_ms is None else _height(slow_ms, 0.0, top),
        axis=[wording.milliseconds(top), wording.milliseconds(top / 2), "0"],
        summary="no data" if highest is None else f"p99 up to {wording.milliseconds(highest)}",
    )


def ticks(series: Series) -> list[str]:
    """Return five evenly spaced labels for the time axis."""
    length = series.step * len(series.good)
    times = [series.start + length * quarter / 4 for quarter in range(5)]
    return [wording.day(at) if length > 2 * 86400 else wording.clock(at)[:5] for at in times]


def readings(series: Series) -> Iterator[str]:
    """Yield a text description of each data point."""
    for index, ((good, bad), p50, p99) in enumerate(zip(_counts(series), series.p50_ms, series.p99_ms, strict=False)):
        text = f"{wording.percent(good / (good + bad))} of {wording.whole(good + bad)}" if good + bad else "no data"
        times = "" if p99 is None else f", p50 {wording.milliseconds(p50)}, p99 {wording.milliseconds(p99)}"
        yield f"{wording.minute(series.start + index * series.step)}: {text}{times}"


def days(series: Series, objective: float | None) -> list[tuple[str, str]]:
    """Return the mood (colour) and tooltip of each day's bar."""
    bars = []
    for index, (good, bad) in enumerate(_counts(series)):
        ratio = good / (good + bad) if good + bad else None
        text = "no data" if ratio is None else wording.percent(ratio)
        bars.append((_mood(ratio, objective or 1.0), f"{wording.day(series.start + index * series.step)}: {text}"))
    return bars


def watched_seconds(series: Series, start: float, end: float) -> float:
    """Return the time from ``start`` to ``end``, less the whole steps in it without data, when fivenines was off."""
    if series.is_partial:
        return end - start
    gaps = (series.start + index * series.step for index, counts in enumerate(_counts(series)) if not any(counts))
    return end - start - series.step * sum(start <= gap and gap + series.step <= end for gap in gaps)


def _mood(ratio: float | None, objective: float) -> str:
    if ratio is None:
        return "blind"
    if ratio >= objective:
        return "well"
    return "hurt" if 1 - ratio >= min(0.5, BAD_DAY_BUDGETS * (1 - objective)) else "warn"


def _counts(series: Series) -> list[tuple[int, int]]:
    return [(good or 0, bad or 0) for good, bad in zip(series.good, series.bad, strict=False)]


def _height(value: float, low: float, high: float) -> float:
    """Return the y coordinate of a value: 0 for ``high`` at the top, and 100 for ``low`` at the bottom."""
    return round(100 * (high - value) / (high - low), 1)


def _runs(values: Sequence[float | None]) -> Iterator[tuple[float, float, list[float]]]:
    """Yield the left edge, width and values of each stretch with or without data."""
    x = 0.0
    for _, group in groupby(values, key=lambda value: value is None):
        run = list(group)
        width = 100 * len(run) / len(values)
        yield x, width, [value for value in run if value is not None]
        x += width


def _svg_path(values: Sequence[float | None], low: float, high: float) -> str:
    """Return a path through the middle of each interval, extended to a stretch's edges so that a lone point shows."""
    path = ""
    for x, width, run in _runs(values):
        if run:
            points = (
                f"{x + (i + 0.5) * width / len(run):.1f},{_height(value, low, high):g}" for i, value in enumerate(run)
            )
            path += f"M{x:.1f},{_height(run[0], low, high):g} {' '.join(points)}H{x + width:.1f}"
    return path


def _bands(series: Series, values: Sequence[float | None]) -> list[Band]:
    """Return the bands for missing data, followed by those for incidents."""
    bands = [Band("blind", round(x, 2), round(width, 2)) for x, width, run in _runs(values) if not run]
    scale = 100 / (series.step * len(series.good))
    for incident in series.incidents:
        left = max(0.0, (incident.start - series.start) * scale)
        right = 100.0 if incident.end is None else min(100.0, (incident.end - series.start) * scale)
        if right > 0:
            width = max(BAND_WIDTH_MIN, right - left)
            x = min(max(0.0, (left + right - width) / 2), 100 - width)
            bands.append(Band("hurt" if incident.severity == "page" else "warn", round(x, 2), round(width, 2)))
    return bands
