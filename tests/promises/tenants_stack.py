"""Runs the real `fivenines up` on the folder of `fixtures/make_tenants_state.py`, with counters and a mail server.

It uses only the command line, HTTP and SMTP. The ports are fixed, because an upgrade changes no address: a destination
may be identified by its URL.
"""

import asyncio
import contextlib
import email
import email.policy
from collections import Counter
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from aiohttp import web
from aiosmtpd.smtp import SMTP

from tests.promises.services_stack import ServicesStack, Site, running_stack, unpack
from tests.promises.support import reserved_ports, serving

PORTS = {"collector": 17441, "cfa": 17442, "console": 17443, "canary": 17444}
RECEIVERS_PORT, MAIL_PORT, GATEWAY_PORT = 17445, 17446, 17450
SERVICE_PORTS = {"api": 17447, "search": 17448, "files": 17449}
RECEIVERS = ("webhook", "pagerduty", "alertmanager")
SOURCES = ("servers", "clients")
TENANTS = ("acme", "birch", "cedar", "elm")
PAGE = "acme-7f3k9q2xw5hd"
SUBSCRIBER = "it@acme.example"
REQUESTS_PER_SCRAPE = 10_000
"""For each tenant. With so many, even the end of a mild failure is soon beyond doubt."""
FAILED_SHARES = {
    "api/acme": {"servers": 1.0, "clients": 1.0},
    "search/elm": {"servers": 0.002, "clients": 0.002},
    "files/acme": {"servers": 0.0, "clients": 0.6},
    "files/birch": {"servers": 1.0, "clients": 1.0},
    "files/cedar": {"servers": 1.0, "clients": 1.0},
}
"""The share of a tenant's requests that each source sees fail, while the tenant's service is failing."""
FAILING = ("api", "search")
"""The services that were failing when the release stopped."""


@dataclass
class TenantsSite(Site):
    """A site that also has each service's counters at `/SOURCE/SERVICE`, and that receives mail."""

    started_at: float = 0.0
    good: Counter[tuple[str, str]] = field(default_factory=Counter)
    bad: Counter[tuple[str, str]] = field(default_factory=Counter)
    mails: list[dict[str, str]] = field(default_factory=list)

    async def handle(self, request: web.Request) -> web.Response:
        """Respond as the source or receiver that the first segment of the path names."""
        source, _, service = request.path.removeprefix("/").partition("/")
        if source in SOURCES:
            return web.Response(text=self._next_metrics_page(source, service))
        return await super().handle(request)

    async def handle_DATA(self, server: SMTP, session: Any, envelope: Any) -> str:  # noqa: N802 -- aiosmtpd's name
        """Keep a mail."""
        message = email.message_from_bytes(envelope.content, policy=email.policy.default)
        body = message.get_body(("plain",))
        assert body is not None
        for recipient in envelope.rcpt_tos:
            self.mails.append({"to": recipient, "subject": str(message["Subject"]), "text": body.get_content()})
        return "250 OK"

    def _next_metrics_page(self, source: str, service: str) -> str:
        lines = [f"process_start_time_seconds {self.started_at}", "# TYPE requests_total counter"]
        for tenant in TENANTS:
            part = f"{service}/{tenant}"
            failed = 0
            if service in self.failing and part in FAILED_SHARES:
                failed = round(REQUESTS_PER_SCRAPE * FAILED_SHARES[part][source])
            self.good[source, part] += REQUESTS_PER_SCRAPE - failed
            self.bad[source, part] += failed
            lines.append(f'requests_total{{tenant="{tenant}",code="200"}} {self.good[source, part]}')
            lines.append(f'requests_total{{tenant="{tenant}",code="503"}} {self.bad[source, part]}')
        return "\n".join(lines) + "\n"


def tenants_stack(folder: Path, at: float, failing: set[str]) -> contextlib.AbstractAsyncContextManager[ServicesStack]:
    """Run `fivenines up` in the folder, while these services fail."""
    return stack_with_site(folder, TenantsSite(failing, received={name: [] for name in RECEIVERS}, started_at=at))


@contextlib.asynccontextmanager
async def stack_with_site(folder: Path, site: TenantsSite) -> AsyncIterator[ServicesStack]:
    """Serve the counters, the destinations and the mail server, and run `fivenines up` in the folder."""
    async with contextlib.AsyncExitStack() as exits:
        exits.enter_context(reserved_ports(__file__))
        for port in (RECEIVERS_PORT, *SERVICE_PORTS.values()):
            await exits.enter_async_context(serving(site.handle, port))
        loop = asyncio.get_running_loop()
        mail_server = await loop.create_server(lambda: SMTP(site, hostname="localhost"), "127.0.0.1", MAIL_PORT)
        exits.callback(mail_server.close)
        yield await exits.enter_async_context(running_stack(folder, site.started_at, site, PORTS))


@contextlib.asynccontextmanager
async def reopen_tenants(folder: Path, release: str) -> AsyncIterator[tuple[ServicesStack, dict[str, Any]]]:
    """Run `fivenines up` on a release's folder, just after it stopped and while the failures continue.

    Yields the stack and the facts that the release reported.
    """
    facts = unpack(folder, f"{release}-tenants")
    async with tenants_stack(folder / "centre", facts["stopped_at"] + 30, set(FAILING)) as stack:
        yield stack, facts


async def press_button(stack: ServicesStack, link: str) -> None:
    """Press the button behind a link in a mail, and press it again if the console asks to try again."""

    async def attempt() -> bool:
        async with stack.session.post(link) as response:
            return response.status != 503

    await stack.wait_for(f"a response to {link}", attempt)


def subscribers_mails(stack: ServicesStack) -> list[dict[str, str]]:
    """Return the mails that the subscriber has received from this stack."""
    assert isinstance(stack.site, TenantsSite)
    return [mail for mail in stack.site.mails if mail["to"] == SUBSCRIBER]


async def read_tenants_facts(stack: ServicesStack, counted_until: float) -> dict[str, Any]:
    """Return what must survive an upgrade and a restore. The counts are those of the hour before `counted_until`."""
    incidents = (await stack.get("/v1/incidents?state=all"))["incidents"]
    span = f"start={counted_until - 3600}&end={counted_until}"
    tenants = {}
    for service in SERVICE_PORTS:
        for tenant in TENANTS:
            tenants[f"{service}/{tenant}"] = await stack.get(f"/v1/services/{service}/part?part={tenant}")
    return {
        # The time in which fivenines was off opens a ticket about the monitoring, and so may a busy machine.
        "incidents": {incident["id"]: incident for incident in incidents if incident["category"] != "monitoring"},
        "actions": (await stack.get("/v1/actions?since=0"))["actions"],
        "services": {service["name"]: service for service in (await stack.get("/v1/services"))["services"]},
        "tenants": tenants,
        "status page": await stack.get(f"/status/for/{PAGE}/summary.json", "console"),
        "subscribers": await stack.get("/v1/subscribers"),
        "locations": {row["name"]: row["joined"] for row in (await stack.get("/v1/locations"))["locations"]},
        "exclusions": await stack.get("/v1/exclusions", "collector"),
        "intervals": await stack.get(f"/v1/intervals?{span}", "collector"),
    }


def alertmanager_alerts(stack: ServicesStack) -> list[dict[str, Any]]:
    """Return the latest version of each alert about a service that Alertmanager has received from this stack."""
    latest = {}
    for body in stack.site.received["alertmanager"]:
        for alert in body:
            if alert["labels"].get("service") in SERVICE_PORTS:
                latest[frozenset(alert["labels"].items())] = alert
    return list(latest.values())
