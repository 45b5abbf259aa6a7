"""Runs the real `fivenines up` with a `services:` configuration, at a chosen date, against a local HTTP server.

It uses only the command line and HTTP, so it works with every release that has `services:`.
"""

import asyncio
import contextlib
import hashlib
import json
import sys
import tarfile
import time
from asyncio.subprocess import PIPE, Process
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import aiohttp
from aiohttp import web

from tests.ports import free_port
from tests.promises.support import (
    FIXTURES,
    TIMEOUT_SECONDS,
    environment_at,
    poll,
    reserved_ports,
    serving,
    wait_until_stopped,
)

COMMAND = (sys.executable, "-m", "tests.promises.shifted_cli")
TOKENS = {"collector": "collector_token", "cfa": "operator_token", "canary": "admin_token"}
BACKUP = "backup.tar"
"""Without gzip, so that the fixture's compression finds what it shares with the state folder."""


@dataclass
class Site:
    """The monitored services, and the receivers of notifications."""

    failing: set[str]
    requests: Counter[str] = field(default_factory=Counter)
    received: dict[str, list[Any]] = field(default_factory=lambda: {"webhook": [], "alertmanager": []})
    messages: list[dict[str, Any]] = field(default_factory=list)
    """What all receivers got, in order: `to`, `body`, and the Idempotency-Key as `key`."""

    async def handle(self, request: web.Request) -> web.Response:
        """Respond as the service or receiver that the first segment of the path names."""
        name = request.path.split("/")[1]
        self.requests[name] += 1
        if name in self.received:
            body = await request.json()
            self.received[name].append(body)
            self.messages.append({"to": name, "key": request.headers.get("Idempotency-Key"), "body": body})
        if name == "metrics":
            total = 10 * self.requests[name]
            return web.Response(text=f'# TYPE requests_total counter\nrequests_total{{code="200"}} {total}\n')
        return web.Response(status=500 if name in self.failing else 200, headers={"X-Version": "1.0"})


@dataclass
class ServicesStack:
    """A running `fivenines up`, and clients for it."""

    folder: Path
    site: Site
    ports: dict[str, int]
    session: aiohttp.ClientSession
    up: Process
    commands: Process
    started_at: float
    started: float = field(default_factory=time.monotonic)

    def now(self) -> float:
        """Return the time on the stack's clock, which is behind this by the process's start-up time."""
        return self.started_at + time.monotonic() - self.started

    async def request(self, server: str, method: str, path: str, body: Any = None, cookie: str = "") -> tuple[int, str]:
        """Return the status and text of a response. The status is 0 if the server does not listen yet."""
        assert self.up.returncode is None, (self.folder / "up.log").read_text(encoding="utf-8")
        url = f"http://127.0.0.1:{self.ports[server]}{path}"
        headers = {"Cookie": cookie} if cookie else {}
        with contextlib.suppress(aiohttp.ClientConnectionError, FileNotFoundError):
            if server in TOKENS:
                token = (self.folder / "state/secrets" / TOKENS[server]).read_text(encoding="utf-8")
                headers["Authorization"] = f"Bearer {token.strip()}"
            async with self.session.request(method, url, json=body, headers=headers) as response:
                return response.status, await response.text(errors="replace")
        return 0, ""

    async def get(self, path: str, server: str = "cfa") -> Any:
        """Return the JSON of a response, retrying until the server is ready."""

        async def attempt() -> str | None:
            status, text = await self.request(server, "GET", path)
            assert status in (0, 200, 502, 503), f"GET {path}: {status} {text}"
            return text if status == 200 else None

        return json.loads(await self.wait_for(f"a response to GET {path}", attempt))

    async def run(self, command: str) -> Any:
        """Run a `fivenines` command with `--json` and return its output."""
        assert self.commands.stdin is not None
        assert self.commands.stdout is not None
        self.commands.stdin.write(f"{command} --json\n".encode())
        output, error = json.loads(await self.commands.stdout.readline())
        assert output, f"fivenines {command}: {error}"
        return json.loads(output)

    async def wait_for(self, description: str, condition: Callable[[], Awaitable[Any]]) -> Any:
        """Return the condition's first true result, or fail at the timeout."""
        result = await poll(condition)
        assert result, f"timed out waiting for {description}; the logs are in {self.folder}"
        return result

    async def wait_for_probes(self, service: str, after: float) -> None:
        """Wait until the alarm engine has evaluated a probe of the service from after that time, and knows its state."""

        async def probed() -> bool:
            return any((cell["last_at"] or 0) > after for cell in (await self.get(f"/v1/services/{service}"))["matrix"])

        async def has_state() -> bool:
            services = (await self.get("/v1/services"))["services"]
            return any(row["name"] == service and row["state"] != "unknown" for row in services)

        await self.wait_for(f"probes of {service}", probed)
        # The list of services is cached for a moment, so it may not show the first probe yet.
        await self.wait_for(f"the state of {service}", has_state)

    async def wait_for_webhook(self, status: str, *, receiver: str = "webhook", **labels: str) -> str:
        """Wait for a webhook with this status and these labels, and return its incident's id."""

        async def incident() -> str | None:
            for body in self.site.received[receiver]:
                if body["status"] == status and labels.items() <= body["commonLabels"].items():
                    return str(body["incident"]["id"])
            return None

        return str(await self.wait_for(f"a {status} webhook with {labels}", incident))


def _configuration(site: str, music_site: str, ports: dict[str, int]) -> dict[str, Any]:
    def checks(service: str, url: str = site) -> list[dict[str, str]]:
        # The long timeout keeps a busy machine from failing the healthy services.
        return [{"get": f"{url}/{service}", "every": "1s", "within": "30s"}]

    counters = {"scrape": f"{site}/metrics", "total": "requests_total", "bad": 'code=~"5.."'}
    return {
        "state_dir": "state",
        "services": {
            "shop": {"checks": checks("shop"), "objective": "99.9 %"},
            # On a port of its own, or its outage would join the incident of the shop.
            "music": {"checks": checks("music", music_site)},
            "books": {"checks": checks("books"), "slow": "5 s", "version_header": "X-Version", "counters": counters},
        },
        "notify": [{"webhook": f"{site}/webhook"}, {"alertmanager": f"{site}/alertmanager"}],
        "report": {"every": "monday 08:00", "time_zone": "Europe/Berlin", "formats": ["csv", "json"], "to": "./sent"},
        "canary": {"admin_ports": {"local": ports["canary"]}},
        "collector": {"port": ports["collector"], "scrape_timeout_seconds": 2},
        "cfa": {"port": ports["cfa"]},
        "console": {"port": ports["console"]},
    }


@contextlib.asynccontextmanager
async def running(folder: Path, at: float, *arguments: str) -> AsyncIterator[Process]:
    """Run a `fivenines` command in the folder with its clock set to `at`, and stop it with SIGTERM afterwards.

    Its output goes to COMMAND.log. Without arguments, the process takes commands on its standard input.
    """
    with contextlib.ExitStack() as files:
        streams: dict[str, Any] = {"stdin": PIPE, "stdout": PIPE, "limit": 2**24}
        if arguments:
            log = files.enter_context((folder / f"{arguments[0]}.log").open("a"))
            streams = {"stdout": log, "stderr": log}
        process = await asyncio.create_subprocess_exec(
            *COMMAND, *arguments, cwd=folder, env=environment_at(at), **streams
        )
    try:
        yield process
    finally:
        with contextlib.suppress(ProcessLookupError):
            process.terminate()
        await wait_until_stopped(process)


@contextlib.asynccontextmanager
async def running_stack(folder: Path, at: float, site: Site, ports: dict[str, int]) -> AsyncIterator[ServicesStack]:
    """Run `fivenines up` on the folder's configuration, which has these ports, and wait until it is ready."""
    async with (
        aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(TIMEOUT_SECONDS)) as session,
        running(folder, at, "up") as up,
        running(folder, at) as commands,
    ):
        stack = ServicesStack(folder, site, ports, session, up, commands, at)
        await stack.get("/ready")
        yield stack


@contextlib.asynccontextmanager
async def services_stack(
    folder: Path, at: float, failing: set[str], site_port: int | None
) -> AsyncIterator[ServicesStack]:
    """Run `fivenines up` in the folder with its clock set to `at`, on free ports apart from `site_port`."""
    site = Site(failing)
    ports = {name: free_port() for name in ("collector", "cfa", "console", "canary")}
    async with contextlib.AsyncExitStack() as exits:
        if site_port is not None:
            exits.enter_context(reserved_ports(__file__))
        url = await exits.enter_async_context(serving(site.handle, site_port or 0))
        music_url = await exits.enter_async_context(serving(site.handle))
        (folder / "fivenines.yaml").write_text(json.dumps(_configuration(url, music_url, ports)), encoding="utf-8")
        async with running_stack(folder, at, site, ports) as stack:
            yield stack


def unpack(folder: Path, fixture: str) -> dict[str, Any]:
    """Unpack a fixture's archive into the folder, and return the facts that the release reported."""
    with tarfile.open(FIXTURES / f"{fixture}.tar.xz") as archive:
        archive.extractall(folder)
    return dict(json.loads((FIXTURES / f"{fixture}.json").read_text(encoding="utf-8")))


async def restore_backup(folder: Path, at: float) -> None:
    """Create the folder, and run `fivenines restore` in it on the backup that a fixture has left beside it."""
    await asyncio.to_thread(folder.mkdir)
    async with running(folder, at, "restore", f"../{BACKUP}") as restore:
        assert await restore.wait() == 0, (folder / "restore.log").read_text(encoding="utf-8")


@contextlib.asynccontextmanager
async def reopen_services(folder: Path, release: str) -> AsyncIterator[tuple[ServicesStack, dict[str, Any]]]:
    """Run `fivenines up` on a release's state folder, just after that release stopped and while `shop` still fails.

    Yields the stack and the facts that the release reported.
    """
    facts = unpack(folder, f"{release}-services")
    site_port = facts.get("site_port")  # older releases knew a destination only by its name
    async with services_stack(folder, facts["stopped_at"] + 30, {"shop"}, site_port) as stack:
        await stack.wait_for_probes("shop", stack.started_at)
        yield stack, facts


async def read_facts(stack: ServicesStack, incident: str, counted_until: float) -> dict[str, Any]:
    """Return everything that must survive an upgrade. The counts are those of the day before `counted_until`."""
    reports = (await stack.get("/v1/reports"))["reports"]
    files = {}
    for report in reports:
        for name in report["files"]:
            _, text = await stack.request("cfa", "GET", f"/v1/reports/{report['period']}/{name}")
            files[name] = hashlib.sha256(text.encode()).hexdigest()
    span = f"start={counted_until - 86400}&end={counted_until}"
    return {
        "incident": await stack.get(f"/v1/incidents/{incident}"),
        "incidents": (await stack.get("/v1/incidents?state=all"))["incidents"],
        "pages": (await stack.get("/v1/pages?since=0"))["pages"],
        "actions": (await stack.get("/v1/actions?since=0"))["actions"],
        "silences": (await stack.get("/v1/silences"))["silences"],
        "maintenance": (await stack.get("/v1/maintenance"))["maintenance"],
        "reports": reports,
        "report files": files,
        "intervals": await stack.get(f"/v1/intervals?{span}", "collector"),
        "services": (await stack.get("/v1/services"))["services"],
    }


def ledger_counts(intervals: list[dict[str, Any]]) -> Counter[tuple[object, ...]]:
    """Add up the outcomes and latency buckets by interval and series."""
    totals = Counter[tuple[object, ...]]()
    for row in intervals:
        series = tuple(row["series"][key] for key in ("vantage", "host", "table", "endpoint", "operation"))
        for outcome, count in (*row["counts"].items(), *enumerate(row["latency"] or ())):
            totals[row["start"], *series, row["recused"], outcome] += count
    return totals
