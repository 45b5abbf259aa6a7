"""Lint rules for the Grafana dashboards, modelled on the relevant rules of grafana/dashboard-linter (pure)."""

import re
from typing import get_args

from dashboards.boards.board import Json
from dashboards.boards.panels import GRAY, Unit

COUNTER_READERS = ("rate(", "increase(", "irate(")
AGGREGATION = re.compile(r"\b(sum|max|min|count|avg)( by )?\(")
COUNTER_RANGE = re.compile(r"(?:_total|_bucket)(?:\{[^}]*\})?\[([^\]]+)\]")
COUNTER = re.compile(r"\b[a-z_]+(?:_total|_bucket)\b")


def lint(dashboard: Json) -> list[str]:
    """Return a message for each rule that the dashboard violates."""
    panels = [panel for panel in dashboard["panels"] if panel["type"] != "row"]
    problems = [*_lint_board(dashboard), *_lint_layout(dashboard["panels"])]
    for panel in panels:
        problems += [f"{panel['title'] or 'a panel'}: {problem}" for problem in _lint_panel(panel)]
    titles = [panel["title"] for panel in panels]
    problems += [
        f"{title}: two panels have this title" for title in sorted({name for name in titles if titles.count(name) > 1})
    ]
    return problems


def _lint_board(dashboard: Json) -> list[str]:
    """Check the rules that apply to the dashboard as a whole."""
    # Each rule maps the message for a violation to whether it is met. Grafana's refresh 2 is "on time range change".
    variables = dashboard["templating"]["list"]
    rules = {
        "it has no uid": bool(dashboard.get("uid")),
        "it can be edited by hand": dashboard.get("editable") is False,
        "it has an id, which belongs to one Grafana only": dashboard.get("id") is None,
        "it has no data source variable": any(variable["type"] == "datasource" for variable in variables),
        "a variable is not read again when the time changes": all(variable["refresh"] == 2 for variable in variables if variable["type"] == "query"),
    }  # fmt: skip
    return [problem for problem, passed in rules.items() if not passed]


def _lint_panel(panel: Json) -> list[str]:
    """Check the rules that apply to one panel."""
    unit = panel["fieldConfig"]["defaults"].get("unit")
    # Each rule maps the message for a violation to whether it is met.
    rules = {
        "no title": bool(panel.get("title")),
        "no description": bool(panel.get("description")),
        f"unknown unit {unit}": unit in get_args(Unit),
        "no query": bool(panel.get("targets")),
        "a data source is baked in": panel["datasource"]["uid"] == "${datasource}",
        "a missing value is not gray": panel["fieldConfig"]["defaults"]["thresholds"]["steps"][0]["color"] == GRAY,
    }
    problems = [problem for problem, passed in rules.items() if not passed]
    return problems + [problem for target in panel.get("targets", []) for problem in lint_expression(target["expr"])]


def lint_expression(promql: str) -> list[str]:
    """Check the rules for a PromQL expression that need no parser."""
    problems = [
        f"range [{window}] is not $__rate_interval"
        for window in COUNTER_RANGE.findall(promql)
        if window != "$__rate_interval"
    ]
    if COUNTER.search(promql):
        if not any(reader in promql for reader in COUNTER_READERS):
            problems.append("a counter is not read through rate or increase")
        if not AGGREGATION.search(promql):
            problems.append("a counter is not aggregated")
    if not re.search(r'region=~"\$region"', promql):
        problems.append("it does not filter by region")
    return problems


def _lint_layout(panels: list[Json]) -> list[str]:
    """Check that panel ids are unique and that no panel overlaps another or exceeds the page's width."""
    problems = [] if len({panel["id"] for panel in panels}) == len(panels) else ["panel ids are not unique"]
    occupied: set[tuple[int, int]] = set()
    for panel in panels:
        grid = panel["gridPos"]
        squares = {
            (x, y) for x in range(grid["x"], grid["x"] + grid["w"]) for y in range(grid["y"], grid["y"] + grid["h"])
        }
        if occupied & squares:
            problems.append(f"{panel['title']}: overlaps another panel")
        if grid["x"] + grid["w"] > 24:  # Grafana's grid has 24 columns
            problems.append(f"{panel['title']}: wider than the page")
        occupied |= squares
    return problems
