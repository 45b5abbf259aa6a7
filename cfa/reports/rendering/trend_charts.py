"""Draw a service's trends as inline SVG: the uptime of each week, and the failures of each hour of the week (pure).

Colours are SVG attributes, as the PDF renderer ignores page CSS in SVG. No user text goes into the charts.
"""

from math import ceil, sqrt

from cfa.reports.figures.strip import SHADES, svg_text
from cfa.reports.model.trend_model import WEEKDAYS, ServiceTrend, WeekTrend
from cfa.reports.rendering import trend_wording, wording
from fivenines_core.model import uptime_wording
from fivenines_core.model.formatting import objective_percent, plural
from fivenines_core.model.unknown_events import verdict_text

_WIDTH, _HEIGHT = 420, 132
_LABEL_HEIGHT = 12
_MAX_WEEK_LABELS = 6


def heat(bad: int, max_bad: int) -> float:
    """Return an hour's intensity from 0 to 1. The square root keeps small counts visible beside one long outage."""
    return sqrt(bad / max_bad) if bad else 0.0


def weeks_chart(trend: ServiceTrend, time_zone: str) -> str:
    """Return a chart with a bar for each week, which rises to its uptime, and a line at the objective."""
    left, top, bottom = 80, 8, _HEIGHT - 20
    lowest = min([trend.objective, *(week.headline for week in trend.weeks if week.headline is not None)])
    # The axis begins a little below the lowest figure, so that the worst week still has a bar.
    axis_length = min(1.0, max(1.25 * (1 - lowest), 1e-9))

    def y_of(ratio: float) -> float:
        return min(bottom - 2, top + (bottom - top) * (1 - ratio) / axis_length)

    line = y_of(trend.objective)
    labels = {line: objective_percent(trend.objective)}
    for ratio in (1.0, lowest):
        if abs(y_of(ratio) - line) >= _LABEL_HEIGHT:
            labels[y_of(ratio)] = wording.against(ratio, trend.objective)
    elements = [svg_text(left - 6, y + 4, text, "end") for y, text in labels.items()]
    step = (_WIDTH - left) / max(len(trend.weeks), 4)
    for number, week in enumerate(trend.weeks):
        x = left + number * step
        y = y_of(week.headline or 0.0)
        colour, _ = SHADES[_shade(week, trend.objective)]
        elements.append(
            f'<rect x="{x + step * 0.15:.1f}" y="{y:.1f}" width="{step * 0.7:.1f}" height="{bottom - y:.1f}"'
            f' fill="{colour}"><title>{_tooltip(week, trend.objective, time_zone)}</title></rect>'
        )
        weeks_before_last = len(trend.weeks) - 1 - number
        if weeks_before_last % ceil(len(trend.weeks) / _MAX_WEEK_LABELS) == 0:
            _year, _, label = week.week.partition("-")
            elements.append(svg_text(x + step / 2, _HEIGHT - 3, label, "middle"))
    elements.append(f'<path d="M{left} {line:.1f}H{_WIDTH}" stroke="#7d858e" stroke-dasharray="4 3"/>')
    return _svg("Uptime by week" if trend.has_uptime else "Availability by week", elements)


def _shade(week: WeekTrend, objective: float) -> str:
    if week.headline is None:
        return "none"
    if week.has_missed(objective):
        return "dark"
    return "light" if week.is_below_so_far(objective) else "good"


def _tooltip(week: WeekTrend, objective: float, time_zone: str) -> str:
    tooltip = f"{week.week}: {'no data' if week.headline is None else wording.against(week.headline, objective)}"
    if week.has_only_failures:
        tooltip = f"{week.week}: {uptime_wording.all_failed(week.failed_requests)}"
    if week.downtime_seconds:
        tooltip += f", down {trend_wording.downtime(week.downtime_seconds)}"
    if week.uptime_estimated:
        tooltip += f" ({uptime_wording.estimated(week.estimated_downtime_seconds, week.downtime_seconds)})"
    if week.is_below_so_far(objective):
        tooltip += "; below the objective so far"
    if week.uptime is not None and week.uptime_verdict == "not_enough_watched":
        tooltip += f"; {verdict_text(week, time_zone)}"
    if week.former_objective:
        tooltip += f"; the objective was {objective_percent(week.former_objective)}"
    return tooltip


def hours_chart(trend: ServiceTrend) -> str:
    """Return a grid of weekdays and hours, darker where more requests failed."""
    left, column, row = 36, 16, 16
    elements = [svg_text(left + hour * column, _HEIGHT - 3, f"{hour:02d}:00") for hour in range(0, 24, 6)]
    for number, weekday in enumerate(WEEKDAYS):
        elements.append(svg_text(0, number * row + 12, weekday))
        elements.append(
            f'<rect x="{left}" y="{number * row}" width="{24 * column - 1}" height="{row - 1}" fill="#7d858e" fill-opacity=".14"/>'
        )
    elements += [
        f'<rect x="{left + hour.hour * column}" y="{WEEKDAYS.index(hour.weekday) * row}" width="{column - 1}" height="{row - 1}"'
        f' fill="#d1343f" fill-opacity="{0.15 + 0.85 * heat(hour.bad, trend.hours[0].bad):.2f}">'
        f"<title>{hour.weekday} {hour.hour:02d}:00: {hour.bad:,} failed, in {plural(hour.weeks, 'week')}</title></rect>"
        for hour in trend.hours
    ]
    return _svg(f"Failed {trend_wording.unit(trend)}s by hour of the week", elements)


def _svg(label: str, elements: list[str]) -> str:
    return f'<svg class="chart" viewBox="0 0 {_WIDTH} {_HEIGHT}" role="img" font-family="sans-serif" aria-label="{label}">{"".join(elements)}</svg>'
