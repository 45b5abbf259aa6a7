"""Wire up the collector's receivers of clients' counts: OTLP and remote write (shell)."""

import time
from collections.abc import Callable, Iterable

from aiohttp import web
from prometheus_client import CollectorRegistry

from collector.clients.context import ReceiverContext
from collector.config import CollectorConfig
from collector.ingest.submission import LastPoint
from collector.ledger.ledger import Ledger
from collector.ledger.writer import LedgerWriter, StorageUnavailableError
from fivenines_core.wire.series import ScrapeState
lazy from collector.clients.batch_submitter import BatchSubmitter
lazy from collector.clients.metric_receivers import MetricReceivers


class ClientReceivers:
    """The HTTP endpoints for OTLP and remote write, whose code is imported at its first use.

    They are added to the collector's token-protected HTTP server. ``ledger`` supplies the last counted value of each
    metric from before the last restart.
    """

    def __init__(
        self,
        config: CollectorConfig,
        writer: LedgerWriter,
        registry: CollectorRegistry,
        ledger: Ledger,
        *,
        clock: Callable[[], float] = time.time,
    ) -> None:
        self._config, self._writer, self._started_at = config, writer, clock()
        self.context = ReceiverContext.of(
            config.customers,
            registry,
            late_seconds=config.late_seconds,
            clock=clock,
            published_parts=config.published_parts,
            probed_paths=config.probed_paths,
        )
        self._metric_receivers: MetricReceivers | None = None
        # Each stream may also have a record for its program.
        if known := ledger.read_last_points(2 * config.customers.streams_max):
            self._load_metric_receivers(known)

    def _load_metric_receivers(self, known: Iterable[LastPoint] = ()) -> MetricReceivers:
        if self._metric_receivers is None:
            try:
                self._metric_receivers = MetricReceivers(
                    self.context,
                    BatchSubmitter(self._writer, "metrics", clock=self.context.clock),
                    started_at=self._started_at,
                    body_seconds=self._config.request_seconds,
                    known=known,
                )
            except OSError as error:  # the import is out of files: senders retry after a 503, but not after a 500
                raise StorageUnavailableError(f"nothing was stored, send it again: {error}") from error
        return self._metric_receivers

    def states(self) -> list[ScrapeState]:
        """Return the state of each source whose pushed metrics are in doubt."""
        return self._metric_receivers.doubts.states(self.context.clock()) if self._metric_receivers else []

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register the metric endpoints."""
        router.add_post("/v1/otlp/v1/metrics", self._post_otlp)
        router.add_post("/v1/write", self._post_remote_write)

    async def _post_otlp(self, request: web.Request) -> web.StreamResponse:
        return await self._load_metric_receivers().handle_otlp(request)

    async def _post_remote_write(self, request: web.Request) -> web.StreamResponse:
        return await self._load_metric_receivers().handle_remote_write(request)
