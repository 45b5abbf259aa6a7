"""An operator adds and ends silences and maintenance windows, in a browser and with real components."""

import asyncio
import json
import re

import pytest
from playwright.async_api import expect

from tests.cfa.api.people.company import company_in
from tests.cfa.customers.closed_month import closed_month
from tests.dashboards.browser import PHONE, browser, violations
from tests.dashboards.console.browser_steps import press, sign_in
from tests.fivenines.commands.at_closed_month import run

pytestmark = [pytest.mark.slow, pytest.mark.peer("chromium")]

SERVICES = {
    "shop": {"team": "web", "group": "Storefront"},
    "cart": {"team": "web", "group": "Storefront"},
    "db": {"team": "ops", "title": "Main database"},
}
MATCH_NOTHING = (("zone", "az9"), ("service", "shoq*"), ("service", "shop/acme"))


async def add(page, name, button="Add window"):
    await page.locator("#plan").get_by_label("Name").fill(name)
    await press(page, button)


async def refuse_what_matches_nothing(page):
    for kind, name in MATCH_NOTHING:
        await page.get_by_label("Kind").select_option(kind)
        await add(page, name)
        await expect(page.locator("#plan .error")).to_contain_text(f"is called '{name}'")
    await expect(page.locator("#maintenance")).to_contain_text("No maintenance is planned")
    await page.get_by_label("Kind").select_option("service")


async def end_one_window_of_a_series(page):
    await page.get_by_label("Repeat").select_option("weekly")
    await add(page, "Main database")
    window = page.locator("#maintenance li")
    await expect(window).to_contain_text(re.compile(r"service db\s+active\s+weekly, America/New_York"))
    await press(window, "End this one…")
    await press(page, "End now")
    await expect(window).to_contain_text(re.compile(r"service db\s+planned\s+weekly"))


async def silence_a_group(page):
    await page.get_by_label("Silence, for a known problem").check()
    await add(page, "Storefront", "Add silence")
    await expect(page.locator("#silences li b")).to_have_text(["group Storefront"])


async def test_the_form_takes_what_it_suggests_and_refuses_what_matches_nothing(tmp_path):
    options = {"timezone_id": "America/New_York", "viewport": PHONE, "expected_errors": len(MATCH_NOTHING)}
    async with company_in(tmp_path, SERVICES) as company, browser(**options) as page:
        await page.goto(company.console_url + await company.invite("ada", "operator"))
        async with page.expect_navigation():
            await page.get_by_role("button").click()
        await page.goto(f"{company.console_url}/maintenance")
        await expect(page.get_by_label("Time zone")).to_have_value("America/New_York")

        await refuse_what_matches_nothing(page)
        await end_one_window_of_a_series(page)
        await silence_a_group(page)
        await company.run(40, "cart", "db")
        assert company.received("hook") == ["trigger db"]
        assert await violations(page) == []


@pytest.mark.proof(part="stack")
async def test_an_excluded_window_ends_with_its_exclusion_and_tenants_are_looked_up(tmp_path):
    async with closed_month(tmp_path) as site, browser() as page:
        await run(site, "maintenance add --scope service=shop --for 2h --exclude")
        await sign_in(page, site, "ada", "operator")
        await page.goto(f"{site.console_url}/maintenance")
        await press(page, "End…")
        await press(page, "End now")
        await expect(page.locator("#maintenance")).to_contain_text("No maintenance is planned")

        exclusions = json.loads((await run(site, "ledger exclude --list --json")).stdout)
        (shortened,) = [each for each in exclusions if each["in_force"]]
        assert shortened["where"] == {"service": "shop"}
        assert shortened["end"] <= site.now()

        while (await site.call("GET", "/v1/services/api/parts"))["computed_at"] is None:
            await asyncio.sleep(0.2)
        await run(site, "silence add --scope service=api/zebra --for 1h")
        refused = await run(site, "silence add --scope service=api/zebar --for 1h", status=2)
        assert "Did you mean api/zebra?" in refused.stderr
