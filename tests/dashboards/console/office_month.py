"""A real collector, alarm engine and console, which have read October 2025 from the log of an API for offices.

It has requests from 08:00 to 18:00 in Berlin, from Monday to Friday. The clocks went back on 26 October, and two days
later its proxy was dead for 85 minutes. No request failed. The components' clock says that it is 3 November.
"""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator
from datetime import datetime, timedelta
from pathlib import Path
from unittest.mock import patch
from zoneinfo import ZoneInfo

import aiohttp

from cfa.reports.model.period import Period
from collector.ledger.ledger import Ledger
from collector.queries.ledger import LedgerReader
from tests.cfa.customers.closed_month import CUSTOMERS, TENANTS, settings_for
from tests.cfa.excluding.logged_month import LoggedMonth
from tests.cfa.mail_server import Mailbox, mail_server

BERLIN = ZoneInfo("Europe/Berlin")
FIRST_DAY = datetime(2025, 9, 30, tzinfo=BERLIN)
DEAD_FROM = datetime(2025, 10, 28, 10, 15, tzinfo=BERLIN)
DEAD_UNTIL = datetime(2025, 10, 28, 11, 40, tzinfo=BERLIN)
NOW = datetime(2025, 11, 3, 9, tzinfo=BERLIN)
SLAS = {
    "standard": {"target": "99.9 %", "down_at": "over 5 %", "credits": {"99.9 %": "10 %"}},
    "premium": {"target": "99.95 %", "down_at": "over 5 %", "credits": {"99.95 %": "30 %"}},
    "basic": {"target": "99.5 %", "down_at": "over 5 %", "credits": {"99.5 %": "5 %"}},
}
"""The 85 minutes are too much for acme, birch and cedar, but not for dune."""


class OfficeMonth(LoggedMonth):
    """The installation."""

    _started_at = 0.0

    def now(self) -> float:
        """Return the time of the collector and the engine."""
        self._started_at = self._started_at or time.monotonic()
        return NOW.timestamp() + time.monotonic() - self._started_at

    def write_log(self, path: Path) -> None:
        """Write a request every minute, of each tenant in turn."""
        with path.open("w") as log:
            for minute in range((NOW - FIRST_DAY) // timedelta(minutes=1)):
                at = FIRST_DAY + timedelta(minutes=minute)
                if at.weekday() < 5 and 8 <= at.hour < 18 and not DEAD_FROM <= at < DEAD_UNTIL:
                    request = f"GET /{TENANTS[minute % len(TENANTS)]} HTTP/1.1"
                    log.write(f'192.0.2.1 - - [{at:%d/%b/%Y:%H:%M:%S %z}] "{request}" 200 5 "-" "curl"\n')

    def watch(self, log: dict[str, str]) -> None:
        """Configure the services that read the log, and their customers."""
        customers = {
            name: each | {"services": [f"api/{name}"], "since": "2025-10-01"} for name, each in CUSTOMERS.items()
        }
        services = {"api": {"clients": log | {"part": "path"}}}
        self.configure(time_zone=BERLIN.key, services=services, slas=SLAS, customers=customers)

    async def start_collector(self) -> None:
        """Start the collector. It does not seal the idle intervals or roll up the hours, which changes no figure."""
        self._running.enter_context(patch.object(Ledger, "fill_gaps", return_value=0))
        self._running.enter_context(patch.object(LedgerReader, "roll_up_parts"))
        await super().start_collector()

    async def has_read_the_past(self) -> bool:
        """Return whether every customer has a verdict for October."""
        listed = await self.call("GET", f"/v1/customers?period={self.month.name}")
        verdicts = {line["uptime_verdict"] for row in listed["customers"] for line in row["lines"]}
        return verdicts == {"met"} and not listed["reading_past"]


@contextlib.asynccontextmanager
async def office_month(folder: Path, kind: type[OfficeMonth] = OfficeMonth) -> AsyncIterator[OfficeMonth]:
    """Start the installation, and wait until it has read the log."""
    mailbox = Mailbox()
    async with mail_server(mailbox, folder) as (host, port), aiohttp.ClientSession() as client:
        site = kind(folder, settings_for(folder, f"{host}:{port}"), mailbox, client)
        site.month = Period.parse("2025-10", BERLIN.key)
        site.write_log(folder / "access.log")
        site.watch({"log": str(folder / "access.log"), "past": "35d"})
        try:
            await site.start()
            async with asyncio.timeout(300):
                while not await site.has_read_the_past():
                    await asyncio.sleep(1)
            yield site
        finally:
            await site.stop()
