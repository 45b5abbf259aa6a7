"""Discovery of 1,000 hosts, of which five are replaced every ten seconds, beside a twin whose hosts stay the same.

Both are a real `fivenines up`, and list their Ingresses from one real API server with etcd. A proxy answers for the
hosts. Both get the same outages, which have a ``page_after`` of 10 s and begin at different phases of the reloads.

Each has a quick webhook and a slow one, a slow mail server, a subscriber of its status page, and a customer whose month
is due. It also makes a scheduled report, one for the console and one for the API. The processes that compute the reports
and the month's drafts first sleep for a minute, in place of a long history.

``BENCH_SECONDS`` changes how long the hosts change, to no less than 360, and ``BENCH_HOSTS`` their number.
"""

import asyncio
import contextlib
import itertools
import json
import os
import re
import statistics
import sys
import tempfile
import time
from collections import deque
from collections.abc import Awaitable, Callable
from math import inf
from pathlib import Path
from typing import Any

import aiohttp
import msgspec
from aiohttp import web

from benchmarks.beside import ROOT
from benchmarks.discovery_cluster import NAMESPACES, Hosts, Ingresses, Webhook, host_of
from benchmarks.figures import Result
from benchmarks.watching import FIVENINES
from cfa.reports.model.period import Period
from cfa.uptime.calculator import UptimeRecord
from fivenines.config import load
from fivenines.kubernetes.polling import POLL_SECONDS, Discovery, RunningUp
from fivenines_core.model.spans import clip
from tests.cfa.api.people.company import TOKEN
from tests.cfa.customers.closed_month import DAY, SLAS, settings_for
from tests.cfa.customers.stored_month import Fault, write_state
from tests.cfa.mail_server import Mailbox, mail_server
from tests.cfa.shell_world import eventually
from tests.deployed.control_plane import Cluster, control_plane
from tests.deployed.engine import Engine
from tests.ports import free_port
from tests.processes import cpu_seconds, running

HOSTS = int(os.environ.get("BENCH_HOSTS", "1000"))
SECONDS = float(os.environ.get("BENCH_SECONDS", "600"))
PREVIEWS, CHANGED, CHANGE_SECONDS = 50, 5, 10
SITES = [f"site-{number:04}" for number in range(HOSTS - PREVIEWS)]
OUTAGE_EVERY_SECONDS, OUTAGE_SECONDS = 64, 48
"""A reload comes every 30 s, so each outage begins 4 s later in that cycle. It ends before the next can join its page."""
FAILING = SITES[: int(SECONDS // OUTAGE_EVERY_SECONDS)]
QUIET_SECONDS = 180
"""Operators do nothing for so long, while the month is closed and the scheduled report is made.

A report on demand would hold the reloads back. After any notice, a reload begins the month's drafts anew.
"""
NOTICES = 19
"""At most twenty can be shown at once."""
SLOW_SECONDS = 4.0
"""The slow webhook and the mail server take so long to accept a message."""
JOB_SECONDS = 60
SLOW_JOBS = f"""
import sys, time
if {{"publish", "as_html", "as_json", "drafts"}} & set(sys.orig_argv):
    time.sleep({JOB_SECONDS})
"""
SETTLE_SECONDS = 20
IDLE_POLLS = 9
SUBSCRIBER, CUSTOMER, READER = "visitor@example.org", "it@acme.example", "boss@example.org"


class SlowMailbox(Mailbox):
    """It has each mail for a while before it says so. ``first_at`` has the time of each address's first mail."""

    def __init__(self) -> None:
        super().__init__()
        self.first_at: dict[str, float] = {}

    async def handle_DATA(self, server: Any, session: Any, envelope: Any) -> str:  # noqa: N802 -- aiosmtpd's name
        """Take a mail."""
        self.first_at.setdefault(envelope.rcpt_tos[0], time.time())
        reply = await super().handle_DATA(server, session, envelope)
        await asyncio.sleep(SLOW_SECONDS)
        return reply

    def texts_to(self, address: str) -> list[str]:
        """Return the texts of the mails to an address."""
        mails = [mail for mail, to in zip(self.mails, self.reached, strict=True) if address in to]
        return [mail.get_body("plain").get_content() for mail in mails]


class Twin:
    """One `fivenines up`, with all that it talks to. ``name`` is also the namespace of its previews."""

    def __init__(self, name: str, folder: Path, stack: contextlib.AsyncExitStack) -> None:
        self.name = name
        self.folder = folder / name
        self.hosts = Hosts()
        self.pager = Webhook(0)
        self.slow_pager = Webhook(SLOW_SECONDS)
        self.mailbox = SlowMailbox()
        self.figures: dict[str, float] = {}
        self.away_seconds: list[float] = []
        self.megabytes: list[float] = []
        self.pid = 0
        self._stack = stack
        self._processes = stack.enter_context(contextlib.ExitStack())

    async def _serve(self, handler: Callable[[web.BaseRequest], Awaitable[web.Response]]) -> str:
        runner = web.ServerRunner(web.Server(handler))
        await runner.setup()
        self._stack.push_async_callback(runner.cleanup)
        port = free_port()
        await web.TCPSite(runner, "127.0.0.1", port).start()
        return f"http://127.0.0.1:{port}"

    async def prepare(self, ingresses: Ingresses, report_at: float) -> None:
        """Start the servers, and write the settings and the customer's last month."""
        self.folder.mkdir()
        host, port = await self._stack.enter_async_context(mail_server(self.mailbox, self.folder))
        mail = {"server": f"{host}:{port}", "security": "plain", "from": "status@example.org"}
        previews = ingresses.entry(self.folder, [self.name]) | {"when_removed": "forget"}
        every = time.strftime("%A %H:%M", time.gmtime(report_at)).lower()
        settings = settings_for(self.folder, mail["server"]) | {
            "services": {"shop": {"url": "http://shop.example/", "every": 30}},
            "discover": {"kubernetes": [ingresses.entry(self.folder, NAMESPACES), previews]},
            "defaults": {"proxy": await self._serve(self.hosts.answer)},
            "notify": [{"webhook": await self._serve(each.answer)} for each in (self.pager, self.slow_pager)],
            "time_zone": "UTC",
            "status_url": "https://status.example.org",
            "status_pages": {"shop": {"services": ["shop"]}},
            "customer_mail": mail,
            "slas": {"standard": SLAS["standard"] | {"send": "automatically"}},
            "customers": {"acme": {"sla": "standard", "services": ["shop"], "to": [CUSTOMER]}},
            "report": {"every": every, "to": [{"mail": mail | {"to": READER}}]},
        }
        (self.folder / "fivenines.yaml").write_text(json.dumps(settings))
        (self.folder / "sitecustomize.py").write_text(SLOW_JOBS)
        self.config = load(self.folder / "fivenines.yaml")
        month = Period.containing(Period.containing(time.time(), "month", "UTC").start - 1, "month", "UTC")
        fault = Fault(month.start + 11 * DAY, check_seconds=120, service="shop")
        write_state(self.config, ["acme"], [fault], range(month.start, int(time.time()), DAY // 2))
        engine = aiohttp.ClientSession(settings["console"]["cfa"], headers=TOKEN, raise_for_status=True)
        self._engine = await self._stack.enter_async_context(engine)

    async def start(self) -> None:
        """Start the program, wait until it watches all hosts, and subscribe."""
        command = [*FIVENINES, "up", "--quiet", "--config", str(self.folder / "fivenines.yaml")]
        search_path = os.pathsep.join([str(self.folder), str(ROOT)])
        self.pid = self._processes.enter_context(running(command, self.folder / "log", PYTHONPATH=search_path))
        async with asyncio.timeout(300):
            while sum(json.loads(await self.ask("/v1/services"))["counts"].values()) <= HOSTS:
                await asyncio.sleep(1)
        await self.ask("/v1/subscriptions/request", {"page": "shop", "address": SUBSCRIBER})
        await eventually(lambda: self.mailbox.texts_to(SUBSCRIBER), 60)
        [token] = re.findall(r"confirm\?token=([\w-]+)", self.mailbox.texts_to(SUBSCRIBER)[0])
        await self.ask("/v1/subscriptions/confirm", {"page": "shop", "token": token})

    async def stop(self) -> None:
        """Stop the program."""
        await asyncio.to_thread(self._processes.close)

    async def ask(self, path: str, body: object = None) -> bytes:
        """Return the alarm engine's response, asking again while it restarts."""
        async with asyncio.timeout(120):
            while True:
                with contextlib.suppress(aiohttp.ClientConnectionError):
                    method = "GET" if body is None else "POST"
                    async with self._engine.request(method, path, json=body, headers={"Connection": "close"}) as reply:
                        return await reply.read()
                await asyncio.sleep(0.1)

    async def observe(self) -> None:
        """Note the memory of `up` without its children, and each time for which the engine's port is closed."""
        while True:
            began = time.monotonic()
            was_away = False
            while not await self._is_listening():
                was_away = True
                await asyncio.sleep(0.05)
            if was_away:
                self.away_seconds.append(time.monotonic() - began)
            self.megabytes.append(resident_bytes(self.pid) / 1e6)
            await asyncio.sleep(0.1)

    async def _is_listening(self) -> bool:
        try:
            _, writer = await asyncio.open_connection("127.0.0.1", self.config.cfa.port)
        except OSError:
            return False
        writer.close()
        return True

    async def publish_notices(self) -> None:
        """Publish notices, each of which the subscriber is owed once."""
        await asyncio.sleep(QUIET_SECONDS)
        for number in range(NOTICES):
            await self.ask("/v1/notices", {"by": "ada", "text": f"Notice number {number}.", "services": ["shop"]})
            await asyncio.sleep((SECONDS - QUIET_SECONDS) / NOTICES)
        self.figures["notices"] = NOTICES

    async def ask_for_reports(self) -> None:
        """Time a report from the console, and later one from the API. Neither is asked for again."""
        today = time.strftime("%Y-%m-%d", time.gmtime())
        urls = {
            "console_report_s": f"http://127.0.0.1:{self.config.console.port}/reports/this-week",
            "api_report_s": f"http://127.0.0.1:{self.config.cfa.port}/v1/report?week={today}",
        }
        await asyncio.sleep(QUIET_SECONDS)
        for name, url in urls.items():
            await self.ask("/v1/notices")  # this waits for the end of a reload
            began = time.monotonic()
            self.figures[name] = inf
            with contextlib.suppress(aiohttp.ClientError):
                async with aiohttp.request("GET", url, raise_for_status=True) as response:
                    await response.read()
                self.figures[name] = time.monotonic() - began
            await asyncio.sleep(began + (SECONDS - QUIET_SECONDS) / len(urls) - time.monotonic())

    async def count(self, start: float, end: float, outages: dict[str, float], report_at: float) -> None:
        """Add the figures of the run from ``start`` to ``end``."""
        record = msgspec.json.decode(await self.ask(f"/v1/report/outages?since={start:.0f}"), type=UptimeRecord)
        hosts = [host_of(name) for name in SITES]
        watched = [clip(record.watched.of_service(host, start), start, end) for host in hosts]
        probes = [itertools.pairwise(self.hosts.probed_at[host]) for host in hosts]
        pauses = [later - earlier for earlier, later in itertools.chain(*probes) if earlier >= start]
        pages = [text for _, text in self.pager.messages if text.startswith("PAGE")]
        mails = [str(mail["Message-ID"]) for mail in self.mailbox.mails]
        notices = {text for text in self.mailbox.texts_to(SUBSCRIBER) if "Notice number" in text}
        fifth = len(self.megabytes) // 5
        self.figures |= {
            "reloads": len(self.away_seconds),
            "engine_away_median_s": statistics.median(self.away_seconds or [0]),
            "engine_away_worst_s": max(self.away_seconds, default=0),
            "outages": len(outages),
            "pages": sum(len(self.pager.times_of("PAGE", host)) for host in outages),
            "all_clears": sum(len(self.pager.times_of("RESOLVED", host)) for host in outages),
            "pages_naming_removed_previews": len(self.pager.times_of("PAGE", "preview-")),
            "pages_for_no_outage": sum(not any(host in text for host in outages) for text in pages),
            "messages": len(set(self.pager.keys)),
            "messages_to_slow_webhook": len(set(self.slow_pager.keys)),
            "repeated_messages": repeats(self.pager.keys) + repeats(self.slow_pager.keys),
            "notices_mailed": len(notices),
            "repeated_mails": repeats(mails),
            "unwatched_worst_s": max(end - start - sum(until - since for since, until in each) for each in watched),
            "between_probes_worst_s": max(pauses),
            "month_mailed_after_s": self.mailbox.first_at.get(CUSTOMER, inf) - start,
            "scheduled_report_s": self.mailbox.first_at.get(READER, inf) - report_at,
        }
        for number in range(5):
            self.figures[f"mb_in_fifth_{number + 1}"] = statistics.median(self.megabytes[number * fifth :][:fifth])

    def seconds_to_page(self, outages: dict[str, float]) -> list[float]:
        """Return the time from the start of each outage until the quick webhook had its page."""
        return [min(self.pager.times_of("PAGE", host), default=inf) - began for host, began in outages.items()]

    async def idle_core_percent(self) -> float:
        """Return the cost of polls that find no change, made in this process once all else has stopped."""
        discovery = Discovery(self.config.state_dir)
        up = RunningUp(lambda: self.config, engine=unexpected, reload=unexpected)
        began = time.process_time()
        for _ in range(IDLE_POLLS):
            await discovery.poll(up, time.time())
        return 100 * (time.process_time() - began) / (IDLE_POLLS * POLL_SECONDS)


def unexpected() -> Any:
    """Stand for what a poll needs only after a change."""
    raise AssertionError("the twin's hosts have changed")


def resident_bytes(pid: int) -> int:
    """Return the resident memory of one process."""
    return int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")


def repeats(keys: list[str]) -> int:
    """Return how many messages had come before."""
    return len(keys) - len(set(keys))


async def replace_previews(ingresses: Ingresses, twin: Twin) -> None:
    """Replace the oldest previews with new ones, until cancelled."""
    names = deque(f"preview-{number}" for number in range(PREVIEWS))
    numbers = itertools.count(PREVIEWS)
    while True:
        pause = asyncio.create_task(asyncio.sleep(CHANGE_SECONDS))
        for _ in range(CHANGED):
            oldest = names.popleft()
            await ingresses.delete(oldest, twin.name)
            twin.hosts.statuses[host_of(oldest)] = 404
            names.append(f"preview-{next(numbers)}")
            await ingresses.add(names[-1], twin.name)
        await pause


async def plant_outages(twins: list[Twin]) -> dict[str, float]:
    """Let one host after another fail for both twins, and return when each began to."""
    began_at = {}
    for host in map(host_of, FAILING):
        began_at[host] = time.time()
        for twin in twins:
            twin.hosts.statuses[host] = 503
        await asyncio.sleep(OUTAGE_SECONDS)
        for twin in twins:
            del twin.hosts.statuses[host]
        await asyncio.sleep(OUTAGE_EVERY_SECONDS - OUTAGE_SECONDS)
    return began_at


async def fill(ingresses: Ingresses, twins: list[Twin]) -> None:
    """Create the sites that the twins share, and the previews of each."""
    await ingresses.add_namespaces([*NAMESPACES, *(twin.name for twin in twins)])
    for name, namespace in zip(SITES, itertools.cycle(NAMESPACES)):
        await ingresses.add(name, namespace, **({"page_after": "10s"} if name in FAILING else {}))
    for twin, number in itertools.product(twins, range(PREVIEWS)):
        await ingresses.add(f"preview-{number}", twin.name)


async def measure(cluster: Cluster, folder: Path) -> tuple[list[Twin], dict[str, float]]:
    """Return the twin with changes and the one without, and when each outage began."""
    async with contextlib.AsyncExitStack() as stack:
        ingresses = Ingresses(cluster)
        await stack.enter_async_context(ingresses.session)
        changing, steady = twins = [Twin(name, folder, stack) for name in ("changing", "steady")]
        await fill(ingresses, twins)
        report_at = (time.time() + 90) // 60 * 60
        for twin in twins:
            await twin.prepare(ingresses, report_at)
        await asyncio.gather(*(twin.start() for twin in twins))

        start = time.time()
        print(f"the hosts change for {SECONDS:.0f} s", file=sys.stderr)
        cpu_before = [cpu_seconds((twin.pid,)) for twin in twins]
        async with asyncio.TaskGroup() as tasks:
            endless = [tasks.create_task(twin.observe()) for twin in twins]
            endless.append(tasks.create_task(replace_previews(ingresses, changing)))
            planting = tasks.create_task(plant_outages(twins))
            for twin in twins:
                tasks.create_task(twin.publish_notices())
                tasks.create_task(twin.ask_for_reports())
            await asyncio.sleep(SECONDS)
            for task in endless:
                task.cancel()
            for twin, before in zip(twins, cpu_before, strict=True):
                twin.figures["core_percent"] = 100 * (cpu_seconds((twin.pid,)) - before) / SECONDS
        await asyncio.sleep(SETTLE_SECONDS)

        for twin in twins:
            await twin.count(start, start + SECONDS, planting.result(), report_at)
            await twin.stop()
        steady.figures["idle_discovery_core_percent"] = await steady.idle_core_percent()
    return twins, planting.result()


def run() -> Result:
    """Measure both twins."""
    with tempfile.TemporaryDirectory(prefix="fivenines-discovery-") as name:
        folder = Path(name)
        with control_plane(Engine(folder, dict(os.environ))) as cluster:
            twins, outages = asyncio.run(measure(cluster, folder))
    changing, steady = twins
    for twin in twins:
        twin.figures |= {f"page_{n}_s": seconds for n, seconds in enumerate(twin.seconds_to_page(outages), 1)}
    pairs = zip(changing.seconds_to_page(outages), steady.seconds_to_page(outages), strict=True)
    changing.figures["page_later_worst_s"] = max(ours - theirs for ours, theirs in pairs)
    lines = [f"{'':<30}{'with changes':>14}{'without':>14}"]
    for figure in changing.figures | steady.figures:
        cells = (f"{twin.figures[figure]:.2f}".removesuffix(".00") if figure in twin.figures else "" for twin in twins)
        lines.append(f"{figure:<30}{''.join(cell.rjust(14) for cell in cells)}")
    return Result(
        name="discovery",
        figures={f"{twin.name}_{figure}": value for twin in twins for figure, value in twin.figures.items()},
        ratio=None,
        against="a twin without changes: the goal is no page over 5 s later, nothing twice, and under 1 % of a core",
        table="\n".join(lines),
    )
