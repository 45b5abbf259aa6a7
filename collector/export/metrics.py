"""Prometheus metrics about the remote-write senders themselves (shell)."""

from prometheus_client import CollectorRegistry, Counter, Gauge


class RemoteWriteMetrics:
    """The senders' metrics, labelled with each receiver's configured name."""

    def __init__(self, registry: CollectorRegistry) -> None:
        def counter(name: str, about: str, *labels: str) -> Counter:
            return Counter(f"collector_remote_write_{name}", about, ("receiver", *labels), registry=registry)

        def gauge(name: str, about: str) -> Gauge:
            return Gauge(f"collector_remote_write_{name}", about, ("receiver",), registry=registry)

        self.samples = counter(
            "samples",
            "Samples by result: sent, refused, repeated (refused when sent once more after a restart).",
            "result",
        )
        self.requests = counter("requests", "Requests by result: sent, refused, again.", "result")
        self.gaps = counter("gaps", "Times that the feed no longer held what was not sent yet.")
        self.gap_entries = counter("gap_entries", "Feed entries lost to the receiver in gaps.")
        self.failures = counter("failures", "Rounds that failed here, not at the receiver; the log says why.")
        self.up = gauge("up", "1 when the last request was answered with success or a refusal.")
        self.behind = gauge("behind_entries", "Feed entries that the receiver has not taken yet.")
        self.last_sent_timestamp = gauge(
            "told_timestamp_seconds", "Time of the newest samples that the receiver has taken."
        )

    def init_receiver(self, receiver: str) -> None:
        """Create the receiver's counters at zero, so that they are visible from the start."""
        for result in ("sent", "refused", "repeated"):
            self.samples.labels(receiver, result)
        for result in ("sent", "refused", "again"):
            self.requests.labels(receiver, result)
        for counter in (self.gaps, self.gap_entries, self.failures):
            counter.labels(receiver)
