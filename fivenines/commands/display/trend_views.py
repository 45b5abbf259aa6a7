"""Lay out trends as lines for the terminal (shell).

A trend's ``headline`` is its uptime or, if it has none, its share of good requests.
"""

import textwrap
from collections.abc import Iterable, Iterator, Sequence
from math import ceil

from rich.text import Text

from cfa.reports.model.trend_model import WEEKDAYS, ServiceTrend, Trends, WeekTrend
from cfa.reports.rendering import trend_wording, wording
from cfa.reports.rendering.trend_charts import heat
from fivenines.commands.display.views import escape_for_terminal
from fivenines_core.model.formatting import objective_percent, plural
from fivenines_core.model.uptime_wording import all_failed

BARS, SHADES = "▁▂▃▄▅▆▇█", "·░▒▓█"
BURN_BOUNDS = (0, 0.25, 0.5, 1, 2, 5, 10)
"""A week's bar rises by one step for each of these multiples of its budget that it exceeds."""
SPARK_WEEKS = 12
MIN_NAME_WIDTH = 12
MAX_WARNED_SERVICES = 10
LABEL_WIDTH = 21
ESTIMATED = "~ Estimated for some of the time."


def render_trends(trends: Trends, silent: Sequence[str], width: int) -> Iterator[Text]:
    """Yield the detail of a single service, or an overview of several. ``silent`` names those without data."""
    if not trends.services:
        yield from _wrap(f"No data in these {trend_wording.span(trends)}.", width)
        yield from _wrap(
            "Trends appear as soon as `fivenines up` has probed a service. --weeks looks further back.", width
        )
        return
    yield from _detail(trends.services[0], trends, width) if len(trends.services) == 1 else _overview(trends, width)
    if silent:
        yield Text()
        yield from _wrap(f"No data: {', '.join(silent)}", width)


def _overview(trends: Trends, width: int) -> Iterator[Text]:
    yield from _wrap(f"Trends of {len(trends.services):,} services: {trend_wording.span(trends)}", width, "bold")
    yield Text()
    yield from _table(trends, width)
    what = "downtime" if any(trend.has_uptime for trend in trends.services) else "failures"
    legend = f"By week: {what} of up to {SPARK_WEEKS} weeks. ▁ none, ▂ to ▄ within the objective, ▅ to █ missed it."
    yield from _wrap(f"{legend} Budget: of the last 30 days.", width, "dim")
    if any(trend.uptime_estimated for trend in trends.services):
        yield from _wrap(ESTIMATED, width, "dim")
    if trends.response is not None:
        yield Text()
        yield from _facts(trend_wording.response_times(trends.response), width)
    warned = []
    for trend in trends.services:
        if warnings := list(trend_wording.warnings(trend, trends)):
            warned.append((trend, warnings))
    for trend, warnings in warned[:MAX_WARNED_SERVICES]:
        yield Text()
        yield from _wrap(
            trend.title if trend.title == trend.service else f"{trend.title} ({trend.service})", width, "bold"
        )
        yield from _facts(warnings, width)
    yield Text()
    if len(warned) > MAX_WARNED_SERVICES:
        yield from _wrap(
            f"Findings for {plural(len(warned) - MAX_WARNED_SERVICES, 'more service')} are not shown.", width
        )
    yield Text("One service in detail: fivenines trends SERVICE", "dim")


def _table(trends: Trends, width: int) -> Iterator[Text]:
    """Yield a line for each service. The names get the room that the figures leave."""
    figure = "Uptime" if any(trend.has_uptime for trend in trends.services) else "Available"
    labels = ("Service", figure, "Down", "By week", "Pages", "Blips", "Budget")
    head = [Text(label, "bold") for label in labels]
    rows = [head, *map(_cells, trends.services)]
    widths = [max(cell.cell_len for cell in column) for column in zip(*rows, strict=True)]
    gap = "  " if sum(widths) + 2 * len(widths) <= width else " "
    name_width, *figure_widths = widths
    room_for_names = width - sum(column_width + len(gap) for column_width in figure_widths)
    name_width = min(name_width, max(MIN_NAME_WIDTH, room_for_names))
    for name, *figures in rows:
        name.truncate(name_width, overflow="ellipsis")
        name.align("left", name_width)
        for cell, column_width, label in zip(figures, figure_widths, labels[1:], strict=True):
            cell.align("left" if label == "By week" else "right", column_width)
        yield Text(gap).join([name, *figures])


def _cells(trend: ServiceTrend) -> list[Text]:
    is_below = trend.headline is not None and trend.headline < trend.objective
    budget = Text(trend_wording.budget_left(trend), "red" if trend.shown_budget.state == "spent" else "")
    return [
        Text(_title(trend)),
        Text(_figure(trend, trend.objective), "red" if is_below else ""),
        Text(trend_wording.downtime(trend.downtime_seconds)),
        Text.assemble(*(_spark(week, trend.objective) for week in trend.weeks[-SPARK_WEEKS:])),
        Text(_count(week.pages for week in trend.weeks)),
        Text(_count(week.blips for week in trend.weeks)),
        Text("removed", "dim") if trend.removed else budget,
    ]


def _detail(trend: ServiceTrend, trends: Trends, width: int) -> Iterator[Text]:
    title = f"{trend.title} (removed)" if trend.removed else trend.title
    objective = objective_percent(trend.objective)
    yield from _wrap(f"{title}: {trend_wording.headline(trend)}, objective {objective}", width, "bold")
    counted_by = "" if trend.source == "canary" else f". Counted by: {wording.SOURCES[trend.source]}"
    yield from _wrap(trend_wording.span(trends) + counted_by, width, "dim")
    yield Text()
    figure, loss = ("Uptime", "Down") if trend.has_uptime else ("Available", "Failed")
    yield Text(f"{'Week':<8}  {'From':<6} {figure:>10} {loss:>11} {'Pages':>6} {'Blips':>6}", "bold")
    max_burn = max(1.0, *(_burn(week, trend.objective) for week in trend.weeks))
    for week in trend.weeks:
        line = Text(f"{week.week}  {trend_wording.day_and_month(week.start, trends):>6} ")
        if week.headline is None:
            yield line.append(f"{'no data':>10}", "dim")
            continue
        style = _warning_style(week, trend.objective)
        # The bar gets the room that the columns before it leave. Their 56 characters include the gaps.
        room_for_bar = max(0, min(width, 80) - 56)
        bar = "█" * ceil(_burn(week, trend.objective) / max_burn * room_for_bar)
        lost = trend_wording.downtime(week.downtime_seconds) if trend.has_uptime else f"{week.bad:,}"
        line.append(f"{_figure(week, week.former_objective or trend.objective):>10}", style)
        line.append(f" {lost:>11} {_count([week.pages]):>6} {_count([week.blips]):>6}")
        yield line.append(f"  {bar}".rstrip(), style or "green")
    if trend.uptime_estimated:
        yield from _wrap(ESTIMATED, width, "dim")
    if trend.hours:
        yield Text()
        yield from _heat_map(trend)
    yield Text()
    yield from _facts(trend_wording.facts(trend, trends), width)


def _heat_map(trend: ServiceTrend) -> Iterator[Text]:
    bad = {(hour.weekday, hour.hour): hour.bad for hour in trend.hours}
    max_bad = trend.hours[0].bad  # the worst hour comes first
    title = f"Failed {trend_wording.unit(trend)}s by hour of the week"
    yield Text.assemble((title, "bold"), (f" (· none, █ up to {max_bad:,})", "dim"))
    yield Text("     " + "".join(f"{hour:02d}:00 " for hour in range(0, 24, 3)).rstrip(), "dim")
    for weekday in WEEKDAYS:
        levels = [ceil(heat(bad.get((weekday, hour), 0), max_bad) * (len(SHADES) - 1)) for hour in range(24)]
        yield Text.assemble(
            f"{weekday}  ", *((SHADES[level] * 2, "red") if level else ("· ", "dim") for level in levels)
        )


def _spark(week: WeekTrend, objective: float) -> tuple[str, str]:
    """Return a week's bar in the column "By week", and its style. The bars from ▅ up exceed the objective's budget."""
    if week.headline is None:
        return " ", ""
    level = sum(_burn(week, objective) > bound for bound in BURN_BOUNDS)
    return BARS[level], _warning_style(week, objective) or "green"


def _warning_style(week: WeekTrend, objective: float) -> str:
    if week.has_missed(objective):
        return "red"
    return "yellow" if week.is_below_so_far(objective) else ""


def _burn(week: WeekTrend, objective: float) -> float:
    """Return a week's downtime, or else its failures, in multiples of what the objective allows."""
    if week.downtime_allowed_seconds is not None:
        return (week.downtime_seconds or 0.0) / max(week.downtime_allowed_seconds, 1e-12)
    objective = week.former_objective or objective
    return 0.0 if week.ratio is None else (1 - week.ratio) / max(1 - objective, 1e-12)


def _figure(trend: ServiceTrend | WeekTrend, objective: float) -> str:
    if trend.has_only_failures:
        return all_failed(trend.failed_requests)
    return ("~" if trend.uptime_estimated else "") + wording.against(trend.headline, objective)


def _count(counts: Iterable[int | None]) -> str:
    known = [count for count in counts if count is not None]
    return f"{sum(known):,}" if known else "–"


def _title(trend: ServiceTrend) -> str:
    return " ".join(escape_for_terminal(trend.title).split())


def _facts(facts: Iterable[tuple[str, str]], width: int) -> Iterator[Text]:
    for label, text in facts:
        # The temporary no-break space keeps a number and its % on one line.
        for number, line in enumerate(textwrap.wrap(text.replace(" %", "\xa0%"), max(20, width - LABEL_WIDTH))):
            yield Text.assemble((f"{'' if number else label:<{LABEL_WIDTH}}", "cyan"), line.replace("\xa0", " "))


def _wrap(text: str, width: int, style: str = "") -> Iterator[Text]:
    return (Text(line, style) for line in textwrap.wrap(escape_for_terminal(text), width))
