"""Count requests by tenant and serve the counts to Prometheus' scrapers, as any instrumented program does (shell)."""

import time

from aiohttp import web
from prometheus_client import CONTENT_TYPE_LATEST, CollectorRegistry, Counter, Gauge, generate_latest


class RequestCounter:
    """A counter with a metrics page of its own. ``labels`` are those that it has besides the tenant."""

    def __init__(self, name: str, *labels: str) -> None:
        self.registry = CollectorRegistry()
        self._requests = Counter(name, "Requests of the shop's tenants", ("tenant", *labels), registry=self.registry)
        # The collector recognises a restart by this.
        Gauge("process_start_time_seconds", "When counting began", registry=self.registry).set(time.time())

    def declare(self, tenant: str, *values: str) -> None:
        """Show a series at zero, so that a scrape before the first request finds the counter."""
        self._requests.labels(tenant, *values)

    def count(self, tenant: str, *values: str) -> None:
        """Count one request."""
        self._requests.labels(tenant, *values).inc()

    async def metrics(self, _request: web.Request) -> web.Response:
        """Serve the metrics page."""
        return web.Response(body=generate_latest(self.registry), headers={"Content-Type": CONTENT_TYPE_LATEST})
