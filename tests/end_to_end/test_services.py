"""One process monitors a real HTTP server and sends notifications."""

import json
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
from prometheus_client import CollectorRegistry, Counter, start_http_server

from tests.end_to_end.polling import _counted, _query, eventually
from tests.ports import free_port
from tests.site import Site, site

pytestmark = pytest.mark.end_to_end


@pytest.fixture
def shop() -> Iterator[Site]:
    with site() as served:
        yield served


@pytest.fixture
def hook() -> Iterator[Site]:
    with site() as served:
        yield served


@pytest.fixture
def folder(tmp_path: Path, shop: Site, hook: Site) -> Path:
    """One with nothing but a configuration that names the shop, and ports that nobody else has."""
    ports = {part: {"port": free_port()} for part in ("collector", "cfa", "console")}
    own = {**ports, "canary": {"admin_ports": {"local": free_port()}}}
    watched = {"services": {"shop": shop.url("/health")}, "notify": {"webhook": hook.url()}}
    (tmp_path / "fivenines.yaml").write_text(json.dumps(watched | own), encoding="utf-8")
    return tmp_path


def observed(hook: Site, status: str) -> float:
    """Return when the first notification with this status, ``firing`` or ``resolved``, arrived."""
    found = eventually(lambda: [at for at, notice in hook.posts if notice["status"] == status], lambda: hook.posts)
    return float(found[0])


@pytest.mark.slow
def test_a_service_that_fails_is_paged_within_seconds_and_resolved(
    up: Any, shop: Site, hook: Site, folder: Path
) -> None:
    """HTTP 500 pages and 200 resolves. The API responds throughout, and a restart keeps the history."""
    running = up(folder)
    assert "Watching  shop" in running.greeting
    eventually(lambda: "All healthy" in running.command("status").stdout, lambda: running.command("status").stdout)
    shop.status = 500
    paged_at = observed(hook, "firing")
    assert shop.failed_at is not None
    assert paged_at - shop.failed_at < 20  # 4 s on a machine that is not busy; 22 s if only the plan asked
    assert running.command("status").returncode == 1
    shop.status = 200
    observed(hook, "resolved")
    week = datetime.now(UTC).strftime("%G-W%V")
    assert running.command("report", "--week", week, "--out", "out").returncode == 0
    assert running.stop(signal.SIGTERM) == 0

    again = up(folder)
    known = again.json("incidents", "--state", "all", "--json")
    # On a slow machine there is a second one: nobody watched while it was started anew.
    assert [one["state"] for one in known if one["severity"] == "page"] == ["closed"]
    assert again.stop(signal.SIGINT) == 0
    assert "nothing is left running" in (folder / "up.log").read_text(encoding="utf-8")


@pytest.mark.slow
def test_a_service_that_is_down_from_the_start_is_paged(up: Any, shop: Site, hook: Site, folder: Path) -> None:
    """The watching starts during an outage, too."""
    shop.status = 503
    up(folder)
    observed(hook, "firing")


@pytest.mark.slow
def test_a_taken_port_is_named_before_anything_starts(folder: Path) -> None:
    port = json.loads((folder / "fivenines.yaml").read_text(encoding="utf-8"))["console"]["port"]
    command = [str(Path(sys.executable).parent / "fivenines"), "up"]
    with socket.create_server(("127.0.0.1", port)):
        refused = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=60, check=False)
    assert refused.returncode == 2
    assert f"127.0.0.1:{port}  needed by console, held by process" in refused.stderr
    assert "Traceback" not in refused.stderr


@pytest.mark.slow
def test_a_service_can_be_monitored_by_its_counters_alone(up: Any, folder: Path) -> None:
    """It has no check. Its counts are in the ledger, by route and with their failures."""
    registry = CollectorRegistry()
    requests = Counter("shop_requests", "requests", ["route", "code"], registry=registry)
    requests.labels("/checkout", "200").inc(1000)
    port = free_port()
    server, thread = start_http_server(port, "127.0.0.1", registry)
    written = json.loads((folder / "fivenines.yaml").read_text(encoding="utf-8"))
    counters = {"scrape": f"127.0.0.1:{port}", "total": "shop_requests_total", "bad": 'code=~"5.."', "part": "route"}
    written["services"] = {"shop": {"counters": counters}}
    (folder / "fivenines.yaml").write_text(json.dumps(written), encoding="utf-8")
    try:
        running = up(folder)
        eventually(lambda: _query(folder, written, "/v1/targets"), lambda: running.greeting)
        requests.labels("/checkout", "200").inc(7)
        requests.labels("/search", "500").inc(2)
        observed = eventually(lambda: _counted(folder, written, 9), lambda: _query(folder, written, "/v1/feed?after=0"))
        assert observed == {"shop/checkout": {"success": 7}, "shop/search": {"server_fault": 2}}
        assert running.command("config", "check", "--ask").returncode == 0
        assert running.stop(signal.SIGTERM) == 0
    finally:
        server.shutdown()
        thread.join()
