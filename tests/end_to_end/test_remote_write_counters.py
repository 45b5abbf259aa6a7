"""A service's counters, scraped by a real Prometheus that writes remotely to a real VictoriaMetrics."""

import asyncio
import json
import time
from collections import Counter
from pathlib import Path
from typing import Any

import prometheus_client
import pytest

from tests.collector.receivers import real
from tests.dashboards.peers import prometheus
from tests.end_to_end.polling import _counted, _query
from tests.ports import free_port
from tests.site import site

pytestmark = [pytest.mark.end_to_end, pytest.mark.peer("prometheus"), pytest.mark.peer("victoria-metrics")]
ROUTES = [f"route{number}" for number in range(40)]


class Shop:
    """A server's counters, which begin with a long history. ``served`` holds only the later requests."""

    def __init__(self) -> None:
        self.registry = prometheus_client.CollectorRegistry()
        self.requests = prometheus_client.Counter("shop_requests", "", ["route", "code"], registry=self.registry)
        self.served = {f"shop/{route}": Counter() for route in ROUTES}
        for route in ROUTES:
            self.requests.labels(route, "200").inc(100_000)
        self.requests.labels(ROUTES[0], "500").inc(5000)

    def serve(self, failing: str = "") -> None:
        """Count ten requests on each route."""
        for route in ROUTES:
            self.requests.labels(route, "500" if route == failing else "200").inc(10)
            self.served[f"shop/{route}"]["server_fault" if route == failing else "success"] += 10


def scrape_config(port: int, write_url: str) -> str:
    """Small batches, so that every scrape is cut into several and its last one waits."""
    scrapes = {"job_name": "shop", "scrape_interval": "5s", "static_configs": [{"targets": [f"127.0.0.1:{port}"]}]}
    write = {"url": write_url, "queue_config": {"max_samples_per_send": 50, "min_shards": 2}}
    return json.dumps({"scrape_configs": [scrapes], "remote_write": [write]})


@pytest.mark.proof(part="deployments")
async def test_the_ledger_equals_what_was_served_and_a_failing_route_pages(up: Any, tmp_path: Path) -> None:
    shop, port = Shop(), free_port()
    server, thread = prometheus_client.start_http_server(port, "127.0.0.1", shop.registry)
    try:
        async with (
            real("victoria-metrics", tmp_path / "victoria") as store,
            prometheus(scrape_config(port, store.url), tmp_path),
        ):
            with site() as hook:
                counters = {"prometheus": store.base, "total": "shop_requests", "bad": 'code=~"5.."', "part": "route"}
                config = {part: {"port": free_port()} for part in ("collector", "cfa", "console")} | {
                    "canary": {"admin_ports": {"local": free_port()}},
                    "services": {"shop": {"counters": counters}},
                    "notify": {"webhook": hook.url()},
                }
                (tmp_path / "fivenines.yaml").write_text(json.dumps(config), encoding="utf-8")
                await asyncio.to_thread(up, tmp_path)

                def pages() -> list[str]:
                    return [
                        json.dumps(notice)
                        for _, notice in hook.posts
                        if notice["alerts"][0]["labels"]["severity"] == "page"
                    ]

                async with asyncio.timeout(600):
                    while len(await store.held("shop_requests_total", 600)) <= len(ROUTES):
                        await asyncio.sleep(1)
                    arrived = time.time()
                    while not any(t["up"] and t["at"] > arrived for t in _query(tmp_path, config, "/v1/targets")):
                        await asyncio.sleep(1)
                    for _ in range(15):
                        shop.serve()
                        await asyncio.sleep(1)
                    assert not pages()
                    while not pages():
                        shop.serve(failing=ROUTES[-1])
                        await asyncio.sleep(1)
                    total = sum(counts.total() for counts in shop.served.values())
                    while not (ledger := _counted(tmp_path, config, total)):
                        await asyncio.sleep(1)
                assert ledger == shop.served
                assert ROUTES[-1] in pages()[0]
    finally:
        server.shutdown()
        thread.join()
