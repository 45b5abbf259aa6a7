"""A real collector, alarm engine, console and mail server, whose last month is over and was watched throughout.

========  ==========  ===============  ===================================================
Customer  Contract    Lines            Last month, besides about 26 s of scattered failures
========  ==========  ===============  ===================================================
acme      99.9 %      api/acme, shop   3,600 s + 120 s: missed, with a credit of 10 %
birch     99.9 %      api/birch        600 s + 120 s: met
cedar     99.95 %     api/cedar        120 s: met; it has two addresses
dune      99.5 %      api/dune         120 s: met; it has no address, and no credits
========  ==========  ===============  ===================================================

The tenant zebra is no customer. Our own objective is 99.99 %. Nothing is probed or scraped while the test runs.
"""

import contextlib
import json
import time
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any
from unittest.mock import patch

import aiohttp

from cfa import process as engine
from cfa.reports.model.period import SEALED_SECONDS, Period
from collector import process as collector
from collector.config import CollectorConfig
from collector.ledger.ledger import Ledger
from collector.queries.ledger import LedgerReader
from dashboards.console import app as console
from fivenines.config import load
from tests.cfa.api.people.company import TOKEN, TOKENS, Reply
from tests.cfa.customers.stored_month import Fault, write_state
from tests.cfa.mail_server import Mailbox, mail_server
from tests.cfa.reports.components import started
from tests.ports import free_port

DAY = 86_400
LONGEST_TEST_SECONDS = 600
RECORDED_SECONDS = 5_100
TENANTS = ("acme", "birch", "cedar", "dune", "zebra")
SLAS = {
    "standard": {"target": "99.9 %", "credits": {"99.9 %": "10 %", "99 %": "25 %"}},
    "premium": {"target": "99.95 %", "credits": {"99.95 %": "10 %", "99.5 %": "30 %"}},
    "basic": {"target": "99.5 %"},
}
CUSTOMERS = {
    "acme": {"title": "Acme Inc.", "sla": "standard", "services": ["api/acme", "shop"], "to": ["it@acme.example"]},
    "birch": {"title": "Birch & Sons", "sla": "standard", "services": ["api/birch"], "to": ["it@birch.example"]},
    "cedar": {
        "title": "Cedar",
        "sla": "premium",
        "services": ["api/cedar"],
        "to": ["it@cedar.example", "cfo@cedar.example"],
    },
    "dune": {"title": "Dune", "sla": "basic", "services": ["api/dune"]},
}


def settings_for(folder: Path, mail_address: str) -> dict[str, Any]:
    """Return the content of ``fivenines.yaml``, and write the operator's token."""
    (folder / "operator.token").write_text(TOKENS["operator"])
    collector_port = free_port()
    engine_port = free_port()
    console_port = free_port()
    address = f"127.0.0.1:{free_port()}"
    counters = {"scrape": address, "total": "requests_total", "bad": 'code=~"5.."', "part": "tenant"}
    return {
        "services": {
            "api": {"title": "Orders API", "objective": 99.99, "checks": f"http://{address}/api", "counters": counters},
            "shop": {"title": "Online shop", "objective": 99.99, "url": f"http://{address}/shop"},
        },
        "slas": SLAS,
        "customers": CUSTOMERS,
        "notify": {"mail": {"to": "ops@example.org", "server": mail_address, "security": "plain"}},
        "state_dir": str(folder / "state"),
        "canary": {"admin_ports": {"local": free_port()}},
        "collector": {
            "port": collector_port,
            "data_dir": str(folder / "state" / "collector"),
            "history": {"enabled": False},
        },
        "cfa": {
            "port": engine_port,
            "data_dir": str(folder / "state" / "cfa"),
            "collector": f"http://127.0.0.1:{collector_port}",
            "console_url": f"http://127.0.0.1:{console_port}",
            "operator_token_file": str(folder / "operator.token"),
        },
        "console": {"port": console_port, "cfa": f"http://127.0.0.1:{engine_port}"},
    }


def seconds_to_skip(now: float) -> float:
    """Return how far the clocks must be ahead for last month to be final, and for no month to end during a test."""
    month = Period.containing(now + LONGEST_TEST_SECONDS, "month", "UTC")
    return max(0.0, month.start + SEALED_SECONDS + 1 - now)


class ClosedMonth:
    """The installation. ``shared`` is the incident of acme and birch, and ``of_everybody`` that of the API's checks."""

    def __init__(self, folder: Path, settings: dict[str, Any], mailbox: Mailbox, client: aiohttp.ClientSession) -> None:
        self.settings = settings
        self.mailbox = mailbox
        self.config_file = folder / "fivenines.yaml"
        self._client = client
        self._running = contextlib.AsyncExitStack()
        self._skipped_seconds = seconds_to_skip(time.time())
        self.this_month = Period.containing(self.now(), "month", "UTC")
        self.month = Period.containing(self.this_month.start - 1, "month", "UTC")
        self.shared = Fault(self.month.start + 3 * DAY + 9 * 3600 + 17 * 60, {"acme": 3600, "birch": 600})
        self.of_everybody = Fault(self.month.start + 11 * DAY + 14 * 3600, check_seconds=120)
        self.configure()

    def now(self) -> float:
        """Return the time of the collector and the engine. It is the real time, except around the end of a month."""
        return time.time() + self._skipped_seconds

    def configure(self, **settings: Any) -> None:
        """Replace top-level settings in the file. Those of a component are added, and None removes one."""
        for name, value in settings.items():
            if value is None:
                del self.settings[name]
            elif name in ("collector", "cfa", "console"):
                self.settings[name] |= value
            else:
                self.settings[name] = value
        self.config_file.write_text(json.dumps(self.settings))
        self.config = load(self.config_file)

    async def start_collector(self) -> None:
        """Start only the collector, without the targets to scrape."""
        # Sealing the empty intervals between our few counts, and rolling them up, would cost each test twenty seconds.
        self._running.enter_context(patch.object(Ledger, "fill_gaps", return_value=0))
        self._running.enter_context(patch.object(LedgerReader, "roll_up_parts"))
        running = started(collector.run, CollectorConfig(**self.settings["collector"]), collector.Ports(clock=self.now))
        self.collector_url = await self._running.enter_async_context(running)

    async def start(self) -> None:
        """Start the collector, the engine and the console."""
        await self.start_collector()
        enter = self._running.enter_async_context
        self.engine_url = await enter(started(engine.run, self.config.cfa, engine.Ports(clock=self.now)))
        self.console_url = await enter(started(console.run, self.config.console))

    async def stop(self) -> None:
        """Stop everything but the mail server."""
        await self._running.aclose()

    async def restart(self, **settings: Any) -> None:
        """Stop, :meth:`configure` and start."""
        await self.stop()
        self.configure(**settings)
        await self.start()

    async def _request(self, method: str, url: str, headers: Any, body: Any) -> Reply:
        async with self._client.request(method, url, headers=headers, json=body, allow_redirects=False) as response:
            return Reply(response.status, await response.text(errors="replace"), response.headers)

    async def engine(self, method: str, path: str, headers: Any = TOKEN, body: Any = None) -> Reply:
        """Send a request to the alarm engine, by default with the operator's token."""
        return await self._request(method, self.engine_url + path, headers, body)

    async def console(self, method: str, path: str, headers: Any = None, body: Any = None) -> Reply:
        """Send a request to the console."""
        return await self._request(method, self.console_url + path, headers, body)

    async def call(self, method: str, path: str, body: Any = None) -> Any:
        """Return the engine's response to a request that must succeed."""
        reply = await self.engine(method, path, body=body)
        assert reply.status < 300, reply.text
        return reply.json()

    async def invite(self, name: str, role: str = "operator") -> str:
        """Add a user, and return the sign-in link."""
        return (await self.call("POST", "/v1/users", {"name": name, "role": role}))["url"]

    async def sign_in(self, name: str, role: str = "operator") -> str:
        """Add a user, and return a session."""
        return (await self._request("POST", await self.invite(name, role), None, None)).cookie.value

    async def rows(self, period: Period | None = None) -> dict[str, Any]:
        """Return the customers of last month, or of another period, by name."""
        listed = await self.call("GET", f"/v1/customers?period={(period or self.month).name}")
        return {row["name"]: row for row in listed["customers"]}

    async def send(self, *customers: str) -> Any:
        """Send last month's reports of these customers, or of all."""
        body = {"by": "ada", "period": self.month.name, "customers": customers}
        return await self.call("POST", "/v1/customers/send", body)

    async def exclude(self, fault: Fault, *services: str, public_reason: str = "") -> Any:
        """Exclude an incident. The author and the reason are markers that no customer may see."""
        body = {"by": "marker-person", "reason": "marker-reason", "public_reason": public_reason, "services": services}
        return await self.call("POST", f"/v1/incidents/{fault.id}/exclude", body)

    async def record_downtime(self, *services: str) -> Any:
        """Record ``RECORDED_SECONDS`` of last month as downtime."""
        start = self.month.start + 20 * DAY
        body = {"by": "marker-person", "reason": "marker-reason", "services": services}
        return await self.call("POST", "/v1/recorded-times", body | {"start": start, "end": start + RECORDED_SECONDS})

    async def include(self, fault: Fault, *services: str) -> Any:
        """Undo an exclusion."""
        body = {"by": "ada", "services": services} if services else {"by": "ada"}
        return await self.call("POST", f"/v1/incidents/{fault.id}/include", body)

    def mails_to(self, address: str) -> list[Any]:
        """Return the mails that an address has got so far."""
        return [mail for mail, to in zip(self.mailbox.mails, self.mailbox.reached, strict=True) if address in to]


@contextlib.asynccontextmanager
async def closed_month(
    folder: Path, mailbox: Mailbox | None = None, *, was_off: bool = False, **settings: Any
) -> AsyncIterator[ClosedMonth]:
    """Start the installation. ``settings`` are as for :meth:`ClosedMonth.configure`.

    With ``was_off``, nothing was watched from 09:00 to 11:00 on the 16th.
    """
    mailbox = mailbox or Mailbox()
    async with (
        mail_server(mailbox, folder) as (host, port),
        aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()) as client,
    ):
        site = ClosedMonth(folder, settings_for(folder, f"{host}:{port}"), mailbox, client)
        site.configure(**settings)
        off_at = site.month.start + 15 * DAY + 9 * 3600
        off = [(off_at, off_at + 7_200)] if was_off else []
        starts = range(site.month.start, int(site.now()), DAY // 2)
        write_state(site.config, TENANTS, [site.shared, site.of_everybody], starts, off=off)
        try:
            await site.start()
            yield site
        finally:
            await site.stop()
