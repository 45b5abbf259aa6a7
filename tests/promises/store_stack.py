"""Runs every server of the product in this process, with the bundled store in one zone, on free ports."""

import asyncio
import contextlib
import json
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import aiohttp
from aiohttp import web

from fivenines.config import Config, load
from fivenines.embedded.programs import component_coroutine
from fivenines.practice.demo import traffic
from fivenines.practice.demo.stack import prepare
from tests.ports import free_port
from tests.promises.support import TIMEOUT_SECONDS, serving

SERVERS = ("collector", "cfa", "follower", "console", "canary", "traffic", "dns", "zone", "router", "node")
TOKENS = {"collector": "collector_token", "cfa": "operator_token", "follower": "operator_token"}
"""The token that each server requires. The others take the admin token, or none."""


@dataclass(frozen=True)
class StoreStack:
    """An HTTP client for the running servers."""

    secrets: Path
    addresses: dict[str, str]
    session: aiohttp.ClientSession

    async def request(self, server: str, method: str, path: str) -> tuple[int, str]:
        """Return the status and text of a response. The status is 0 if the server does not listen yet."""
        body = {"by": "ann"} if method in ("POST", "PUT") else None
        token = (self.secrets / TOKENS.get(server, "admin_token")).read_text(encoding="utf-8").strip()
        url, headers = self.addresses[server] + path, {"Authorization": f"Bearer {token}"}
        try:
            async with self.session.request(method, url, headers=headers, json=body) as response:
                return response.status, await response.text(errors="replace")
        except aiohttp.ClientConnectionError:
            return 0, ""


def _configuration(folder: Path, port: dict[str, int], receiver: str) -> dict[str, Any]:
    """Return a configuration that enables the optional features which have their own routes or metrics."""
    # On a single address, a zone's ports begin 100 after the configured ones, and its first member's 10 after that.
    cluster = {
        "zones": ["az1"], "routers_per_zone": 1, "nodes_per_zone": 1, "loopback": "single", "endpoints": ["standard"],
        "http_port": port["router"] - 110, "https_port": free_port() - 110, "transport_port": free_port() - 100,
        "admin_port": port["zone"] - 100, "metrics_port": port["node"] - 110, "dns_port": free_port(), "dns_admin_port": port["dns"],
    }  # fmt: skip
    collector = {
        "port": port["collector"],
        "customers": {"csm_port": free_port()},
        "remote_write": [{"name": "nobody", "url": f"{receiver}/written"}],
    }
    cfa = {
        "port": port["cfa"],
        "counters_feed": f"http://127.0.0.1:{port['collector']}",
        "destinations": [{"kind": "webhook", "url": f"{receiver}/pages"}],
        "heartbeat": {"url": f"{receiver}/alive", "every_seconds": 1},
    }
    return {
        "state_dir": str(folder / "state"),
        "cluster": cluster,
        "canary": {"admin_ports": {"az1": port["canary"]}},
        "collector": collector,
        "cfa": cfa,
        "console": {"port": port["console"]},
        "traffic": {"admin_port": port["traffic"]},
    }


@contextlib.asynccontextmanager
async def store_stack(folder: Path) -> AsyncIterator[StoreStack]:
    """Start all servers and a fire drill. Only the alarm engine is sure to listen already."""
    timeout = aiohttp.ClientTimeout(TIMEOUT_SECONDS)
    async with serving(_accept) as receiver, aiohttp.ClientSession(timeout=timeout) as session:
        port = {name: free_port() for name in SERVERS}
        config = _prepare(folder / "fivenines.yaml", _configuration(folder, port, receiver))
        secrets = folder / "state" / "secrets"
        pair = {"name": "b", "peer": f"http://127.0.0.1:{port['cfa']}", "token_file": str(secrets / "admin_token")}
        changes = {"port": port["follower"], "data_dir": folder / "second", "pair": pair, "heartbeat": None}
        changes["collector"] = f"{receiver}/unavailable"  # without a lease it stays the standby, however long it runs
        follower = config.model_copy(update={"cfa": type(config.cfa).model_validate({**dict(config.cfa), **changes})})
        components = [(kind, config) for kind in ("collector", "cfa", "console", "dns", "zone")]
        components.append(("cfa", follower))
        tasks = [asyncio.ensure_future(component_coroutine(kind, settings, "az1")) for kind, settings in components]
        tasks.append(asyncio.ensure_future(traffic.run(config.traffic)))
        stack = StoreStack(secrets, {name: f"http://127.0.0.1:{number}" for name, number in port.items()}, session)
        try:
            # The canary comes last: it pages for the demo's shop, which does not run, and a page refuses a fire drill.
            async with asyncio.timeout(TIMEOUT_SECONDS):
                while (await stack.request("cfa", "POST", "/v1/fire-drills"))[0] != 201:
                    await asyncio.sleep(0.1)
            tasks.append(asyncio.ensure_future(component_coroutine("canary", config, "az1")))
            yield stack
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)


def _prepare(path: Path, configuration: dict[str, Any]) -> Config:
    """Create secrets and certificates and fill in derived settings, as `fivenines up` does."""
    path.write_text(json.dumps(configuration), encoding="utf-8")
    return prepare(load(path))[0]


async def _accept(request: web.Request) -> web.Response:
    """Accept pages, heartbeats and remote writes."""
    return web.Response(status=503 if request.path.startswith("/unavailable") else 200)
