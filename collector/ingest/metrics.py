"""The collector's own Prometheus metrics, registered on a registry that the caller provides (shell)."""

from functools import partial

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram

from collector.ingest.batch import Duplicate, RejectionReason
from collector.ingest.server_outcome import select_traceable_failures
from collector.ingest.submission import Stored, Submission
from fivenines_core.io.process_metrics import PROCESS
from fivenines_core.wire.codec import Batch

COMMIT_BUCKETS = (0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1.0, 5.0)
_GROUP_BUCKETS = (1, 2, 4, 8, 16, 32, 64, 128, 256)


class Metrics:
    """All metrics of the collector."""

    def __init__(self, registry: CollectorRegistry) -> None:
        registry.register(PROCESS)

        counter = partial(Counter, namespace="collector", registry=registry)
        gauge = partial(Gauge, namespace="collector", registry=registry)
        histogram = partial(Histogram, namespace="collector", registry=registry)

        self.batches = counter("batches", "Batches received, by result: accepted, duplicate, refused.", ["result"])
        self.refused = counter("refused", "Batches rejected, by reason.", ["reason"])
        self.readings = counter("readings", "Readings accepted.")
        self.commit_seconds = histogram("commit_seconds", "Duration of a durable commit.", buckets=COMMIT_BUCKETS)
        self.commit_batches = histogram("commit_batches", "Number of submissions per commit.", buckets=_GROUP_BUCKETS)
        self.feed_newest = gauge("feed_newest_cursor", "Cursor of the newest durable feed entry.")
        self.feed_lag = gauge(
            "feed_lag_entries", "Entries by which the feed's reader was behind at its most recent poll."
        )
        self.feed_lag_seconds = gauge("feed_lag_seconds", "Seconds since the feed was last polled.")
        self.clock_held = gauge(
            "clock_held_seconds", "Seconds by which feed timestamps are held ahead of the clock to stay monotonic."
        )
        self.ledger_writable = gauge("ledger_writable", "1 when the last write succeeded.")
        self.sealed = counter(
            "intervals_sealed", "Interval versions sealed, by kind: first, reopened, empty.", ["kind"]
        )
        self.history_files = counter("history_written", "Spans written to the Parquet history: hour, day.", ["span"])
        self.history_problems = counter("history_problems", "Rounds in which the history could not be written or read.")
        self.answers = counter("answers", "HTTP responses by route and status.", ["route", "status"])
        self.connections_refused = counter(
            "connections_refused", "Connections dropped: over the limit or idle.", ["reason"]
        )
        self.joins = counter(
            "joins", "Failed requests looked up at a router, by outcome, or skipped over the rate limit.", ["fate"]
        )
        self.scrape_up = gauge("scrape_up", "1 when the last scrape of the server succeeded.", ["target"])
        self.scrapes = counter("scrapes", "Scrapes of servers by result: ok, or the failure reason.", ["result"])
        self.samples_skipped = counter("scrape_samples_skipped", "Samples skipped for an unknown label value.")
        self.parts_overflowed = gauge(
            "scrape_parts_overflowed", "Times that a service's component was counted as 'other' due to the limit."
        )
        for reason in RejectionReason:
            self.refused.labels(reason.value)
        for result in ("accepted", "duplicate", "refused"):
            self.batches.labels(result)

    def count_rejection(self, reason: RejectionReason) -> None:
        """Count one rejected batch."""
        self.batches.labels("refused").inc()
        self.refused.labels(reason.value).inc()

    def count_batch(self, batch: Batch, result: Stored | Duplicate) -> None:
        """Count a batch as accepted or as a duplicate."""
        if isinstance(result, Duplicate):
            self.count_duplicate()
        else:
            self.batches.labels("accepted").inc()
            self.readings.inc(len(batch.readings))

    def count_duplicate(self) -> None:
        """Count a batch that was received before."""
        self.batches.labels("duplicate").inc()

    def record_commit(self, seconds: float, batches: int) -> None:
        """Record the duration of one commit and the number of batches in it."""
        self.commit_seconds.observe(seconds)
        self.commit_batches.observe(batches)

    def count_unknown_routers(self, submission: Submission, _received_at: float) -> None:
        """Count the failures that could be looked up at their routers, for a collector that knows none."""
        if isinstance(submission, Batch):
            for _ in select_traceable_failures(submission):
                self.joins.labels("unknown_router").inc()
