"""Prometheus metrics about bulk counters: request counts posted in binary messages called frames (shell)."""

from functools import partial

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram

from collector.dynamodb.bulk.rejections import BulkRejectionReason
from collector.ingest.metrics import COMMIT_BUCKETS
lazy from collector.dynamodb.bulk.senders import count_missing
lazy from collector.dynamodb.bulk.writer import CounterWriter


class BulkMetrics:
    """All ``collector_counters_*`` metrics."""

    def __init__(self, registry: CollectorRegistry) -> None:
        counter = partial(Counter, namespace="collector_counters", registry=registry)
        gauge = partial(Gauge, namespace="collector_counters", registry=registry)

        self.bodies = counter("bodies", "Frames by result: accepted, registered, duplicate, refused.", ["result"])
        self.refused = counter("refused", "Frames rejected, by reason.", ["reason"])
        self.samples = counter("samples", "Increments in accepted frames.")
        self.sealed = counter("intervals_sealed", "Interval versions sealed, by kind: first, reopened.", ["kind"])
        self.commit_seconds = Histogram(
            "collector_counters_commit_seconds",
            "Time to validate, log, sync and count one group of frames.",
            buckets=COMMIT_BUCKETS,
            registry=registry,
        )
        self.series = gauge("series", "Number of registered series.")
        self.open_intervals = gauge("open_intervals", "Intervals that are not sealed.")
        self.log_bytes = gauge("log_bytes", "Size of the write-ahead log, including segments kept for the feed.")
        self.feed_newest = gauge("feed_newest_cursor", "Cursor of the newest durable entry.")
        self.missing = gauge("missing_batches", "Batches missing from senders' sequence numbers.")
        self.dropped = gauge("dropped", "Counts that senders report having discarded.")
        self.writable = gauge("writable", "1 when the last write succeeded.")
        for reason in BulkRejectionReason:
            self.refused.labels(reason.value)
        for result in ("accepted", "registered", "duplicate", "refused"):
            self.bodies.labels(result)

    def count_rejection(self, reason: BulkRejectionReason) -> None:
        """Count one rejected frame."""
        self.bodies.labels("refused").inc()
        self.refused.labels(reason.value).inc()

    def watch(self, writer: CounterWriter) -> None:
        """Make the gauges read the state of ``writer`` on every scrape."""
        storage = writer.storage
        self.series.set_function(lambda: len(storage.admission.dictionary))
        self.open_intervals.set_function(lambda: len(storage.admission.open_intervals) + len(storage.sealing))
        self.log_bytes.set_function(lambda: storage.log.size)
        self.feed_newest.set_function(lambda: writer.status.newest)
        self.writable.set_function(lambda: int(writer.status.healthy))
        self.missing.set_function(
            lambda: sum(count_missing(s.seen) for s in list(storage.admission.senders.by_name.values()))
        )
        self.dropped.set_function(lambda: sum(s.dropped for s in list(storage.admission.senders.by_name.values())))
