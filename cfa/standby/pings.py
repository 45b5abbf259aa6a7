"""Relay the pings that reach a standby alarm engine to the active one (shell)."""

import aiohttp
import msgspec
from aiohttp import web

from cfa.config.destinations import Pair
from fivenines_core.io.client_tls import client_tls
from fivenines_core.io.http_client import http_session
from fivenines_core.io.responses import RequestRejected, json_body
from fivenines_core.wire.ping import PING_PATH, PingRequest

TIMEOUT = aiohttp.ClientTimeout(total=6.0, connect=1.0)


async def relay_ping(pair: Pair, request: web.Request) -> web.Response:
    """Forward a ping to the peer and return its response, so that a job may use either machine's console."""
    body = await json_body(request, PingRequest)
    no_active_engine = RequestRejected(503, "standby", "no alarm engine is active; send the ping again")
    if body.is_relayed:  # the peer is a standby too
        raise no_active_engine
    relayed = msgspec.json.encode(msgspec.structs.replace(body, is_relayed=True))
    url = pair.peer.rstrip("/") + PING_PATH
    tls = client_tls(pair.ca_file) if pair.ca_file else True  # True checks the certificate against the system's CAs
    try:
        async with (
            http_session(timeout=TIMEOUT) as session,
            session.post(url, data=relayed, ssl=tls, allow_redirects=False) as response,
        ):
            return web.Response(body=await response.read(), status=response.status, content_type="application/json")
    except (TimeoutError, aiohttp.ClientError, OSError) as error:
        raise no_active_engine from error
