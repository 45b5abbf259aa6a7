"""A query that is refused with 400 is tried once more, without ``nocache``."""

import aiohttp
import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from collector.scrape.fetching import ScrapeError, fetch_url
from collector.scrape.prometheus_query import NO_CACHE, query_url


async def ask(handle):
    async with RawTestServer(handle) as server, aiohttp.ClientSession() as session:
        text, _ = await fetch_url(query_url(str(server.make_url("")), "up"), {}, None, session)
    return text


async def test_a_server_need_not_name_the_parameter_that_it_refuses():
    async def strict(request):
        return web.Response(status=400) if NO_CACHE in request.query else web.Response(text=request.query["query"])

    assert await ask(strict) == "up"


async def test_a_query_that_is_refused_for_another_reason_fails_after_the_second_try():
    had_parameter = []

    async def refusing(request):
        had_parameter.append(NO_CACHE in request.query)
        return web.json_response({"error": "parse error"}, status=400)

    with pytest.raises(ScrapeError, match="parse error"):
        await ask(refusing)
    assert had_parameter == [True, False]
