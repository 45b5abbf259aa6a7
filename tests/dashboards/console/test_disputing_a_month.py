"""A customer disputes a month, and an operator corrects it in a browser, with a real engine and mail server."""

import csv
import io
import zipfile

import pytest
from playwright.async_api import expect

from tests.cfa.customers.closed_month import CUSTOMERS, SLAS, closed_month
from tests.cfa.mail_server import Mailbox
from tests.dashboards.browser import browser, violations
from tests.dashboards.console.browser_steps import follow, press, sign_in

pytestmark = [pytest.mark.slow, pytest.mark.peer("chromium")]

BY_MINUTES = {
    "target": "99.95 %",
    "down_at": "over 5 %",
    "time_zone": "Asia/Tokyo",
    "credits": {"99.95 %": "3 days", "99.9 %": "7 days"},
}
WITHOUT_DOWNTIME = {"target": "100 %", "down_at": "100 %", "credits": "100x"}
SETTINGS = {
    "slas": SLAS | {"standard": BY_MINUTES, "premium": WITHOUT_DOWNTIME},
    "customers": CUSTOMERS | {"dune": CUSTOMERS["dune"] | {"services": ["api"]}},
}


async def open_the_list(page, site):
    await sign_in(page, site, "ada", "operator")
    await page.goto(f"{site.console_url}/customers?period={site.month.name}")


async def download(place, name):
    async with place.page.expect_download() as started:
        await place.get_by_role("link", name=name, exact=True).first.click()
    return (await (await started.value).path()).read_bytes()


async def download_table(place):
    return list(csv.DictReader(io.StringIO((await download(place, "CSV")).decode("utf-8-sig"))))


def xml_of(workbook):
    with zipfile.ZipFile(io.BytesIO(workbook)) as files:
        return b"".join(map(files.read, files.namelist()))


async def find_the_minutes(page):
    rows = page.locator("#intervals tbody tr")
    await follow(page.locator("#customer-acme"), "down 1 h 2 min")
    await expect(rows.first).to_contain_text("1 h 36,000 36,000")
    assert await violations(page) == []
    await follow(rows.first, "18:17 to 19:17")
    await expect(rows).to_have_count(60)
    await follow(rows.filter(has_text="18:27 to 18:28"), "Start here")
    await expect(rows).to_have_count(50)
    await follow(rows.filter(has_text="18:52 to 18:53"), "End here")
    await expect(rows).to_have_count(26)


async def exclude(page, *expected):
    await page.locator("#exclude").get_by_label("Reason, which").fill("Agreed by phone")
    await page.locator("#exclude").get_by_label("Public reason").fill("Your <load> test")
    await press(page, "Preview")
    for text in expected:
        await expect(page.locator("#confirm-exclusion")).to_contain_text(text)
    await expect(page.locator("#confirm-exclusion")).not_to_contain_text("Birch")
    await press(page, "Exclude")


async def exclude_a_whole_series_and_undo_that(page):
    await follow(page, "Whole period")
    await press(page.locator("#intervals tr", has_text="23:00 to 23:02"), "Exclude…")
    await exclude(page, "36 min → 34 min")
    await press(page.locator("#exclusions li", has_text="23:00:00 to 23:02:00"), "Undo…")
    await expect(page.locator("#include")).to_contain_text("34 min → 36 min")
    await press(page, "Undo exclusion")
    await expect(page.locator("#figures")).to_contain_text("down 36 min")


async def send_the_correction(page):
    await follow(page, "Review the correction")
    await press(page, "Send correction…")
    await expect(page.locator("#send")).to_contain_text("api/acme: down 36 min, missed, credit 3 days")
    await expect(page.locator("#send")).to_contain_text("Longest silence: api had no counted requests")
    await press(page, "Send")
    await expect(page.locator(".customer .state")).to_have_text("corrected")


async def test_disputed_minutes_are_excluded_and_the_correction_goes_with_its_workbook(tmp_path):
    async with closed_month(tmp_path, **SETTINGS) as site, browser() as page:
        acme = page.locator("#customer-acme")
        # In Tokyo, the month began nine hours before the services were first watched.
        unwatched = {"start": site.month.start - 9 * 3_600, "end": site.month.start}
        vouched = {"kind": "vouched", "services": ["api", "shop"], "by": "ada", "reason": "all was well"}
        await site.call("POST", "/v1/recorded-times", vouched | unwatched)
        await site.send("acme")
        await open_the_list(page, site)
        await expect(acme.locator(".state")).to_have_text("sent")
        await find_the_minutes(page)
        await press(page, "Exclude this time…")
        await exclude(page, "1 h 2 min → 36 min", "7 days → 3 days", "already sent")
        await expect(page.get_by_text("Excluded: Your <load> test")).to_have_count(26)
        assert await violations(page) == []
        await exclude_a_whole_series_and_undo_that(page)
        await send_the_correction(page)

        _, correction = site.mails_to("it@acme.example")
        (workbook,) = (each for each in correction.iter_attachments() if each.get_filename().endswith(".xlsx"))
        assert b"Excluded: Your &lt;load&gt; test" in xml_of(workbook.get_content())
        assert await download(acme, "Workbook") == workbook.get_content()
        for version, minutes in (("Version 1", 62), ("Version 2", 36)):
            rows = await download_table(acme.locator("small", has_text=version))
            assert sum(float(row["downtime_seconds"]) for row in rows) == 60 * minutes
        exported = next(row for row in await download_table(page.locator("main")) if row["service"] == "api/acme")
        assert float(exported["credit_days"]) == 3
        assert int(exported["requests"]) == (await site.rows())["acme"]["lines"][0]["requests"]


async def test_one_queued_report_is_cancelled_and_then_all(tmp_path):
    async with closed_month(tmp_path, Mailbox(refuses="451 Try later"), **SETTINGS) as site, browser() as page:
        cancelled = page.locator(".customer .state", has_text="cancelled")
        await site.send()
        await open_the_list(page, site)
        await press(page.locator("#customer-birch"), "Cancel…")
        await press(page, "Cancel sending")
        await expect(page.locator("#customer-birch")).to_contain_text("Version 1 was cancelled by ada")
        await expect(cancelled).to_have_count(1)
        assert await violations(page) == []
        await press(page, "Cancel all…")
        await expect(page.locator("#cancel-sending")).to_contain_text("2 queued reports")
        await press(page, "Cancel sending")
        await expect(cancelled).to_have_count(3)
