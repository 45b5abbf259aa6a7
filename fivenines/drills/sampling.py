"""Sample the metrics that a scenario lists under ``figures``, once a second while its drill runs (shell)."""

import asyncio
import time

from prometheus_client.core import CounterMetricFamily

from fivenines.drills.figures import Measured, Recording
from fivenines.drills.ground import Zones
from fivenines.drills.scenario import Scenario
from fivenines.drills.watch import Watch


class Sampler:
    """Scrapes the store's servers, and adds the alarm engine's count of failed probes as ``failed_probes_total``."""

    def __init__(self, scenario: Scenario, zones: Zones, watch: Watch) -> None:
        self._scenario, self._zones, self._watch = scenario, zones, watch
        self._recordings = [Recording(figure) for figure in scenario.figures]

    async def run(self) -> None:
        """Sample until cancelled."""
        names = tuple(name for figure in self._scenario.figures for name in figure.metrics)
        started, second = time.monotonic(), 0
        while self._recordings:
            at = time.monotonic() - started
            probes = CounterMetricFamily("failed_probes", "", self._watch.failed_probes or 0)
            scrape = {**await self._zones.metrics(names), "canaries": [probes]}
            for recorder in self._recordings:
                recorder.take(at, scrape)
            second = max(second, int(time.monotonic() - started)) + 1
            await asyncio.sleep(started + second - time.monotonic())

    def measured(self) -> list[Measured]:
        """Return every figure, checked against the scenario's expectations."""
        return [recorder.measured(self._scenario.expect.figures) for recorder in self._recordings]
