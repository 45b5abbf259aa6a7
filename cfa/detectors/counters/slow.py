"""Detect responses that are slower than their latency objective allows (pure).

Slowness has its own objective and incidents, and does not affect availability. The latencies come from canaries, and
from customers and servers that report request durations.
"""

from collections.abc import Mapping

from cfa.config.slow import SlowObjective
from cfa.detectors.counters.alert import CounterAlert
from cfa.detectors.counters.describe import AlertContext
from cfa.detectors.counters.request_failures import ONE_CUSTOMER_ALONE, RequestFailureDetector
from cfa.incidents.triage import Triage
from cfa.statistics.objective import Objective
from fivenines_core.model.subject import owner_of
from fivenines_core.wire.latency_limit import buckets_within
from fivenines_core.wire.series import FeedEntry


class SlowResponseDetector(RequestFailureDetector):
    """A counter detector that counts responses within the latency limit as good and slower ones as bad.

    Failed requests are not counted.
    """

    def __init__(
        self, region: str, slow: Mapping[str, SlowObjective], false_pages_per_year: float, triage: Triage
    ) -> None:
        objectives = {table: latency_objective.objective for table, latency_objective in slow.items()}
        super().__init__((region, Objective(max(objectives.values()), objectives), false_pages_per_year, None), triage)
        self._slow = slow

    def _limit(self, table: str) -> float | None:
        """Return a table's latency limit in ms, or None; a service's routes inherit the service's limit."""
        objective = self._slow.get(table) or self._slow.get(owner_of(table))
        return None if objective is None else objective.limit_ms

    def ingest(self, entry: FeedEntry) -> None:
        """Count the fast and slow responses in a feed entry's latency histograms."""
        for reading in entry.readings:
            limit = self._limit(reading.series.table)
            if limit is not None and reading.latency and self._should_count(reading.series):
                within = sum(reading.latency[: buckets_within(limit)])
                self._count(reading, entry.received_at, (within, sum(reading.latency) - within, 0))

    def _alert_context(self, alert: CounterAlert) -> AlertContext:
        reports, table = self._combined_reports(alert), self.counter_set.table_index.tables[int(alert.rows[0]) // 2]
        hosts = tuple(sorted({**reports.trusted, **reports.customers}))
        return AlertContext(
            hosts=hosts,
            finding="slow",
            ticket=ONE_CUSTOMER_ALONE if reports.is_one_customer else "",
            limit_ms=self._limit(table),
        )
