"""HTTP server helpers for the collector: listening, TLS, access tokens, small JSON bodies and ``/metrics`` (shell)."""

import contextlib
import logging
import ssl
from collections.abc import AsyncIterator, Callable, Iterator

import msgspec
from aiohttp import web
from prometheus_client.core import Metric
from prometheus_client.exposition import choose_encoder
from prometheus_client.registry import Collector

from collector.api.parameters import QueryError
from collector.config import CollectorConfig
from collector.ingest.batch import RejectedError, RejectionReason
from collector.ingest.body import BodyReader
from collector.ingest.metrics import Metrics
from fivenines_core.io import listener
from fivenines_core.io.access import AccessPolicy, Token
from fivenines_core.io.certificates import load_ca_file, load_certificate
from fivenines_core.io.reloading_tls import ReloadingTlsContext

logger = logging.getLogger("collector")


SMALL_BYTES, SMALL_SECONDS = 16 * 1024, 10.0
"""The size and time limits for small request bodies, as opposed to batches."""


@contextlib.asynccontextmanager
async def listening(config: CollectorConfig, application: web.Application, metrics: Metrics) -> AsyncIterator[None]:
    """Serve at the configured address inside the block; on exit, requests in flight get a second to finish.

    Raises ``OSError`` if the address cannot be bound or the certificates cannot be used.
    """
    options = listener.ListenerOptions(
        connections_max=config.connections_max,
        request_seconds=config.request_seconds,
        tls=build_tls_context(config),
        decompress=False,
        cancel_on_hangup=True,  # a reader that has hung up stops waiting
        on_dropped=lambda reason: metrics.connections_refused.labels(reason).inc(),
        on_response=lambda request, status: metrics.answers.labels(_get_route_pattern(request), str(status)).inc(),
    )
    async with listener.listening(application, config.host, config.port, options):
        logger.info("collector listens on %s:%d, ledger %s", config.host, config.port, config.data_dir)
        yield


# --- TLS and access control -------------------------------------------------------------------------------------------


def build_tls_context(config: CollectorConfig) -> ssl.SSLContext | None:
    """Return the listener's TLS context, or None for plain HTTP; raises OSError for files that cannot be used.

    With ``client_ca_file``, the handshake requires a client certificate from that authority.
    """
    certificate, key, clients = config.tls_certificate_file, config.tls_key_file, config.client_ca_file
    if certificate is None or key is None:
        return None

    def make() -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        load_certificate(context, certificate, key, "collector.tls_")
        context.set_alpn_protocols(["http/1.1"])
        if clients is not None:
            load_ca_file(context, clients, "collector.client_ca_file")
            context.verify_mode = ssl.CERT_REQUIRED
        return context

    return ReloadingTlsContext(make, certificate, key, clients)


def load_access(config: CollectorConfig) -> AccessPolicy:
    """Load the tokens; a write token also protects reading. Raises ``OSError`` for a file without a token."""
    write = Token("collector.token_file", config.token_file)
    read = Token("collector.read_token_file", config.read_token_file) if config.read_token_file else write
    # If reading needs no token, ``/metrics`` includes the services' totals, and is then a read like any other.
    public = ("/ready", "/metrics") if read.file else ("/ready",)
    access = AccessPolicy(write, read, public, config.own_names)
    access.load()
    return access


# --- requests and responses -------------------------------------------------------------------------------------------


def _get_route_pattern(request: web.BaseRequest) -> str:
    """Return the pattern of the request's route; ``none`` if no route matched or the request was not valid HTTP."""
    try:
        match = request.match_info if isinstance(request, web.Request) else None
    except AssertionError:  # aiohttp asserts that the request has been routed
        match = None
    resource = match.route.resource if match is not None else None
    return resource.canonical if resource is not None else "none"


def render_metrics(request: web.Request, *collectors: Collector) -> web.Response:
    """Render ``/metrics`` in the format that the client accepts: Prometheus text, or OpenMetrics with exemplars."""
    encode, kind = choose_encoder(request.headers.get("Accept", ""))
    return web.Response(body=encode(_ChainedCollector(collectors)), headers={"Content-Type": kind})


class _ChainedCollector(Collector):
    """A Prometheus collector that yields the metrics of several others in turn."""

    def __init__(self, collectors: tuple[Collector, ...]) -> None:
        self._collectors = collectors

    def collect(self) -> Iterator[Metric]:
        for collector in self._collectors:
            yield from collector.collect()


async def answer_expect(max_bytes: int, is_allowed: Callable[[web.Request], bool], request: web.Request) -> None:
    """Handle ``Expect: 100-continue``: let only authorised requests up to ``max_bytes`` continue.

    Other requests get the route handler's rejection before they send their body.
    """
    if (request.content_length or 0) <= max_bytes and is_allowed(request) and request.transport is not None:
        request.transport.write(b"HTTP/1.1 100 Continue\r\n\r\n")


async def read_json[T](request: web.Request, kind: type[T]) -> T:
    """Decode a small JSON body as ``kind``; raises :class:`QueryError` if it is too long or does not match."""
    try:
        return msgspec.json.decode(await BodyReader(SMALL_BYTES, SMALL_BYTES).read(request, SMALL_SECONDS), type=kind)
    except RejectedError as rejection:
        if rejection.reason is RejectionReason.BODY_TIMEOUT:
            raise
        raise QueryError(rejection.detail) from rejection
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        raise QueryError(f"body: {error}") from error
