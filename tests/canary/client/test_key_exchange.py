"""Probes offer X25519 first, and still reach servers that lack it."""

import asyncio
import contextlib
import ssl

import pytest

from canary.client.connection import connect
from canary.client.key_exchange import prefer_x25519
from canary.client.tls import reloading_context
from tests.canary.world import certificate

CONTEXT = reloading_context(None, None, None, "nothing", ())


def test_the_first_key_share_is_x25519():
    if not prefer_x25519(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)):
        pytest.skip("this Python or OpenSSL keeps its own groups")
    hello = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        CONTEXT().wrap_bio(ssl.MemoryBIO(), hello).do_handshake()
    assert bytes.fromhex("0033 0026 0024 001d 0020") in hello.read()  # RFC 8446, section 4.2.8


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
@pytest.mark.parametrize("curve", ["prime256v1", "secp384r1", "secp521r1"])
async def test_a_server_with_one_other_group_is_reached(curve, version, tmp_path):
    context, _ = certificate(tmp_path)
    context.set_ecdh_curve(curve)
    context.maximum_version = version
    body = bytes(range(256)) * 300  # several records, and ended by the closing alone

    async def serve(reader, writer):
        await reader.readuntil(b"\r\n\r\n")
        writer.write(b"HTTP/1.0 200 OK\r\n\r\n" + body)
        writer.close()

    async with await asyncio.start_server(serve, "127.0.0.1", 0, ssl=context) as server:
        connection = await connect(asyncio.get_running_loop(), *server.sockets[0].getsockname())
        await connection.secure(CONTEXT(), "localhost")
        assert (await connection.request(b"GET / HTTP/1.1\r\n\r\n")).body == body
        connection.abort()
