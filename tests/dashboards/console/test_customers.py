"""The console's list of customers."""

import aiohttp
import msgspec
import pytest
from msgspec import structs
from playwright.async_api import expect

from dashboards.console.customers import sending_counts, sending_facts, sending_warnings
from fivenines_core.wire.api_customers import CustomerList
from tests.cfa.uptime.quiet_weeks import recorded
from tests.dashboards import samples
from tests.dashboards.browser import browser, violations
from tests.dashboards.conftest import console
from tests.dashboards.console.page_support import missing, pages, text_of
from tests.dashboards.sample_customers import END, START, customer_list
from tests.dashboards.sample_services import outage


async def list_pages(listed, *paths):
    return await pages(samples.state("well") | {"customers": listed}, *paths, has_customers=True)


async def test_without_customers_there_is_no_tab():
    (reports,) = await pages(samples.state("well"), "/reports")
    assert "Customers" not in reports


async def test_a_changed_or_refused_report_says_why():
    (page,) = await list_pages(customer_list(), "/customers")
    assert not missing(
        page,
        "Acme <Inc>",
        "As sent api/acme : down 1 min, met, credit none",
        "Now api/acme : down 1 h, missed, credit 10 %",
        "550 No such user",
        "1 refused, 1 changed after sending.",
    )


async def test_a_refusal_stays_in_the_list_when_the_figures_change():
    listed = customer_list()
    (refused,) = (row for row in listed["customers"] if row["state"] == "refused")
    refused["state"] = "changed"
    (page,) = await list_pages(listed, "/customers")
    assert not missing(page, "550 No such user")


async def test_a_thousand_customers_come_in_pages_and_a_part_finds_only_its_own():
    first, found = await list_pages(customer_list(996), "/customers", "/customers?q=api/t1")
    assert first.count('class="customer"') == 50
    assert found.count('class="customer"') == 1
    assert "also those that your search hides" in found


def test_the_confirmation_counts_what_goes_and_what_does_not():
    assert sending_counts(msgspec.convert(customer_list(), CustomerList).customers) == [
        "3 reports to 3 addresses",
        "With a credit: 1",
        "Corrections: 1",
        "Refused before, and tried again: 1",
        "Left out for lack of an address: 1",
    ]


async def test_without_a_mail_server_the_list_says_what_to_add():
    (page,) = await list_pages(customer_list() | {"has_mail_server": False}, "/customers")
    assert not missing(page, "Add customer_mail")
    assert page.count(" disabled ") == page.count('data-dialog="send"')


async def test_while_figures_are_computed_the_earlier_ones_stay_but_cannot_be_sent(monkeypatch):
    monkeypatch.setattr("dashboards.console.engine_client.FRESH_SECONDS", 0)
    monkeypatch.setattr("dashboards.console.rendering.CACHE_SECONDS", 0)
    seen = []
    async with console(samples.state("well"), has_customers=True) as running, aiohttp.ClientSession() as session:
        for response in ({"computing": True}, customer_list(), {"computing": True}):
            running.fake.answers["customers"] = response
            seen.append(await (await session.get(f"{running.url}/customers", raise_for_status=True)).text())
    first, computed, again = seen
    assert "Computing the figures" in text_of(first)
    assert " disabled " not in computed
    assert not missing(again, "Acme", "computing new figures")
    assert again.count(" disabled ") == again.count('data-dialog="send"')


async def test_a_gap_that_was_just_recorded_has_no_buttons_while_the_figures_are_computed(monkeypatch):
    monkeypatch.setattr("dashboards.console.engine_client.FRESH_SECONDS", 0)
    monkeypatch.setattr("dashboards.console.rendering.CACHE_SECONDS", 0)
    listed = customer_list()
    listed["customers"][-1]["lines"][0]["gaps"] = [(START + 3600, START + 7200), (END - 7200, END - 3600)]
    record = structs.replace(recorded("api", START + 3600, START + 7200), at=listed["computed_at"] + 1)
    state = samples.state("well") | {"recorded": [msgspec.to_builtins(record)]}
    buttons = []
    async with console(state, has_customers=True) as running, aiohttp.ClientSession() as session:
        for response in (listed, {"computing": True}):
            running.fake.answers["customers"] = response
            page = await (await session.get(f"{running.url}/customers", raise_for_status=True)).text()
            buttons.append(page.count("Record as downtime…"))
    assert buttons == [2, 1]


async def test_the_ticket_for_drafts_leads_to_them():
    ticket = outage(samples.NOW, scope={"drafts": "2026-10"}, severity="ticket", services=[], affected=[])
    (page,) = await pages(samples.state("well") | {"open": [ticket]}, f"/incidents/{ticket['id']}")
    assert "customers?period=2026-10" in page


async def test_in_the_middle_of_a_month_nobody_is_said_to_lack_data():
    listed = customer_list()
    for customer in listed["customers"]:
        customer["state"] = "running"
        for line in customer["lines"]:
            line["uptime_verdict"] = "not_enough_watched"
    (page,) = await list_pages(listed, "/customers")
    assert not missing(page, "none missed their target so far", "no verdict yet")
    assert "watched" not in text_of(page)


async def test_while_the_past_is_read_the_list_says_so_and_counts_no_verdicts():
    (page,) = await list_pages(customer_list() | {"reading_past": ["api"]}, "/customers")
    assert not missing(page, "the past of api is still being read")
    assert "missed their target" not in text_of(page)


async def test_a_past_that_is_still_being_read_is_no_misspelt_name_and_no_silence():
    listed = customer_list()
    for customer in listed["customers"]:
        customer["lines"][0]["lacks_requests"] = True
        customer["longest_silence"] = {"service": "api", "start": 0, "end": 3_600}
    (read,) = await list_pages(listed, "/customers")
    (unread,) = await list_pages(listed | {"reading_past": ["api"]}, "/customers")
    for text in ("check the name", "Longest silence"):
        assert text in read
        assert text not in unread
    assert unread.count('data-warning="The past of api is still being read') == unread.count('data-dialog="send"')


def test_the_confirmations_name_estimates_and_only_their_own_services_past():
    listed = customer_list(7)
    for minutes, customer in enumerate(listed["customers"][-7:], start=1):
        customer["lines"][0].update(estimated_downtime_seconds=60 * minutes, credit_rests_on_estimate=minutes == 7)
    rows = msgspec.convert(listed, CustomerList).customers
    assert sending_warnings(rows[:1], "UTC", reading_past=["shop"]) == []
    assert sending_facts(rows[0], reading_past=["shop"]) == ["api/acme: down 1 h, missed, credit 10 %"]
    assert sending_warnings(rows[-1:], "UTC", reading_past=[]) == [
        "Downtime is estimated, in part or in full, for api/t6 (7 min).",
        "The credit of T6 <Inc> rests on an estimate.",
    ]
    assert sending_warnings(rows, "UTC", reading_past=[])[0].endswith("api/t2 (3 min) and 2 others.")


@pytest.mark.slow
@pytest.mark.peer("chromium")
async def test_fifteen_customers_fit_a_laptops_screen_and_a_name_unfolds_the_rest():
    listed = customer_list(40)
    listed["customers"] = listed["customers"][-40:]
    answers = samples.state("well") | {"customers": listed}
    async with console(answers, has_customers=True) as running, browser() as page:
        await page.set_viewport_size({"width": 1280, "height": 850})
        await page.goto(f"{running.url}/customers")
        await expect(page.locator(".customer").nth(14)).to_be_in_viewport(ratio=1)
        await expect(page.get_by_role("link", name="PDF")).to_have_count(0)
        await page.get_by_text("T3 <Inc>").click()
        await expect(page.get_by_role("link", name="PDF")).to_have_count(1)
        assert await violations(page) == []
