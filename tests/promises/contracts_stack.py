"""Runs the real `fivenines up` on the folder of `fixtures/make_contracts_state.py`, with a log that keeps growing."""

import asyncio
import contextlib
from collections import Counter
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from aiohttp import web

from tests.promises.services_stack import ServicesStack, unpack
from tests.promises.tenants_stack import RECEIVERS, TenantsSite, stack_with_site

WEEK = "2026-W52"
WEEK_END = 1_798_416_000
"""Monday, 2026-12-28 00:00:00 UTC."""
WEEK_START = WEEK_END - 7 * 86_400
LOG = "access.log"
LOG_FORMAT = "$msec $tenant $status"
BUSY_TENANTS = ("acme", "birch", "cedar")
QUIET_TENANTS = ("elm", "fir")
"""They have requests only in the log's past."""
CUSTOMERS = (*BUSY_TENANTS, *QUIET_TENANTS)
REQUESTS_PER_SECOND = 20
"""For each busy tenant, while fivenines runs."""
FAILING = "api/acme"
"""The tenant that was failing when the release stopped."""


@dataclass
class LoggingSite(TenantsSite):
    """A site whose `api` writes a log with tenants, behind a balancer that counts the same requests without them."""

    responses: Counter[int] = field(default_factory=lambda: Counter({200: 0, 503: 0}))

    async def handle(self, request: web.Request) -> web.Response:
        """Respond as the balancer, or else as the source or receiver that the path names."""
        if request.path != "/balancer":
            return await super().handle(request)
        lines = [f"process_start_time_seconds {self.started_at}", "# TYPE requests_total counter"]
        lines += [f'requests_total{{code="{code}"}} {count}' for code, count in self.responses.items()]
        return web.Response(text="\n".join(lines) + "\n")

    def serve_one_second(self, log: Path, at: float) -> None:
        """Log and count the requests of one second."""
        with log.open("a", encoding="utf-8") as file:
            for tenant in BUSY_TENANTS:
                status = 503 if f"api/{tenant}" in self.failing else 200
                file.write(log_line(at, tenant, status) * REQUESTS_PER_SECOND)
                self.responses[status] += REQUESTS_PER_SECOND


def log_line(at: float, tenant: str, status: int) -> str:
    """Return a line in LOG_FORMAT."""
    return f"{at:.3f} {tenant} {status}\n"


async def _serve_requests(stack: ServicesStack, site: LoggingSite) -> None:
    while True:
        site.serve_one_second(stack.folder / LOG, stack.now() - 1)  # the product's clock is a little behind
        await asyncio.sleep(1)


@contextlib.asynccontextmanager
async def contracts_stack(folder: Path, at: float, failing: set[str]) -> AsyncIterator[ServicesStack]:
    """Run `fivenines up` in the folder, while the busy tenants send requests."""
    site = LoggingSite(failing, received={name: [] for name in RECEIVERS}, started_at=at)
    async with stack_with_site(folder, site) as stack:
        requests = asyncio.create_task(_serve_requests(stack, site))
        try:
            yield stack
        finally:
            requests.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await requests


@contextlib.asynccontextmanager
async def reopen_contracts(folder: Path, release: str) -> AsyncIterator[tuple[ServicesStack, dict[str, Any]]]:
    """Run `fivenines up` on a release's folder, just after it stopped and while the failure continues.

    Yields the stack and the facts that the release reported.
    """
    facts = unpack(folder, f"{release}-contracts")
    async with contracts_stack(folder / "centre", facts["stopped_at"] + 10, {FAILING}) as stack:
        yield stack, facts


async def read_customers(stack: ServicesStack) -> dict[str, Any]:
    """Return each customer's row for the finished week."""
    return {row["name"]: row for row in (await stack.get(f"/v1/customers?period={WEEK}"))["customers"]}


async def read_week_counts(stack: ServicesStack) -> dict[str, int]:
    """Return the finished week's requests in the ledger, by source, part and outcome."""
    counts = Counter[str]()
    for day in range(WEEK_START, WEEK_END, 86_400):
        for row in await stack.get(f"/v1/intervals?start={day}&end={day + 86_400}", "collector"):
            for outcome, count in row["counts"].items():
                counts[f"{row['series']['vantage']} {row['series']['table']} {outcome}"] += count
    return dict(+counts)


async def read_contracts_facts(stack: ServicesStack) -> dict[str, Any]:
    """Return what must survive an upgrade."""
    incidents = (await stack.get("/v1/incidents?state=all"))["incidents"]
    pages = {row["id"]: row for row in incidents if row["severity"] == "page" and row["category"] != "monitoring"}
    customers = await read_customers(stack)
    tenants = {}
    for row in customers.values():
        for line in row["lines"]:
            service, _, tenant = line["service"].partition("/")
            tenants[line["service"]] = await stack.get(f"/v1/services/{service}/part?part={tenant}")
    return {
        "incidents": pages,
        "exclusions": {name: await stack.get(f"/v1/incidents/{name}/exclusions") for name in pages},
        "actions": (await stack.get("/v1/actions?since=0"))["actions"],
        "customers": customers,
        "sent report": await stack.get(f"/v1/customers/report?customer=elm&period={WEEK}&format=json"),
        "tenants": tenants,
        "counts": await read_week_counts(stack),
    }
