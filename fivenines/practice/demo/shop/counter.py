"""Count requests by tenant and serve the counts to Prometheus' scrapers, as any instrumented program does (shell)."""

import time

from aiohttp import web
from prometheus_client import CONTENT_TYPE_LATEST, CollectorRegistry, Counter, Gauge, generate_latest


class RequestCounter:
    """A counter with a metrics page of its own. ``result_label`` is the label that says how a request ended."""

    def __init__(self, name: str, result_label: str) -> None:
        self._registry = CollectorRegistry()
        self._requests = Counter(
            name, "Requests of the shop's tenants", ("tenant", result_label), registry=self._registry
        )
        # The collector recognises a restart by this.
        Gauge("process_start_time_seconds", "When counting began", registry=self._registry).set(time.time())

    def declare(self, tenant: str, result: str) -> None:
        """Show a series at zero, so that a scrape before the first request finds the counter."""
        self._requests.labels(tenant, result)

    def count(self, tenant: str, result: str) -> None:
        """Count one request."""
        self._requests.labels(tenant, result).inc()

    async def metrics(self, _request: web.Request) -> web.Response:
        """Serve the metrics page."""
        return web.Response(body=generate_latest(self._registry), headers={"Content-Type": CONTENT_TYPE_LATEST})
