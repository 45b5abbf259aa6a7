"""The listener and the access rules that every part shares, over real sockets."""

import asyncio
import base64
import contextlib
import resource
import ssl
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest
from aiohttp import web
from aiohttp.test_utils import make_mocked_request

from fivenines_core.io.access import AccessPolicy, Token
from fivenines_core.io.listener import LONG_READ_SECONDS, ListenerOptions, listening
from tests.ports import free_port

GET = b"GET / HTTP/1.1\r\nHost: x\r\n\r\n"
HALF_A_BODY = b"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{"


class Site:
    """An application that answers at once, but at ``/wait`` only when ``go_on`` is set."""

    def __init__(self, stack: contextlib.AsyncExitStack) -> None:
        self.port, self.stack = free_port(), stack
        self.waits, self.go_on = asyncio.Event(), asyncio.Event()

    async def handle(self, request: web.Request) -> web.Response:
        """Reads the body and answers."""
        await request.read()
        if request.path == "/wait":
            self.waits.set()
            await self.go_on.wait()
        return web.Response()

    async def send(self, data: bytes) -> asyncio.StreamReader:
        """A new connection that has sent ``data`` and stays open."""
        reader, self.writer = await asyncio.open_connection("127.0.0.1", self.port)
        self.stack.callback(self.writer.close)
        self.writer.write(data)
        return reader


@contextlib.asynccontextmanager
async def serving(access: AccessPolicy | None = None, **options: Any) -> AsyncIterator[Site]:
    """A site that listens inside the block."""
    async with asyncio.timeout(30), contextlib.AsyncExitStack() as stack:
        site, app = Site(stack), web.Application(middlewares=[(access or AccessPolicy()).guard])
        app.router.add_route("*", "/{path:.*}", site.handle)
        chosen = ListenerOptions(**{"request_seconds": 60, **options})
        await stack.enter_async_context(listening(app, "127.0.0.1", site.port, chosen))
        yield site
        site.go_on.set()


async def status(reader: asyncio.StreamReader) -> int:
    """Of the next answer."""
    return int((await reader.readuntil(b"\r\n\r\n")).split()[1])


@pytest.mark.parametrize("sent", [b"", b"GET / HT", GET, HALF_A_BODY])
async def test_waiting_clients_are_evicted_for_new_ones(sent: bytes, caplog: pytest.LogCaptureFixture) -> None:
    """Silent, slow and idle clients do not keep a new one out, and leave nothing in the log."""
    dropped: list[str] = []
    async with serving(connections_max=4, on_dropped=dropped.append) as site:
        for _ in range(10):
            await site.send(sent)
        assert await status(await site.send(GET)) == 200
    assert dropped == ["idle"] * 7
    assert "Traceback" not in caplog.text


async def test_unfinished_handshakes_are_evicted_for_new_clients() -> None:
    async with serving(connections_max=1, tls=ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)) as site:
        first = await site.send(b"")
        await site.send(b"")
        assert await first.read() == b""


@pytest.mark.slow
@pytest.mark.parametrize(("method", "newcomer"), [(b"GET", 200), (b"POST", 503)])
async def test_a_long_read_is_evicted_and_a_write_is_not(method: bytes, newcomer: int) -> None:
    """Long polls cannot hold all places; a write in progress keeps its place."""
    async with serving(connections_max=1) as site:
        await site.send(method + b" /wait HTTP/1.1\r\nHost: x\r\n\r\n")
        await site.waits.wait()
        await asyncio.sleep(LONG_READ_SECONDS + 0.05)
        assert await status(await site.send(GET if newcomer == 200 else b"")) == newcomer


async def test_listeners_of_one_process_share_its_descriptors(monkeypatch: pytest.MonkeyPatch) -> None:
    """Of 36 descriptors the first listener takes a third, and the second still gets its share of six."""
    monkeypatch.setattr(resource, "getrlimit", lambda _: (36, 36))
    dropped: list[str] = []
    async with serving(on_dropped=dropped.append) as one, serving(on_dropped=dropped.append) as two:
        for site in [one] * 20 + [two] * 20:
            assert await status(await site.send(GET)) == 200
    assert 40 - len(dropped) == 12 + 6


@pytest.mark.slow
async def test_a_body_has_a_deadline() -> None:
    """A body that does not arrive is answered with 408."""
    async with serving(request_seconds=0.5) as site:
        assert await status(await site.send(HALF_A_BODY)) == 408


async def test_malformed_http_reveals_nothing(caplog: pytest.LogCaptureFixture) -> None:
    """The answer has the part's headers, and neither it nor the log has versions or the offending line."""
    async with serving(headers={"Referrer-Policy": "no-referrer"}) as site:
        answer = (await (await site.send(b"GET / HTTP/1.1\r\nAuthorization Bearer s3cret\r\n\r\n")).read()).decode()
    assert all(part in answer for part in (" 400 ", "Referrer-Policy: no-referrer", "Server: fivenines\r\n"))
    assert "s3cret" not in answer + caplog.text


@pytest.mark.parametrize(
    ("shown", "read", "write"),
    [
        (b"Bearer write", 200, 200),
        (b"bearer read", 200, 401),
        (b"Basic " + base64.b64encode(b"ann:write"), 200, 401),
        (b"Basic \xfc", 401, 401),
        (b"Bearer", 401, 401),
    ],
)
async def test_only_the_write_token_writes(tmp_path: Path, shown: bytes, read: int, write: int) -> None:
    """It is never accepted as a browser's login."""
    for name in ("write", "read"):
        (tmp_path / name).write_text(name)
    async with serving(AccessPolicy(Token("w", tmp_path / "write"), Token("r", tmp_path / "read"))) as site:
        rest = b" HTTP/1.1\r\nHost: x\r\nAuthorization: " + shown + b"\r\n\r\n"
        found = [await status(await site.send(line + rest)) for line in (b"GET /", b"DELETE /", b"GET /ready")]
    assert found == [read, write, 200]


@pytest.mark.parametrize(
    ("address", "certificate", "headers", "allowed"),
    [
        ("127.0.0.1", None, {}, True),
        ("127.0.0.1", None, {"Origin": "null"}, False),
        ("127.0.0.1", None, {"Host": "rebound.example", "Origin": "http://rebound.example"}, False),
        ("192.0.2.1", None, {"X-Forwarded-For": "127.0.0.1"}, False),
        ("192.0.2.1", {"subject": ()}, {}, True),
    ],
)
def test_only_local_programs_and_verified_clients_write_without_a_token(
    address: str, certificate: Any, headers: dict[str, str], allowed: bool
) -> None:
    """Web pages and other machines may not."""
    transport = Mock(get_extra_info={"peername": (address, 1), "peercert": certificate}.get)
    assert AccessPolicy().may_write(make_mocked_request("POST", "/", headers, transport=transport)) is allowed


@pytest.mark.parametrize(("size", "expected"), [(60_000, 200), (70_000, 400)])
async def test_a_header_may_hold_the_cookies_of_a_sign_on_proxy(size: int, expected: int) -> None:
    async with serving() as site:
        assert (
            await status(await site.send(b"GET / HTTP/1.1\r\nHost: x\r\nCookie: %b\r\n\r\n" % (b"a" * size)))
            == expected
        )


async def test_megabytes_of_headers_end_the_connection() -> None:
    async with serving() as site:
        reader = await site.send(b"GET / HTTP/1.1\r\nHost: x\r\n" + b"X-Long: %b\r\n" % (b"a" * 60_000) * 50)
        with contextlib.suppress(ConnectionError):
            assert await reader.read() == b""


async def test_bodies_and_earlier_requests_do_not_count_as_headers() -> None:
    request = b"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n" + b"a" * 1_000_000
    async with serving() as site:
        reader = await site.send(b"")
        for _ in range(20):
            site.writer.write(request)
            assert await status(reader) == 200


async def test_the_ipv6_wildcard_takes_ipv4_clients_under_their_own_address() -> None:
    peers, app, port = [], web.Application(), free_port()
    options = ListenerOptions(on_response=lambda request, _: peers.append(request.remote))
    async with listening(app, "::", port, options):
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        with contextlib.closing(writer):
            writer.write(GET)
            await status(reader)
    assert peers == ["127.0.0.1"]
