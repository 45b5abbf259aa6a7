"""The console's list of customers."""

import aiohttp
import msgspec

from dashboards.console.customers import sending_counts
from fivenines_core.wire.api_customers import CustomerList
from tests.dashboards import samples
from tests.dashboards.conftest import console
from tests.dashboards.console.page_support import missing, pages, text_of
from tests.dashboards.sample_customers import customer_list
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
    assert first.count("<article") == 50
    assert found.count("<article") == 1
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
