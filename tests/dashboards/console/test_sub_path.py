"""The console behind a real proxy that serves it under /uptime/."""

import contextlib
import re
from urllib.parse import urljoin

import aiohttp
import pytest
from aiohttp import web
from playwright.async_api import expect
from yarl import URL

from tests.cfa.shell_world import serving
from tests.dashboards import sample_services
from tests.dashboards.browser import browser
from tests.dashboards.conftest import console

PATHS = ("", "?offset=20", "services/shop", "services/none", "incidents", f"incidents/{sample_services.INCIDENT_ID}")
MORE_PATHS = ("live/incidents/i-carts", "maintenance", "reports", "reports/none/none", "monitoring", "scopes")


@contextlib.asynccontextmanager
async def proxied(headers: dict[str, str]):
    """Yield the console's address under the proxy, and the console. The proxy has no other paths."""
    async with console(sample_services.bad_night()) as running, aiohttp.ClientSession() as session:

        async def forward(request: web.Request) -> web.Response:
            url = URL(running.url + (request.raw_path.removeprefix("/uptime") or "/"), encoded=True)
            options = {"headers": {**request.headers, **headers}, "data": await request.read() or None}
            async with session.request(request.method, url, allow_redirects=False, **options) as response:
                names = ("Content-Type", "Location", "Content-Security-Policy")
                passed = {name: response.headers[name] for name in names if name in response.headers}
                return web.Response(body=await response.read(), status=response.status, headers=passed)

        app = web.Application()
        app.router.add_route("*", "/uptime{rest:.*}", forward)
        async with serving(app) as url:
            yield f"{url}/uptime/", running


@pytest.mark.slow
@pytest.mark.parametrize(
    "prefix", [None, "/uptime", "/uptime/", "//other.example", "https://other.example/", "/a/../.."]
)
async def test_every_address_and_redirect_stays_under_the_path(prefix: str | None) -> None:
    async with (
        proxied({"X-Forwarded-Prefix": prefix} if prefix else {}) as (base, _),
        aiohttp.ClientSession() as session,
    ):
        addresses = set()
        for path in (*PATHS, *MORE_PATHS):
            page = await (await session.get(base + path)).text()
            addresses |= {urljoin(base + path, link) for link in re.findall(r'(?:href|src|action)="([^"]*)"', page)}
        assert {address for address in addresses if not address.startswith(base)} == {"https://wiki.example/shop"}
        assert {f"{base}static/console.css", f"{base}services/shop", f"{base}?offset=0"} <= addresses
        assert await (await session.get(f"{base}reports/2025-W47")).text() == "report.html of 2025-W47"


async def test_with_a_prefix_the_home_page_needs_no_final_slash() -> None:
    async with proxied({"X-Forwarded-Prefix": "/uptime"}) as (base, _), aiohttp.ClientSession() as session:
        assert 'href="/uptime/static/console.css"' in await (await session.get(base.rstrip("/"))).text()


@pytest.mark.slow
@pytest.mark.peer("chromium")
async def test_updates_and_actions_work_in_a_browser() -> None:
    async with proxied({}) as (base, running), browser() as page:
        await page.goto(base)
        await page.get_by_role("link", name="Details").click()
        await page.locator("#evidence summary").click()
        running.fake.answers["open"][0]["title"] = "shop: timeout"
        await expect(page.locator("h1")).to_have_text("shop: timeout")
        await expect(page.get_by_text("Failing from")).to_be_visible()

        await page.get_by_role("button", name="Public update…").click()
        await page.get_by_label("Update", exact=True).fill("We are on it.")
        await page.get_by_role("button", name="Publish").click()
        await page.get_by_label("Your name").fill("ops")
        await page.get_by_label("Operator token").fill("secret")
        await page.get_by_role("button", name="Continue").click()
        await expect(page.locator("#toast")).to_have_text("Published")

        await page.goto(f"{base}maintenance?service=shop")
        await page.get_by_label("Message on the status page").fill("Back at noon.")
        await page.get_by_role("button", name="Add window").click()
        await expect(page.locator("#toast")).to_have_text("Maintenance added")
        published, planned = running.fake.posted
        assert published == (
            f"/v1/incidents/{sample_services.INCIDENT_ID}/publish",
            {"by": "ops", "text": "We are on it."},
        )
        assert planned[1]["public_message"] == "Back at noon."
        await page.close()
