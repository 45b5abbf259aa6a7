"""Lay out trends as lines for the terminal (shell)."""

import textwrap
from collections.abc import Iterable, Iterator, Sequence
from math import ceil

from rich.cells import cell_len
from rich.text import Text

from cfa.reports import trend_wording, wording
from cfa.reports.trend_charts import heat
from cfa.reports.trend_model import WEEKDAYS, ServiceTrend, Trends, WeekTrend
from fivenines.commands.views import escape_for_terminal

BARS, SHADES = "▁▂▃▄▅▆▇█", "·░▒▓█"
SPARK_WEEKS = 12
MAX_NAME_WIDTH = 22
MAX_WARNED_SERVICES = 10
LABEL_WIDTH = 21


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
    name_width = min(
        MAX_NAME_WIDTH + max(0, width - 80), max(7, *(cell_len(_title(trend)) for trend in trends.services))
    )
    yield from _wrap(f"Trends of {len(trends.services):,} services: {trend_wording.span(trends)}", width, "bold")
    yield Text()
    yield Text(
        f"{'Service':<{name_width}} {'Available':>10}  {'By week':<{SPARK_WEEKS}} {'Pages':>5} {'Blips':>6}  Error budget",
        "bold",
    )
    for trend in trends.services:
        name = Text(_title(trend))
        name.truncate(name_width, overflow="ellipsis", pad=True)
        pages, blips = (_count(getattr(week, field) for week in trend.weeks) for field in ("pages", "blips"))
        availability = f" {wording.against(trend.ratio, trend.objective):>10}  ", _style(trend.ratio, trend.objective)
        budget = wording.budget(trend.budget.left), "red" if trend.budget.state == "spent" else ""
        yield Text.assemble(name, availability, _sparkline(trend), f" {pages:>5} {blips:>6}  ", budget)
    yield from _wrap(
        f"By week: failures of up to {SPARK_WEEKS} weeks. ▁ none, ▂ to ▄ within the objective, ▅ to █ missed it.",
        width,
        "dim",
    )
    if trends.response is not None:
        yield Text()
        yield from _facts(trend_wording.response_times(trends.response), width)
    warned = [
        (trend, warnings) for trend in trends.services if (warnings := list(trend_wording.warnings(trend, trends)))
    ]
    for trend, warnings in warned[:MAX_WARNED_SERVICES]:
        yield Text()
        yield from _wrap(
            trend.title if trend.title == trend.service else f"{trend.title} ({trend.service})", width, "bold"
        )
        yield from _facts(warnings, width)
    yield Text()
    if len(warned) > MAX_WARNED_SERVICES:
        yield from _wrap(
            f"Findings for {wording.counted(len(warned) - MAX_WARNED_SERVICES, 'more service')} are not shown.", width
        )
    yield Text("One service in detail: fivenines trends SERVICE", "dim")


def _detail(trend: ServiceTrend, trends: Trends, width: int) -> Iterator[Text]:
    availability, objective = wording.against(trend.ratio, trend.objective), wording.percent(trend.objective)
    yield from _wrap(f"{trend.title}: {availability} available, objective {objective}", width, "bold")
    counted_by = "" if trend.source == "canary" else f". Counted by: {wording.SOURCES[trend.source]}"
    yield from _wrap(trend_wording.span(trends) + counted_by, width, "dim")
    yield Text()
    yield Text(f"{'Week':<8}  {'From':<6} {'Available':>10} {'Pages':>6} {'Blips':>6} {'Failed':>11}", "bold")
    max_lost = max(1 - trend.objective, 1e-9, *(1 - week.ratio for week in trend.weeks if week.ratio is not None))
    for week in trend.weeks:
        line = Text(f"{week.week}  {trend_wording.date(week.start, trends).partition(' ')[2]:>6} ")
        if week.ratio is None:
            yield line.append(f"{'no data':>10}", "dim")
            continue
        style, bar = (
            _style(week.ratio, trend.objective),
            "█" * ceil((1 - week.ratio) / max_lost * max(0, min(width, 80) - 55)),
        )
        line.append(f"{wording.against(week.ratio, trend.objective):>10}", style)
        line.append(f" {_count([week.pages]):>6} {_count([week.blips]):>6} {week.bad:>11,}")
        yield line.append(f"  {bar}".rstrip(), style or "green")
    if trend.hours:
        yield Text()
        yield from _heat_map(trend)
    yield Text()
    yield from _facts(trend_wording.facts(trend, trends), width)


def _heat_map(trend: ServiceTrend) -> Iterator[Text]:
    bad, max_bad = {(hour.weekday, hour.hour): hour.bad for hour in trend.hours}, trend.hours[0].bad
    yield Text.assemble(("Failed requests by hour of the week", "bold"), (f" (· none, █ up to {max_bad:,})", "dim"))
    yield Text("     " + "".join(f"{hour:02d}:00 " for hour in range(0, 24, 3)).rstrip(), "dim")
    for weekday in WEEKDAYS:
        levels = [ceil(heat(bad.get((weekday, hour), 0), max_bad) * (len(SHADES) - 1)) for hour in range(24)]
        yield Text.assemble(
            f"{weekday}  ", *((SHADES[level] * 2, "red") if level else ("· ", "dim") for level in levels)
        )


def _sparkline(trend: ServiceTrend) -> Text:
    line = Text.assemble(*(_spark(week, trend.objective) for week in trend.weeks[-SPARK_WEEKS:]))
    line.pad_right(SPARK_WEEKS - len(line))
    return line


def _spark(week: WeekTrend, objective: float) -> tuple[str, str]:
    """Return a bar for the failures of a week, in multiples of those that the objective allows."""
    if week.ratio is None:
        return " ", ""
    burn = (1 - week.ratio) / max(1 - objective, 1e-12)
    return BARS[sum(burn > bound for bound in (0, 0.25, 0.5, 1, 2, 5, 10))], _style(week.ratio, objective) or "green"


def _style(ratio: float | None, objective: float) -> str:
    return "red" if ratio is not None and ratio < objective else ""


def _count(counts: Iterable[int | None]) -> str:
    known = [count for count in counts if count is not None]
    return f"{sum(known):,}" if known else "–"


def _title(trend: ServiceTrend) -> str:
    return " ".join(escape_for_terminal(trend.title).split())


def _facts(facts: Iterable[tuple[str, str]], width: int) -> Iterator[Text]:
    for label, text in facts:
        for number, line in enumerate(textwrap.wrap(text.replace(" %", "\xa0%"), max(20, width - LABEL_WIDTH))):
            yield Text.assemble((f"{'' if number else label:<{LABEL_WIDTH}}", "cyan"), line.replace("\xa0", " "))


def _wrap(text: str, width: int, style: str = "") -> Iterator[Text]:
    return (Text(line, style) for line in textwrap.wrap(escape_for_terminal(text), width))
