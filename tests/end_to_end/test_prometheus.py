"""The Grafana boards against a real Prometheus that scrapes running processes."""

import asyncio
import contextlib
import json
import re
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from dashboards.boards import queries as q
from dashboards.build import BOARDS
from dashboards.prometheus import ScrapeTarget, prometheus_config
from tests.dashboards.board_reader import Reader
from tests.dashboards.grafana_libraries import Grafana, Texts, answered_panels, broken_tables
from tests.dashboards.peers import prometheus
from tests.end_to_end.conftest import FIVENINES
from tests.ports import free_port
from tests.site import site

pytestmark = [pytest.mark.end_to_end, pytest.mark.peer("prometheus")]
TIMEOUT_SECONDS = 150.0
MAY_BE_ABSENT = {
    "canary_unobserved_probes_total",
    "cfa_heartbeat_age_seconds",
    "cfa_outbox_pending",
    "cfa_second_route_notices_total",
    "cfa_service_budget_gone_timestamp_seconds",
    "cfa_service_full_budget_gone_timestamp_seconds",
    "cfa_service_deployment_timestamp_seconds",
    "cfa_service_latency_budget_gone_timestamp_seconds",
    "cfa_service_slow_bucket_info",
    "cfa_service_uptime_estimated",
    "cfa_service_pending_seconds",
    "server_request_duration_seconds_bucket",
    "store_refused_total",
}
"""Metrics that need not have a sample in this run. Their queries have a fallback, which would hide a misspelt name of any other."""
ACROSS_REGIONS = "canary-fleet: Freshness across regions"
OF_PARTS = ("Worst tenants and routes", "Tenants and routes that missed")
OF_REAL_TRAFFIC = {
    f"service: {title}" for title in ("Checks", "Servers", "Clients", "Uptime by source", "Request latency", *OF_PARTS)
}
OF_LATENCY_OBJECTIVE = {"service: Budget burn-down", "service: Burn rate"}
"""Their second line is empty for a service without one."""
OF_SERVICES_DEPLOYMENTS = {f"{board}: Deployments" for board in ("services", "service", "three-vantages", "alarms")}
OF_LOCATIONS = {
    f"canary-fleet: Locations{rest}"
    for rest in (" reporting", " with a problem", " silent", ", worst first", " over time")
}


async def until(url: str, read: Callable[[Reader], object], wanted: object, service: str = "store") -> None:
    """Wait until the boards show what is wanted: Prometheus scrapes in real time."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while (found := read(Reader(url, time.time(), service))) != wanted and time.monotonic() < deadline:
        await asyncio.sleep(1)
    assert found == wanted, str(found)


def generated_prometheus(running: Any, folder: Path) -> contextlib.AbstractAsyncContextManager[str]:
    """A Prometheus with the files of ``dashboards build``, unedited."""
    built = running.command("dashboards", "build", "--out", str(folder))
    assert (built.returncode, built.stderr) == (0, "")
    return prometheus((folder / "provisioning/prometheus.yml").read_text(), folder / "provisioning")


@pytest.mark.slow
async def test_the_generated_files_fill_every_panel_that_applies_to_three_services(up: Any, tmp_path: Path) -> None:
    """Grafana's tables are whole on a new installation and in a total outage. It has no tenants, servers or clients."""
    grafana = Grafana(tmp_path / "grafana")

    def shown_with_whole_tables(url: str) -> dict[str, Texts]:
        now = Reader(url, time.time(), "shop")
        panels = answered_panels(now)
        shown = grafana.show(panels, now.at)
        assert broken_tables(panels, shown) == {}
        return shown

    def empty_panels(now: Reader) -> set[str]:
        """Without the store, deployments, and the figures of customers and servers: none is configured."""
        of_canaries = (
            "Canaries",
            "Availability",
            "Latency, p99",
            "Requests",
            "By table or route",
            "By the observer's zone",
        )
        empty = {
            name for name in now.without_data(now.at) if not re.search("^(store|three-vantages):|Deployments", name)
        }
        return empty | {title for title in of_canaries if not now.shown("three-vantages", title)}

    with site() as healthy, site() as shop, site() as hook:
        config = {
            "services": {"shop": [healthy.url(), shop.url("/cart")], "blog": healthy.url(), "api": healthy.url()},
            "defaults": {"every": "500ms", "within": "5s"},
            "notify": [{"webhook": hook.url()}],
            "collector": {"port": free_port()},
            "cfa": {"port": free_port()},
            "console": {"port": free_port(), "private": True},
            "canary": {"admin_ports": {"local": free_port()}},
        }
        (tmp_path / "fivenines.yaml").write_text(json.dumps(config))
        async with generated_prometheus(up(tmp_path), tmp_path / "boards") as url:
            await until(url, lambda now: now.values("up"), [1, 1, 1])
            await until(url, lambda now: now.shown("services", "OK"), [3])
            await until(url, lambda now: now.shown("three-vantages", "Canaries"), [1], "shop")
            new = shown_with_whole_tables(url)
            assert new["services: Services, worst first"]["Since"] == ["–"] * 3
            assert new["three-vantages: By table or route"]["Servers"] == ["–"]

            shop.status = 500
            of_stores = {ACROSS_REGIONS}
            of_parts = {f"services: {title}" for title in (*OF_PARTS, "Request latency, p99")}
            only_line_of_checks = {"service: Request rate"}
            of_groups = {"services: $group", "alarms: $group"}
            unused = of_stores | of_parts | of_groups | only_line_of_checks | OF_REAL_TRAFFIC | OF_LATENCY_OBJECTIVE
            await until(url, empty_panels, unused, "shop")

            healthy.status = 500
            await until(url, lambda now: set(now.shown("region-now", "The last minute, worst first")), {0})
            outage = shown_with_whole_tables(url)
            assert outage["services: Services, worst first"]["State"] == ["Failing"] * 3
            assert set(outage["region-now: The last minute, worst first"]["Slowest p99"]) == {"–"}
            assert list(outage["service: Request rate"]) == ["checks"]


@pytest.mark.proof(part="stack")
async def test_every_query_returns_data_during_a_bad_deployment(stack: Any, tmp_path: Path) -> None:
    """Each panel, annotation and variable has data, and the boards show the fault."""
    async with generated_prometheus(stack, tmp_path) as url:
        await until(url, lambda now: now.values("sum(up)"), [21])
        # An earlier test's incident may still be open, and would be taken for this fault's.
        await until(url, lambda now: now.shown("service", "State"), [q.OK])
        began = time.time()
        fault = stack.command(
            "fault", "add", "version", "router=az3-router-1", "version=9.9.9", "probability=0.5", "--for", "8m"
        )
        assert fault.returncode == 0, fault.stderr
        try:
            await until(url, lambda now: now.shown("service", "State"), [q.FAILING])
            of_shop = OF_REAL_TRAFFIC | OF_LATENCY_OBJECTIVE
            await until(
                url, lambda now: set(now.without_data(began)), {ACROSS_REGIONS} | of_shop | OF_SERVICES_DEPLOYMENTS
            )
            await until(url, lambda now: set(now.without_data(began)) & of_shop, set(), "demo-shop")
            of_the_shop = {"services: OK", "services: Services, worst first", "services: State over time"}
            assert Reader(url, time.time()).green() <= of_the_shop  # it retries, and stays healthy
            await until(url, lambda now: now.shown("store", "Versions running"), [2])
            await until(url, lambda now: max(now.shown("three-vantages", "Servers"), default=1) < 1, True)
            named = set(re.findall(r"(\w+)\{region", json.dumps(BOARDS))) - MAY_BE_ABSENT - {"canary_freshness_seconds"}
            await until(url, lambda now: named - set(now.get("label/__name__/values")), set())
        finally:
            stack.command("fault", "clear")


@pytest.mark.slow
async def test_nothing_is_green_while_no_canary_reports(tmp_path: Path) -> None:
    """Before the canary starts and after it dies, no board says "OK", "0 pages" or "100 % in the last five minutes"."""
    collector, cfa = free_port(), free_port()
    targets = [ScrapeTarget(job="cfa", component="cfa", address=f"127.0.0.1:{cfa}")]

    def verdicts(now: Reader) -> tuple[list[float], set[str]]:
        good_news = {
            "0 pages": now.shown("region-now", "Open pages") == [0],
            "100 %": now.shown("region-now", "Last 5 minutes") == [1],
        }
        return now.shown("service", "State"), now.green() | {news for news, is_shown in good_news.items() if is_shown}

    with site() as shop, contextlib.ExitStack() as processes:

        def run(*command: str) -> subprocess.Popen[bytes]:
            process = processes.enter_context(subprocess.Popen([*FIVENINES, *command], cwd=tmp_path))
            processes.callback(process.kill)
            return process

        config = {
            "services": {"shop": shop.url()},
            "collector": {"port": collector},
            "cfa": {"port": cfa, "collector": f"http://127.0.0.1:{collector}"},
            "canary": {"admin_ports": {"local": free_port()}, "collectors": [f"http://127.0.0.1:{collector}"]},
        }
        (tmp_path / "fivenines.yaml").write_text(json.dumps(config))
        run("collector", "run")
        run("cfa", "run")
        async with prometheus(prometheus_config(targets, {}, scrape_interval="1s"), tmp_path) as url:
            await until(url, verdicts, ([q.UNKNOWN], set()), "shop")
            canary = run("canary", "run", "--zone", "local")
            await until(url, lambda now: {"service: State", "0 pages", "100 %"} <= verdicts(now)[1], True, "shop")
            await until(url, lambda now: OF_LOCATIONS & set(now.without_data(now.at)), set(), "shop")
            figures = ("Uptime", "Downtime", "Allowed", "Budget left", "Based on")
            await until(
                url, lambda now: [now.shown("service", f) for f in figures], [[1], [0], [259], [1], [0]], "shop"
            )
            canary.kill()
            await until(url, verdicts, ([q.UNKNOWN], set()), "shop")
            await until(url, lambda now: now.shown("alarms", "Active engines"), [1])
