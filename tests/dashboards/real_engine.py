"""The console over the alarm engine's real API, and the terminal's views of it."""

import asyncio
import contextlib
import io
from collections.abc import AsyncIterator, Iterable
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import quote

import aiohttp
from aiohttp import web
from aiohttp.test_utils import TestServer
from prometheus_client import CollectorRegistry
from rich.console import Console

from cfa.api.metrics import CfaMetrics
from cfa.api.routes import Api
from cfa.delivery.planning.planner import Planner
from cfa.delivery.sending.outbox import Outbox
from cfa.engine.engine import Engine
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import Incident
from cfa.state.database import Commit, EngineDatabase
from dashboards.config import ConsoleConfig
from dashboards.console import app
from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines.commands.display.views import incident_table, incident_text
from fivenines.commands.on_call.status import render_screen
from fivenines_core.io.responses import json_response
from fivenines_core.wire.api_incidents import Incident as IncidentView
from fivenines_core.wire.api_reading import read
from fivenines_core.wire.by_location import ByLocation
from fivenines_core.wire.recorded_times import RecordedTimes
from tests.cfa.incidents.empty_feed import EmptyFeed
from tests.ports import free_port


@dataclass
class Readers:
    """A browser for the console, and the commands' client."""

    browser: aiohttp.ClientSession
    client: AlarmEngineClient
    console_url: str
    engine_url: str
    engine: Engine
    """A test must run it before it takes actions."""

    async def fetch(self, path: str) -> dict:
        """Return a response of the alarm engine."""
        return await asyncio.to_thread(self.client._get, path)

    async def page(self, path: str) -> str:
        """Return a page of the console, which must answer 200."""
        async with self.browser.get(path) as response:
            text = await response.text()
            assert response.status == 200, (path, text[-1500:])
            return text

    async def incident(self, name: str) -> tuple[str, str]:
        """Return an incident's page and the output of ``incidents show``."""
        shown = incident_text(await asyncio.to_thread(self.client.incident, name))
        return await self.page(f"/incidents/{quote(name, safe='')}"), shown

    async def incident_list(self) -> str:
        """Return the output of ``incidents list``."""
        return printed(
            incident_table(
                read(
                    (await asyncio.to_thread(self.client.search_json, {"limit": 1000}))["incidents"], list[IncidentView]
                )
            )
        )

    async def status(self, service: str | None = None, *, detail: bool = False) -> str:
        """Return the output of ``status``."""
        return printed((await asyncio.to_thread(render_screen, self.client, 200, service, detail=detail))[0])


def printed(renderable) -> str:
    console = Console(file=io.StringIO(), width=200)
    console.print(renderable)
    return console.file.getvalue()


async def _without_locations(_request: web.Request) -> web.Response:
    """Stand in for the figures by location, which come from a collector."""
    return json_response(ByLocation(at=0.0, start=0, range="1d"))


async def _nothing_recorded(_request: web.Request) -> web.Response:
    return json_response(RecordedTimes(recorded=()))


@contextlib.asynccontextmanager
async def readers_of(
    evaluator: Evaluator, folder: Path, stored: Iterable[Incident] = (), **console_settings
) -> AsyncIterator[Readers]:
    """Serve an evaluator's state and the ``stored`` incidents. There is no collector, and so no graphs."""
    config = evaluator.config.model_copy(update={"data_dir": folder})
    with EngineDatabase(folder / "state.db") as database:
        database.apply(Commit(incidents=tuple((incident.opened_at, incident) for incident in stored)), evaluator.at)
        engine = Engine(
            config, database, EmptyFeed(), evaluator, Planner(("log",), "local"), clock=lambda: evaluator.at
        )
        metrics = CfaMetrics(engine, Outbox(database, ()))
        api = Api(engine, database, metrics, CollectorRegistry())
        application = api.application()
        application.router.add_get("/v1/by-location", _without_locations)
        application.router.add_get("/v1/recorded-times", _nothing_recorded)
        async with TestServer(application) as server:
            url, ready = str(server.make_url("")), asyncio.Event()
            settings = ConsoleConfig(port=free_port(), cfa=url, **console_settings)
            console = asyncio.create_task(app.run(settings, ready))
            try:
                await ready.wait()
                console_url = f"http://127.0.0.1:{settings.port}"
                async with aiohttp.ClientSession(console_url) as browser:
                    yield Readers(browser, AlarmEngineClient(url, timeout_seconds=60), console_url, url, engine)
            finally:
                console.cancel()
                await asyncio.gather(console, return_exceptions=True)
