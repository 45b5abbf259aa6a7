"""Runs the real `fivenines up` on the folder of `fixtures/make_groups_state.py`, with growing logs and a cluster."""

import asyncio
import contextlib
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

from tests.fivenines.kubernetes.cluster import Cluster, http_route, ingress
from tests.promises.contracts_stack import WEEK, read_customers, read_week_counts
from tests.promises.minutes_stack import digest_of_download, read_outages
from tests.promises.services_stack import ServicesStack, unpack
from tests.promises.support import reserved_ports
from tests.promises.tenants_stack import RECEIVERS, TenantsSite, stack_with_site

LOGS = {"api": "api.log", "portal": "portal.log"}
LOG_FORMAT = "$msec $tenant $status $request_time"
TENANTS = ("acme", "birch", "cedar")
REQUESTS_PER_SECOND = 5
"""For each service and tenant, while fivenines runs."""
FAST_SECONDS, SLOW_SECONDS = 0.04, 0.9
SLOW = "api"
"""The service of which every fifth response was slow when the release stopped."""
SENT = ("acme", "birch")
CLUSTER_PORT = 17451
SHOP, BLOG, DELETED = "shop.example.org", "blog.example.org", "old.example.org"
"""The discovered hosts. The Ingress of the last one was deleted, but it still responds."""


def log_line(at: float, tenant: str, status: int, seconds: float = FAST_SECONDS) -> str:
    """Return a line in LOG_FORMAT."""
    return f"{at:.3f} {tenant} {status} {seconds:.3f}\n"


async def _serve_requests(stack: ServicesStack) -> None:
    while True:
        at = stack.now() - 1  # the product's clock is a little behind
        for service, log in LOGS.items():
            last_seconds = SLOW_SECONDS if service in stack.site.failing else FAST_SECONDS
            with (stack.folder / log).open("a", encoding="utf-8") as file:
                for tenant in TENANTS:
                    file.write(log_line(at, tenant, 200) * (REQUESTS_PER_SECOND - 1))
                    file.write(log_line(at, tenant, 200, last_seconds))
        await asyncio.sleep(1)


@contextlib.asynccontextmanager
async def groups_stack(
    folder: Path, at: float, slow: set[str], *, accepts_token: bool
) -> AsyncIterator[tuple[ServicesStack, Cluster]]:
    """Run `fivenines up` in the folder, while the tenants send requests and the cluster's hosts respond."""
    site = TenantsSite(slow, received={name: [] for name in RECEIVERS}, started_at=at)
    async with contextlib.AsyncExitStack() as exits:
        exits.enter_context(reserved_ports(__file__))
        cluster = Cluster(CLUSTER_PORT)
        exits.callback(cluster.stop)
        cluster.objects = [ingress(SHOP, title="Web shop"), http_route(BLOG, namespace="content")]
        cluster.statuses = dict.fromkeys((SHOP, BLOG, DELETED), 200)
        (folder / "token").write_text(cluster.token if accepts_token else "expired", encoding="utf-8")
        stack = await exits.enter_async_context(stack_with_site(folder, site))
        requests = asyncio.create_task(_serve_requests(stack))
        try:
            yield stack, cluster
        finally:
            requests.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await requests


@contextlib.asynccontextmanager
async def reopen_groups(folder: Path, release: str) -> AsyncIterator[tuple[ServicesStack, Cluster, dict[str, Any]]]:
    """Run `fivenines up` on a release's folder, just after it stopped and while the responses are still slow.

    The cluster refuses the token, so the hosts are known only from the folder. Yields the stack, the cluster and the
    facts that the release reported.
    """
    facts = unpack(folder, f"{release}-groups")
    at = facts["stopped_at"] + 10
    async with groups_stack(folder / "centre", at, {SLOW}, accepts_token=False) as (stack, cluster):
        yield stack, cluster, facts


async def read_groups_facts(stack: ServicesStack) -> dict[str, Any]:
    """Return what must survive an upgrade."""
    incidents = (await stack.get("/v1/incidents?state=all"))["incidents"]
    # The time in which fivenines was off opens a ticket about the monitoring, and so may a busy machine.
    ids = [row["id"] for row in incidents if row["category"] != "monitoring"]
    letters = {name: f"/v1/customers/report?customer={name}&period={WEEK}" for name in SENT}
    files = [f"{path}&format={kind}" for path in letters.values() for kind in ("html", "xlsx")]
    parts = [f"{service}/{tenant}" for service in LOGS for tenant in TENANTS]
    return {
        "incidents": {name: await stack.get(f"/v1/incidents/{name}") for name in ids},
        "actions": (await stack.get("/v1/actions?since=0"))["actions"],
        "silences": (await stack.get("/v1/silences"))["silences"],
        "recorded": (await stack.get("/v1/recorded-times"))["recorded"],
        "services": {row["name"]: row for row in (await stack.get("/v1/services"))["services"]},
        "groups": (await stack.get("/v1/groups"))["groups"],
        "groups in the report": (await stack.get(f"/v1/report?week={WEEK}&format=json"))["groups"],
        "customers": await read_customers(stack),
        "letters": {name: await stack.get(f"{path}&format=json") for name, path in letters.items()},
        "files": {path: await digest_of_download(stack, path) for path in files},
        "outages": {name: await read_outages(stack, name) for name in (*LOGS, *parts)},
        "counts": await read_week_counts(stack),
    }
