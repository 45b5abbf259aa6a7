"""Prometheus metrics about the remote-write senders themselves (shell)."""

from functools import partial

from prometheus_client import CollectorRegistry, Counter, Gauge


class RemoteWriteMetrics:
    """The senders' metrics, labelled with each receiver's configured name."""

    def __init__(self, registry: CollectorRegistry) -> None:
        counter = partial(Counter, namespace="collector_remote_write", labelnames=["receiver"], registry=registry)
        gauge = partial(Gauge, namespace="collector_remote_write", labelnames=["receiver"], registry=registry)

        self.samples = counter(
            "samples",
            "Samples by result: sent, refused, or repeated (rejected when resent after a restart).",
            labelnames=["receiver", "result"],
        )
        self.requests = counter(
            "requests",
            "Requests by result: sent, refused, or again (to be retried).",
            labelnames=["receiver", "result"],
        )
        self.gaps = counter("gaps", "Times that feed entries expired before they could be sent.")
        self.gap_entries = counter("gap_entries", "Feed entries that expired before they could be sent.")
        self.failures = counter("failures", "Export rounds that failed inside the collector; see its log.")
        self.up = gauge("up", "1 if the last request was accepted or permanently rejected, 0 if it must be retried.")
        self.behind = gauge("behind_entries", "Feed entries that the receiver has not accepted yet.")
        self.last_sent_timestamp = gauge(
            "told_timestamp_seconds", "Timestamp of the newest samples that the receiver has accepted."
        )

    def init_receiver(self, receiver: str) -> None:
        """Create the receiver's counters at zero, so that they are visible from the start."""
        for result in ("sent", "refused", "repeated"):
            self.samples.labels(receiver, result)
        for result in ("sent", "refused", "again"):
            self.requests.labels(receiver, result)
        for counter in (self.gaps, self.gap_entries, self.failures):
            counter.labels(receiver)
