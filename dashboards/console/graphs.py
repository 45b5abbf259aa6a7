"""Compute the SVG geometry of the console's graphs and daily bars, in a 100 × 100 box that the page stretches (pure).

Lines are broken where there is no data. A mood is the name of a colour: ``healthy``, ``warn`` (minor problem),
``failing`` or ``unknown`` (no data).

A ``Series`` has a list for each measure, with one value for each *step* of time, and None for a step without data. Its
``source`` says what was counted. ``canaries`` means probes, and ``counters`` means the real requests of a service
without probes. ``servers`` or ``clients`` means that the real requests of that source were asked for.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import chain, groupby, zip_longest

from msgspec.structs import replace

from dashboards.console import wording
from fivenines_core.model.deployment_wording import source_text
from fivenines_core.model.spans import Span, clip
from fivenines_core.model.step_graph import axis_floor, step_path, y_of
from fivenines_core.wire.api_history import Series
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_services import Service
from fivenines_core.wire.interval import INTERVAL_SECONDS

BAND_WIDTH_MIN = 0.8
"""The minimum width of a band, so that an incident of a few seconds stays visible in a month's graph."""
MARGIN_SECONDS_MIN = 120
"""The least time that is shown before and after an incident."""
DAY_BARS_MIN = 14
"""The fewest daily bars, so that the first days do not become wide blocks."""
BAD_DAY_BUDGETS = 10
"""A day's bar is red if the day spent this many days' worth of error budget, or was at most 50 % available."""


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
    ``axis`` holds the labels of the y axis, from the top down. ``view`` is the SVG ``viewBox``, which may cut off a
    part of the first and the last step.
    """

    lines: dict[str, str]
    bands: list[Band]
    limit: float | None
    axis: list[str]
    summary: str
    view: str = "0 0 100 100"


def uptime_name(series: Series | None, service: Service) -> str:
    """Return the title of a service's graph of what succeeded."""
    if series and series.has_uptime:
        return "Uptime"
    return "Probes that succeeded" if service.has_uptime and service.source == "canaries" else "Availability"


def crop(series: Series, steps_min: int = 1) -> Series:
    """Drop the steps before the first data, but keep at least ``steps_min`` steps."""
    first = max(0, min(series.first_step or 0, len(series.good) - steps_min))
    return _take(series, first, len(series.good))


def fit(series: Series) -> Series:
    """Crop a series to the time with data. The last step is dropped if it is empty, as it may have only just begun."""
    series = crop(series)
    ends_with_downtime = series.downtime_seconds and series.downtime_seconds[-1]
    ends_with_refusals = series.refused and series.refused[-1]
    is_empty = len(series.good) > 1 and series.good[-1] is None and not (ends_with_downtime or ends_with_refusals)
    return _take(series, 0, len(series.good) - 1) if is_empty else series


def uptime_around(series: Series | None, incident: Incident) -> Series | None:
    """Return the finest uptime of an incident's time, without the wide margins that only long steps need."""
    if series is None or series.close_up is None:
        return series
    series = series.close_up
    ended_at = incident.ended_at or incident.closed_at or series.start + length(series)
    margin = max(MARGIN_SECONDS_MIN, (ended_at - incident.started_at) / 2)
    first = int((incident.started_at - margin - series.start) / series.step)
    end = math.ceil((ended_at + margin - series.start) / series.step)
    return _take(series, max(0, first), max(0, end))


def _take(series: Series, first: int, end: int) -> Series:
    names = (
        "good",
        "bad",
        "uptime",
        "downtime_seconds",
        "p50_ms",
        "p99_ms",
        "requests_per_second",
        "refused",
        "refused_per_second",
    )
    columns = {name: values[first:end] for name in names if (values := getattr(series, name))}
    sources = {name: values[first:end] for name, values in series.sources.items()}
    return replace(series, start=series.start + first * series.step, sources=sources, **columns)


def _hold(series: Series, values: Sequence[float | None]) -> list[float | None]:
    """Carry each value over empty steps for up to two probe intervals, so that a rarely probed service has a line."""
    steps_max = 2 * (series.interval_seconds or 0.0) // series.step
    age = 0  # the number of empty steps since the last value
    held: list[float | None] = []
    for good, value in zip(series.good, values, strict=False):
        age = age + 1 if good is None else 0
        repeats_last_value = held and 0 < age <= steps_max
        held.append(held[-1] if repeats_last_value else value)
    return held


def _ratios(series: Series) -> list[float | None]:
    """Return each step's uptime, or its share of good attempts if the series has no uptime."""
    if series.uptime and series.has_uptime:
        return series.uptime
    return _hold(series, [good / (good + bad) if good + bad else None for good, bad in _counts(series)])


def has_several_sources(series: Series) -> bool:
    """Return whether there are lines of checks, servers and clients to compare."""
    return series.has_uptime and len(series.sources) > 1


def availability(series: Series, objective: float | None, *, by_source: bool = False) -> Graph:
    """Build the graph of uptime, as one line or ``by_source``, or else of the fraction of good attempts."""
    ratios = _ratios(series)
    lowest = min((ratio for ratio in ratios if ratio is not None), default=None)
    lines = series.sources if by_source else {"availability": ratios}
    floor = axis_floor([objective, *chain.from_iterable(lines.values())])
    summary = "no data" if lowest is None else f"lowest {wording.percent(lowest)}"
    if series.has_uptime:
        summary = wording.downtime(
            sum(filter(None, series.downtime_seconds or ())), is_estimate=series.uptime_estimated
        )
    if series.averaged:
        summary += ", averaged where exact times are unknown"
    return Graph(
        lines={name: step_path(values, floor, 1.0) for name, values in lines.items()},
        bands=_bands(series, ratios),
        limit=None if objective is None else y_of(objective, floor, 1.0),
        axis=[wording.objective(round(value, 6)) for value in (1.0, (1 + floor) / 2, floor)],
        summary=summary,
        view=_view(series),
    )


def latency(series: Series, slow_ms: float | None) -> Graph:
    """Build the graph of median and 99th-percentile latency."""
    highest = max((value for value in series.p99_ms if value is not None), default=None)
    top = _axis_top(max(highest or 0.0, slow_ms or 0.0, 1.0))
    p50 = _hold(series, series.p50_ms)
    p99 = _hold(series, series.p99_ms)
    return Graph(
        lines={"p50": step_path(p50, 0.0, top), "p99": step_path(p99, 0.0, top)},
        bands=_bands(series, p99),
        limit=None if slow_ms is None else y_of(slow_ms, 0.0, top),
        axis=[wording.milliseconds(top), wording.milliseconds(top / 2), "0"],
        summary="no data" if highest is None else _latency_summary(series, highest),
        view=_view(series),
    )


def requests(series: Series) -> Graph:
    """Build the graph of real requests a minute, and of those that failed or were refused."""
    counts = _counts(series)
    rates = [None if rate is None else 60 * rate for rate in series.requests_per_second]
    # A red line along the bottom would look like failures, so it is drawn only where there are some.
    failed = [
        rate * bad / (good + bad) if rate and bad else None for rate, (good, bad) in zip(rates, counts, strict=True)
    ]
    refused = [None if rate is None else 60 * rate for rate in series.refused_per_second]
    top = _axis_top(max(filter(None, [*rates, *refused]), default=1.0))
    lines = {"requests": step_path(rates, 0.0, top), "failed-requests": _columns(failed, top)}
    if any(refused):
        lines = {"refused-requests": _columns(refused, top), **lines}  # the first is drawn behind the others
    # A step in which every request was refused has data, although it has no share of good ones.
    known = [count or ratio for ratio, count in zip_longest(_ratios(series), series.refused)]
    return Graph(
        lines=lines,
        bands=_bands(series, known),
        limit=None,
        axis=[f"{value:,.10g}" for value in (top, top / 2, 0)],
        summary=_requests_text(
            sum(good for good, _ in counts), sum(bad for _, bad in counts), sum(filter(None, series.refused))
        ),
        view=_view(series),
    )


def _requests_text(good: int, bad: int, refused: int | None) -> str:
    texts = [f"{bad:,} of {good + bad:,} failed"] if good + bad else []
    if refused:
        texts.append(f"{refused:,} refused or excluded")
    return "; ".join(texts) or "no data"


def _columns(values: Sequence[float | None], top: float) -> str:
    """Return a path to fill, with a column for each step that has a value."""
    width = 100 / len(values)
    # Each column is traced from its bottom left corner (M): up (V), to the right (h), down (V), and back (Z).
    return "".join(
        f"M{index * width:.2f},100V{y_of(value, 0.0, top):g}h{width:.2f}V100Z"
        for index, value in enumerate(values)
        if value is not None
    )


def _axis_top(highest: float) -> float:
    """Return the next round number whose half, the middle label, is round too."""
    decade = 10.0 ** math.floor(math.log10(highest))
    return next(factor * decade for factor in (1.2, 2, 3, 4, 6, 8, 12) if factor * decade > highest)


def _latency_summary(series: Series, highest: float) -> str:
    bound = "reached" if highest == series.latency_max_ms else "up to"
    return f"p99 {bound} {_latency_text(series, highest)}"


def _latency_text(series: Series, value: float | None) -> str:
    """Format a latency. The last bucket has no upper bound, so nobody knows how slow its requests were."""
    text = wording.milliseconds(value)
    return f"{text} or more" if value and value == series.latency_max_ms else text


def whose(series: Series) -> str:
    """Say what a series' counts and latencies are of."""
    if series.source in ("servers", "clients"):
        return f"real requests, counted by {series.source}, in steps of {wording.duration(series.step)}"
    return "real requests" if series.source == "counters" else "probes"


def long_steps_note(series: Series) -> str:
    """Warn that long steps blur a short outage. The text is empty for short ones."""
    if series.step < INTERVAL_SECONDS:
        return ""
    return f"Each step is the average of {wording.duration(series.step)}, so a shorter outage looks longer and milder."


def latest_latency(series: Series) -> str:
    """Return the latest median and 99th percentile, to stand beside a graph without an axis."""
    p50, p99 = (next(filter(None, reversed(values)), None) for values in (series.p50_ms, series.p99_ms))
    return "no data" if p50 is None else f"{wording.milliseconds(p50)}, p99 {wording.milliseconds(p99)}"


def length(series: Series) -> float:
    """Return the time that a series covers, in seconds."""
    return series.step * len(series.good)


def _shown_time(series: Series) -> Span:
    """Return the time that the axis covers.

    The steps of real requests are long, so counting may have begun within the first step, and the last may reach into
    the future. The time that was not counted is cut off.
    """
    start = series.start
    end = start + length(series)
    if series.counted_since and start < series.counted_since < start + series.step:
        start = series.counted_since
    if series.counted_until and start < series.counted_until < end:
        end = series.counted_until
    return start, end


def _view(series: Series) -> str:
    start, end = _shown_time(series)
    scale = 100 / length(series)
    return f"{(start - series.start) * scale:g} 0 {(end - start) * scale:g} 100"


def deployment_marks(series: Series, zone: str) -> Iterator[tuple[float, str]]:
    """Yield the x coordinate and the tooltip of each deployment in the time that the axis covers."""
    start, end = _shown_time(series)
    for each in series.deployments:
        if start <= each.at <= end:
            x = round(100 * (each.at - series.start) / length(series), 2)
            when = f"{wording.day(each.at, zone)} {wording.moment(each.at, zone)}"
            yield x, f"{when}: {each.version} deployed, {source_text(each)}"


def ticks(series: Series, zone: str) -> list[str]:
    """Return five evenly spaced labels for the time axis."""
    start, end = _shown_time(series)
    seconds = end - start
    times = [start + seconds * quarter / 4 for quarter in range(5)]
    if seconds >= 4 * 86400:
        return [wording.day(at, zone) for at in times]
    clocks = [wording.clock(at, zone) for at in times]
    if seconds >= 1_800:  # on a shorter axis, a label without its seconds would be visibly misplaced
        clocks = [clock[: len("HH:MM")] for clock in clocks]
    if seconds > 86400:
        return [f"{wording.day(at, zone)} {clock}" for at, clock in zip(times, clocks, strict=True)]
    return clocks


def readings(series: Series, zone: str) -> Iterator[str]:
    """Yield a text description of each data point."""
    for index, (text, p50, p99) in enumerate(zip(_step_texts(series), series.p50_ms, series.p99_ms, strict=False)):
        times = "" if p99 is None else f", p50 {_latency_text(series, p50)}, p99 {_latency_text(series, p99)}"
        at = series.start + index * series.step
        sources = "".join(f", {name} {wording.percent(values[index])}" for name, values in series.sources.items())
        caveat = " (an average of several minutes)" if clip(series.averaged or (), at, at + series.step) else ""
        yield f"{wording.day(at, zone)} {wording.moment(at, zone)}: {text}{sources}{caveat}{times}"


def days(series: Series, objective: float | None) -> list[tuple[str, str]]:
    """Return the mood (colour) and tooltip of each UTC day's bar. There are none until a second day has data."""
    if len(crop(series).good) < 2 or series.first_step is None:
        return []
    series = crop(series, DAY_BARS_MIN)
    steps = zip(_ratios(series), _lost_shares(series), _step_texts(series), strict=False)
    return [
        (_mood(ratio, lost, objective or 1.0), f"{wording.day(series.start + index * series.step)}: {text}")
        for index, (ratio, lost, text) in enumerate(steps)
    ]


def _lost_shares(series: Series) -> list[float]:
    """Return the share of each step that was lost."""
    if series.has_uptime:
        # By its uptime, a day that has just begun would look worse than a whole day with far more downtime.
        return [(seconds or 0.0) / series.step for seconds in series.downtime_seconds or ()]
    return [0.0 if ratio is None else 1 - ratio for ratio in _ratios(series)]


def _step_texts(series: Series) -> list[str]:
    if series.requests_per_second:
        steps_of_requests = zip(_counts(series), series.refused, strict=False)
        return [_requests_text(*counts, refused) for counts, refused in steps_of_requests]
    if series.has_uptime:
        steps = zip(series.uptime or (), series.downtime_seconds or (), strict=False)
        return ["no data" if down is None else f"{wording.percent(up)}, {wording.downtime(down)}" for up, down in steps]
    return [
        f"{wording.percent(good / (good + bad))} of {wording.whole(good + bad)}" if good + bad else "no data"
        for good, bad in _counts(series)
    ]


def _mood(ratio: float | None, lost_share: float, objective: float) -> str:
    if ratio is None:
        return "unknown"
    if ratio >= objective:
        return "healthy"
    return "failing" if lost_share >= min(0.5, BAD_DAY_BUDGETS * (1 - objective)) else "warn"


def _counts(series: Series) -> list[tuple[int, int]]:
    return [(good or 0, bad or 0) for good, bad in zip(series.good, series.bad, strict=False)]


def gap_bands(values: Sequence[float | None]) -> list[Band]:
    """Return a band for each unbroken sequence of steps without data."""
    bands = []
    x = 0.0
    for is_gap, steps in groupby(values, key=lambda value: value is None):
        width = 100 * len(list(steps)) / len(values)
        if is_gap:
            bands.append(Band("unknown", round(x, 2), round(width, 2)))
        x += width
    return bands


def _bands(series: Series, values: Sequence[float | None]) -> list[Band]:
    """Return the bands for the gaps in a graph's ``values``, followed by those for incidents.

    An incident's band is moved back to the start of its first step, or the line would seem to fall before the incident
    began. That is not done for real requests, whose steps are so long that the incident would seem minutes early.
    """
    bands = gap_bands(values)
    scale = 100 / length(series)
    is_of_real_requests = series.counted_until is not None
    for incident in series.incidents:
        offset = incident.start - series.start
        if not is_of_real_requests:
            offset -= offset % series.step
        left = max(0.0, offset * scale)
        end = incident.recovered_at or incident.end
        right = 100.0 if end is None else min(100.0, (end - series.start) * scale)
        if right > 0 and left <= 100:
            width = max(BAND_WIDTH_MIN, right - left)
            # A band that was widened stays centred on its incident, and within the graph.
            x = min(max(0.0, (left + right - width) / 2), 100 - width)
            bands.append(Band("failing" if incident.severity == "page" else "warn", round(x, 2), round(width, 2)))
    return bands
