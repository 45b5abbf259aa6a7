"""An operator sees why automatic reports wait, settles that time in a browser, and they go."""

import pytest
from playwright.async_api import expect

from cfa.customers import closing, drafts
from tests.cfa.customers.closed_month import SLAS, closed_month
from tests.cfa.shell_world import eventually
from tests.dashboards.browser import browser, violations
from tests.dashboards.console.browser_steps import follow, press, sign_in

pytestmark = [pytest.mark.slow, pytest.mark.peer("chromium")]

AUTOMATIC = {name: sla | {"send": "automatically"} for name, sla in SLAS.items()}


@pytest.fixture(autouse=True)
def without_long_waits(monkeypatch):
    monkeypatch.setattr(closing, "START_DELAY_SECONDS", 0.0)
    monkeypatch.setattr(closing, "POLL_SECONDS", 0.5)
    monkeypatch.setattr(drafts, "KEPT_FACTOR", 0)
    monkeypatch.setattr(drafts, "MIN_KEPT_SECONDS", 15.0)


async def see_why_the_reports_wait(page, site):
    await sign_in(page, site, "ada", "operator")
    await page.goto(f"{site.console_url}/customers?period={site.month.name}")
    times = page.locator("#unknown li")
    await expect(times).to_have_count(1)
    for text in ("09:00 to 11:00 UTC (2 h)", "api and shop are unknown, each because it was not monitored."):
        await expect(times).to_contain_text(text)
    birch = page.locator("#customer-birch")
    await expect(birch.locator(".verdict").last).to_contain_text("It was not monitored from 16")
    await expect(birch.locator(".uptime").last).to_contain_text("99.97")
    await expect(birch.locator(".state")).to_have_text("draft")
    assert await violations(page) == []
    assert not site.mails_to("it@birch.example")


async def report_of_birch(page, site):
    await expect(page.locator("#unknown")).to_have_count(0)
    await eventually(lambda: site.mails_to("it@birch.example"), 120)
    (mail,) = site.mails_to("it@birch.example")
    return " ".join(mail.get_body(("plain",)).get_content().split())


async def test_vouching_for_all_services_at_once_lets_the_reports_go(tmp_path):
    async with closed_month(tmp_path, was_off=True, slas=AUTOMATIC) as site, browser() as page:
        await see_why_the_reports_wait(page, site)
        await page.goto(site.console_url + (await site.rows())["birch"]["page_path"])
        await expect(page.locator("#last-period")).to_contain_text("2 h of Orders API is unknown, because it was not")
        await page.goto(f"{site.console_url}/customers?period={site.month.name}")

        await press(page, "Vouch that it worked…")
        form = page.locator("#vouch")
        await expect(form.get_by_label("Start")).to_have_value(f"{site.month.name}-16 09:00")
        await expect(form.get_by_role("checkbox", checked=True)).to_have_count(2)
        await form.get_by_label("How you know").fill("The <balancer> shows no errors")
        assert await violations(page) == []
        await press(form, "Vouch")

        report = await report_of_birch(page, site)
        assert "An operator has vouched that Orders API worked from 16" in report
        assert "balancer" not in report
        await expect(page.locator("#customer-birch .verdict")).to_have_text("met")
        await expect(page.locator("#customer-birch .state")).to_have_text("sent")

        await follow(page.locator("#customer-birch"), "down 12 min")
        await expect(page.locator("#recorded")).to_contain_text("For api and shop: The <balancer> shows no errors")
        await press(page.locator("#recorded"), "Undo…")
        await press(page, "Undo record")
        await expect(page.locator("#unknown")).to_contain_text("09:00 to 11:00 UTC")


async def test_recording_the_time_as_downtime_lets_the_reports_go_with_their_credits(tmp_path):
    async with closed_month(tmp_path, was_off=True, slas=AUTOMATIC) as site, browser() as page:
        await see_why_the_reports_wait(page, site)
        await press(page, "Record as downtime…")
        await expect(page.locator("#record").get_by_role("checkbox", checked=True)).to_have_count(2)
        await page.locator("#record").get_by_label("Reason, which").fill("The power was off")
        await press(page, "Preview")
        await expect(page.locator("#confirm-record tr", has_text="Birch")).to_contain_text("none → 10 %")
        await press(page.locator("#confirm-record"), "Record downtime")

        assert "10 %" in await report_of_birch(page, site)
        await expect(page.locator("#customer-birch .verdict")).to_have_text("missed")
