"""A real Prometheus scrapes a real alarm engine, and the dashboards of services then show what its API does.

The clocks of the collector and the engine stop after ten minutes of probes, so that the figures stand still.
"""

import asyncio
import json
import math
import time
from collections.abc import AsyncIterator
from dataclasses import dataclass, replace

import aiohttp
import pytest
import pytest_asyncio

from cfa import process as alarm_engine
from collector import process as collector
from collector.config import CollectorConfig
from dashboards.boards import queries as q
from dashboards.build import BOARDS
from dashboards.prometheus import ScrapeTarget, prometheus_config
from fivenines_core.wire.counts import BUCKETS
from fivenines_core.wire.series import Health, Reading
from tests.cfa.detectors.checks.story import Probe, Story
from tests.cfa.process_support import config_for
from tests.cfa.reports.components import started
from tests.cfa.shell_world import eventually
from tests.cfa.world import START
from tests.collector import samples
from tests.dashboards.board_reader import Reader, panel
from tests.dashboards.grafana_libraries import HEADINGS
from tests.dashboards.peers import prometheus
from tests.ports import free_port

pytestmark = [pytest.mark.peer("prometheus"), pytest.mark.asyncio(loop_scope="module")]

SERVICES = {
    "shop": {"objective": "99.99 %", "window": "28d", "slow": {"limit": "300 ms", "objective": "99 %"}},
    "pay": {"objective": "99.999 %", "window": "month"},
    "blog": {"objective": "99.9 %", "slow": "1s"},
}
SECONDS = 600
OUTAGE = range(100, 140)
SLOW_SECONDS = range(50, SECONDS, 50)
LAST_DECIMAL = 1e-6
"""Uptimes and objectives are shown with four decimals of a percent, rounded down."""


@dataclass
class Instance:
    """The rows of ``/v1/services`` by name, and the address of Prometheus."""

    services: dict[str, dict]
    deployed_at: float
    prometheus: str

    def results(self, expression: str, service: str = "") -> list[tuple[dict[str, str], float]]:
        """Return the labels and the present value of each series."""
        query = q.substitute_variables(expression, service=service)
        result = Reader(self.prometheus, time.time()).get("query", query=query)["result"]
        return [(series["metric"], float(series["value"][1])) for series in result]

    def table(self, board: str, title: str, labels: tuple[str, ...], service: str = "") -> dict[tuple, dict]:
        """Return a table's values by their row's labels and their heading."""
        rows: dict[tuple, dict] = {}
        headings = HEADINGS[f"{board}: {title}"][len(labels) :]
        for heading, target in zip(headings, panel(board, title)["targets"], strict=True):
            for metric, value in self.results(target["expr"], service):
                rows.setdefault(tuple(metric[label] for label in labels), {})[heading] = value
        return rows

    def lines(self, title: str, service: str) -> dict[str, float]:
        """Return the present values of a panel of *Service* by their legend."""
        targets = panel("service", title)["targets"]
        return {each["legendFormat"]: value for each in targets for _, value in self.results(each["expr"], service)}


def fails(probe: Probe) -> bool:
    return probe.service != "blog" and probe.second in OUTAGE


def timed(reading: Reading, second: int) -> Reading:
    if reading.failures:
        return reading
    bucket = BUCKETS - 1 if reading.series.resource == "shop" and second in SLOW_SECONDS else 0
    return replace(reading, latency=tuple(int(index == bucket) for index in range(BUCKETS)))


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def instance(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Instance]:
    folder, story, now = tmp_path_factory.mktemp("instance"), Story(SERVICES), START
    ledger = CollectorConfig(port=free_port(), data_dir=folder / "collector")
    async with samples.running(ledger, collector.Ports(clock=lambda: now)) as canary:
        for second in range(SECONDS + 1):
            now = START + second
            readings = tuple(timed(each, second) for each in story.readings(second, "az1", fails))
            health = Health(host="az1-canary-1", zone="az1", at=now, untrusted=False)
            status, body = await canary.post(samples.make_batch(second + 1, now, readings=readings, health=health))
            assert status == 200, body

        own = {"inventory": story.config.cfa.inventory, "objectives": story.config.cfa.objectives}
        settings = config_for(folder / "cfa", canary.base).model_copy(update=own)
        target = ScrapeTarget(job="cfa", component="cfa", address=f"{settings.host}:{settings.port}")
        async with (
            started(alarm_engine.run, settings, alarm_engine.Ports(clock=lambda: now, monotonic=lambda: now)) as engine,
            aiohttp.ClientSession(engine, raise_for_status=True) as session,
        ):
            rows: dict[str, dict] = {}

            async def has_read_all() -> bool:
                async with session.get("/v1/services") as response:
                    rows.update({row["name"]: row for row in json.loads(await response.text())["services"]})
                latency = [rows[name]["accounts"]["latency"]["spent"] for name in ("shop", "blog")]
                return None not in latency and all(row["good"] + row["bad"] > SECONDS for row in rows.values())

            await eventually(has_read_all, 120)
            deployment = {"service": "shop", "version": '2 "beta"', "by": "ci"}
            async with session.post("/v1/deployments", json=deployment) as response:
                deployed_at = json.loads(await response.text())["at"]
            async with prometheus(prometheus_config([target], {}, scrape_interval="1s"), folder) as url:
                found = Instance(rows, deployed_at, url)
                await eventually(lambda: asyncio.to_thread(found.results, "cfa_service_state"), 120)
                yield found


def budget_left(account: dict) -> float:
    return -1 if account["remaining"] < 0 else math.floor(100 * account["remaining"]) / 100


def budget_gone(account: dict) -> float:
    if account["remaining"] <= 0:
        return 0
    return q.NONE if account["gone_at"] is None else 1000 * account["gone_at"]


def close_to(figures: dict[str, float]) -> object:
    return pytest.approx(figures, rel=0, abs=LAST_DECIMAL)


def budget_rows(services: list[dict]) -> dict[tuple, object]:
    return {
        (row["name"], objective, account["window"]): close_to(
            {
                "Objective": account["objective"],
                "Reached": account["attainment"],
                "Budget left": budget_left(account),
                "Burn rate": account["burn_rates"]["1h"],
                "Budget gone": budget_gone(account),
            }
        )
        for row in services
        for objective, account in row["accounts"].items()
    }


def service_figures(row: dict) -> dict[str, float]:
    account = row["accounts"]["availability"]
    since = {"Since": 1000 * row["since"]} if row["since"] else {}
    return since | {
        "State": ("ok", "maintenance", "unknown", "degraded", "failing").index(row["state"]),
        "Uptime": row["uptime"],
        "Objective": row["objective"],
        "Downtime": round(account["spent"]),
        "Allowed": round(account["allowed"]),
        "Budget left": budget_left(account),
        "Last 24 hours": row["uptime"],  # all that was measured lies within them
        "Budget gone": budget_gone(account),
        "Based on": 0,
    }


async def test_the_story_has_budgets_that_last_that_burn_and_that_are_spent(instance: Instance) -> None:
    accounts = [account for name in SERVICES for account in instance.services[name]["accounts"].values()]
    assert [account["spent"] for account in accounts] == [40, 10, 40, 0, 0]
    assert [min(budget_gone(account), 1) for account in accounts] == [1, 1, 0, q.NONE, q.NONE]


async def test_the_tables_of_services_have_the_figures_of_the_api(instance: Instance) -> None:
    rows = list(instance.services.values())
    shown = await asyncio.to_thread(instance.table, "services", "Services, worst first", ("service",))
    assert shown == {(row["name"],): close_to(service_figures(row)) for row in rows}
    shown = await asyncio.to_thread(instance.table, "services", "Error budgets", ("service", "SLI", "window"))
    assert shown == budget_rows(rows)


@pytest.mark.parametrize("name", SERVICES)
async def test_a_services_panels_have_the_figures_of_the_api(instance: Instance, name: str) -> None:
    row = instance.services[name]
    figures, accounts = service_figures(row), row["accounts"]
    for title in ("State", "Uptime", "Objective", "Downtime", "Allowed", "Budget left", "Based on"):
        assert instance.lines(title, name) == close_to({"__auto": figures[title]}), title
    assert instance.table("service", "Error budgets", ("service", "SLI", "window"), name) == budget_rows([row])
    assert instance.lines("Burn rate", name) == {key: each["burn_rates"]["1h"] for key, each in accounts.items()}
    left = {key: math.floor(10_000 * each["remaining"]) / 10_000 for key, each in accounts.items()}
    assert instance.lines("Budget burn-down", name) == close_to(left)
    uptimes = {"24 hours": row["uptime"], "window": row["uptime"], "objective": row["objective"]}
    assert instance.lines("Uptime over time", name) == close_to(uptimes)
    assert instance.lines("Request latency", name) == ({"limit": row["slow_ms"] / 1000} if row["slow_ms"] else {})


@pytest.mark.parametrize(
    ("board", "service", "is_marked"), [("services", "", True), ("service", "shop", True), ("service", "pay", False)]
)
async def test_a_deployment_is_marked_at_its_time(
    instance: Instance, board: str, service: str, is_marked: bool
) -> None:
    (mark,) = (each for each in BOARDS[board]["annotations"]["list"] if each["name"] == "Deployments")
    deployment = ({"service": "shop", "version": '2 "beta"'}, 1000 * instance.deployed_at)
    assert mark["useValueForTime"]
    assert instance.results(mark["expr"], service) == ([deployment] if is_marked else [])
