"""Generated dashboards are valid, up to date and deterministic."""

import copy
import json
import re
from pathlib import Path
from typing import Any

import pytest
import yaml

from dashboards.build import BOARDS, GENERATED, build
from dashboards.check import check
from dashboards.lint import lint, lint_expression
from tests.dashboards.board_reader import panel

ROOT = Path(__file__).resolve().parents[3]
BOARD = BOARDS["region-now"]


@pytest.mark.slow
def test_the_dashboards_are_valid_and_current() -> None:
    """Rules kept, PromQL parses, the checked-in JSON is what the code makes."""
    assert check() == []


def test_links_and_annotation_switches_are_not_hidden_in_a_menu() -> None:
    assert [name for name, board in BOARDS.items() if "inControlsMenu" in json.dumps(board)] == []


def test_a_build_writes_the_boards_that_are_checked_in(tmp_path: Path) -> None:
    written = {path.name: path.read_bytes() for path in build(tmp_path) if path.suffix == ".json"}
    assert written == {path.name: path.read_bytes() for path in GENERATED.glob("*.json")}


@pytest.mark.slow
def test_a_stale_file_is_found(tmp_path: Path) -> None:
    """The message names the command that regenerates it."""
    assert any("fivenines dashboards build" in problem for problem in check(tmp_path))


@pytest.mark.parametrize("name", BOARDS)
def test_links_lead_to_boards_and_queries_use_the_boards_variables(name: str) -> None:
    """Each board links to all others, and names no variable that Grafana would leave unfilled."""
    board, text = BOARDS[name], json.dumps(BOARDS[name])
    assert all(set(board["links"][0]["tags"]) <= set(other["tags"]) for other in BOARDS.values())
    assert set(re.findall(r"/d/([\w-]+)", text)) <= {other["uid"] for other in BOARDS.values()}
    assert set(re.findall(r"\$\{?([a-z]+)", text)) == {one["name"] for one in board["templating"]["list"]}


@pytest.mark.parametrize("name", ["services", "service"])
@pytest.mark.parametrize("title", ["Worst tenants and routes", "Tenants and routes that missed"])
def test_an_empty_table_of_tenants_says_why_and_an_empty_cell_has_a_dash(name: str, title: str) -> None:
    """Grafana shows the default ``noValue`` in place of a table without rows, and a column's in its empty cells."""
    table = panel(name, title)
    settings = table["fieldConfig"]
    assert settings["defaults"]["noValue"].startswith("No data. Either no tenants or routes are counted, or")
    for column in settings["overrides"][: len(table["targets"])]:
        assert {"id": "noValue", "value": "–"} in column["properties"]


@pytest.mark.parametrize("name", ["services", "service", "region-now"])
def test_a_graph_of_latency_says_whether_it_is_of_probes_or_of_real_requests(name: str) -> None:
    graphs = [one for one in BOARDS[name]["panels"] if "latency" in one["title"].lower()]
    assert graphs
    for graph in graphs:
        is_of_requests = "service_request_duration_seconds" in graph["targets"][0]["expr"]
        assert graph["title"].startswith("Request latency" if is_of_requests else "Probe latency")


@pytest.mark.parametrize("name", ["services", "service"])
def test_the_names_of_tenants_take_the_width_that_the_figures_leave(name: str) -> None:
    """Grafana divides the free width among the columns that have none of their own."""
    table = panel(name, "Worst tenants and routes")
    widths = {
        column["matcher"]["options"]: setting["value"]
        for column in table["fieldConfig"]["overrides"]
        for setting in column["properties"]
        if setting["id"] == "custom.width"
    }
    assert widths == {"Uptime": 93, "Downtime": 121, "Verdict": 93}
    assert table["gridPos"]["w"] == 24


def broken(**changes: Any) -> dict[str, Any]:
    """The board with its second panel changed."""
    dashboard: dict[str, Any] = copy.deepcopy(BOARD)
    dashboard["panels"][1] |= changes
    return dashboard


@pytest.mark.parametrize(
    ("dashboard", "problem"),
    [
        (broken(description=""), "no description"),
        (broken(fieldConfig={"defaults": {"thresholds": {"steps": [{"color": "green"}]}}}), "not gray"),
        (broken(title=""), "no title"),
        (broken(targets=[]), "no query"),
        (broken(datasource={"type": "prometheus", "uid": "mine"}), "baked in"),
        (broken(gridPos={"x": 1, "y": 1, "w": 24, "h": 5}), "wider than the page"),
        (copy.deepcopy(BOARD) | {"editable": True}, "edited by hand"),
    ],
)
def test_each_dashboard_rule_catches_a_violation(dashboard: dict[str, Any], problem: str) -> None:
    assert any(problem in found for found in lint(dashboard))


@pytest.mark.parametrize(
    ("promql", "problem"),
    [
        ('sum(store_requests_total{region=~"$region"})', "not read through rate"),
        ('rate(store_requests_total{region=~"$region"}[$__rate_interval])', "not aggregated"),
        ('sum(rate(store_requests_total{region=~"$region"}[5m]))', "not $__rate_interval"),
        ("sum(rate(store_requests_total[$__rate_interval]))", "filter by region"),
    ],
)
def test_a_bad_expression_is_named(promql: str, problem: str) -> None:
    """Counters, ranges and the region filter."""
    assert any(problem in found for found in lint_expression(promql))


def test_the_alarm_engines_metrics_are_documented() -> None:
    """Every cfa metric that a query names stands in docs/reference/metrics.md."""
    text = json.dumps(BOARDS)
    named = set(re.findall(r"\bcfa_[a-z_]+", text))
    documented = set(re.findall(r"`(cfa_[a-z_]+)`", (ROOT / "docs/reference/metrics.md").read_text()))
    assert named
    assert named - documented == set()


def test_every_rate_has_two_samples_at_one_scrape_a_minute() -> None:
    """Grafana's ``$__rate_interval`` is at least four times the query's own interval."""
    queries = [query for board in BOARDS.values() for one in board["panels"] for query in one.get("targets", [])]
    assert min(4 * int(query["interval"].removesuffix("s")) for query in queries if "rate(" in query["expr"]) >= 120


@pytest.mark.parametrize("name", ["dashboards.yaml", "datasources.yaml"])
def test_provisioning_files_are_yaml_of_version_one(name: str) -> None:
    """As Grafana's file provisioning wants them."""
    assert yaml.safe_load((ROOT / "dashboards/provisioning" / name).read_text())["apiVersion"] == 1
