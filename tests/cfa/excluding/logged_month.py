"""A real collector, alarm engine and console, which have read three hours of last month from an access log.

Nothing paged. All of acme's requests failed for an hour, and all of birch's for the first ten minutes of that hour.
"""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import aiohttp

from collector import process as collector
from tests.cfa.customers.closed_month import CUSTOMERS, TENANTS, ClosedMonth, settings_for
from tests.cfa.mail_server import Mailbox, mail_server
from tests.cfa.reports.components import started

FAILING_SECONDS = {"acme": 3600, "birch": 600}


class LoggedMonth(ClosedMonth):
    """The installation."""

    @property
    def failed_at(self) -> int:
        """The start of both outages."""
        return self.month.end - 10 * 3600

    def write_log(self, path: Path) -> None:
        """Write a request of each tenant every ten seconds."""
        with path.open("w") as log:
            for second in range(-3600, 7200, 10):
                date = time.strftime("%d/%b/%Y:%H:%M:%S +0000", time.gmtime(self.failed_at + second))
                for tenant in TENANTS:
                    status = 503 if 0 <= second < FAILING_SECONDS.get(tenant, 0) else 200
                    log.write(f'192.0.2.1 - - [{date}] "GET /{tenant} HTTP/1.1" {status} 5 "-" "curl"\n')

    async def start_collector(self) -> None:
        """Start the collector with its log."""
        running = started(collector.run, self.config.collector, collector.Ports(clock=self.now))
        self.collector_url = await self._running.enter_async_context(running)

    async def outages(self, name: str) -> Any:
        """Return last month's outages of a service or a tenant."""
        return await self.call("GET", f"/v1/outages?service={name}&period={self.month.name}")


@contextlib.asynccontextmanager
async def starting_month(folder: Path) -> AsyncIterator[LoggedMonth]:
    """Start the installation."""
    mailbox = Mailbox()
    async with mail_server(mailbox, folder) as (host, port), aiohttp.ClientSession() as client:
        site = LoggedMonth(folder, settings_for(folder, f"{host}:{port}"), mailbox, client)
        site.write_log(folder / "access.log")
        log = {"log": str(folder / "access.log"), "part": "path", "past": "33d"}
        acme = CUSTOMERS["acme"] | {"services": ["api/acme"], "since": f"{site.month.name}-01"}
        site.configure(services={"api": {"clients": log}}, customers={"acme": acme})
        try:
            await site.start()
            yield site
        finally:
            await site.stop()


@contextlib.asynccontextmanager
async def logged_month(folder: Path) -> AsyncIterator[LoggedMonth]:
    """Start the installation, and wait until it has read the outages."""
    async with starting_month(folder) as site:
        async with asyncio.timeout(120):
            while (await site.outages("api/acme"))["downtime_seconds"] != FAILING_SECONDS["acme"]:
                pass  # each request waits for a child process
        yield site
