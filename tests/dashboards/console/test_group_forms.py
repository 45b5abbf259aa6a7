"""An operator chooses a group in the console's forms, in a browser and with real components."""

import pytest
from playwright.async_api import expect

from tests.cfa.customers.closed_month import closed_month
from tests.dashboards.browser import browser, violations
from tests.dashboards.console.browser_steps import press, sign_in

pytestmark = [pytest.mark.slow, pytest.mark.peer("chromium")]

TITLE = "<b>R&D</b>, \"Ü\" 'x' =1+1"


async def test_a_group_stands_for_its_services_in_a_window_and_in_recorded_downtime(tmp_path):
    async with closed_month(tmp_path) as site, browser() as page:
        await site.restart(services={name: own | {"group": TITLE} for name, own in site.settings["services"].items()})
        await sign_in(page, site, "ada", "operator")

        await page.goto(f"{site.console_url}/maintenance")
        plan = page.locator("#plan")
        await plan.get_by_label("Kind").select_option("group")
        await plan.get_by_label("Name").fill(TITLE)
        await press(plan, "Add window")
        await expect(page.locator("#maintenance li")).to_contain_text(["Covers api, shop"])

        await page.goto(f"{site.console_url}/outages?service=api")
        await press(page, "Record downtime…")
        form = page.locator("#record")
        await expect(form.get_by_role("checkbox", checked=True)).to_have_count(1)
        await press(form, TITLE)
        for name in ("api", "shop"):
            await expect(form.locator(f"[type=checkbox][value={name}]")).to_be_checked()
        assert await violations(page) == []
