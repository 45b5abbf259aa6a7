"""Draw a period's five-minute intervals as an inline SVG strip chart, coloured by failures (pure).

The chart has one row per day. For a quarter or a year it has one row per month, so that it fits on a page.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from itertools import pairwise

import numpy as np

from cfa.reports.model.period import Period
from cfa.reports.model.report import IntervalRun
from fivenines_core.wire.arrays import Ints, Mask

SHADES = {
    "good": ("#62b98a", "no failure"),
    "faint": ("#d9c94a", "≤ 0.1 % failed"),
    "light": ("#eda93b", "≤ 1 %"),
    "strong": ("#dd6b30", "≤ 10 %"),
    "dark": ("#b3202c", "> 10 %"),
    "none": ("#cfd3d8", "no data"),
    "excluded": ("#8fa9d6", "excluded"),
}
"""The colour and legend text of each shade. Colours are SVG attributes, as the PDF renderer ignores page CSS in SVG."""
# These sizes are in SVG units.
_HOUR = 30  # the width of an hour
_ROW = 20  # the height of a row
_BAR = 16  # the height of the bar in a row
_LEFT, _TOP, _RIGHT = 84, 18, 76  # the margins
_DAY = 25  # the width of a day in a month's row
_BY_PRECEDENCE = ("none", "excluded", "good", "faint", "light", "strong", "dark")
"""A day's cell takes the last of these shades that any of its intervals has."""


def shade(good: int, bad: int) -> str:
    """Return the shade for the failure ratio of an interval or day: five steps, about an order of magnitude each."""
    if good + bad == 0:
        return "none"
    steps = ((0.0, "good"), (0.001, "faint"), (0.01, "light"), (0.1, "strong"))
    return next((name for bound, name in steps if bad / (good + bad) <= bound), "dark")


def merge_runs(starts: range, good: Ints, bad: Ints, is_excluded: Mask | None = None) -> tuple[IntervalRun, ...]:
    """Merge consecutive intervals of the same shade into runs. The arrays have an entry for each of ``starts``."""
    # Start with "good" wherever there is a success. Only the few intervals with failures need a call of ``shade``.
    names = np.where(good != 0, "good", "none").astype(object)
    for index in np.flatnonzero(bad).tolist():
        names[index] = shade(int(good[index]), int(bad[index]))
    if is_excluded is not None:
        names[is_excluded] = "excluded"
    changes = (np.flatnonzero(names[1:] != names[:-1]) + 1).tolist()
    edges = [0, *changes, len(starts)] if starts else []
    # These are the running totals at each edge, so a run's counts are the difference between its two edges.
    bad_before = np.append(0, bad.cumsum())[edges].tolist()
    good_before = np.append(0, good.cumsum())[edges].tolist()
    runs = []
    for number, (first, end) in enumerate(pairwise(edges)):
        failed = bad_before[number + 1] - bad_before[number]
        total = good_before[number + 1] - good_before[number] + failed
        ends_at = starts[end - 1] + starts.step
        runs.append(IntervalRun(start=starts[first], end=ends_at, shade=names[first], n=total, bad=failed))
    return tuple(runs)


def strip_title(period: Period) -> str:
    """Return the heading of the period's chart."""
    return "The worst five minutes of each day" if period.is_long else "Every five minutes"


def strip(all_runs: Sequence[IntervalRun], period: Period, day_labels: Sequence[str] = ()) -> str:
    """Return the period's SVG, with one of ``day_labels`` at the end of each day's row. The future stays blank."""
    if period.is_long:
        return _strip_of_months(all_runs, period)
    days = period.days()
    width = _LEFT + 24 * _HOUR + _RIGHT
    elements = [svg_text(_LEFT + hour * _HOUR, 12, f"{hour:02d}:00") for hour in range(0, 24, 3)]
    for number, day in enumerate(days):
        y = _TOP + number * _ROW
        elements += [svg_text(0, y + 12, f"{day.local(day.start):%a %d %b}"), *_svg_bars(all_runs, day, y)]
        if number < len(day_labels):
            elements.append(svg_text(width, y + 12, day_labels[number], "end"))
    return _svg(elements, width, len(days), "Availability by five-minute interval")


def _strip_of_months(all_runs: Sequence[IntervalRun], period: Period) -> str:
    """Return an SVG with a cell for each day, in the shade of its worst interval."""
    months = 0
    y = _TOP
    elements = [svg_text(_LEFT + (day - 0.5) * _DAY, 12, str(day), "middle") for day in (1, 5, 10, 15, 20, 25, 30)]
    for day in period.days():
        date = day.local(day.start)
        if date.day == 1 or day.start == period.start:
            y = _TOP + months * _ROW
            months += 1
            elements.append(svg_text(0, y + 12, f"{date:%b %Y}"))
        first = bisect_right(all_runs, day.start, key=lambda run: run.end)
        stop = bisect_left(all_runs, day.end, key=lambda run: run.start)
        if shades := {run.shade for run in all_runs[first:stop]}:
            colour, meaning = SHADES[max(shades, key=_BY_PRECEDENCE.index)]
            elements.append(
                f'<rect x="{_LEFT + (date.day - 1) * _DAY}" y="{y}" width="{_DAY - 2}" height="{_BAR}"'
                f' fill="{colour}"><title>{date:%a %d %b}: {meaning}</title></rect>'
            )
    return _svg(elements, _LEFT + 31 * _DAY, months, strip_title(period))


def _svg(elements: Sequence[str], width: int, rows: int, label: str) -> str:
    return (
        f'<svg class="strip" viewBox="0 0 {width} {_TOP + rows * _ROW}" role="img" font-family="sans-serif"'
        f' aria-label="{label}">{"".join(elements)}</svg>'
    )


def svg_text(x: float, y: float, text: str, anchor: str = "start") -> str:
    """Return a label. ``text`` is not escaped, so it must not come from users."""
    return f'<text x="{x:g}" y="{y:g}" font-size="12" fill="#5c646d" text-anchor="{anchor}">{text}</text>'


def _svg_bars(all_runs: Sequence[IntervalRun], day: Period, y: int) -> Iterator[str]:
    """Yield the rectangles of one day's row. A day of 23 or 25 hours fills the same width."""
    scale = 24 * _HOUR / (day.end - day.start)
    for run in all_runs:
        start, end = max(run.start, day.start), min(run.end, day.end)
        if start < end:
            tooltip = f"{run.bad:,} of {run.n:,} failed" if run.bad else SHADES[run.shade][1]
            yield (
                f'<rect x="{_LEFT + (start - day.start) * scale:g}" y="{y}" width="{(end - start) * scale:g}" height="{_BAR}"'
                f' fill="{SHADES[run.shade][0]}"><title>{day.local(run.start):%a %H:%M} to {day.local(run.end):%a %H:%M}:'
                f" {tooltip}</title></rect>"
            )
