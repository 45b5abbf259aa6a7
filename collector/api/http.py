"""The collector's HTTP server: its certificate, its tokens, small bodies and the page of metrics (shell)."""

import contextlib
import logging
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from typing import TypeVar

import msgspec
from aiohttp import web
from prometheus_client.core import Metric
from prometheus_client.exposition import choose_encoder
from prometheus_client.registry import Collector

from collector.api.parameters import QueryError
from collector.config import CollectorConfig
from collector.ingest.batch import Refusal, RefusedError
from collector.ingest.body import Bodies
from collector.ingest.metrics import Metrics
from fivenines_core.io import listener
from fivenines_core.io.access import Access, Token
from fivenines_core.io.certificates import identify, trust
from fivenines_core.io.renewed_tls import RenewedTls

logger = logging.getLogger("collector")


T = TypeVar("T")

SMALL_BYTES, SMALL_SECONDS = 16 * 1024, 10.0
"""Of a body that is a question, not a batch."""


@contextlib.asynccontextmanager
async def listening(config: CollectorConfig, application: web.Application, metrics: Metrics) -> AsyncIterator[None]:
    """Answer at the configured address inside the block; on leaving, requests in flight get a second to end.

    Raises ``OSError`` when the address cannot be had, and for certificates that cannot be used.
    """
    options = listener.Options(
        connections_max=config.connections_max,
        request_seconds=config.request_seconds,
        tls=tls_of(config),
        decompress=False,
        cancel_on_hangup=True,  # a reader that has hung up stops waiting
        on_dropped=lambda reason: metrics.connections_refused.labels(reason).inc(),
        on_answer=lambda request, status: metrics.answers.labels(_route_of(request), str(status)).inc(),
    )
    async with listener.listening(application, config.host, config.port, options):
        logger.info("collector listens on %s:%d, ledger %s", config.host, config.port, config.data_dir)
        yield


# --- who is let in ------------------------------------------------------------------------------------------------------------


def tls_of(config: CollectorConfig) -> ssl.SSLContext | None:
    """The listener's TLS, or None for plain HTTP; raises OSError for files that cannot be used.

    With ``client_ca_file`` nobody gets as far as HTTP without a certificate from it.
    """
    certificate, key, clients = config.tls_certificate_file, config.tls_key_file, config.client_ca_file
    if certificate is None or key is None:
        return None

    def make() -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        identify(context, certificate, key, "collector.tls_")
        context.set_alpn_protocols(["http/1.1"])
        if clients is not None:
            trust(context, clients, "collector.client_ca_file")
            context.verify_mode = ssl.CERT_REQUIRED
        return context

    return RenewedTls(make, certificate, key, clients)


def access_of(config: CollectorConfig) -> Access:
    """The write token closes reading, too. Raises ``OSError`` for a file without a token."""
    write = Token("collector.token_file", config.token_file)
    read = Token("collector.read_token_file", config.read_token_file) if config.read_token_file else write
    access = Access(write, read, public=("/ready", "/metrics"))
    access.load()
    return access


# --- what is asked and answered -------------------------------------------------------------------------------------------------------


def _route_of(request: web.BaseRequest) -> str:
    """The route's pattern; ``none`` for what has no route, or was no HTTP and never got as far as being routed."""
    try:
        match = request.match_info if isinstance(request, web.Request) else None
    except AssertionError:  # aiohttp's way to say so
        match = None
    resource = match.route.resource if match is not None else None
    return resource.canonical if resource is not None else "none"


def metrics_page(request: web.Request, *shown: Collector) -> web.Response:
    """``/metrics`` in the format that its reader asks for: Prometheus text, or OpenMetrics with exemplars."""
    encode, kind = choose_encoder(request.headers.get("Accept", ""))
    return web.Response(body=encode(_Together(shown)), headers={"Content-Type": kind})


class _Together(Collector):
    """Several, one after the other."""

    def __init__(self, parts: tuple[Collector, ...]) -> None:
        self._parts = parts

    def collect(self) -> Iterator[Metric]:
        for part in self._parts:
            yield from part.collect()


def inviting(most: int, may: Callable[[web.Request], bool]) -> Callable[[web.Request], Awaitable[None]]:
    """For ``Expect: 100-continue``: who sends more than ``most`` bytes, or may not, gets the handler's no before the body is sent."""

    async def expect(request: web.Request) -> None:
        if (request.content_length or 0) <= most and may(request) and request.transport is not None:
            request.transport.write(b"HTTP/1.1 100 Continue\r\n\r\n")

    return expect


async def read_json(request: web.Request, kind: type[T]) -> T:
    """What a small body says; raises :class:`QueryError` for one that is too long or no ``kind``."""
    try:
        return msgspec.json.decode(await Bodies(SMALL_BYTES, SMALL_BYTES).read(request, SMALL_SECONDS), type=kind)
    except RefusedError as refused:
        if refused.reason is Refusal.BODY_TIMEOUT:
            raise
        raise QueryError(refused.detail) from refused
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        raise QueryError(f"body: {error}") from error
