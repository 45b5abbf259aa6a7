"""Samples a scenario's figures every second while its drill runs (shell)."""

import asyncio
import time

from prometheus_client.core import CounterMetricFamily

from fivenines.drills.figures import Measured, Recording
from fivenines.drills.ground import Zones
from fivenines.drills.scenario import Scenario
from fivenines.drills.watch import Watch


class Sampler:
    """Reads the servers' metrics, and the alarm engine's count of failed probes as ``failed_probes_total``."""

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
            pages = {**await self._zones.metrics(names), "canaries": [probes]}
            for recording in self._recordings:
                recording.take(at, pages)
            second = max(second, int(time.monotonic() - started)) + 1
            await asyncio.sleep(started + second - time.monotonic())

    def measured(self) -> list[Measured]:
        """Every figure, judged."""
        return [recording.measured(self._scenario.expect.figures) for recording in self._recordings]
