"""Close the month for 1,000 customers: compute all drafts, mail them without PDF, and time pages meanwhile.

``fivenines up`` starts two days after the end of the month, on the ledger of :mod:`benchmarks.customers_ledger`, and goes
on scraping the tenants. ``BENCH_CUSTOMERS`` changes their number, and ``BENCH_ERRORS`` the share of all requests that
fail, which is 0.1 %. ``BENCH_PARTS=drafts`` leaves the sending out.

The month is closed twice: under our own figure, and under contracts by minutes. With ``BENCH_LINES=3``, each
customer uses three services, and both kinds of contract are also measured with ``combined``.
"""

import asyncio
import contextlib
import json
import os
import random
import sys
import tempfile
import time
from collections.abc import Coroutine
from email.message import EmailMessage
from pathlib import Path
from typing import Any

import aiohttp

from benchmarks.beside import ROOT
from benchmarks.customers_ledger import write_state
from benchmarks.figures import Result, digest
from benchmarks.tenant_pages import COUNTER, Replica, serving
from benchmarks.watching import selected
from cfa.reports.model.period import Period
from collector.queries.ledger import LedgerReader
from fivenines.config import load
from fivenines_core.model.contracts import Sla
from fivenines_core.wire.interval import INTERVAL_SECONDS
from tests.cfa.api.people.company import TOKEN
from tests.cfa.customers.closed_month import DAY, SLAS, settings_for
from tests.cfa.customers.stored_month import Fault
from tests.cfa.mail_server import Mailbox, mail_server
from tests.cfa.reports.spreadsheets import cells_of
from tests.cfa.shell_world import eventually
from tests.processes import cpu_seconds, memory_bytes, running
from tests.site import site

TENANTS = [f"tenant-{number}" for number in range(int(os.environ.get("BENCH_CUSTOMERS", "1000")))]
SERVICES = ["api", *(f"api{number}" for number in range(2, int(os.environ.get("BENCH_LINES", "1")) + 1))]
MONTH = Period.parse("2026-10")
COUNTED_SINCE = MONTH.start - 7 * DAY
STARTS_AT = MONTH.end + 2 * DAY
"""The ledger reaches beyond the month, because a tenant may be dead across each of its ends."""
PHASES = ("idle", "drafts", "sending")
"""Each has a service of that name, which fails as it begins."""
BY_MINUTES = {name: terms | {"down_at": "over 5 %", "min_outage": "2m"} for name, terms in SLAS.items()}
WARM_UP_SECONDS = 30
PATIENCE_SECONDS = 4 * 3600
DRAFT_FIGURES = ("service", "uptime", "uptime_verdict", "downtime_seconds", "credit_percent", "failed_requests")
MAIL_FIGURES = ("Uptime:", "Downtime:", "Credit:")
"""How a mail's lines with figures begin. Its other sentences are worded differently from release to release."""
COMPARED_WORKBOOKS = 5
"""Reading one takes longer than writing it."""


def faults() -> list[Fault]:
    """Return for each service a daily outage of one tenant in a hundred, and a weekly one of everybody."""
    choose = random.Random(0)
    found = []
    for number, service in enumerate(SERVICES):
        start = MONTH.start + 60 * number  # the services' outages overlap
        found += [Fault(at + 3600, check_seconds=120, service=service) for at in range(start, MONTH.end, 7 * DAY)]
        for at in range(start + DAY // 2, MONTH.end, DAY):
            hit = choose.sample(TENANTS, max(1, len(TENANTS) // 100))
            found.append(Fault(at, {tenant: choose.randrange(60, 3600) for tenant in hit}, service=service))
    return found


def write_customers(path: Path) -> None:
    """Write the CSV file."""
    slas = list(SLAS)
    rows = ["name,sla,services,to"]
    for number, tenant in enumerate(TENANTS):
        lines = ";".join(f"{service}/{tenant}" for service in SERVICES)
        rows.append(f"{tenant},{slas[number % len(slas)]},{lines},it@{tenant}.example")
    path.write_text("\n".join(rows), encoding="utf-8")


class Installation:
    """The settings, the watched services, their webhooks, and the running program."""

    def __init__(self, folder: Path, mail_address: str, slas: dict[str, Any], stack: contextlib.ExitStack) -> None:
        self._folder = folder
        self._stack = stack
        self._hooks = {phase: stack.enter_context(site()) for phase in PHASES}
        self._sites = {phase: stack.enter_context(site()) for phase in PHASES}
        self._pid = 0
        settings = settings_for(folder, mail_address)
        api = settings["services"]["api"]
        settings["services"] = {}
        for number, service in enumerate(SERVICES):
            replica = stack.enter_context(serving(Replica(len(TENANTS), seed=number)))
            counters = api["counters"] | {"scrape": replica, "total": COUNTER, "parts_max": len(TENANTS)}
            checks = stack.enter_context(site()).url()
            settings["services"][service] = api | {"checks": checks, "counters": counters}
        for phase, served in self._sites.items():
            settings["services"][phase] = {
                "checks": [{"url": served.url(), "every": 1}],
                "page_after": 5,
                "notify": {"webhook": self._hooks[phase].url()},
            }
        settings["notify"] = {"webhook": stack.enter_context(site()).url()}
        settings["customer_mail"] = {"server": mail_address, "security": "plain", "from": "sla@example.org"}
        settings["slas"] = slas
        settings["customers"] = str(folder / "customers.csv")
        write_customers(folder / "customers.csv")
        self._config_file = folder / "fivenines.yaml"
        self._config_file.write_text(json.dumps(settings), encoding="utf-8")
        self.engine_url = settings["console"]["cfa"]

    async def start(self) -> None:
        """Write the month, roll it up as the collector would have done hour by hour, and start the program."""
        config = load(self._config_file)
        write_state(config, TENANTS, faults(), MONTH, range(COUNTED_SINCE, STARTS_AT, INTERVAL_SECONDS))
        with contextlib.closing(LedgerReader(config.collector.data_dir)) as reader:
            await reader.roll_up_parts()
        (self._folder / "weasyprint.py").write_text("raise ImportError\n")  # as if the PDF extra were not installed
        command = [sys.executable, "-m", "tests.promises.shifted_cli", "up", "--config", str(self._config_file)]
        # Without our own tree, the program's child processes would run whichever commit is installed.
        search_path = os.pathsep.join([str(self._folder), str(ROOT)])
        environment = {"PROMISED_TIME": str(STARTS_AT), "PYTHONPATH": search_path}
        self._pid = self._stack.enter_context(running(command, self._folder / "log", **environment))
        await eventually(lambda: self._sites["idle"].asked >= WARM_UP_SECONDS, 10 * WARM_UP_SECONDS)

    async def seconds_to_page(self, service: str) -> float:
        """Let a service fail until the team is told, and then wait for the incident's end, so that the next is a new one."""
        served = self._sites[service]
        posts = self._hooks[service].posts
        assert not posts, "the team was told of something else"
        served.status = 500
        await eventually(lambda: posts, PATIENCE_SECONDS)
        served.status = 200
        await eventually(lambda: len(posts) > 1, PATIENCE_SECONDS)
        paged_at, _ = posts[0]
        assert served.failed_at is not None
        return paged_at - served.failed_at

    async def measure(self, phase: str, work: Coroutine[Any, Any, None]) -> dict[str, float]:
        """Return the cost of some work for the program and its children together, and the time to a page meanwhile."""
        began = time.monotonic()
        cpu_before = cpu_seconds((self._pid,))
        page = asyncio.create_task(self.seconds_to_page(phase))
        task = asyncio.create_task(work)
        peak_bytes = 0
        while not task.done():
            peak_bytes = max(peak_bytes, memory_bytes((self._pid,)))
            await asyncio.sleep(0.1)
        await task
        figures = {
            f"{phase}_s": time.monotonic() - began,
            f"{phase}_cpu_s": cpu_seconds((self._pid,)) - cpu_before,
            f"{phase}_peak_mb": peak_bytes / 1e6,
            f"{phase}_page_s": await page,
        }
        print(figures, file=sys.stderr)
        return figures


class Close:
    """The steps of closing the month, and what they have produced."""

    def __init__(self, client: aiohttp.ClientSession, mailbox: Mailbox) -> None:
        self._client = client
        self._mailbox = mailbox
        self._drafts: list[dict[str, Any]] = []
        self.first_mail_seconds = 0.0

    async def list_drafts(self) -> None:
        """Have all drafts computed."""
        async with self._client.get(f"/v1/customers?period={MONTH.name}") as response:
            self._drafts = (await response.json())["customers"]
        assert len(self._drafts) == len(TENANTS)
        assert all(row["state"] == "draft" and row["lines"][0]["downtime_seconds"] for row in self._drafts)

    async def send_all(self) -> None:
        """Send the drafts, and wait for the last mail."""
        mailbox = self._mailbox
        began = time.monotonic()
        async with self._client.post("/v1/customers/send", json={"by": "ada", "period": MONTH.name}):
            await eventually(lambda: mailbox.mails, PATIENCE_SECONDS)
            self.first_mail_seconds = time.monotonic() - began
            await eventually(lambda: len(mailbox.mails) >= len(TENANTS), PATIENCE_SECONDS)
        assert len({address for (address,) in mailbox.reached}) == len(TENANTS)

    def answers(self) -> dict[str, str]:
        """Return digests of the drafts' figures, of what the mails say, and of the numbers in some workbooks."""
        drafts = {row["name"]: [line[name] for line in row["lines"] for name in DRAFT_FIGURES] for row in self._drafts}
        mails = {str(mail["To"]): mail for mail in self._mailbox.mails}
        if not mails:
            return {"drafts": digest(drafts)}
        return {
            "drafts": digest(drafts),
            "mails": digest({address: figures_in(mail) for address, mail in mails.items()}),
            "workbooks": digest([table_numbers_in(mails[address]) for address in sorted(mails)[:COMPARED_WORKBOOKS]]),
        }


def figures_in(mail: EmailMessage) -> list[str]:
    """Return a mail's subject, which has the verdict, and its lines with figures."""
    lines = map(str.strip, mail.get_body("plain").get_content().splitlines())
    figures = [line for line in lines if line.startswith(MAIL_FIGURES)]
    assert figures
    return [str(mail["Subject"]), *figures]


def table_numbers_in(mail: EmailMessage) -> list[dict[str, float]]:
    """Return the numbers on each sheet after the summary of the attached workbook, by their addresses."""
    (workbook,) = (part for part in mail.iter_attachments() if part.get_filename().endswith(".xlsx"))
    _, *tables = cells_of(workbook.get_content()).values()
    return [{address: value for address, value in cells.items() if isinstance(value, float)} for cells in tables]


async def close_month(slas: dict[str, Any]) -> tuple[dict[str, float], dict[str, str]]:
    """Return the figures of all phases, measured in a temporary folder, and the answers."""
    mailbox = Mailbox()
    async with contextlib.AsyncExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="fivenines-customers-")))
        host, port = await stack.enter_async_context(mail_server(mailbox, folder))
        installation = Installation(folder, f"{host}:{port}", slas, stack.enter_context(contextlib.ExitStack()))
        await installation.start()
        timeout = aiohttp.ClientTimeout(PATIENCE_SECONDS)
        client = aiohttp.ClientSession(installation.engine_url, headers=TOKEN, timeout=timeout, raise_for_status=True)
        close = Close(await stack.enter_async_context(client), mailbox)
        figures = await installation.measure("idle", asyncio.sleep(10))
        figures |= await installation.measure("drafts", close.list_drafts())
        if "sending" in selected("BENCH_PARTS", ["drafts", "sending"]):
            figures |= await installation.measure("sending", close.send_all())
            figures["first_mail_s"] = close.first_mail_seconds
    return figures, close.answers()


def measure_combined(slas: dict[str, Any], apart_seconds: float, prefix: str) -> dict[str, float]:
    """Return the figures of the same contracts with ``combined``, and their drafts' time against that without it."""
    figures, _ = asyncio.run(close_month({name: terms | {"combined": True} for name, terms in slas.items()}))
    figures["drafts_ratio"] = figures["drafts_s"] / apart_seconds
    return {f"{prefix}combined_{name}": value for name, value in figures.items()}


def run() -> Result:
    """Measure both kinds of contract."""
    figures, answers = asyncio.run(close_month(SLAS))
    by_minutes, answers_by_minutes = asyncio.run(close_month(BY_MINUTES))
    figures |= {f"by_minutes_{name}": value for name, value in by_minutes.items()}
    answers |= {f"by_minutes_{name}": answer for name, answer in answers_by_minutes.items()}
    figures["by_minutes_drafts_ratio"] = by_minutes["drafts_s"] / figures["drafts_s"]
    if len(SERVICES) > 1 and hasattr(Sla, "combined"):  # a release that is measured beside us may lack the term
        figures |= measure_combined(SLAS, figures["drafts_s"], "")
        figures |= measure_combined(BY_MINUTES, by_minutes["drafts_s"], "by_minutes_")
    goal = "nothing: the goal is all drafts in two minutes, by minutes in twice their time, in 1 GB, and no later page"
    return Result(name="customers", figures=figures, ratio=None, against=goal, answers=answers)
