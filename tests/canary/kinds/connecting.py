"""Certificates, servers and single probes for the tests of how a check connects."""

import contextlib
import datetime as dt
import ipaddress
import socket
import socketserver
import ssl
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import uvloop
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from pydantic import TypeAdapter

from canary.client.faults import Party
from canary.client.network import Network
from canary.client.path import PathMap
from canary.client.resolver import Resolver
from canary.client.trace import Trace
from canary.config import CanaryConfig
from canary.kinds.registry import AnyCheck, expand_shorthand
from canary.kinds.runner import CheckRunner
from canary.schedule.plan import Host
from tests.dashboards.peers import program
from tests.processes import end

OK = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"
PEM = serialization.Encoding.PEM
_CHECK: TypeAdapter[AnyCheck] = TypeAdapter(AnyCheck)


@dataclass
class Issued:
    """A certificate. ``file`` holds it and its issuers below the root, and ``key_file`` its key."""

    certificate: x509.Certificate
    key: ec.EllipticCurvePrivateKey
    file: Path
    key_file: Path

    def server_context(self) -> ssl.SSLContext:
        """Return a context that presents this certificate."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.file, self.key_file)
        return context

    @property
    def as_client(self) -> dict[str, Path]:
        """The settings of a check that presents this certificate."""
        return {"certificate_file": self.file, "key_file": self.key_file}


def issue(folder: Path, name: str, issuer: Issued | None = None, days: float = 80) -> Issued:
    """Issue a certificate of 90 days, with ``days`` left, for NAME.test, localhost and 127.0.0.1."""
    key, end = ec.generate_private_key(ec.SECP256R1()), dt.datetime.now(dt.UTC) + dt.timedelta(days=days)
    subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
    names = [x509.DNSName(f"{name}.test"), x509.DNSName("localhost"), x509.IPAddress(ipaddress.ip_address("127.0.0.1"))]
    certificate = (
        x509.CertificateBuilder(
            issuer.certificate.subject if issuer else subject,
            subject,
            key.public_key(),
            x509.random_serial_number(),
            end - dt.timedelta(days=90),
            end,
        )
        .add_extension(x509.SubjectAlternativeName(names), critical=False)
        .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        .sign(issuer.key if issuer else key, hashes.SHA256())
    )
    issued = Issued(certificate, key, folder / f"{name}.pem", folder / f"{name}.key")
    chain = issuer.file.read_bytes() if issuer and issuer.certificate.subject != issuer.certificate.issuer else b""
    issued.file.write_bytes(certificate.public_bytes(PEM) + chain)
    issued.key_file.write_bytes(key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
    return issued


def read_head(sock: socket.socket) -> bytes:
    """Read a request without a body. Raises ConnectionError if the client hangs up."""
    head = b""
    while not head.endswith(b"\r\n\r\n"):
        if not (piece := sock.recv(4096)):
            raise ConnectionResetError
        head += piece
    return head


def respond_ok(sock: socket.socket) -> None:
    while read_head(sock):
        sock.sendall(OK)


@contextlib.contextmanager
def serving(handle: Callable[[socket.socket], object], host: str = "127.0.0.1") -> Iterator[int]:
    """Call ``handle`` in a thread for each connection, and yield the port."""

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with contextlib.suppress(OSError):
                handle(self.request)

    class Server(socketserver.ThreadingTCPServer):
        daemon_threads, address_family = True, socket.AF_INET6 if ":" in host else socket.AF_INET

    with Server((host, 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()


def over_tls(context: ssl.SSLContext, handle: Callable[[socket.socket], object] = respond_ok):
    def secured(sock: socket.socket) -> None:
        with context.wrap_socket(sock, server_side=True) as secure:
            handle(secure)

    return secured


@contextlib.contextmanager
def started(command: list[Any], port: int, **options: Any) -> Iterator[None]:
    """Run a server program for the duration of the block, which begins once it listens on ``port``."""
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, **options) as process:
        try:
            while True:
                assert process.poll() is None, f"{command} ended"
                with contextlib.suppress(ConnectionError), socket.create_connection(("127.0.0.1", port)):
                    break
                time.sleep(0.02)
            yield
        finally:
            end(process)


def nginx(folder: Path, servers: str, port: int) -> contextlib.AbstractContextManager[None]:
    paths = "".join(f"{kind}_temp_path {folder};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    main = f"daemon off; master_process off; pid {folder}/nginx.pid; events {{}}"
    (folder / "nginx.conf").write_text(f"{main} http {{ access_log off; {paths} {servers} }}")
    return started([program("nginx", "/usr/sbin/nginx"), "-e", "stderr", "-c", folder / "nginx.conf"], port)


def check_of(url: str, **settings: Any) -> AnyCheck:
    return _CHECK.validate_python(expand_shorthand({"name": "it", "url": url} | settings))


@contextlib.contextmanager
def runner_of(check: AnyCheck, name_server: int | None = None) -> Iterator[CheckRunner]:
    network = Network(Party("canary-1", "az1", "canary"), {}, PathMap(CanaryConfig()))
    resolver = Resolver(f"127.0.0.1:{name_server}" if name_server else None)
    runner = CheckRunner((check,), Host("canary-1", "az1", 0), network, resolver)
    with contextlib.closing(resolver), contextlib.closing(runner):
        yield runner


async def attempts(check: AnyCheck, count: int = 1, seconds: float = 60, name_server: int | None = None) -> list[Trace]:
    with runner_of(check, name_server) as runner:
        return [(await runner.run(check, turn, time.monotonic() + seconds))[0] for turn in range(count)]


def probe(url: str, seconds: float = 60, **settings: Any) -> Trace:
    """Probe once, on the event loop that canaries use."""
    return uvloop.run(attempts(check_of(url, **settings), seconds=seconds))[0]


def reason(trace: Trace) -> str:
    return trace.verdict.reason if trace.verdict else "ok"
