"""The console in a real browser."""

import pytest
from playwright.async_api import expect

from dashboards.console.extension import Extension, Guest
from fivenines_core.wire.people import User
from tests.dashboards import sample_locations, sample_services, samples
from tests.dashboards.browser import browser, violations
from tests.dashboards.conftest import console

pytestmark = pytest.mark.peer("chromium")


async def test_updates_keep_focus_and_typed_text() -> None:
    """Rows change places around a focused link, and an incident ends under a half-written reason."""
    answers = sample_services.bad_night()
    async with console(answers) as running, browser() as page:
        await page.goto(running.url)
        link = page.get_by_role("link", name="carts", exact=True)
        await link.focus()
        answers["services"][:2] = answers["services"][1::-1]
        await expect(page.locator("[id^=name-]")).to_have_text([row["name"] for row in answers["services"]])
        assert await link.evaluate("link => link === document.activeElement")

        await page.keyboard.type("/ma")
        await expect(page.locator("[id^=name-]")).to_have_text(["images", "mail", "maps"])
        await page.keyboard.type("p")
        await expect(page.locator("[id^=name-]")).to_have_text(["maps"])

        await page.get_by_role("button", name="Silence…").click()
        await page.get_by_label("Reason", exact=True).fill("half a")
        answers |= {"open": [], "services": answers["services"][3:]}
        await expect(page).to_have_title("All healthy · fivenines")
        await page.keyboard.type(" thought")
        assert await page.get_by_label("Reason", exact=True).input_value() == "half a thought"


@pytest.mark.slow
async def test_every_page_is_accessible_and_fits_a_phone() -> None:
    """Axe finds nothing, light and dark, also in a dialog and on a page that has lost its alarm engine."""
    paths = ("/", "/services/shop", "/locations", "/incidents", "/maintenance", "/reports", "/monitoring", "/scopes")
    found, answers = [], sample_services.bad_night() | {"fleet": sample_locations.troubled(samples.NOW)}
    async with console(answers) as running, browser(expected_errors=1) as page:  # the 404
        for path in (*paths, "/services/none", f"/incidents/{sample_services.INCIDENT_ID}"):
            await page.goto(running.url + path)
            found += await violations(page)
        await page.get_by_role("button", name="Acknowledge").click()
        found += await violations(page)
        await page.goto(running.url)
        running.fake.hang = True
        await expect(page.locator("h1")).to_have_text("No alarm engine")
        found += await violations(page)
    assert not found, "\n".join(found)


class EverybodyIsAViewer(Extension):
    """Stands in for a sign-in."""

    def guest(self, _request, /) -> Guest:
        """Return a viewer."""
        return Guest(User("bob", "viewer"), None)


@pytest.mark.slow
async def test_a_viewer_is_offered_no_action() -> None:
    async with console(sample_services.bad_night(), EverybodyIsAViewer) as running, browser() as page:
        for path in ("/", "/services/shop", "/maintenance", f"/incidents/{sample_services.INCIDENT_ID}"):
            await page.goto(running.url + path)
            await expect(page.locator("#user")).to_have_text("Signed in as bob (viewer)")
            assert await page.get_by_role("button").all_inner_texts() == []
            assert not await page.get_by_text("Plan maintenance").is_visible()
