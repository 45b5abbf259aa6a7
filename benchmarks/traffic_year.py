"""How often the traffic of a service that exactly meets its objective raises a ticket or a page in a year.

The requests and failures are those of :mod:`benchmarks.counted_year`, with each series as a route of one service.
Wherever the evidence comes near its threshold, :class:`cfa.detectors.traffic.detector.TrafficDetector` and the service's
alert judge them. The threshold by which those times are chosen is that of tables, which is the lower one.
"""

from dataclasses import replace

from benchmarks.counted_year import BEGIN, SERIES, Stack, counted_entry
from cfa.config import CfaConfig
from cfa.detectors.traffic.part import ADD_UP_SECONDS
from cfa.engine import handover
from cfa.engine.evaluator import Evaluator
from cfa.statistics.count_policy import TICK_SECONDS
from fivenines_core.model.inventory import Inventory, MonitoredService
from fivenines_core.wire.observation import OperationClass

ROUTES = [replace(series, operation=OperationClass.CHECK, table=f"api/route-{n}") for n, series in enumerate(SERIES)]
EARLIER_SUCCESSES = 86_400


class Service(Stack):
    """The same weeks, as the traffic of one service."""

    SUMS = 1

    def _live(self, suspicious: int, tick: int) -> int:
        service = MonitoredService(name="api", objective=1 - self.allowed, part_labels={"servers": "route"})
        evaluator = Evaluator(CfaConfig.model_validate({"inventory": Inventory({"api": service})}))
        detector = evaluator.require_traffic()
        at = BEGIN + tick * TICK_SECONDS
        handover.ingest_traffic(evaluator, counted_entry(ROUTES, at - 1, 1, {}), at - 1)
        handover.tick_traffic(evaluator, at)
        traffic = detector.state().services["api"]
        for part in traffic.source("servers").parts.values():
            part.test.add_successes(EARLIER_SUCCESSES)

        last_tick = suspicious
        while tick <= last_tick:
            ticks, failed = self._next_step(tick, is_calm=not traffic.has_failures)
            tick += ticks
            at = BEGIN + tick * TICK_SECONDS
            handover.ingest_traffic(evaluator, counted_entry(ROUTES, at - 1, ticks, failed), at - 1)
            self._record(
                evaluator.triage.process_events(handover.tick_traffic(evaluator, at)) + evaluator.triage.review_all(at)
            )
            if traffic.has_failures:
                # Short failures add up, so the next one must meet the same detector.
                last_tick = max(last_tick, tick + int(ADD_UP_SECONDS) // TICK_SECONDS)
        return tick
