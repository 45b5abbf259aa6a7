"""A real canary host in virtual time, with one check of a scripted service."""

import asyncio
import json
import time
from collections.abc import Callable
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch

from prometheus_client import CollectorRegistry

from canary.client.path import PathMap
from canary.kinds.http import HttpCheck
from canary.kinds.kind import SimpleKind
from canary.reporting.metrics import Metrics
from canary.reporting.own_report import build_report
from canary.reporting.spool import Spool
from canary.reporting.transport import SendResult
from canary.reporting.transport_setup import ResultTransport
from canary.running.host import CanaryHost, Surroundings
from canary.schedule.plan import groups, hosts, phases_of
from canary.self_check.selfcheck import LagTicker
from fivenines.config import parse
from fivenines.practice.simulated_store.clock_patching import patched_clocks
from fivenines.practice.simulated_store.loop import STARTS_AT, VirtualLoop
from fivenines_core.wire.categories import Phase

Response = tuple[float, str | None]
"""The time that the service takes, and the reason of the failure, if any."""
GOOD, ERROR, HANG = (0.01, None), (0.01, "unexpected_status"), (1e6, None)


class Reported(NamedTuple):
    """A result or an unobserved probe: its start, its outcome or reason, and when the collector got it."""

    second: int
    what: str
    arrived_at: float


class VirtualHost:
    """Time 0 is that of a planned probe. ``requests`` has the times at which the service was asked."""

    name = "collector"

    def __init__(self, runner: asyncio.Runner, folder: Path, settings: dict) -> None:
        self._runner, self._loop, self._folder, self._settings = runner, runner.get_loop(), folder, settings
        self.respond: Callable[[float], Response] = lambda _: GOOD
        self.requests: list[float] = []
        self.reported: list[Reported] = []
        config = self._config()
        (group,), (host,) = groups(config), hosts(config)
        self._epoch = (1_800_000_000 // group.cadence_seconds + phases_of(group, host, 1)[0]) * group.cadence_seconds

    def now(self) -> float:
        """Return the time, which begins at -30 s."""
        return self._loop.time() - STARTS_AT - 30

    def utc(self) -> float:
        """Return the time in UTC."""
        return self._epoch + self.now()

    def _config(self, **changes):
        services = {"shop": {"url": "http://192.0.2.1/"} | self._settings | changes}
        canary = {"zones": ["az1"], "hosts_per_zone": 1, "spool": {"dir": str(self._folder)}}
        return parse(json.dumps({"services": services, "canary": canary}), "virtual.yaml").canary

    def start(self) -> None:
        """Start the process."""
        config, ticker = self._config(), LagTicker()
        surroundings = Surroundings(
            all_hosts=hosts(config),
            metrics=Metrics(CollectorRegistry()),
            report=lambda: build_report(config, "az1", ""),
            build_transport=lambda _, host, boot, __: ResultTransport(Spool(host.name, "az1", boot), [self], None),
            confirmations=lambda *_: (),
        )
        self.host = CanaryHost(config, hosts(config)[0], surroundings, PathMap(config), ticker)
        self._tasks = [self._loop.create_task(ticker.run()), self._loop.create_task(self.host.run())]

    def stop(self) -> None:
        """End the process, which stores nothing about its retries as it stops."""
        for task in self._tasks:
            task.cancel()
        self._runner.run(asyncio.wait(self._tasks))

    def reload(self, **changes) -> None:
        """Change the service's settings in place."""
        self._loop.call_soon(self.host.apply, config := self._config(**changes), PathMap(config))

    def run_until(self, at: float) -> None:
        """Let time pass."""
        self._runner.run(asyncio.sleep(at - self.now()))

    def stall(self, seconds: float) -> None:
        """Let time pass in which the process stands still."""
        self._loop._now += seconds

    def sent_since(self, at: float) -> list[float]:
        """Return the times of the requests, to a tenth of a second."""
        return [round(each, 1) for each in self.requests if each >= at - 0.01]

    def results(self, since: float = 0) -> list[tuple[int, str]]:
        """Return what the collector got, in its order."""
        return [(each.second, each.what) for each in self.reported if each.second >= since]

    async def ask(self, probe) -> None:
        """Get the scripted response."""
        self.requests.append(self.now())
        seconds, reason = self.respond(self.now())
        probe.trace.phase, probe.trace.address = Phase.WAIT, "192.0.2.1:80"
        await asyncio.sleep(seconds)
        if reason:
            probe.trace.fail(reason)

    async def offer(self, bound) -> SendResult:
        """Take a batch, as a collector does."""
        rows = [(each.at, str(outcome)) for each in bound.batch.readings for outcome in each.counts]
        rows += [(each.at, each.reason) for each in bound.batch.unobserved]
        self.reported += [Reported(at - int(self._epoch), what, self.now()) for at, what in sorted(rows)]
        return SendResult.TAKEN

    async def close(self) -> None:
        """Do nothing: there is no connection."""


@contextmanager
def virtual_host(folder: Path, **settings):
    """Yield a started host for a service with these settings."""
    with ExitStack() as stack:
        runner = asyncio.Runner(loop_factory=VirtualLoop)
        host = VirtualHost(runner, folder, settings)
        stack.enter_context(patched_clocks(runner.get_loop().time, host.utc))
        stack.enter_context(patch.object(HttpCheck, "attempt", SimpleKind.attempt))
        stack.enter_context(patch.object(HttpCheck, "run", lambda _, probe: host.ask(probe), create=True))
        stack.enter_context(runner)
        assert time.time() == host.utc()
        host.start()
        yield host
