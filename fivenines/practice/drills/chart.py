"""Render the metrics sampled during a drill as an SVG chart (pure).

The faults are drawn as bars at the top. Below them is one panel for each figure, a metric that the scenario samples.
"""

import math
from collections.abc import Iterator, Sequence
from html import escape
from itertools import cycle

from cluster.faults.fault import Fault
from fivenines.practice.drills.figures import MeasuredFigure
from fivenines.practice.drills.scenario import Scenario

# Sizes and positions, in pixels.
_WIDTH = 760
_PLOT_LEFT = 56
_PLOT_RIGHT = 736
_PLOT_HEIGHT = 96
_ROW_HEIGHT = 20
_CHARACTER_WIDTH = 7.4

_COLOURS = ("#0072b2", "#d55e00", "#009e73", "#cc79a7", "#e69f00", "#56b4e9", "#555555")
_FAULT_COLOUR, _BOLD = "#eda93b", 'font-weight="bold"'
_GAP_SECONDS = 3.5
"""A line is interrupted if two consecutive samples are further apart than this."""


def render_chart(scenario: Scenario, figures: Sequence[MeasuredFigure]) -> str:
    """Return a complete SVG document with the scenario's faults and the sampled figures."""
    ends = [points[-1][0] for figure in figures for points in figure.lines.values() if points]
    layout = _ChartLayout(scenario, max([1.0, *ends]))
    elements = [_svg_text(_PLOT_LEFT, 24, scenario.name, f'{_BOLD} font-size="15"'), *layout.draw_faults()]
    for figure in figures:
        elements += layout.draw_panel(figure)
    height = layout.y + 10
    head = (
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{_WIDTH}" height="{height}" viewBox="0 0 {_WIDTH} {height}" '
        f'role="img" font-family="Helvetica, Arial, sans-serif" font-size="12" fill="#222">'
        f'<title>{escape(scenario.about or scenario.name)}</title><rect width="100%" height="100%" fill="#fff"/>'
    )
    return "\n".join([head, *elements, "</svg>\n"])


class _ChartLayout:
    """Lays out SVG elements from top to bottom; ``y`` is the first free row of pixels."""

    def __init__(self, scenario: Scenario, seconds: float) -> None:
        self._seconds = seconds
        self._spans: dict[str, list[tuple[float, float]]] = {}
        """The left and right edges of each fault's bars, by the fault's label."""
        for scheduled in scenario.faults:
            end = seconds if scheduled.lasts is None else scheduled.at + scheduled.lasts
            self._spans.setdefault(_format_fault(scheduled.fault), []).append((self._x(scheduled.at), self._x(end)))
        self.y = 36

    def _x(self, at: float) -> float:
        return _PLOT_LEFT + (_PLOT_RIGHT - _PLOT_LEFT) * min(1.0, at / self._seconds)

    def draw_faults(self) -> Iterator[str]:
        """Yield one labelled row for each distinct fault, with bars for the times when it is scheduled."""
        for label, spans in self._spans.items():
            yield from (_svg_box(left, right, self.y, _ROW_HEIGHT - 3, 0.45) for left, right in spans)
            first_left, _ = spans[0]
            rightmost_start = _WIDTH - len(label) * _CHARACTER_WIDTH  # so that the label is not cut off
            label_x = max(_PLOT_LEFT, min(first_left + 4, rightmost_start))
            yield _svg_text(label_x, self.y + 13, label)
            self.y += _ROW_HEIGHT

    def draw_panel(self, figure: MeasuredFigure) -> Iterator[str]:
        """Yield the title, legend, axes and lines of one figure."""
        self.y += _ROW_HEIGHT
        yield _svg_text(_PLOT_LEFT, self.y, figure.name, _BOLD)
        yield from self._draw_legend(figure)
        top, bottom = self.y + 10, self.y + 10 + _PLOT_HEIGHT
        self.y = bottom + _ROW_HEIGHT
        for spans in self._spans.values():
            yield from (_svg_box(left, right, top, _PLOT_HEIGHT, 0.06) for left, right in spans)
        values = [0.0, *(value for points in figure.lines.values() for _, value in points)]
        ticks = _ticks(min(values), max(values) or 1.0, 4)

        def y(value: float) -> float:
            return bottom - _PLOT_HEIGHT * (value - ticks[0]) / (ticks[-1] - ticks[0])

        for tick in ticks:
            yield f'<path d="M{_PLOT_LEFT} {y(tick):.1f}H{_PLOT_RIGHT}" stroke="#d8dbe0"/>'
            yield _svg_text(_PLOT_LEFT - 6, y(tick) + 4, f"{tick:g}", 'text-anchor="end"')
        for tick in _ticks(0.0, self._seconds, 12):
            if tick <= self._seconds:
                yield _svg_text(self._x(tick), bottom + 16, f"{tick:g} s", 'text-anchor="middle"')
        for points, colour in zip(figure.lines.values(), cycle(_COLOURS)):
            path = ""
            previous_at = -math.inf
            for at, value in points:
                command = "M" if at - previous_at > _GAP_SECONDS else "L"  # M moves without drawing; L draws a line
                path += f"{command}{self._x(at):.1f} {y(value):.1f}"
                previous_at = at
            yield f'<path d="{path}" fill="none" stroke="{colour}" stroke-width="2" stroke-linejoin="round"/>'

    def _draw_legend(self, figure: MeasuredFigure) -> Iterator[str]:
        x = _PLOT_LEFT + (len(figure.name) + 2) * _CHARACTER_WIDTH
        for line, colour in zip(figure.lines, cycle(_COLOURS)):
            # A figure that is not split by a label has one line with an empty name, which needs no legend.
            if line:
                width = (len(line) + 3) * _CHARACTER_WIDTH
                if x + width > _WIDTH:
                    x, self.y = _PLOT_LEFT, self.y + 16
                yield _svg_text(x, self.y, f"■ {line}", f'fill="{colour}"')
                x += width


def _ticks(low: float, high: float, max_steps: int) -> list[float]:
    """Return round axis values that cover the range in about ``max_steps`` steps."""
    rough = (high - low) / max_steps
    power = 10.0 ** math.floor(math.log10(rough))
    step = next(power * factor for factor in (1, 2, 5, 10) if power * factor >= rough)
    return [step * number for number in range(math.floor(low / step), math.ceil(high / step) + 1)]


def _format_fault(fault: Fault) -> str:
    fields = fault.model_dump(mode="json", by_alias=True, exclude_defaults=True, exclude={"kind", "seed"})
    details = ", ".join(f"{key} {_format_value(value)}" for key, value in fields.items())
    return f"{fault.kind}: {details}" if details else str(fault.kind)


def _format_value(value: object) -> str:
    if isinstance(value, dict):
        return " ".join(value.values())
    return f"{value:g}" if isinstance(value, float) else str(value)


def _svg_text(x: float, y: float, text: str, style: str = "") -> str:
    return f'<text x="{x:.1f}" y="{y:.1f}" {style}>{escape(text)}</text>'


def _svg_box(left: float, right: float, top: float, height: float, opacity: float) -> str:
    size = f'width="{max(2.0, right - left):.1f}" height="{height}"'
    return f'<rect x="{left:.1f}" y="{top}" {size} fill="{_FAULT_COLOUR}" fill-opacity="{opacity}"/>'
