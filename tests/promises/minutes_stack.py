"""Runs the real `fivenines up` on the folder of `fixtures/make_minutes_state.py`, with two logs that keep growing."""

import asyncio
import contextlib
import hashlib
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

from tests.promises.contracts_stack import WEEK, WEEK_END, WEEK_START, read_customers, read_week_counts
from tests.promises.services_stack import ServicesStack, unpack
from tests.promises.tenants_stack import RECEIVERS, TenantsSite, stack_with_site

SECONDS_BEHIND = {"web1.log": 1, "web2.log": 30}
"""The writers of `api`, and how far each one's clock is behind. The product's own is a little behind too."""
API_FORMAT = "$msec $tenant $status $upstream_addr"
API_TENANTS = ("acme", "birch", "cedar")
HEALTHY_UPSTREAM = "10.0.1.6:8080"
FAILING_UPSTREAM = "10.0.1.7:8080"
REQUESTS_PER_SECOND = 5
"""For each writer, tenant and upstream, while fivenines runs."""
FAILING = "api/acme"
"""The tenant whose requests to FAILING_UPSTREAM were failing when the release stopped."""


def api_line(at: float, tenant: str, status: int, upstream: str) -> str:
    """Return a line in API_FORMAT."""
    return f"{at:.3f} {tenant} {status} {upstream}\n"


def _log_one_second(log: Path, at: float, failing: set[str]) -> None:
    with log.open("a", encoding="utf-8") as file:
        for tenant in API_TENANTS:
            status = 503 if f"api/{tenant}" in failing else 200
            file.write(api_line(at, tenant, 200, HEALTHY_UPSTREAM) * REQUESTS_PER_SECOND)
            file.write(api_line(at, tenant, status, FAILING_UPSTREAM) * REQUESTS_PER_SECOND)


async def _serve_requests(stack: ServicesStack) -> None:
    while True:
        for name, seconds in SECONDS_BEHIND.items():
            _log_one_second(stack.folder / name, stack.now() - seconds, stack.site.failing)
        await asyncio.sleep(1)


@contextlib.asynccontextmanager
async def minutes_stack(folder: Path, at: float, failing: set[str]) -> AsyncIterator[ServicesStack]:
    """Run `fivenines up` in the folder, while the tenants of `api` send requests."""
    site = TenantsSite(failing, received={name: [] for name in RECEIVERS}, started_at=at)
    async with stack_with_site(folder, site) as stack:
        requests = asyncio.create_task(_serve_requests(stack))
        try:
            yield stack
        finally:
            requests.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await requests


@contextlib.asynccontextmanager
async def reopen_minutes(folder: Path, release: str) -> AsyncIterator[tuple[ServicesStack, dict[str, Any]]]:
    """Run `fivenines up` on a release's folder, just after it stopped and while the failure continues.

    Yields the stack and the facts that the release reported.
    """
    facts = unpack(folder, f"{release}-minutes")
    async with minutes_stack(folder / "centre", facts["stopped_at"] + 10, {FAILING}) as stack:
        yield stack, facts


async def digest_of_download(stack: ServicesStack, path: str) -> str:
    """Return the SHA-256 of a file that the alarm engine serves."""
    token = (stack.folder / "state/secrets/operator_token").read_text(encoding="utf-8").strip()
    url = f"http://127.0.0.1:{stack.ports['cfa']}{path}"
    async with stack.session.get(url, headers={"Authorization": f"Bearer {token}"}, raise_for_status=True) as response:
        return hashlib.sha256(await response.read()).hexdigest()


async def _read_files(stack: ServicesStack, reports: list[dict[str, Any]]) -> dict[str, str]:
    """Return the SHA-256 of the files of these scheduled reports, and of those that acme was sent."""
    paths = [f"/v1/reports/{report['period']}/{name}" for report in reports for name in report["files"]]
    paths += [f"/v1/customers/report?customer=acme&period={WEEK}&format={kind}" for kind in ("html", "xlsx")]
    return {path: await digest_of_download(stack, path) for path in paths}


async def read_outages(stack: ServicesStack, line: str) -> Any:
    """Return the finished week's outages of a service or a tenant."""
    return await stack.get(f"/v1/outages?service={line}&period={WEEK}")


async def read_minutes_facts(stack: ServicesStack) -> dict[str, Any]:
    """Return what must survive an upgrade."""
    incidents = (await stack.get("/v1/incidents?state=all"))["incidents"]
    pages = [row["id"] for row in incidents if row["severity"] == "page" and row["category"] != "monitoring"]
    customers = await read_customers(stack)
    lines = [line["service"] for row in customers.values() for line in row["lines"]]
    reports = (await stack.get("/v1/reports"))["reports"]
    return {
        "incidents": {name: await stack.get(f"/v1/incidents/{name}") for name in pages},
        "actions": (await stack.get("/v1/actions?since=0"))["actions"],
        "customers": customers,
        "sent report": await stack.get(f"/v1/customers/report?customer=acme&period={WEEK}&format=json"),
        "reports": reports,
        "files": await _read_files(stack, reports),
        "outages": {name: await read_outages(stack, name) for name in ("api", "portal", *lines)},
        "tenants": {f"api/{name}": await stack.get(f"/v1/services/api/part?part={name}") for name in API_TENANTS},
        "counts": await read_week_counts(stack),
        "slots": await stack.get(f"/v1/totals?kind=slots&start={WEEK_START}&end={WEEK_END}", "collector"),
    }
