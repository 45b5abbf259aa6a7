"""The simulated locations, and what happens to them and to the services (pure).

Each location has the canary's real schedule, retries, counts and spool. Only the network is made up. Times are those
of a :class:`VirtualClock`, which a live run keeps in step with the real one.
"""

import random
from collections import Counter
from collections.abc import Callable
from typing import NamedTuple

from msgspec import structs

from canary.config import CanaryConfig
from canary.reporting.counts import BatchContent
from canary.reporting.spool import Spool
from canary.schedule.plan import Host, hosts
from fivenines_core.wire.canary_report import REPORT_SECONDS, CanaryReport
from fivenines_core.wire.categories import Level, Outcome
from fivenines_core.wire.codec import Batch
from tests.simulated_monitor.canary import Canary
from tests.simulated_monitor.clock import VirtualClock
from tests.simulated_monitor.faults import Fault, Network, Response
from tests.simulated_monitor.scenario import Scenario

LOCATIONS, CHECKS, EVERY_SECONDS = 30, 1000, 30
SCENARIO = Scenario(services=({"every": f"{EVERY_SECONDS}s"},) * CHECKS, seconds=0, locations=LOCATIONS)


class Phase(NamedTuple):
    """A part of the run, in seconds since the centre started."""

    name: str
    start: float
    end: float


AWAY_SECONDS = 300.0
CATCHING_UP = Phase("catching up", 0, 60)
STEADY = Phase("steady", 60, 120)
CONSOLE = Phase("console open", 120, 180)
SERVICE_FAILS = Phase("a service fails", 180, 240)
LOCATION_FAILS = Phase("a location fails", 240, 360)
PHASES = (CATCHING_UP, STEADY, CONSOLE, SERVICE_FAILS, LOCATION_FAILS)
FAILED_WHILE_AWAY, FAILING_SERVICE, FAILING_LOCATION = 3, 7, 5


class _Network(Network):
    """Gives each response a latency of its own: log-normal, with a median of 60 ms and one in 100 over 400 ms."""

    def __init__(self, faults: list[Fault], seed: int) -> None:
        super().__init__(faults, seed)
        self._latencies = random.Random(seed)

    def request(self, service: int, at: float, timeout_seconds: float) -> Response:
        response = super().request(service, at, timeout_seconds)
        return response if response.failure else Response(at + 0.06 * self._latencies.lognormvariate(0, 0.8), None)


class Location:
    """One location's canary. ``on_results`` is called when its spool has something new.

    ``planned`` counts the results of its planned probes, all of which must reach the ledger.
    """

    def __init__(self, config: CanaryConfig, host: Host, clock: VirtualClock, faults: list[Fault]) -> None:
        self.name = host.zone
        self.spool = Spool(host.name, host.zone, "boot")
        self.planned: Counter[Outcome] = Counter()
        self.report: CanaryReport | None = None
        self.on_results: Callable[[], None] = lambda: None
        self.canary = Canary(config, host, clock, _Network(faults, host.rank), send=self._add, is_quiet=lambda _: False)
        self._reported_at = 0.0

    def _add(self, batch: Batch) -> None:
        self.canary.probes.clear()
        for reading in batch.readings:
            if reading.series.level is Level.ATTEMPT:
                self.planned.update(reading.counts)
        health = batch.health
        if health and batch.sent_at - self._reported_at >= REPORT_SECONDS:
            health, self._reported_at = structs.replace(health, report=self.report), batch.sent_at
        self.spool.add(BatchContent(batch.readings, batch.unobserved), health, batch.sent_at)
        self.on_results()


def start_locations(config: CanaryConfig, clock: VirtualClock, zero: float) -> list[Location]:
    """Start all locations five minutes before ``zero``, the time at which the centre starts."""
    everywhere = [
        Fault(zero - 200, zero - 80, FAILED_WHILE_AWAY, "error"),
        Fault(zero + SERVICE_FAILS.start, zero + SERVICE_FAILS.end - 15, FAILING_SERVICE, "error"),
    ]
    local = [Fault(zero + LOCATION_FAILS.start, zero + LOCATION_FAILS.end - 30, None, "error")]
    locations = [
        Location(config, host, clock, everywhere + local * (host.rank == FAILING_LOCATION)) for host in hosts(config)
    ]
    clock.now = zero - AWAY_SECONDS
    for location in locations:
        location.canary.stop()  # so that it reports no missed probes from before the run
        location.canary.start()
    return locations
