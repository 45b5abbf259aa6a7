"""Asking a router what it did with a request."""

import asyncio

from aiohttp import web

from collector.ingest.server_outcome import RouterReport
from collector.scrape.server_outcomes import _query_router
from fivenines_core.io.http_client import http_session
from tests.promises.support import serving


async def test_a_report_that_arrives_in_pieces_is_read_whole() -> None:
    async def respond(request):
        response = web.StreamResponse()
        await response.prepare(request)
        await response.write(b'{"since":')
        await asyncio.sleep(0.05)
        await response.write(b" 12}")
        return response

    async with serving(respond) as url, http_session() as session:
        assert await _query_router(session, url, {"a"}) == RouterReport(since=12)
