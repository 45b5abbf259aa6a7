"""The probes' TLS layer against a real TLS server."""

import asyncio
import ssl

import pytest

from canary.client.connection import connect
from canary.client.tls import reloading_context
from tests.canary.world import certificate

CONTEXT = reloading_context(None, None, None, "nothing", ())


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
@pytest.mark.parametrize("curve", ["prime256v1", "secp384r1", "secp521r1"])
async def test_a_server_with_only_one_group_is_reached(curve, version, tmp_path):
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


async def test_the_server_completes_its_handshake_though_no_request_follows(tmp_path):
    accepted = asyncio.Queue()
    context, _ = certificate(tmp_path)
    server = await asyncio.start_server(lambda _, writer: accepted.put_nowait(writer), "127.0.0.1", 0, ssl=context)
    async with server:
        connection = await connect(asyncio.get_running_loop(), *server.sockets[0].getsockname())
        await connection.secure(CONTEXT(), "localhost")
        (await asyncio.wait_for(accepted.get(), 10)).transport.abort()
        connection.abort()
