"""Wire up the collector's receivers of customers' counts: SDK events, OTLP and remote write (shell)."""

import time
from collections.abc import Callable

from aiohttp import web
from prometheus_client import CollectorRegistry

from collector.config import CollectorConfig
from collector.customers.batch_submitter import BatchSubmitter
from collector.customers.context import ReceiverContext
from collector.customers.csm_server import CsmServer
from collector.customers.metric_receivers import MetricReceivers
from collector.ingest.downtime import CSM
from collector.ledger.ledger import Ledger
from collector.ledger.writer import LedgerWriter


class CustomerReceivers:
    """The UDP server for AWS SDK monitoring (CSM) events, and the HTTP endpoints for OTLP and remote write.

    The endpoints are added to the collector's token-protected HTTP server. ``ledger``, the collector's database,
    supplies the state from before the last restart: the last counted value of each metric, and the customers that were
    sending SDK events.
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
        self._config = config.customers
        context = ReceiverContext.of(config.customers, registry, late_seconds=config.late_seconds, clock=clock)
        self.csm = CsmServer(context, BatchSubmitter(writer, CSM, clock=clock), ledger.read_last_activity(CSM))
        self.metrics = MetricReceivers(
            context,
            BatchSubmitter(writer, "metrics", clock=clock),
            body_seconds=config.request_seconds,
            known=ledger.read_last_points(
                2 * config.customers.streams_max
            ),  # each stream may also have a record for its program
        )

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register the metric endpoints."""
        self.metrics.add_routes(router)

    async def run(self) -> None:
        """Run the SDK event server until cancelled. Return at once if it has no port configured."""
        if self._config.csm_port:
            await self.csm.run()
