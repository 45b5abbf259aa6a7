"""Draw a service's trends as inline SVG: the failures of each week, and of each hour of the week (pure).

Colours are SVG attributes, as the PDF renderer ignores page CSS in SVG. No user text goes into the charts.
"""

from math import ceil, sqrt

from cfa.reports.figures.strip import SHADES, svg_text
from cfa.reports.model.trend_model import WEEKDAYS, ServiceTrend
from cfa.reports.rendering import trend_wording, wording

_WIDTH, _HEIGHT = 420, 132
_GOOD, _BAD, _EMPTY = SHADES["good"][0], SHADES["dark"][0], SHADES["none"][0]
_MAX_WEEK_LABELS = 6


def heat(bad: int, max_bad: int) -> float:
    """Return an hour's intensity from 0 to 1. The square root keeps small counts visible beside one long outage."""
    return sqrt(bad / max_bad) if bad else 0.0


def weeks_chart(trend: ServiceTrend) -> str:
    """Return a chart with a bar for each week, which hangs down from 100 %, and a line at the objective."""
    left, top, bottom = 80, 8, _HEIGHT - 20
    allowed = 1 - trend.objective
    scale = max(1.25 * allowed, 1e-9, *(1 - week.headline for week in trend.weeks if week.headline is not None))
    step, line = (_WIDTH - left) / max(len(trend.weeks), 4), top + (bottom - top) * allowed / scale
    labels = {line: wording.percent(trend.objective)}
    if line - top >= 12:
        labels[top] = "100 %"
    if bottom - line >= 24:
        labels[bottom] = wording.against(1 - scale, trend.objective)
    elements = [svg_text(left - 6, y + 4, text, "end") for y, text in labels.items()]
    for number, week in enumerate(trend.weeks):
        x, lost = left + number * step, 1 - (1.0 if week.headline is None else week.headline)
        colour = _EMPTY if week.headline is None else _BAD if week.has_missed(trend.objective) else _GOOD
        tooltip = (
            f"{week.week}: {'no data' if week.headline is None else wording.against(week.headline, trend.objective)}"
        )
        if week.downtime_seconds:
            tooltip += f", down {trend_wording.downtime(week.downtime_seconds)}"
        tooltip += " (estimated)" * week.uptime_estimated
        if week.former_objective:
            tooltip += f"; the objective was {wording.percent(week.former_objective)}"
        elements.append(
            f'<rect x="{x + step * 0.15:.1f}" y="{top}" width="{step * 0.7:.1f}" height="{max(2, (bottom - top) * lost / scale):.1f}"'
            f' fill="{colour}"><title>{tooltip}</title></rect>'
        )
        if (len(trend.weeks) - 1 - number) % ceil(len(trend.weeks) / _MAX_WEEK_LABELS) == 0:
            elements.append(svg_text(x + step / 2, _HEIGHT - 3, week.week[5:], "middle"))
    elements.append(f'<path d="M{left} {line:.1f}H{_WIDTH}" stroke="#7d858e" stroke-dasharray="4 3"/>')
    return _svg("Uptime by week" if trend.has_uptime else "Availability by week", elements)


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
        f"<title>{hour.weekday} {hour.hour:02d}:00: {hour.bad:,} failed, in {wording.counted(hour.weeks, 'week')}</title></rect>"
        for hour in trend.hours
    ]
    return _svg(f"Failed {trend_wording.unit(trend)}s by hour of the week", elements)


def _svg(label: str, elements: list[str]) -> str:
    return f'<svg class="chart" viewBox="0 0 {_WIDTH} {_HEIGHT}" role="img" font-family="sans-serif" aria-label="{label}">{"".join(elements)}</svg>'
