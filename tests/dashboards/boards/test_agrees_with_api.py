"""On a real Prometheus, every panel of *Services* and *Service* shows what the API gives the console.

A panel's figures are a dictionary. A line's key is its legend, and a cell's is its row's labels and its heading.
"""

import math
import re
from collections.abc import AsyncIterator, Callable
from functools import partial

import pytest
import pytest_asyncio

from dashboards.boards import queries as q
from dashboards.build import BOARDS
from dashboards.rules.policy import BAD
from tests.dashboards.board_reader import panel
from tests.dashboards.grafana_libraries import HEADINGS
from tests.dashboards.watched_services import SECONDS, SERVICES, Answers, Instance, watched

on_prometheus = pytest.mark.peer("prometheus")

STATES = ("ok", "maintenance", "unknown", "degraded", "failing")
VERDICTS = ("met", "not_enough_watched", "missed")
TILE = "__auto"
"""The legend of a panel's single figure."""
LAST_DECIMAL = 1e-6
"""Uptimes and objectives are shown with four decimals of a percent, rounded down."""
RATE_TOLERANCE = 2e-6
"""A rate's range is a millisecond longer than the ten minutes, and Prometheus extrapolates to that."""

type Figures = dict[str | tuple[str, ...], float | None]


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def instance(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Instance]:
    async with watched(tmp_path_factory.mktemp("instance")) as found:
        yield found


def shown(instance: Instance, board: str, title: str, service: str = "") -> Figures:
    """Return the present figures of a panel."""
    one, figures = panel(board, title), []
    for index, target in enumerate(one["targets"]):
        for labels, value in instance.results(target["expr"], service, is_daily=one.get("interval") == "1d"):
            if one["type"] == "table":
                headings = HEADINGS[f"{board}: {title}"]
                of_labels, of_values = headings[: -len(one["targets"])], headings[-len(one["targets"]) :]
                by_heading = {name.lower(): text for name, text in labels.items()}
                key = (*(by_heading[heading.lower()] for heading in of_labels), of_values[index])
            else:
                key = re.sub(r"{{(\w+)}}", r"{\1}", target["legendFormat"]).format_map(labels)
            figures.append((key, value))
    assert len(dict(figures)) == len(figures), f"two series have the same name: {figures}"
    return dict(figures)


def close_to(figures: Figures, board: str, title: str) -> object:
    """Match the known ones among the figures, as exactly as the panel shows them."""
    known = {key: value for key, value in figures.items() if value is not None}
    is_rate = panel(board, title)["fieldConfig"]["defaults"]["unit"] == "reqps"
    return pytest.approx(known, rel=RATE_TOLERANCE if is_rate else 0, abs=LAST_DECIMAL)


def cells(labels: tuple[str, ...], by_heading: dict[str, float | None]) -> Figures:
    return {(*labels, heading): value for heading, value in by_heading.items()}


def times(factor: float, value: float | None) -> float | None:
    return None if value is None else factor * value


def whole(seconds: float | None) -> int | None:
    return None if seconds is None else round(seconds)


def budget_left(account: dict) -> float | None:
    if account["remaining"] is None:
        return None
    return -1 if account["remaining"] < 0 else math.floor(100 * account["remaining"]) / 100


def budget_gone(account: dict) -> float | None:
    if account["remaining"] is None:
        return None
    if account["remaining"] <= 0:
        return 0
    return q.NONE if account["gone_at"] is None else 1000 * account["gone_at"]


def overview(api: Answers) -> dict[str, float | None]:
    row, account = api.row, api.row["accounts"]["availability"]
    return {
        "State": STATES.index(row["state"]),
        "Since": times(1000, row["since"]),
        "Uptime": row["uptime"],
        "Objective": row["objective"],
        "Downtime": whole(account["spent"]),
        "Allowed": whole(account["allowed"]),
        "Budget left": budget_left(account),
        "Last 24 hours": api.graphs["checks"]["uptime"][-1],
        "Budget gone": budget_gone(account),
        "Based on": int(row["uptime_estimated"]),
    }


def tile(title: str, api: Answers) -> Figures:
    return {TILE: overview(api)[title]}


def budgets(api: Answers) -> Figures:
    figures = {}
    for objective, account in api.row["accounts"].items():
        by_heading = {
            "Objective": account["objective"],
            "Reached": account["attainment"],
            "Budget left": budget_left(account),
            "Burn rate": account["burn_rates"].get("1h"),
            "Budget gone": budget_gone(account),
        }
        figures |= cells((api.row["name"], objective, account["window"]), by_heading)
    return figures


def burn_down(api: Answers) -> Figures:
    known = {key: each["remaining"] for key, each in api.row["accounts"].items() if each["remaining"] is not None}
    return {objective: math.floor(10_000 * left) / 10_000 for objective, left in known.items()}


def burn_rates(api: Answers) -> Figures:
    return {objective: account["burn_rates"].get("1h") for objective, account in api.row["accounts"].items()}


def latency(api: Answers, source: str, percentile: str) -> float | None:
    return times(0.001, api.graphs[source][f"{percentile}_ms"][-1])


def request_rates(api: Answers) -> Figures:
    good, bad = (api.graphs["checks"][outcome][-1] for outcome in ("good", "bad"))
    of_checks = None if good is None else (good + bad) / SECONDS
    return {"checks": of_checks} | {each: api.graphs[each]["requests_per_second"][-1] for each in api.row["traffic"]}


def request_latencies(api: Answers) -> Figures:
    lines = {f"{source}, {p}": latency(api, source, p) for source in api.row["traffic"] for p in ("p50", "p99")}
    return lines | {"limit": times(0.001, api.row["slow_ms"])}


def slower_p99(api: Answers) -> float | None:
    return max((latency(api, source, "p99") for source in api.row["traffic"]), default=None)


def recent_successes(api: Answers) -> float | None:
    return api.row["windows"]["5m"]["availability"]


def source_tile(source: str, api: Answers) -> Figures:
    by_source = {each["name"]: each["uptime"] for each in api.row["sources"]}
    return {TILE: by_source.get(source)}


def worst_parts(api: Answers) -> Figures:
    figures = {}
    for part in api.parts["parts"]:
        by_heading = {
            "Uptime": part["uptime"],
            "Downtime": whole(part["downtime_seconds"]),
            "Verdict": VERDICTS.index(part["uptime_verdict"]),
        }
        figures |= cells((part["service"], part["part"]), by_heading)
    return figures


def missed_parts(api: Answers) -> Figures:
    if not api.parts["parts"]:
        return {}
    by_heading = {"Missed": api.parts["counts"].get("missed", 0), "As of": 1000 * api.parts["computed_at"]}
    return cells((api.row["name"],), by_heading)


def successes_by_check(api: Answers) -> Figures:
    lines = (line for line in api.row["parts"] if "endpoint" in line["scope"])
    return {line["scope"]["endpoint"]: line["windows"]["1h"]["availability"] for line in lines}


def failed_probes(api: Answers) -> Figures:
    """The API does not divide them by outcome, but all have got an HTTP 500."""
    failed = api.graphs["checks"]["bad"][-1]
    return {} if failed is None else dict.fromkeys(BAD, 0) | {"server_fault": failed / SECONDS}


def by_location(field: str, factor: float, api: Answers) -> Figures:
    return {each["location"]: times(factor, each[field]) for each in api.locations}


def open_incidents(api: Answers) -> Figures:
    return {
        (one["id"], one["severity"], "First failure"): 1000 * one["first_failure_at"] for one in api.row["incidents"]
    }


def uptimes(api: Answers) -> Figures:
    figures = overview(api)
    return {"24 hours": figures["Last 24 hours"], "window": figures["Uptime"], "objective": figures["Objective"]}


def failed_share_today(api: Answers) -> Figures:
    uptime = api.days["uptime"][-1]
    return {} if uptime is None else {"failed": 1 - uptime}


TILES = ("State", "Since", "Uptime", "Objective", "Based on", "Downtime", "Allowed", "Budget left")
SERVICE: dict[str, Callable[[Answers], Figures]] = {
    **{title: partial(tile, title) for title in TILES},
    "Error budgets": budgets,
    "Budget burn-down": burn_down,
    "Burn rate": burn_rates,
    "Request rate": request_rates,
    "Request latency": request_latencies,
    "Probes that succeeded": lambda api: {"success": recent_successes(api)},
    "Probe latency": lambda api: {percentile: latency(api, "checks", percentile) for percentile in ("p50", "p99")},
    "Checks": partial(source_tile, "checks"),
    "Servers": partial(source_tile, "servers"),
    "Clients": partial(source_tile, "clients"),
    "Uptime by source": lambda api: {source: steps[-2] for source, steps in api.five_minutes["sources"].items()},
    "Worst tenants and routes": worst_parts,
    "Tenants and routes that missed": missed_parts,
    "Successes by check or endpoint": successes_by_check,
    "Failed probes": failed_probes,
    "Successes by location": partial(by_location, "availability", 1),
    "Probe latency by location, median": partial(by_location, "p50_ms", 0.001),
    "Probe latency by location, p99": partial(by_location, "p99_ms", 0.001),
    "Open incidents": open_incidents,
    "Uptime over time": uptimes,
    "Failed share by day": failed_share_today,
}
"""What each panel of *Service* must show."""
STATE_COUNTS = {"Failing": "failing", "Degraded": "degraded", "No data": "unknown", "OK": "ok"}
EACH_OF_SERVICES: dict[str, Callable[[Answers], Figures]] = {
    "Services, worst first": lambda api: cells((api.row["name"],), overview(api)),
    "Error budgets": budgets,
    "Probes that succeeded": lambda api: {api.row["name"]: recent_successes(api)},
    "Probe latency, p99": lambda api: {api.row["name"]: latency(api, "checks", "p99")},
    "Request latency, p99": lambda api: {api.row["name"]: slower_p99(api)},
    "State over time": lambda api: {api.row["name"]: STATES.index(api.row["state"])},
    "Worst tenants and routes": worst_parts,
    "Tenants and routes that missed": missed_parts,
}
"""What the other panels of *Services* must show of each service."""


@pytest.mark.parametrize(("board", "compared"), [("service", SERVICE), ("services", STATE_COUNTS | EACH_OF_SERVICES)])
def test_every_panel_is_compared(board: str, compared: dict) -> None:
    assert sorted(one["title"] for one in BOARDS[board]["panels"] if one["type"] != "row") == sorted(compared)


@on_prometheus
def test_the_story_has_budgets_that_last_that_burn_and_that_are_spent(instance: Instance) -> None:
    accounts = [each for name in ("shop", "pay", "blog") for each in instance.services[name].row["accounts"].values()]
    assert [account["spent"] for account in accounts] == [40, 10, 40, 0, 0]
    assert [min(budget_gone(account), 1) for account in accounts] == [1, 1, 0, q.NONE, q.NONE]


@on_prometheus
def test_the_story_gives_every_query_something_to_show(instance: Instance) -> None:
    for board in ("services", "service"):
        for one in BOARDS[board]["panels"]:
            for target in one.get("targets", []):
                assert instance.results(target["expr"], "api", is_daily=one.get("interval") == "1d"), one["title"]


@on_prometheus
@pytest.mark.parametrize("name", SERVICES)
@pytest.mark.parametrize("title", SERVICE)
def test_a_panel_of_service_has_the_figures_of_the_api(instance: Instance, title: str, name: str) -> None:
    expected = SERVICE[title](instance.services[name])
    assert shown(instance, "service", title, name) == close_to(expected, "service", title)


@on_prometheus
@pytest.mark.parametrize("name", SERVICES)
@pytest.mark.parametrize("title", EACH_OF_SERVICES)
def test_a_panel_of_services_has_the_figures_of_the_api(instance: Instance, title: str, name: str) -> None:
    figures = shown(instance, "services", title)
    service_of = {key: key if isinstance(key, str) else key[0] for key in figures}
    assert set(service_of.values()) <= set(SERVICES)
    own = {key: value for key, value in figures.items() if service_of[key] == name}
    assert own == close_to(EACH_OF_SERVICES[title](instance.services[name]), "services", title)


@on_prometheus
@pytest.mark.parametrize(("title", "state"), STATE_COUNTS.items())
def test_services_are_counted_by_state_as_in_the_api(instance: Instance, title: str, state: str) -> None:
    assert instance.counts[state]
    assert shown(instance, "services", title) == {TILE: instance.counts[state]}


@on_prometheus
@pytest.mark.parametrize(
    ("board", "service", "is_marked"), [("services", "", True), ("service", "shop", True), ("service", "pay", False)]
)
def test_a_deployment_is_marked_at_its_time(instance: Instance, board: str, service: str, is_marked: bool) -> None:
    (mark,) = (each for each in BOARDS[board]["annotations"]["list"] if each["name"] == "Deployments")
    deployment = ({"service": "shop", "version": '2 "beta"'}, 1000 * instance.deployed_at)
    assert mark["useValueForTime"]
    assert instance.results(mark["expr"], service) == ([deployment] if is_marked else [])
