"""Runs the real `fivenines up` on the folder of `fixtures/make_teams_state.py`, with servers that count requests.

The ports are fixed, because an upgrade changes no address: a destination may be identified by its URL.
"""

import asyncio
import contextlib
import time
from collections import Counter
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from aiohttp import web

from collector.bulk.sender import CounterSender
from collector.observation import OperationClass, Vantage
from collector.series import Series
from tests.promises.services_stack import ServicesStack, Site, running_stack, unpack
from tests.promises.support import reserved_ports, serving

PORTS = {"collector": 17421, "cfa": 17422, "console": 17423, "canary": 17424}
RECEIVERS_PORT = 17425
SERVICE_PORTS = {"shop": 17426, "blog": 17427, "music": 17428, "wiki": 17429, "books": 17430, "forum": 17431}
"""The services with checks. Each has its own address, so that their outages are separate incidents."""
RECEIVERS = ("everyone", "platform", "pagerduty", "payments", "slack", "library", "managers")
DOWN = ("shop", "wiki", "books", "billing", "orders")
"""The services, and the table `orders`, that were failing when the release stopped."""
REQUESTS_PER_REPORT = 200


@dataclass
class CountingSite(Site):
    """A site that also has the request counters of `billing`, and whose receivers can be unavailable."""

    started_at: float = 0.0
    responses: Counter[int] = field(default_factory=lambda: Counter({200: 0, 500: 0}))
    unavailable: set[str] = field(default_factory=set)
    rejected_keys: set[str] = field(default_factory=set)
    """The Idempotency-Keys of the messages that an unavailable receiver did not take."""

    async def handle(self, request: web.Request) -> web.Response:
        """Respond as the service or receiver that the first segment of the path names."""
        name = request.path.split("/")[1]
        if name in self.unavailable:
            self.rejected_keys.add(request.headers["Idempotency-Key"])
            return web.Response(status=503)
        if name == "billing":
            return web.Response(text=self._next_metrics_page())
        return await super().handle(request)

    def _next_metrics_page(self) -> str:
        self.responses[500 if "billing" in self.failing else 200] += REQUESTS_PER_REPORT
        lines = [f"process_start_time_seconds {self.started_at}", "# TYPE requests_total counter"]
        lines += [f'requests_total{{code="{code}"}} {count}' for code, count in self.responses.items()]
        return "\n".join(lines) + "\n"


async def _send_bulk_counters(stack: ServicesStack) -> None:
    """Report the writes to the table `orders` every second, until cancelled."""
    token = (stack.folder / "state/secrets/collector_token").read_text(encoding="utf-8").strip()
    url = f"http://127.0.0.1:{PORTS['collector']}"
    series = Series(vantage=Vantage.SERVER, host="lb-1", zone="az1", operation=OperationClass.WRITE, table="orders")
    # Until the first new probe, the status has the time at which the release stopped.
    await stack.wait_for_probes("shop", stack.started_at)
    offset = (await stack.get("/v1/status"))["at"] - time.monotonic()
    async with CounterSender(
        url, host="lb-1", zone="az1", token=token, clock=lambda: time.monotonic() + offset
    ) as sender:
        number = sender.outgoing.number(series)
        while True:
            outcome = "server_fault" if "orders" in stack.site.failing else "success"
            sender.outgoing.add(outcome, number, REQUESTS_PER_REPORT)
            await sender.flush()
            await asyncio.sleep(1)


@contextlib.asynccontextmanager
async def teams_stack(folder: Path, at: float, failing: set[str]) -> AsyncIterator[ServicesStack]:
    """Serve the services and the destinations, run `fivenines up` in the folder, and send it bulk counters."""
    site = CountingSite(failing, received={name: [] for name in RECEIVERS}, started_at=at)
    async with contextlib.AsyncExitStack() as exits:
        exits.enter_context(reserved_ports(__file__))
        for port in (RECEIVERS_PORT, *SERVICE_PORTS.values()):
            await exits.enter_async_context(serving(site.handle, port))
        stack = await exits.enter_async_context(running_stack(folder, at, site, PORTS))
        sending = asyncio.create_task(_send_bulk_counters(stack))
        try:
            yield stack
        finally:
            sending.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await sending


@contextlib.asynccontextmanager
async def reopen_teams(folder: Path, release: str) -> AsyncIterator[tuple[ServicesStack, dict[str, Any]]]:
    """Run `fivenines up` on a release's folder, just after it stopped and while the outages continue.

    Yields the stack and the facts that the release reported.
    """
    facts = unpack(folder, f"{release}-teams")
    async with teams_stack(folder / "centre", facts["stopped_at"] + 30, set(DOWN)) as stack:
        yield stack, facts


async def sign_in(stack: ServicesStack, link: str) -> str:
    """Press the button of a sign-in link, and return the browser's cookie."""
    async with stack.session.post(link, allow_redirects=False) as response:
        assert response.status == 303, await response.text()
        return response.headers["Set-Cookie"].partition(";")[0]


async def read_table(stack: ServicesStack) -> dict[str, int]:
    """Return the alarm engine's counts of good and bad writes to `orders` in 30 days."""
    (view,) = (await stack.get("/v1/tables/orders"))["views"]
    window = view["sides"]["write"]["30d"]
    return {"good": window["good"], "bad": window["bad"]}


def _is_outage(incident: dict[str, Any]) -> bool:
    """Return whether a service or table failed. A busy machine may add tickets, and a late page an incident about it."""
    return incident["severity"] == "page" and incident["category"] != "monitoring"


async def read_teams_facts(stack: ServicesStack, counted_until: float) -> dict[str, Any]:
    """Return what must survive an upgrade and a restore. The counts are those of the hour before `counted_until`."""
    incidents = (await stack.get("/v1/incidents?state=all"))["incidents"]
    services = (await stack.get("/v1/services"))["services"]
    users = (await stack.get("/v1/users"))["users"]
    span = f"start={counted_until - 3600}&end={counted_until}"
    figures = ("team", "state", "good", "bad", "downtime_seconds", "uptime_estimated")
    return {
        "incidents": {incident["id"]: incident for incident in incidents if _is_outage(incident)},
        "actions": (await stack.get("/v1/actions?since=0"))["actions"],
        "silences": (await stack.get("/v1/silences"))["silences"],
        "maintenance": (await stack.get("/v1/maintenance"))["maintenance"],
        "notices": (await stack.get("/v1/notices"))["notices"],
        "users": {user["name"]: user["role"] for user in users},
        "services": {service["name"]: {key: service[key] for key in figures} for service in services},
        "table": await read_table(stack),
        "exclusions": await stack.get("/v1/exclusions", "collector"),
        "intervals": await stack.get(f"/v1/intervals?{span}", "collector"),
    }
