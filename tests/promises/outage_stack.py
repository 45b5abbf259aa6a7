"""Runs the real `fivenines up` and a joined canary on the folders of `fixtures/make_outage_state.py`.

The ports are fixed, because an upgrade changes no address: a destination may be identified by its URL, and the joined
canary and the backup have saved theirs.
"""

import contextlib
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

from tests.promises.services_stack import ServicesStack, Site, running, running_stack, unpack
from tests.promises.support import reserved_ports, serving

PORTS = {"collector": 17401, "cfa": 17402, "console": 17403, "canary": 17404}
GATEWAY, RECEIVERS = 17405, 17406
SERVICE_PORTS = {"shop": 17407, "blog": 17407, "music": 17408, "books": 17409, "wiki": 17410}
"""`shop` and `blog` share an address, and therefore an incident."""
JOB_TOKENS = {"nightly": "token-of-the-nightly-job", "weekly": "token-of-the-weekly-job"}
DOWN = ("shop", "blog", "music")
"""The services that were failing when the release stopped."""


@contextlib.asynccontextmanager
async def outage_stack(centre: Path, at: float, failing: set[str]) -> AsyncIterator[ServicesStack]:
    """Serve the services and the destinations, and run `fivenines up` in the centre's folder."""
    site = Site(failing, received={"webhook": [], "team": [], "pagerduty": []})
    async with contextlib.AsyncExitStack() as exits:
        exits.enter_context(reserved_ports(__file__))
        for port in {RECEIVERS, *SERVICE_PORTS.values()}:
            await exits.enter_async_context(serving(site.handle, port))
        yield await exits.enter_async_context(running_stack(centre, at, site, PORTS))


@contextlib.asynccontextmanager
async def reopen_outage(folder: Path, release: str) -> AsyncIterator[tuple[ServicesStack, dict[str, Any]]]:
    """Run `fivenines up` in both folders of a release, just after it stopped and while the outages continue.

    Yields the centre's stack and the facts that the release reported.
    """
    facts = unpack(folder, f"{release}-outage")
    async with (
        outage_stack(folder / "centre", facts["stopped_at"] + 30, set(DOWN)) as stack,
        running(folder / "az1", stack.now(), "up"),
    ):
        yield stack, facts


async def ping(stack: ServicesStack, job: str, exit_status: int) -> None:
    """Report the end of a job's run to its ping URL."""

    async def attempt() -> bool:
        status, text = await stack.request("console", "GET", f"/ping/{JOB_TOKENS[job]}/{exit_status}")
        assert status in (0, 200, 503), f"the ping of {job}: {status} {text}"
        return status == 200

    await stack.wait_for(f"the ping of {job}", attempt)


async def read_outage_facts(stack: ServicesStack, counted_until: float) -> dict[str, Any]:
    """Return what must survive an upgrade and a restore. The counts are those of the hour before `counted_until`."""
    incidents = (await stack.get("/v1/incidents?state=all"))["incidents"]
    services = (await stack.get("/v1/services"))["services"]
    span = f"start={counted_until - 3600}&end={counted_until}"
    return {
        # A busy machine may add tickets.
        "incidents": {incident["id"]: incident for incident in incidents if incident["severity"] == "page"},
        "actions": (await stack.get("/v1/actions?since=0"))["actions"],
        "silences": (await stack.get("/v1/silences"))["silences"],
        "jobs": {service["name"]: service["job"] for service in services if service["job"]},
        "locations": {row["name"]: row["joined"] for row in (await stack.get("/v1/locations"))["locations"]},
        "intervals": await stack.get(f"/v1/intervals?{span}", "collector"),
    }
