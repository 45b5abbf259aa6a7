"""Draw a service's uptime by checks, servers and clients as one inline SVG (pure).

Colours are SVG attributes, as the PDF renderer ignores page CSS in SVG. No user text goes into the chart.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from cfa.reports.figures.strip import svg_text
from cfa.reports.model.period import Period
from cfa.reports.model.sources import SourceHistory
from fivenines_core.model.formatting import objective_percent
from fivenines_core.model.step_graph import axis_floor, step_path


class Stroke(NamedTuple):
    """The look of a line."""

    colour: str
    width: float


STROKES = {"checks": Stroke("#a9c3ee", 7), "servers": Stroke("#e6a422", 3.5), "clients": Stroke("#1f6f78", 1.3)}
"""Each line is thinner than the one beneath it, so that all three show where they agree."""
_PLOT_WIDTH = 420
_PLOT_HEIGHT = 100
_VIEW_BOX = "-68 -10 496 136"
"""The plot, with room for its labels to the left and below."""


def source_chart(sources: Sequence[SourceHistory], period: Period) -> str:
    """Return a chart with a line for each source."""
    floor = axis_floor(ratio for source in sources for ratio in source.steps)
    elements = [*_uptime_axis(floor), *_time_axis(sources[0], period)]
    for source in sources:
        colour, width = STROKES[source.source]
        path = step_path(source.steps, floor, 1.0, _PLOT_WIDTH)
        elements.append(f'<path d="{path}" fill="none" stroke="{colour}" stroke-width="{width}"/>')
    return (
        f'<svg class="chart" viewBox="{_VIEW_BOX}" role="img" font-family="sans-serif"'
        f' aria-label="Uptime by source over time">{"".join(elements)}</svg>'
    )


def _uptime_axis(floor: float) -> Iterator[str]:
    for fraction in (0.0, 0.5, 1.0):
        y = fraction * _PLOT_HEIGHT
        yield f'<path d="M0,{y:g}H{_PLOT_WIDTH}" stroke="#7d858e" stroke-opacity=".3"/>'
        yield svg_text(-8, y + 4, objective_percent(1 - fraction * (1 - floor)), "end")


def _time_axis(source: SourceHistory, period: Period) -> Iterator[str]:
    seconds = len(source.steps) * source.step_seconds
    for fraction, anchor in ((0.0, "start"), (0.5, "middle"), (1.0, "end")):
        at = source.start + fraction * seconds
        is_by_day = source.step_seconds >= 86_400
        day = period.local(min(at, period.end - 1))  # the period's end is the midnight of a day outside it
        label = f"{day:%d %b %Y}" if is_by_day else period.format_time(at)
        yield svg_text(fraction * _PLOT_WIDTH, _PLOT_HEIGHT + 20, label, anchor)
