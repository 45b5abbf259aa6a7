"""A server that asks for a client certificate only after the TLS 1.3 handshake, once it has seen the request."""

import asyncio
import ssl

import pytest
import uvloop

from canary.client.tls import ssl_context
from canary.config.connection import ConnectionSettings
from fivenines_core.io.client_tls import client_tls
from fivenines_core.io.http_client import http_session
from tests.canary.kinds.connecting import attempts, check_of, issue, over_tls, probe, read_head, reason, serving

EVENT_LOOPS = pytest.mark.parametrize("run", [asyncio.run, uvloop.run], ids=["asyncio", "uvloop"])


@pytest.fixture
def root(tmp_path):
    return issue(tmp_path, "root", days=89)


@pytest.fixture
def client(tmp_path, root):
    return issue(tmp_path, "client", root)


def gets_certificate(sock: ssl.SSLSocket) -> bool:
    """Ask for the client's certificate, and wait for it without sending a response, as Apache does."""
    try:
        sock.verify_client_post_handshake()
    except ssl.SSLError:
        return False  # the client has not offered to answer
    sock.do_handshake()  # sends the request
    sock.settimeout(0.02)
    for _ in range(1000):
        try:
            if not sock.recv(1):
                return False
        except TimeoutError:
            if has_certificate(sock):
                sock.settimeout(None)
                return True
    return False


def has_certificate(sock: ssl.SSLSocket) -> bool:
    try:
        return bool(sock.getpeercert())
    except ValueError:  # the client's answer has only partly arrived
        return False


def respond_if_certified(sock: ssl.SSLSocket) -> None:
    while read_head(sock):
        status = b"200 OK" if has_certificate(sock) or gets_certificate(sock) else b"403 Forbidden"
        sock.sendall(b"HTTP/1.1 " + status + b"\r\nContent-Length: 0\r\n\r\n")


@pytest.fixture
def port(tmp_path, root):
    context = issue(tmp_path, "shop", root).server_context()
    context.load_verify_locations(root.file)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.verify_mode = ssl.CERT_REQUIRED
    context.post_handshake_auth = True  # the handshake itself then asks for nothing
    with serving(over_tls(context, respond_if_certified)) as port:
        yield port


@pytest.mark.parametrize("settings", [{}, {"pooled": True}, {"verify": False}], ids=["fresh", "pooled", "unverified"])
def test_a_web_check_sends_its_certificate(port, root, client, settings):
    trust = {"ca_file": root.file} if settings.get("verify", True) else {}
    check = check_of(f"https://127.0.0.1:{port}", **trust, **client.as_client, **settings)
    assert [reason(trace) for trace in uvloop.run(attempts(check, count=2))] == ["ok", "ok"]


def test_a_web_check_without_a_certificate_is_forbidden(port, root):
    assert probe(f"https://127.0.0.1:{port}", ca_file=root.file).status == 403


def test_a_refusal_of_the_certificate_is_named(tmp_path, port, root):
    foreign = issue(tmp_path, "foreign")
    trace = probe(f"https://127.0.0.1:{port}", ca_file=root.file, **foreign.as_client)
    assert reason(trace) == "client_certificate_refused"


@EVENT_LOOPS
def test_a_tcp_check_sends_its_certificate(port, root, client, run):
    dialogue = {"tls": True, "send": "GET / HTTP/1.1\r\n\r\n", "expect": "200 OK"}
    check = check_of(f"tcp://127.0.0.1:{port}", ca_file=root.file, **client.as_client, **dialogue)
    (trace,) = run(attempts(check, seconds=5))
    assert reason(trace) == "ok"


@EVENT_LOOPS
def test_scrapers_and_destinations_send_their_certificate(port, root, client, run):
    async def status() -> int:
        tls = client_tls(root.file, client.file, client.key_file)
        async with http_session(tls) as session, session.get(f"https://127.0.0.1:{port}") as response:
            return response.status

    assert run(status()) == 200


def test_an_http2_client_does_not_offer_to_answer(port, root, client):
    """RFC 8740 forbids the request in HTTP/2."""

    async def status_line() -> bytes:
        tls = ssl_context(ConnectionSettings(ca_file=root.file, **client.as_client), ("h2",))
        reader, writer = await asyncio.open_connection("127.0.0.1", port, ssl=tls)
        writer.write(b"GET / HTTP/1.1\r\n\r\n")
        line = await reader.readline()
        writer.transport.abort()
        return line

    assert b"403" in asyncio.run(status_line())
