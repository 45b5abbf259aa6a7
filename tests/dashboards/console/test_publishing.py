"""The console lists the status pages, and says where a text for customers appears."""

import pytest
from playwright.async_api import expect

from dashboards.console.publishing import has_choice, readers_text
from fivenines_core.wire.api_status_pages import Addressee, UpdatePreview
from fivenines_core.wire.incident import TimelineEntry
from tests.dashboards import samples
from tests.dashboards.browser import browser
from tests.dashboards.console.page_support import pages, text_of
from tests.dashboards.customer_outage import ODD_PART, TOKEN, customer_outage


@pytest.mark.parametrize(
    ("services", "names", "text"),
    [
        ((), None, "on page /status"),
        (("api/elm",), (), "for api/elm on no status page"),
        (("api",), tuple("abcdefg"), "for api on pages a, b, c, d, e and 2 more"),
    ],
)
def test_the_timeline_says_where_an_update_went(services, names, text):
    update = TimelineEntry(at=0, event="published", severity="page", reason="", services=services, pages=names)
    assert readers_text(update) == text


def test_with_only_the_main_page_there_is_nothing_to_choose():
    choices = tuple(Addressee(name=name, pages=("/status",)) for name in ("shop", "/status"))
    assert not has_choice(UpdatePreview(choices=choices))


async def test_a_long_list_has_idle_parts_first_and_can_be_searched():
    links = [
        {"name": f"p{n}", "title": f"Tenant {n}", "path": f"/status/for/p{n}", "url": "", "services": [f"api/t{n}"]}
        for n in range(200)
    ]
    links[-1]["idle_parts"] = ["api/t199"]
    answers = samples.state("well") | {"status_pages": links}
    first, found = map(text_of, await pages(answers, "/publishing", "/publishing?q=API/t120"))
    assert first.index("Tenant 199") < first.index("no requests") < first.index("Tenant 0")
    assert "1 to 50 of 201" in first
    assert "Tenant 120" in found
    assert "Tenant 0" not in found


async def publish_to_one_tenant(page):
    dialog = page.locator("#publish")
    await page.get_by_role("button", name="Public update…").click()
    await expect(dialog.locator(".check").first).to_have_text("api/birch its requests failed, 1 page")
    await dialog.get_by_label("Update", exact=True).fill("We are <on> it.")
    await dialog.get_by_role("button", name="Publish").click()
    await expect(dialog.locator(".error")).to_contain_text("choose whom")
    await dialog.get_by_label("Filter").fill("MÜLL")
    await dialog.get_by_role("checkbox").check()
    await expect(dialog.locator(".readers li")).to_have_text(["<b>Müller</b> /status/for/odd-5q1z"])
    await dialog.get_by_role("button", name="Publish").click()
    await page.get_by_label("Your name").fill("ann")
    await page.get_by_label("Operator token").fill(TOKEN)
    await page.get_by_role("button", name="Continue").click()
    await page.get_by_role("button", name="Retract…").click()
    await expect(page.locator("#retract .about")).to_contain_text(f"for {ODD_PART} on page odd-5q1z")
    await expect(page.locator("#retract .quote")).to_have_text("We are <on> it.")


async def retract_the_older_of_two_updates(page, outage):
    await outage.command("incidents", "publish", outage.incident, "Nearly there.", "--to", "api/birch")
    await expect(page.locator(".timeline button")).to_have_count(2)
    await page.locator("#retract").get_by_role("button", name="Retract").click()
    await expect(page.locator(".timeline li:has(button) q")).to_have_text(["Nearly there."])


async def post_notice_for_one_tenant(page):
    form = page.locator("#announce")
    await form.get_by_label("Text for customers").fill("Exports are late.")
    await expect(form.locator(".readers")).to_contain_text("on 201 pages")
    await form.get_by_label("Filter").press("Enter")  # must not post it to all of them
    await form.get_by_label(ODD_PART).check()
    await expect(form.locator(".readers")).to_contain_text("on 1 page")
    await form.get_by_role("button").click()
    await expect(page.locator("#notices li b")).to_have_text([ODD_PART])


async def plan_work_on_unpublished_service(page):
    form = page.locator("#plan")
    await form.get_by_label("Name").fill("wiki")
    await form.get_by_label("Message on the status page").fill("Closed.")
    await form.get_by_role("button").click()
    await expect(form.locator(".readers")).to_contain_text("No status page will show")


@pytest.mark.slow
@pytest.mark.peer("chromium")
async def test_each_form_shows_the_pages_that_get_its_text(tmp_path):
    async with customer_outage(tmp_path) as outage, browser() as page:
        await page.goto(f"{outage.readers.console_url}/incidents/{outage.incident}")
        await publish_to_one_tenant(page)
        assert await outage.pages_of_updates() == [["odd-5q1z"]]
        await retract_the_older_of_two_updates(page, outage)
        await page.goto(f"{outage.readers.console_url}/maintenance")
        await post_notice_for_one_tenant(page)
        await plan_work_on_unpublished_service(page)
