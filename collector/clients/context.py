"""The state shared by all receivers of clients' counts: customer directory, Prometheus metrics and clock (shell)."""

import time
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from functools import partial

from prometheus_client import CollectorRegistry, Counter, Gauge

from collector.clients.directory import CustomerDirectory, IgnoreReason
from collector.config.customers import CustomersConfig
from collector.ingest.batch import LATE_SECONDS


class ClientMetrics:
    """Prometheus metrics about the receivers. ``csm`` stands for the AWS SDKs' client-side monitoring events."""

    def __init__(self, registry: CollectorRegistry) -> None:
        counter = partial(Counter, namespace="collector_customers", registry=registry)
        gauge = partial(Gauge, namespace="collector_customers", registry=registry)

        self.events = counter("csm_events", "SDK events counted, by level: attempt, call.", ["level"])
        self.ignored = counter("csm_ignored", "SDK events ignored, by reason.", ["reason"])
        self.dropped = counter("csm_dropped", "Datagrams dropped by the kernel because the socket buffer was full.")
        self.listening = gauge("csm_listening", "1 while the collector is listening for SDK events.")
        self.lost = counter("csm_lost_readings", "Readings dropped because the ledger was unwritable for too long.")
        self.overflowed = gauge("overflowed", "Times that a customer or table over the limit was counted as 'other'.")
        self.failure_details_dropped = counter(
            "failures_unkept", "Failures that were counted but whose details were dropped."
        )
        self.points = counter("points", "Metric points received, by protocol and result.", ["protocol", "result"])
        self.refused = counter("refused", "Metric requests rejected, by protocol and reason.", ["protocol", "reason"])
        for reason in IgnoreReason:
            self.ignored.labels(reason.value)
        for level in ("attempt", "call"):
            self.events.labels(level)


@dataclass(frozen=True, slots=True)
class ReceiverContext:
    """The dependencies that all receivers share.

    ``clock`` returns epoch seconds, and ``late_seconds`` is the maximum age of an accepted count.
    """

    config: CustomersConfig
    directory: CustomerDirectory
    metrics: ClientMetrics
    late_seconds: float = LATE_SECONDS
    clock: Callable[[], float] = time.time
    published_parts: Collection[str] = ()
    probed_paths: Mapping[str, Collection[str]] = frozendict()

    @classmethod
    def of(
        cls,
        config: CustomersConfig,
        registry: CollectorRegistry,
        *,
        late_seconds: float = LATE_SECONDS,
        clock: Callable[[], float] = time.time,
        published_parts: Collection[str] = (),
        probed_paths: Mapping[str, Collection[str]] = frozendict(),
    ) -> ReceiverContext:
        """Create a context whose directory knows only the configured customers."""
        directory = CustomerDirectory(config)
        return cls(config, directory, ClientMetrics(registry), late_seconds, clock, published_parts, probed_paths)
