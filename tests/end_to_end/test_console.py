"""An operator follows an outage in Chromium, from the first failure to the history."""

import json
import re
import signal
import time
from pathlib import Path
from typing import Any

import pytest
from playwright.async_api import Page, expect

from tests.dashboards.browser import browser, violations
from tests.end_to_end.polling import eventually
from tests.ports import free_port
from tests.site import Site, site

pytestmark = [pytest.mark.end_to_end, pytest.mark.slow, pytest.mark.peer("chromium")]

NOTE_WHEN_THE_ROW_TURNS = """new MutationObserver(() => {
    if (document.querySelector("#service-shop.failing")) window.turnedAt ??= Date.now() / 1000;
}).observe(document.body, {subtree: true, attributes: true, childList: true})"""
POST_FROM_HERE = """([url, token]) => Promise.allSettled(["cors", "no-cors"].map((mode) =>
    fetch(url, {method: "POST", mode, headers: {Authorization: `Bearer ${token}`}, body: '{"by": "other site"}'})))"""


async def press(page: Page, name: str) -> None:
    await page.get_by_role("button", name=name, exact=True).click()


async def sign_in(page: Page, token: str) -> None:
    await page.get_by_label("Your name").fill("ops")
    await page.get_by_label("Operator token").fill(token)
    await press(page, "Continue")


async def test_an_operator_works_through_an_outage(up: Any, tmp_path: Path) -> None:
    """The row turns without a reload; only the token writes; what was done holds after a restart."""
    ports = {part: {"port": free_port()} for part in ("collector", "cfa", "console")}
    console, engine = (f"http://127.0.0.1:{ports[part]['port']}" for part in ("console", "cfa"))
    with site() as shop, site() as hook:
        watched = {"services": {"shop": shop.url("/health")}, "notify": {"webhook": hook.url()}}
        watched["time_zone"] = "Europe/Berlin"
        canary = {"canary": {"admin_ports": {"local": free_port()}}}
        (tmp_path / "fivenines.yaml").write_text(json.dumps(watched | ports | canary))
        running = up(tmp_path)
        token = (tmp_path / ".fivenines/secrets/operator_token").read_text().strip()
        async with browser(expected_errors=1, base_url=console) as page:  # one wrong token
            incident = await watch_it_fail(page, shop, hook)

            other = await page.context.new_page()
            await other.goto(hook.url())
            await other.evaluate(POST_FROM_HERE, [f"{console}/api{incident}/acknowledge", token])
            await other.close()
            await press(page, "Acknowledge")
            await sign_in(page, "wrong")
            await expect(page.get_by_role("alert")).to_contain_text("does not accept")
            assert await (await page.request.get(f"{engine}/v1/actions")).json() == {"actions": []}

            await sign_in(page, token)
            await expect(page.locator("#service-shop")).to_contain_text("acknowledged by ops")
            await press(page, "Silence…")
            await press(page, "Silence")
            await expect(page.locator("#service-shop")).to_contain_text("silenced by ops")

            await page.goto("about:blank")
            running.stop(signal.SIGTERM)
            up(tmp_path)
            await page.goto(incident)
            await expect(page.locator("#banner")).to_contain_text(
                re.compile(r"acknowledged by ops.*silenced by ops until")
            )
            assert await violations(page) == []
            await note_resolve_and_find_it(page)
            await plan_maintenance(page)
            for path in ("/services/shop?range=1h", "/services/shop?range=30d", incident):
                await page.goto(path)
                await expect(page.locator(".band.failing").last).to_be_attached()
            await page.goto("/status")
            await expect(page.locator(".days .disrupted").last).to_be_attached()
            for path in ("/monitoring", "/scopes", "/reports"):
                assert (await page.goto(path)).ok


async def watch_it_fail(page: Page, shop: Site, hook: Site) -> str:
    """The path of the incident."""
    await page.goto("/")
    await expect(page.locator("#service-shop.healthy")).to_be_visible()
    await page.evaluate(NOTE_WHEN_THE_ROW_TURNS)
    shop.status = 500
    await expect(page.locator("#service-shop.failing")).to_contain_text("HTTP 500 on GET /health")
    pages = eventually(
        lambda: [at for at, notice in hook.posts if notice["alerts"][0]["labels"]["severity"] == "page"],
        lambda: hook.posts,
    )
    delay = await page.evaluate("window.turnedAt") - (pages[0] + time.time() - time.monotonic())
    print(f"the row turned {delay:.2f} s after the page")
    return await page.get_by_role("link", name="Details").evaluate("link => link.pathname")


async def note_resolve_and_find_it(page: Page) -> None:
    await press(page, "Note…")
    await page.get_by_label("Your note").fill("<b>disk</b> & größe")
    await press(page, "Save note")
    await expect(page.locator("#timeline")).to_contain_text("<b>disk</b> & größe")
    await press(page, "Resolve…")
    await press(page, "Resolve")
    await expect(page.locator("#timeline")).to_contain_text(re.compile(r"Resolved.*by ops"))
    await page.goto("/incidents?service=shop&severity=page&days=1")
    for words, count in (("certificate", 0), ("& größe", 1)):
        await page.get_by_role("searchbox").fill(words)
        await expect(page.locator("h1")).to_contain_text(f"{count} found")


async def plan_maintenance(page: Page) -> None:
    await page.goto("/maintenance?service=shop")
    await (
        page.locator("#plan")
        .get_by_label("Start")
        .fill(time.strftime("%Y-%m-%dT22:00", time.gmtime(time.time() + 2 * 86_400)))
    )
    await page.get_by_label("Time zone").fill("Europe/Berlin")
    await page.get_by_label("Repeat").select_option("weekly")
    await press(page, "Add window")
    windows = page.locator("#maintenance")
    await expect(windows).to_contain_text(re.compile(r"weekly, Europe/Berlin[\s\S]*22:00\sCES?T to .*23:00"))
    await press(windows, "End series…")
    await press(page, "End the series")
    await expect(windows).to_contain_text("No maintenance is planned")
