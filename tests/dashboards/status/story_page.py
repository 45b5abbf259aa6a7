"""The main status page of a story, served by a real console."""

import asyncio
import contextlib
from types import SimpleNamespace

import aiohttp
from aiohttp import web

from dashboards.config import ConsoleConfig
from dashboards.console.app import run
from fivenines_core.io.responses import json_response
from tests.cfa.shell_world import running, serving
from tests.ports import free_port


@contextlib.asynccontextmanager
async def status_page(story, **settings):
    """A console whose alarm engine serves the story's summary while ``is_up``."""
    site = SimpleNamespace(is_up=True, url="")

    async def summary(request):
        return json_response(story.summary(*request.query.getall("service", ())), 200 if site.is_up else 503)

    engine, ready = web.Application(), asyncio.Event()
    engine.router.add_get("/v1/status-page", summary)
    async with serving(engine) as engine_url, aiohttp.ClientSession() as session:
        config = ConsoleConfig(port=free_port(), cfa=engine_url, **settings)
        site.url = f"http://127.0.0.1:{config.port}"

        async def get(path):
            async with session.get(site.url + path) as response:
                return SimpleNamespace(status=response.status, text=await response.text(), headers=response.headers)

        site.get = get
        async with running(run(config, ready)):
            await ready.wait()
            yield site
