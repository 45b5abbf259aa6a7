"""Scrape the store's metrics once a second while a drill runs (shell).

The scenario lists the metric queries under ``figures``. The samples are checked against the scenario's expected bounds,
and drawn in the drill's chart.
"""

import asyncio
import time

from prometheus_client.core import CounterMetricFamily

from fivenines.practice.drills.environment import ZoneAdminApi
from fivenines.practice.drills.figures import FigureRecorder, MeasuredFigure
from fivenines.practice.drills.scenario import Scenario
from fivenines.practice.drills.watch import AlarmWatcher


class FigureSampler:
    """Scrapes the store's servers, and adds the alarm engine's count of failed probes as ``failed_probes_total``."""

    def __init__(self, scenario: Scenario, zones: ZoneAdminApi, watcher: AlarmWatcher) -> None:
        self._scenario, self._zones, self._watcher = scenario, zones, watcher
        self._recorders = [FigureRecorder(figure) for figure in scenario.figures]

    async def run(self) -> None:
        """Sample until cancelled."""
        names = tuple(name for figure in self._scenario.figures for name in figure.metrics)
        started, second = time.monotonic(), 0
        while self._recorders:
            at = time.monotonic() - started
            probes = CounterMetricFamily("failed_probes", "", self._watcher.failed_probes or 0)
            scrape = {**await self._zones.metrics(names), "canaries": [probes]}
            for recorder in self._recorders:
                recorder.add_sample(at, scrape)
            # Sleep until the next whole second of the drill, skipping any that a slow scrape has missed.
            second = max(second, int(time.monotonic() - started)) + 1
            await asyncio.sleep(started + second - time.monotonic())

    def evaluate(self) -> list[MeasuredFigure]:
        """Return every figure, checked against the scenario's expectations."""
        return [recorder.evaluate(self._scenario.expect.figures) for recorder in self._recorders]
