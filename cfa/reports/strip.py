"""A period of five-minute intervals as one picture: a row a day, drawn as inline SVG (pure)."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import groupby

from cfa.reports.figures import Run
from cfa.reports.period import Period

SHADES = {
    "good": ("#62b98a", "no failure"),
    "faint": ("#d9c94a", "≤ 0.1 % failed"),
    "light": ("#eda93b", "≤ 1 %"),
    "strong": ("#dd6b30", "≤ 10 %"),
    "dark": ("#b3202c", "> 10 %"),
    "none": ("#cfd3d8", "not watched"),
    "excluded": ("#8fa9d6", "excluded"),
}
"""Colour and meaning. Colours are attributes in the picture: the PDF's renderer applies no page styles to SVG."""
_HOUR, _ROW, _BAR, _LEFT, _TOP, _RIGHT = 30, 20, 16, 84, 18, 76


def shade(good: int, bad: int) -> str:
    """The shade of an interval or day by its share of bad attempts: five steps, an order of magnitude or so each."""
    if good + bad == 0:
        return "none"
    steps = ((0.0, "good"), (0.001, "faint"), (0.01, "light"), (0.1, "strong"))
    return next((name for bound, name in steps if bad / (good + bad) <= bound), "dark")


def runs(counts: Mapping[int, tuple[int, int]], starts: range, excluded: Collection[int] = ()) -> tuple[Run, ...]:
    """Joins neighbours that look alike: a calm week is one run. ``counts``: start → good and bad."""
    found = []
    for name, group in groupby(starts, lambda at: "excluded" if at in excluded else shade(*counts.get(at, (0, 0)))):
        its = list(group)
        good, bad = map(sum, zip(*(counts.get(at, (0, 0)) for at in its), strict=True))
        found.append(Run(its[0], its[-1] + starts.step, name, good + bad, bad))
    return tuple(found)


def strip(all_runs: Sequence[Run], period: Period, figures: Sequence[str] = ()) -> str:
    """An SVG of the period, with ``figures`` at the end of the days. The future stays blank."""
    days, width = period.days(), _LEFT + 24 * _HOUR + _RIGHT
    parts = [_text(_LEFT + hour * _HOUR, 12, f"{hour:02d}:00") for hour in range(0, 24, 3)]
    for number, day in enumerate(days):
        y = _TOP + number * _ROW
        parts += [_text(0, y + 12, f"{day.local(day.start):%a %d %b}"), *_bars(all_runs, day, y)]
        parts += [_text(width, y + 12, figure, "end") for figure in figures[number : number + 1]]
    return (
        f'<svg class="strip" viewBox="0 0 {width} {_TOP + len(days) * _ROW}" role="img" font-family="sans-serif"'
        f' aria-label="Availability by five-minute interval">{"".join(parts)}</svg>'
    )


def _text(x: int, y: int, text: str, anchor: str = "start") -> str:
    return f'<text x="{x}" y="{y}" font-size="12" fill="#5c646d" text-anchor="{anchor}">{text}</text>'


def _bars(all_runs: Sequence[Run], day: Period, y: int) -> Iterator[str]:
    """A day of 23 or 25 hours fills the same width."""
    scale = 24 * _HOUR / (day.end - day.start)
    for run in all_runs:
        start, end = max(run.start, day.start), min(run.end, day.end)
        if start < end:
            what = f"{run.bad:,} of {run.n:,} failed" if run.bad else SHADES[run.shade][1]
            yield (
                f'<rect x="{_LEFT + (start - day.start) * scale:g}" y="{y}" width="{(end - start) * scale:g}" height="{_BAR}"'
                f' fill="{SHADES[run.shade][0]}"><title>{day.local(run.start):%a %H:%M} to {day.local(run.end):%a %H:%M}:'
                f" {what}</title></rect>"
            )
