"""Two teams work on one incident with eight services, in a browser and with a real alarm engine."""

import pytest
from playwright.async_api import expect

from tests.cfa.api.people.company import company_in
from tests.dashboards.browser import DESKTOP, PHONE, browser, violations
from tests.dashboards.console.browser_steps import follow, press

pytestmark = [pytest.mark.slow, pytest.mark.peer("chromium")]

STOREFRONT = ("cart", "search", "shop")
OF_WEB = ("blog", *STOREFRONT)
OF_OPS = ("billing", "crm", "db", "queue")
SERVICES = {name: {"team": "ops"} for name in OF_OPS} | {"blog": {"team": "web"}}
SERVICES |= {name: {"team": "web", "group": "Storefront"} for name in STOREFRONT}


@pytest.mark.parametrize("size", [PHONE, pytest.param(DESKTOP, marks=pytest.mark.proof(part="programs"))])
async def test_each_button_reaches_only_the_services_of_its_view(tmp_path, size):
    async with company_in(tmp_path, SERVICES) as site, browser(viewport=size) as page:
        await page.goto(site.console_url + await site.invite("ann", "operator"))
        async with page.expect_navigation():
            await page.get_by_role("button").click()
        await site.page(*SERVICES)
        await site.run(3, *SERVICES)

        async def rows_say(word):
            await site.run(1, *SERVICES)
            await page.goto(site.console_url)
            return {name for name in SERVICES if word in await page.locator(f"#service-{name}").inner_text()}

        # A group's silence shows in its banner, its rows and the timeline, and cannot be made twice.
        await page.goto(f"{site.console_url}/?group=Storefront")
        await press(page, "Silence…")
        await page.locator("#silence").get_by_label("Reason").fill("new disks")
        await press(page.locator("#silence"), "Silence")
        await expect(page.locator("#banner.planned")).to_contain_text("silenced by ann until")
        await expect(page.locator("#do-silence")).to_have_count(0)
        await follow(page, "Details")
        await expect(page.locator("#timeline")).to_contain_text("for cart, search and shop")
        await expect(page.locator("#timeline")).to_contain_text("(new disks)")

        await page.goto(f"{site.console_url}/?team=ops")
        await page.locator("#do-acknowledge").click()
        await expect(page.locator("#banner")).to_contain_text("acknowledged by ann")
        assert await rows_say("acknowledged") == set(OF_OPS)
        assert await rows_say("muted") == set(STOREFRONT)

        await page.goto(f"{site.console_url}/services/blog")
        await follow(page, "Open incident")
        await press(page, "Silence…")
        await expect(page.locator("#silence .about")).to_have_text("Nobody is notified about blog.")
        await press(page.locator("#silence"), "Cancel")

        await page.goto(f"{site.console_url}/?team=ops")
        await follow(page, "Details")
        await press(page, "Resolve…")
        dialog = page.locator("#resolve")
        await expect(dialog.get_by_role("checkbox", checked=True)).to_have_count(len(OF_OPS))
        await dialog.get_by_label("queue").uncheck()
        assert await violations(page) == []
        told_web = len(site.got["web"])
        await press(dialog, "Resolve")
        await expect(page.locator("#timeline")).to_contain_text("for billing, crm and db, by ann")
        await site.run(1, *OF_WEB, "queue")
        assert len(site.got["web"]) == told_web
        assert await violations(page) == []
