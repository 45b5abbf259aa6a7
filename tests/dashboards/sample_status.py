"""The status page with sample data, for the manual's picture."""

import asyncio
from pathlib import Path

from aiohttp import web

from dashboards import status
from dashboards.config import ConsoleConfig
from dashboards.status.routes import StatusRoutes
from fivenines_core.io.responses import json_response
from tests.cfa.detectors.checks.story import down
from tests.cfa.shell_world import serving
from tests.cfa.status_story import StatusStory
from tests.cfa.world import START
from tests.dashboards.browser import PHONE, browser


def _story() -> StatusStory:
    story = StatusStory({"shop": {"title": "Online shop"}, "api": {"title": "API"}}, time_zone="Europe/Berlin")
    story.run(10)
    story.run(190, down("shop"))
    story.run(60)
    story.act("publish", story.incident_id, text="A database ran out of space. No orders were lost.")
    story.second += 6 * 86_400
    story.run(60)
    story.act("notice", "n-1", text="Order confirmations arrive up to an hour late.", services=("shop",))
    watched, span = story.evaluator.recorder.watched, (START, START + story.second)
    watched.running, watched.services = [span], {"shop": [span], "api": [span]}
    return story


def draw(file: Path) -> None:
    """Draw the page on a phone."""
    app, summary = web.Application(), _story().summary("shop", "api")

    async def fetch(_path, _timeout):
        return json_response(summary)

    async def screenshot() -> None:
        async with serving(app) as url, browser(viewport=PHONE | {"width": 390}, device_scale_factor=2) as page:
            await page.goto(f"{url}/status")
            await page.screenshot(path=file, full_page=True)

    logo = Path(status.__file__).parent / "static" / "icon.svg"
    StatusRoutes(ConsoleConfig(status_title="Acme status", status_logo_file=logo), fetch).add_routes(app)
    asyncio.run(screenshot())
