"""Run one canary host's generic checks: HTTP, TCP, TLS, DNS and Python functions (shell).

Each check is one attempt with one deadline, timed step by step like the DynamoDB probes. Every failure gets a reason
code from :mod:`canary.client.classify`.
"""

import asyncio
import contextlib
import inspect
import re
import socket
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from functools import lru_cache
from importlib.metadata import entry_points
from time import monotonic

import dns.resolver
from cryptography import x509

from canary.client.attempt import AttemptRequest, HttpClient, choose_address, tls_context
from canary.client.classify import SUCCESS, Verdict, failed, timeout_reason
from canary.client.connection import open_tcp
from canary.client.network import Network
from canary.client.path import format_address
from canary.client.pool import ConnectionPool
from canary.client.pooled_attempt import record_failure
from canary.client.resolver import Resolver
from canary.client.trace import AttemptFailed, Trace
from canary.config import EndpointConfig
from canary.config.checks import AnyCheck, DnsCheck, HttpCheck, PythonCheck, TcpCheck, TlsCheck, parse_target
from canary.kinds.excerpt import response_excerpt
from canary.kinds.expectations import dns_problem, http_problem, min_days_left
from canary.kinds.logins import file_secrets, secret_headers
from canary.kinds.python import GROUP, Probe, ProbeContext, ProbeFailed
from canary.kinds.sent_secrets import http_secrets, named_secrets, tcp_secrets
from canary.schedule.plan import Host
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.observation import Connection, Phase

MAX_RESPONSE_BYTES = 64 * 1024
DAY_SECONDS = 86400.0


class CheckRunner:
    """Runs the checks of one canary host, an independent sender of probes.

    Raises ValueError if a Python check's function or a check's credentials are missing.
    """

    def __init__(self, checks: tuple[AnyCheck, ...], host: Host, network: Network, resolver: Resolver) -> None:
        self._host = host
        self._network = network
        self._resolver = resolver
        self._pool = ConnectionPool()
        self._clients: dict[str | None, HttpClient] = {}
        self._resolvers: dict[str, Resolver] = {}
        self._pooled_checks = [check for check in checks if isinstance(check, HttpCheck) and check.pooled]
        self._python_probes = {
            check.probe: load_probe(check.probe) for check in checks if isinstance(check, PythonCheck)
        }
        for check in checks:
            if isinstance(check, HttpCheck):
                secret_headers(check)  # our own missing file must not count as a failure of the service

    async def run(
        self, check: AnyCheck, number: int, deadline: float, address: str | None = None
    ) -> tuple[Trace, Verdict]:
        """Make one attempt by the monotonic ``deadline``.

        ``number`` selects the address in rotation, unless ``address`` (``IP:port``) names one.
        """
        if isinstance(check, HttpCheck):
            return await self._http(check, number, deadline, address)
        trace = Trace()
        steps: Callable[[], Awaitable[None]]
        match check:
            case TcpCheck():
                steps = lambda: self._tcp(check, number, address, trace)  # noqa: E731 - one line a kind
            case TlsCheck():
                steps = lambda: self._tls(check, number, address, trace)  # noqa: E731
            case DnsCheck():
                steps = lambda: self._dns(check, trace)  # noqa: E731
            case PythonCheck():
                steps = lambda: self._python(check, deadline, trace)  # noqa: E731
        with _recording_failures(trace):
            async with asyncio.timeout(deadline - monotonic()):
                await steps()
        trace.ended = monotonic()
        if isinstance(check, TcpCheck) and check.excerpt and trace.verdict is not None:
            trace.attributes = response_excerpt({}, trace.body, tcp_secrets(check)) or None
        return trace, trace.verdict or SUCCESS

    async def _http(self, check: HttpCheck, number: int, deadline: float, address: str | None) -> tuple[Trace, Verdict]:
        endpoint = _endpoint(check)
        connection = Connection.POOLED if check.pooled else Connection.FRESH
        build = lambda host: http_request(check, host)  # noqa: E731
        client = self._client_for(str(check.ca_file) if check.ca_file else None)
        trace = await client.attempt(AttemptRequest(endpoint, connection, number, build, deadline, address=address))
        if trace.verdict is not None:
            return trace, trace.verdict
        secrets = http_secrets(check, file_secrets(check))
        problem = http_problem(check, trace.status or 0, trace.headers, trace.body, secrets)
        if problem is None:
            return trace, SUCCESS
        reason, detail = problem
        if check.excerpt:
            trace.attributes = response_excerpt(trace.headers, trace.body, secrets) or None
        phase = Phase.HTTP if reason in ("unexpected_status", "header_mismatch") else Phase.SEMANTIC
        return trace, failed(reason, phase, without_secrets(detail, secrets))

    async def refresh(self, seconds: float) -> None:
        """Re-resolve the addresses of pooled checks, so that a service that moves is not probed at its old address."""
        client = self._client_for(None)
        await asyncio.gather(*(client.refresh(_endpoint(check), seconds) for check in self._pooled_checks))

    def _client_for(self, ca_file: str | None) -> HttpClient:
        if ca_file not in self._clients:
            self._clients[ca_file] = HttpClient(self._resolver, self._network, self._pool, tls_context(ca_file))
        return self._clients[ca_file]

    async def _tcp(self, check: TcpCheck, number: int, address: str | None, trace: Trace) -> None:
        async with self._connected(check, number, address, trace) as sock:
            loop = asyncio.get_running_loop()
            began = monotonic()
            if check.send is not None:
                trace.phase = Phase.SEND
                await self._network.outbound(trace.address or "")
                await loop.sock_sendall(sock, check.send.encode())
            if check.expect is not None:
                trace.phase = Phase.WAIT
                await self._expect(loop, sock, re.compile(check.expect.encode()), trace)
            trace.http_ms = (monotonic() - began) * 1000 if check.send or check.expect else None

    async def _expect(
        self, loop: asyncio.AbstractEventLoop, sock: socket.socket, pattern: re.Pattern[bytes], trace: Trace
    ) -> None:
        """Read until ``pattern`` matches. Fail if the response ends or grows too long without a match."""
        while not pattern.search(trace.body):
            piece = await loop.sock_recv(sock, 4096)
            trace.body += piece
            if not piece or len(trace.body) > MAX_RESPONSE_BYTES:
                trace.phase = Phase.SEMANTIC
                detail = f"nothing like /{pattern.pattern.decode()}/ in {len(trace.body)} bytes"
                raise AttemptFailed("answer_mismatch", detail)
        await self._network.inbound(trace.address or "")

    @contextlib.asynccontextmanager
    async def _connected(
        self, check: TcpCheck | TlsCheck, number: int, address: str | None, trace: Trace
    ) -> AsyncIterator[socket.socket]:
        """Connect to one of the check's addresses for the duration of the block."""
        endpoint = EndpointConfig(name=check.name, host=check.host, port=check.port, addresses=check.addresses)
        addresses = await self._client_for(None).resolve(endpoint, trace)
        ip, port = choose_address(addresses, number, address)
        trace.address = format_address(ip, port)
        trace.phase = Phase.TCP
        began = monotonic()
        await self._network.outbound(trace.address)
        sock = await open_tcp(asyncio.get_running_loop(), ip, port)
        try:
            await self._network.inbound(trace.address)
            trace.tcp_ms = (monotonic() - began) * 1000
            yield sock
        finally:
            sock.close()

    async def _tls(self, check: TlsCheck, number: int, address: str | None, trace: Trace) -> None:
        loop = asyncio.get_running_loop()
        context = self._client_for(str(check.ca_file) if check.ca_file else None).tls
        async with self._connected(check, number, address, trace) as sock:
            trace.phase = Phase.TLS
            began = monotonic()
            transport, _ = await loop.create_connection(
                asyncio.Protocol, sock=sock, ssl=context, server_hostname=check.server_name or check.host
            )
            trace.tls_ms = (monotonic() - began) * 1000
            try:
                der = transport.get_extra_info("ssl_object").getpeercert(binary_form=True)
            finally:
                transport.abort()
        certificate = x509.load_der_x509_certificate(der)
        expiry, validity = (
            certificate.not_valid_after_utc,
            certificate.not_valid_after_utc - certificate.not_valid_before_utc,
        )
        days_left = trace.certificate_days = (expiry.timestamp() - time.time()) / DAY_SECONDS
        if days_left < min_days_left(check, validity.total_seconds() / DAY_SECONDS):
            trace.warning = failed("certificate_expires_soon", Phase.TLS, f"ends at {expiry:%Y-%m-%d %H:%M} UTC")

    async def _dns(self, check: DnsCheck, trace: Trace) -> None:
        trace.phase = Phase.DNS
        resolver = self._name_server(check)
        trace.address = resolver.server
        began = monotonic()
        await self._network.name_service()
        wire = await resolver.exchange(check.query, check.type)
        trace.dns_ms = (monotonic() - began) * 1000
        problem = dns_problem(check, wire)
        if problem is not None:
            raise AttemptFailed(*problem)

    def _name_server(self, check: DnsCheck) -> Resolver:
        """Return the check's own name server, else the one configured for this name, else the system's first."""
        common = self._resolver.for_name(check.query)
        if check.server is None and common.server is not None:
            return common
        address = check.server or _system_name_server()
        if address not in self._resolvers:
            self._resolvers[address] = Resolver(address)
        return self._resolvers[address]

    async def _python(self, check: PythonCheck, deadline: float, trace: Trace) -> None:
        trace.phase = Phase.SEMANTIC
        context = ProbeContext(check.name, self._host.name, self._host.zone, deadline, check.options)
        try:
            await self._python_probes[check.probe](context)
        except ProbeFailed as failure:
            raise AttemptFailed("check_failed", _python_detail(check, str(failure))) from failure
        except TimeoutError:
            raise
        except Exception as error:
            raise AttemptFailed("check_raised", _python_detail(check, f"{type(error).__name__}: {error}")) from error

    def close(self) -> None:
        """Close pooled connections and DNS sockets."""
        self._pool.close()
        for resolver in self._resolvers.values():
            resolver.close()


def _python_detail(check: PythonCheck, message: str) -> str:
    return without_secrets(message, named_secrets(check.options))


def _endpoint(check: HttpCheck) -> EndpointConfig:
    url = parse_target(check.url)
    return EndpointConfig(name=check.name, host=url.host, port=url.port, tls=url.tls, addresses=check.addresses)


@lru_cache(maxsize=1024)
def _request(method: str, url: str, headers: tuple[tuple[str, str], ...], body: str | None, host: str) -> bytes:
    header_names = {name.lower() for name, _ in headers}
    lines = [f"{method} {parse_target(url).path} HTTP/1.1"]
    if "host" not in header_names:
        lines.append(f"Host: {host}")
    if "user-agent" not in header_names:
        lines.append("User-Agent: fivenines-canary")
    if "accept-encoding" not in header_names:  # without it any coding would do: RFC 9110, section 12.5.3
        lines.append("Accept-Encoding: identity")
    lines += [f"{name}: {value}" for name, value in headers]
    payload = (body or "").encode()
    if payload or method in ("POST", "PUT", "PATCH"):
        lines.append(f"Content-Length: {len(payload)}")
    return "\r\n".join((*lines, "", "")).encode() + payload


def http_request(check: HttpCheck, host: str) -> bytes:
    """Return the HTTP/1.1 request bytes (cached). ``host`` is the Host header unless the check sets its own."""
    return _request(check.method, check.url, (*check.headers.items(), *secret_headers(check).items()), check.body, host)


def _system_name_server() -> str:
    try:
        servers = dns.resolver.get_default_resolver().nameservers
    except dns.resolver.NoResolverConfiguration as error:
        raise AttemptFailed("dns_unreachable", "this machine has no name server: name one in the check") from error
    address = str(servers[0])
    return f"[{address}]:53" if ":" in address else f"{address}:53"


@contextlib.contextmanager
def _recording_failures(trace: Trace) -> Iterator[None]:
    """Record a timeout or network error raised in the block as the attempt's verdict."""
    try:
        yield
    except TimeoutError:
        trace.fail(timeout_reason(trace.phase))
    except (AttemptFailed, OSError) as error:
        record_failure(trace, error)


def load_probe(name: str) -> Probe:
    """Load the async function registered under ``name``. Raises ValueError, listing the available names."""
    offered = {entry.name: entry for entry in entry_points(group=GROUP)}
    if name not in offered:
        raise ValueError(
            f"no probe {name!r} in the entry point group {GROUP}; there: {', '.join(sorted(offered)) or 'none'}"
        )
    probe = offered[name].load()
    if not inspect.iscoroutinefunction(probe):
        raise ValueError(f"probe {name!r} is no async function")
    return probe  # type: ignore[no-any-return]  # an entry point's type is not known statically
