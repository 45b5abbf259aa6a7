"""An operator records the time in which a proxy was dead, in a browser and with real components."""

import pytest
from playwright.async_api import expect

from tests.dashboards.browser import browser, violations
from tests.dashboards.console.browser_steps import follow, press, sign_in
from tests.dashboards.console.office_month import office_month

pytestmark = [pytest.mark.slow, pytest.mark.peer("chromium")]

GAP = "Tue 28 Oct, 10:15 to 11:40 CET"


async def expect_credits(page, **by_customer):
    for name, credit in by_customer.items():
        await expect(page.locator(f"#customer-{name} .credit")).to_have_text(credit)


async def see_the_only_gap(page):
    gaps = page.locator("#gaps li")
    await expect(gaps).to_contain_text([f"{GAP}: api had no requests for 1 h 25 min."])
    await expect(gaps).to_have_count(1)
    await expect(gaps).to_contain_text("the verdict or credit of 3 customers")
    await expect_credits(page, acme="none", birch="none", cedar="none", dune="none")


async def be_warned_before_sending(page):
    await press(page, "Send all…")
    await expect(page.locator("#send .notice")).to_contain_text("28 Oct 10:15 to 11:40 CET")
    await press(page.locator("#send"), "Cancel")


async def record_the_gap(page):
    preview = page.locator("#confirm-record")
    await press(page, "Record as downtime…")
    await expect(page.locator("#record").get_by_label("Start")).to_have_value("2025-10-28 10:15")
    await expect(page.get_by_role("checkbox", name="for everybody")).to_be_checked()
    await page.locator("#record").get_by_label("Reason, which").fill("nginx was <dead>")
    await page.locator("#record").get_by_label("Public reason").fill("Our proxy failed")
    assert await violations(page) == []
    await press(page, "Preview")
    await expect(preview).to_contain_text(f"{GAP} (1 h 25 min)")
    await expect(preview).to_contain_text("The credit changes for Acme Inc., Birch & Sons and Cedar.")
    await expect(preview.locator("tr", has_text="Cedar")).to_contain_text("none → 30 %")
    await press(preview, "Record downtime")


async def undo_the_record(page):
    recorded = page.locator("#recorded")
    await follow(page.locator("#customer-acme"), "down 1 h 25 min")
    for text in (GAP, "For api: nginx was <dead>", "Our proxy failed", "By ada"):
        await expect(recorded).to_contain_text(text)
    await expect(page.locator("#intervals tbody tr")).to_contain_text(["Recorded downtime: Our proxy failed"])
    assert await violations(page) == []
    await press(recorded, "Undo…")
    await expect(page.locator("#undo-record tr", has_text="Acme")).to_contain_text("10 % → none")
    await press(page, "Undo record")
    await expect(page.locator("#gaps")).to_contain_text(GAP)


async def mark_the_gap_as_idle(page):
    await press(page, "Mark as idle…")
    await page.get_by_label("Why were there no requests?").fill("Everybody was at a meeting")
    await expect(page.locator("#mark-idle").get_by_role("checkbox", name="api")).to_be_checked()
    await press(page, "Mark as idle")
    await expect(page.locator("#gaps")).to_have_count(0)


async def test_a_dead_proxy_is_the_only_gap_and_recording_it_gives_credits_until_that_is_undone(tmp_path):
    # The browser is in another time zone than the page, whose times must not depend on it.
    async with office_month(tmp_path) as site, browser(timezone_id="America/New_York") as page:
        customers = f"{site.console_url}/customers?period={site.month.name}"
        await sign_in(page, site, "ada", "operator")
        await page.goto(customers)
        await see_the_only_gap(page)
        assert await violations(page) == []
        await be_warned_before_sending(page)

        await record_the_gap(page)
        await expect_credits(page, acme="10 %", birch="10 %", cedar="30 %", dune="none")
        await expect(page.locator("#gaps")).to_have_count(0)

        await undo_the_record(page)
        await page.goto(customers)
        await see_the_only_gap(page)

        await mark_the_gap_as_idle(page)
        await expect_credits(page, acme="none", birch="none", cedar="none", dune="none")
