"""Export Prometheus metrics on the cost and progress of evaluating per-table request counts (shell).

:mod:`cfa.dynamodb.bulk.runner` records the values, and ``docs/reference/metrics.md`` lists the metrics.
"""

import time
from collections.abc import Iterator
from dataclasses import dataclass

from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from cfa.dynamodb.tables.assessment import VERDICTS
from cfa.dynamodb.tables.counter_set import CounterSet
from cfa.dynamodb.tables.policy import SEGMENTS
from cfa.statistics.metric_families import counter, gauge


@dataclass(eq=False)
class CounterPipelineMetrics(Collector):
    """The values that the pipeline records, exposed as a Prometheus collector."""

    ticks: int = 0
    tick_seconds: float = 0.0
    last_tick_seconds: float = 0.0
    entries: int = 0
    counters: int = 0
    gaps: int = 0
    tables: int = 0
    memory_bytes: int = 0
    hot_rows: int = 0
    fed_at: float | None = None
    """The monotonic time at which the latest entry was counted."""
    feed_error: str | None = None
    checkpoint_seconds: float = 0.0
    checkpoint_failures: int = 0
    verdicts: tuple[tuple[int, ...], ...] = ()

    def record_entry(self, counters: int) -> None:
        """Record that a feed entry with ``counters`` increments was counted."""
        self.entries, self.counters = self.entries + 1, self.counters + counters
        self.fed_at = time.monotonic()

    def record_tick(self, seconds: float, counter_set: CounterSet) -> None:
        """Record a tick's CPU time, and the counter set's size and verdicts after it."""
        self.ticks, self.last_tick_seconds = self.ticks + 1, seconds
        self.tick_seconds += seconds
        self.tables = len(counter_set.table_index.tables)
        self.memory_bytes = counter_set.tables.rings.nbytes + counter_set.tables.detector.r.nbytes
        self.hot_rows = len(counter_set.tables.hot)
        self.verdicts = tuple(map(tuple, counter_set.tables.assessment.verdict_counts.tolist()))

    def collect(self) -> Iterator[Metric]:
        """Yield all metric families."""
        yield counter("cfa_tables_ticks", "Ten-second evaluations of the table counters", self.ticks)
        yield counter("cfa_tables_tick_cpu_seconds", "CPU time spent on evaluations", self.tick_seconds)
        yield counter("cfa_tables_entries", "Entries read from the counter feed", self.entries)
        yield counter("cfa_tables_counters", "Counter increments processed", self.counters)
        yield counter("cfa_tables_gaps", "Gaps in the counter feed", self.gaps)
        yield counter("cfa_tables_checkpoint_failures", "Failed checkpoint writes", self.checkpoint_failures)
        yield gauge("cfa_tables_checkpoint_seconds", "Duration of the last checkpoint", self.checkpoint_seconds)
        yield gauge("cfa_tables_last_tick_cpu_seconds", "CPU time of the last evaluation", self.last_tick_seconds)
        yield gauge("cfa_tables_judged", "Tables evaluated, counted once per vantage", self.tables)
        yield gauge("cfa_tables_memory_bytes", "Memory used by counts and evidence", self.memory_bytes)
        yield gauge("cfa_tables_hot_rows", "Table read or write rows with evidence of failure", self.hot_rows)
        yield gauge("cfa_tables_feed_up", "1 if the counter feed is available", float(self.feed_error is None))
        if self.fed_at is not None:
            yield gauge("cfa_tables_feed_lag_seconds", "Seconds since the last entry", time.monotonic() - self.fed_at)
        verdicts = {
            (segment.name, verdict): count
            for segment, counts in zip(SEGMENTS, self.verdicts, strict=False)
            for verdict, count in zip(VERDICTS, counts, strict=True)
        }
        yield gauge("cfa_tables_verdict", "Table read or write rows by verdict", verdicts, "window", "verdict")
