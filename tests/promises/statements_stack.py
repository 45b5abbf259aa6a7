"""Runs the real `fivenines up` on the folder of `fixtures/make_statements_state.py`, with a log that keeps growing."""

import asyncio
import contextlib
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from aiosmtpd.smtp import SMTP

from tests.promises.contracts_stack import WEEK, log_line, read_customers, read_week_counts
from tests.promises.minutes_stack import digest_of_download, read_outages
from tests.promises.services_stack import ServicesStack, unpack
from tests.promises.tenants_stack import RECEIVERS, TenantsSite, stack_with_site

LOGS = {"api": "api.log", "portal": "portal.log"}
TENANTS = ("acme", "birch", "cedar", "elm")
REFUSING = "api"
"""The service that answered every request with 403 when the release stopped."""
SENT = ("acme", "birch")
WAITING = "cedar"


@dataclass
class DeferringSite(TenantsSite):
    """A site whose mail server can defer some addresses."""

    deferred: set[str] = field(default_factory=set)

    async def handle_RCPT(self, server: SMTP, session: Any, envelope: Any, address: str, options: Any) -> str:  # noqa: N802 -- aiosmtpd's name
        """Accept or defer an address."""
        if address in self.deferred:
            return "451 4.3.0 Try again later"
        envelope.rcpt_tos.append(address)
        return "250 OK"


async def _serve_requests(stack: ServicesStack) -> None:
    while True:
        at = stack.now() - 1  # the product's clock is a little behind
        for service, log in LOGS.items():
            status = 403 if service in stack.site.failing else 200
            with (stack.folder / log).open("a", encoding="utf-8") as file:
                file.writelines(log_line(at, tenant, status) for tenant in TENANTS)
        await asyncio.sleep(1)


@contextlib.asynccontextmanager
async def statements_stack(folder: Path, at: float, refusing: set[str]) -> AsyncIterator[ServicesStack]:
    """Run `fivenines up` in the folder, while each tenant sends each service a request a second."""
    site = DeferringSite(refusing, received={name: [] for name in RECEIVERS}, started_at=at)
    async with stack_with_site(folder, site) as stack:
        requests = asyncio.create_task(_serve_requests(stack))
        try:
            yield stack
        finally:
            requests.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await requests


@contextlib.asynccontextmanager
async def reopen_statements(folder: Path, release: str) -> AsyncIterator[tuple[ServicesStack, dict[str, Any]]]:
    """Run `fivenines up` on a release's folder, just after it stopped and while the refusals continue.

    The mail server now takes every address. Yields the stack and the facts that the release reported.
    """
    facts = unpack(folder, f"{release}-statements")
    async with statements_stack(folder / "centre", facts["stopped_at"] + 10, {REFUSING}) as stack:
        yield stack, facts


async def read_statements_facts(stack: ServicesStack) -> dict[str, Any]:
    """Return what must survive an upgrade."""
    incidents = (await stack.get("/v1/incidents?state=all"))["incidents"]
    pages = [row["id"] for row in incidents if row["severity"] == "page" and row["category"] != "monitoring"]
    customers = await read_customers(stack)
    lines = [line["service"] for row in customers.values() for line in row["lines"]]
    letters = {name: f"/v1/customers/report?customer={name}&period={WEEK}" for name in (*SENT, WAITING)}
    files = [f"{path}&format={kind}" for path in letters.values() for kind in ("html", "xlsx")]
    return {
        "incidents": {name: await stack.get(f"/v1/incidents/{name}") for name in pages},
        "actions": (await stack.get("/v1/actions?since=0"))["actions"],
        "recorded": (await stack.get("/v1/recorded-times"))["recorded"],
        "customers": customers,
        "letters": {name: await stack.get(f"{path}&format=json") for name, path in letters.items()},
        "files": {path: await digest_of_download(stack, path) for path in files},
        "outages": {name: await read_outages(stack, name) for name in (*LOGS, *lines)},
        "counts": await read_week_counts(stack),
    }
