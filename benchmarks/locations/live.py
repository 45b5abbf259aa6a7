"""``make bench NAME=locations``: a real centre on one core, with simulated senders, for about seven minutes (shell)."""

import asyncio
import contextlib
import itertools
import math
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path

import aiohttp
from aiohttp import web

from benchmarks.figures import Result
from benchmarks.locations import fleet
from benchmarks.locations.centre import Centre, running_centre
from benchmarks.locations.fleet import CHECKS, EVERY_SECONDS, LOCATIONS, PHASES, SCENARIO, Phase
from benchmarks.locations.senders import Sender, follow_real_time
from benchmarks.target_files import free_port
from collector.ledger.housekeeping import RESEAL_SECONDS
from fivenines_core.io.read_only_database import connect_read_only
from fivenines_core.io.secret_file import bearer_header
from fivenines_core.wire.categories import Level, Outcome
from fivenines_core.wire.codec import decode_intervals
from tests.processes import cpu_seconds, memory_bytes
from tests.simulated_monitor.clock import VirtualClock
from tests.simulated_monitor.scenario import EPOCH, service_name

PREPARE_SECONDS = 45.0
"""The time allowed for simulating the five minutes in which the centre is away."""
LAG_POLL_SECONDS = 2.0
COLUMNS = {
    "cores": "cores",
    "memory_mb": "MB",
    "written_mb_per_second": "MB/s written",
    "response_max_seconds": "slowest batch, s",
    "lag_median_seconds": "engine lag, s",
    "lag_max_seconds": "worst lag, s",
}


class Run:
    """One run. ``zero`` is the UTC time at which the locations first reach the centre."""

    def __init__(self, centre: Centre, session: aiohttp.ClientSession, notifications: list[tuple[float, str]]) -> None:
        self._centre, self._session, self._notifications = centre, session, notifications
        self._clock, self.zero = VirtualClock(), math.ceil(time.time() + PREPARE_SECONDS)
        self._senders = [
            Sender(location, centre.urls["gateway"], centre.tokens[location.name], centre.tls)
            for location in fleet.start_locations(SCENARIO.config().canary, self._clock, self.zero - EPOCH)
        ]
        self._clock.run(self.zero - EPOCH)
        self.figures: dict[str, float] = {}

    async def measure(self) -> None:
        """Go through all phases. Raises ``ValueError`` if a result or the page is missing."""
        await asyncio.sleep(self.zero - time.time())
        async with asyncio.TaskGroup() as tasks:
            probing = tasks.create_task(follow_real_time(self._clock))
            others = [tasks.create_task(sender.run()) for sender in self._senders]
            others.append(tasks.create_task(self._keep_console_open()))
            for phase in PHASES:
                figures = await self._measure_phase(phase)
                self.figures |= {f"{phase.name}: {name}": value for name, value in figures.items()}
                print(f"  {phase.name}:", *(f"{name} {value:.2f}" for name, value in figures.items()), file=sys.stderr)
            probing.cancel()
            while any(len(sender.location.spool) for sender in self._senders):
                await asyncio.sleep(0.1)
            for task in others:
                task.cancel()
        self.figures |= await self._count_results() | self._read_ledger_file() | self._time_to_page()

    async def _measure_phase(self, phase: Phase) -> dict[str, float]:
        pids, began = (self._centre.pid,), time.time()
        cpu, written, lags, memory = cpu_seconds(pids), self._centre.written_bytes(), [], 0
        while time.time() < self.zero + phase.end:
            await asyncio.sleep(LAG_POLL_SECONDS)
            lags.append(await self._engine_lag())
            memory = max(memory, memory_bytes(pids))
            if all(len(sender.location.spool) <= 2 for sender in self._senders) and lags[-1] < 1:
                self.figures.setdefault("caught_up_seconds", time.time() - self.zero)
        seconds = time.time() - began
        responses = [took for sender in self._senders for at, took in sender.responses if at + took >= began]
        return {
            "cores": (cpu_seconds(pids) - cpu) / seconds,
            "memory_mb": memory / 1e6,
            "written_mb_per_second": (self._centre.written_bytes() - written) / seconds / 1e6,
            "response_max_seconds": max(responses),
            "lag_median_seconds": sorted(lags)[len(lags) // 2],
            "lag_max_seconds": max(lags),
        }

    async def _engine_lag(self) -> float:
        """Return how far the engine's clock, which the feed sets, is behind when its response arrives."""
        async with self._session.get(f"{self._centre.urls['cfa']}/v1/locations") as response:
            return max(0.0, -float((await response.json())["at"]) + time.time())

    async def _keep_console_open(self) -> None:
        """Load the first screen every second as a browser does, from the console's phase to the end."""
        await asyncio.sleep(self.zero + fleet.CONSOLE.start - time.time())
        for due in itertools.count(time.time() + 1):
            async with self._session.get(self._centre.urls["console"]) as response:
                if "/services/service" not in await response.text():
                    self.figures["console_failures"] = self.figures.get("console_failures", 0) + 1
            await asyncio.sleep(max(0.1, due - time.time()))

    async def _stored_results(self) -> Counter[tuple[str, Outcome]]:
        span = f"start={self.zero - 2 * fleet.AWAY_SECONDS:.0f}&end={time.time() + 1:.0f}"
        url = f"{self._centre.urls['collector']}/v1/intervals?{span}&by=zone"
        headers = bearer_header(self._centre.state_dir / "secrets" / "collector_token")
        async with self._session.get(url, headers=headers) as response:
            rows = decode_intervals(await response.read())
        stored: Counter[tuple[str, Outcome]] = Counter()
        for row in rows:
            if row.series.level is Level.ATTEMPT:
                stored.update({(row.series.zone, outcome): count for outcome, count in row.counts.items()})
        return stored

    async def _count_results(self) -> dict[str, float]:
        locations = [sender.location for sender in self._senders]
        sent = Counter({(each.name, outcome): count for each in locations for outcome, count in each.planned.items()})
        stored = await self._stored_results()
        if stored != sent:
            # Results that arrive after their interval was sealed appear only with its next version.
            print(f"  waiting for {(sent - stored).total()} late results to be sealed", file=sys.stderr)
            await asyncio.sleep(1.5 * RESEAL_SECONDS)
            stored = await self._stored_results()
        if stored != sent:
            raise ValueError(f"the ledger lacks {sent - stored}, and has {stored - sent} too many")
        return {"results_counted": stored.total(), "batches_repeated": sum(each.retries for each in self._senders)}

    def _read_ledger_file(self) -> dict[str, float]:
        with contextlib.closing(connect_read_only(self._centre.state_dir / "collector" / "ledger.db")) as database:
            steady = (self.zero + fleet.STEADY.start, self.zero + fleet.STEADY.end)
            query = "SELECT sum(length(body)) FROM feed WHERE received_at BETWEEN ? AND ?"
            (feed_bytes,) = database.execute(query, steady).fetchone()
            sealed = database.execute("SELECT count(*), max(length(body) + length(summary)) FROM sealed").fetchone()
        return {
            "feed_mb_per_hour": feed_bytes / (steady[1] - steady[0]) * 3600 / 1e6,
            "versions_sealed": sealed[0],
            "sealed_interval_kb": sealed[1] / 1e3,
        }

    def _time_to_page(self) -> dict[str, float]:
        began, name = self.zero + fleet.SERVICE_FAILS.start, f'"{service_name(fleet.FAILING_SERVICE)}"'
        delays = [at - began for at, text in self._notifications if name in text and '"trigger"' in text]
        if not delays:
            raise ValueError(f"nobody was paged for {name}")
        return {"page_seconds": delays[0], "notifications": len(self._notifications)}


async def _measure(folder: Path) -> dict[str, float]:
    notifications: list[tuple[float, str]] = []

    async def receive(request: web.BaseRequest) -> web.Response:
        notifications.append((time.time(), (await request.content.read()).decode()))
        return web.Response()

    port, names = free_port(), list(SCENARIO.config().canary.zones)
    server = await asyncio.get_running_loop().create_server(web.Server(receive), "127.0.0.1", port)
    with contextlib.closing(server), running_centre(folder, names, f"http://127.0.0.1:{port}/") as centre:
        async with aiohttp.ClientSession(raise_for_status=True) as session:
            live_run = Run(centre, session, notifications)
            await live_run.measure()
    return live_run.figures


def run() -> Result:
    """Measure every phase."""
    with tempfile.TemporaryDirectory() as folder:
        figures = asyncio.run(_measure(Path(folder)))
    lines = [f"{'':<18}" + "".join(f"{title:>18}" for title in COLUMNS.values())]
    lines += [
        f"{phase.name:<18}" + "".join(f"{figures[f'{phase.name}: {name}']:>18.2f}" for name in COLUMNS)
        for phase in PHASES
    ]
    lines += [f"{name} {value:g}" for name, value in figures.items() if ":" not in name]
    return Result(
        name="locations",
        figures=figures,
        ratio=1 / figures[f"{fleet.STEADY.name}: cores"],
        against=f"one core for {LOCATIONS} locations with {CHECKS} checks every {EVERY_SECONDS} s",
        table="\n".join(lines),
    )
