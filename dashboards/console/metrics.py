"""Prometheus metrics about the console's own HTTP requests (shell)."""

from prometheus_client import CONTENT_TYPE_LATEST, CollectorRegistry, Counter, generate_latest


class ConsoleMetrics:
    """The console's request counters, in their own registry unless one is given."""

    def __init__(self, registry: CollectorRegistry | None = None) -> None:
        self._registry = registry or CollectorRegistry()
        self._requests = Counter(
            "console_requests", "Requests answered, by status.", ["status"], registry=self._registry
        )
        self._refused = Counter("console_refused", "Requests refused, by reason.", ["reason"], registry=self._registry)

    def count_response(self, status: int) -> None:
        """Count one response by its status."""
        self._requests.labels(str(status)).inc()

    def count_rejection(self, reason: str) -> None:
        """Count one rejected request. ``reason`` must come from a bounded set, since it becomes a label."""
        self._refused.labels(reason).inc()

    def render(self) -> tuple[bytes, str]:
        """Return the metrics page and its content type."""
        return generate_latest(self._registry), CONTENT_TYPE_LATEST
