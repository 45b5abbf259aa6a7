"""Expose the request counts that the collector has received on its own ``/metrics``, as running totals (shell).

The totals cover canaries, clients and servers (the three sources), and start at zero with the process. A cell is one
set of label values. ``recused`` marks results from a canary host that failed its own health checks.

Each outcome counter has an exemplar with the request id of its latest failure. Exemplars are shown only to clients that
request OpenMetrics.
"""

import logging
from collections.abc import Iterator, Mapping

from prometheus_client.core import CounterMetricFamily, Exemplar, HistogramMetricFamily, Metric
from prometheus_client.registry import Collector

from collector.api.service_latency import service_latency_family
from collector.ingest.submission import ScrapeSubmission, Submission
from collector.ledger.running_totals import (
    BOUNDS,
    CELL_LABELS,
    LABEL_VALUES,
    LEVEL,
    MISSED,
    MISSED_LABELS,
    NAMES,
    SOURCE,
    Cell,
    ExportTotals,
    cell_of,
)
from fivenines_core.model.resources import is_untrusted
from fivenines_core.wire.categories import Outcome, Source
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.series import Reading

logger = logging.getLogger("collector")

_ID_MAX = 100
"""The maximum length of a request id. An exemplar's labels may have 128 characters in total."""


class TotalsCollector(Collector):
    """A Prometheus collector for the totals of stored submissions. Pass it each submission exactly once."""

    def __init__(self, totals: ExportTotals | None = None, slow_ms: Mapping[str, float] | None = None) -> None:
        self.totals = totals or ExportTotals()
        self._slow_ms = slow_ms or {}
        self._exemplars: dict[tuple[Cell, Outcome], Exemplar] = {}
        self._has_warned = False

    def record(self, submission: Submission, at: float) -> None:
        """Count a submission that the ledger has accepted. ``at`` is its arrival time in epoch seconds."""
        self._count(submission, at)
        if self.totals.overflow and not self._has_warned:
            self._has_warned = True
            logger.warning(
                "more than %d combinations of check and location: the collector's /metrics and remote write count the "
                "rest as _other; alerts, the console and reports are not affected",
                self.totals.cells_max,
            )

    def _count(self, submission: Submission, at: float) -> None:
        if isinstance(submission, ScrapeSubmission):
            self.totals.add_readings(submission.readings, untrusted=False)
            self.totals.add_parts(submission.by_part)
            return
        untrusted = self.totals.update_health(
            submission.host, () if submission.health is None else (submission.health,), at
        )
        self.totals.add_readings(submission.readings, untrusted=untrusted)
        self.totals.add_unobserved(submission.zone, submission.unobserved)
        for reading in submission.readings:
            if reading.failures:
                self._keep_exemplars(reading, untrusted=is_untrusted(reading.series, host_is_untrusted=untrusted))

    def _keep_exemplars(self, reading: Reading, *, untrusted: bool) -> None:
        cell = cell_of(reading.series, untrusted=untrusted)
        if cell not in self.totals.cells:
            return  # too many label sets: it was counted under ``_other``
        for failure in reading.failures:
            if failure.request_id and failure.request_id.isprintable():
                labels = {"request_id": failure.request_id[:_ID_MAX]}
                self._exemplars[cell, failure.outcome] = Exemplar(labels, 1.0, failure.at)

    def describe(self) -> Iterator[Metric]:
        """Describe no metrics, since they are not known until data arrives."""
        return iter(())

    def collect(self) -> Iterator[Metric]:
        """Yield every metric family that has data."""
        self.totals.settle_parts()
        cells = dict(self.totals.cells)
        for (source, level), (counter, histogram) in NAMES.items():
            family_cells = {
                cell: counts for cell, counts in cells.items() if cell[SOURCE] == source and cell[LEVEL] == level
            }
            if family_cells:
                yield self._counter_family(
                    f"{counter}",
                    f"Requests by outcome (source: {Source(source).value}, level: {level}).",
                    family_cells,
                )
                yield _histogram_family(
                    histogram,
                    f"Latency of successful requests (source: {Source(source).value}, level: {level}).",
                    family_cells,
                )
        yield service_latency_family(cells, self._slow_ms)
        unobserved = CounterMetricFamily(MISSED, "Scheduled probes that gave no usable result.", labels=MISSED_LABELS)
        for key, count in dict(self.totals.missed).items():
            unobserved.add_metric(list(key), count)
        yield unobserved
        yield CounterMetricFamily(
            "collector_merged_overflow",
            "Readings counted under _other because the limit on label sets was reached.",
            value=self.totals.overflow,
        )

    def _counter_family(self, name: str, description: str, cells: dict[Cell, tuple[int, ...]]) -> Metric:
        """Build a counter family that includes outcomes still at zero, so that their first occurrence is an increase.

        See https://prometheus.io/docs/practices/instrumentation.
        """
        family = CounterMetricFamily(name, description, labels=(*CELL_LABELS, "outcome"))
        for cell, counts in cells.items():
            for outcome, count in zip(OUTCOMES, counts, strict=False):
                exemplar = self._exemplars.get((cell, outcome))
                family.add_metric([*cell[LABEL_VALUES], outcome.value], count, exemplar=exemplar)
        return family


def _histogram_family(name: str, description: str, cells: dict[Cell, tuple[int, ...]]) -> Metric:
    """Build a histogram family that has buckets only.

    The collector does not record the sum of latencies, and OpenMetrics forbids a ``_count`` without a ``_sum``.
    """
    family = HistogramMetricFamily(name, description, labels=CELL_LABELS)
    for cell, counts in cells.items():
        latency = counts[len(OUTCOMES) :]
        if any(latency):
            cumulative = [sum(latency[: i + 1]) for i in range(len(latency))]
            family.add_metric(list(cell[LABEL_VALUES]), list(zip(BOUNDS, cumulative, strict=True)), None)
    return family
