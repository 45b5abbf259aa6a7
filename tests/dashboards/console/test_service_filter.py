"""An incident's page with ``?services=``: its buttons act on those services only."""

import aiohttp
import pytest
from playwright.async_api import expect

from tests.cfa.detectors.checks.story import Story, down
from tests.dashboards.browser import browser
from tests.dashboards.conftest import console
from tests.dashboards.engine_answers import answers_of


def shared_incident():
    story = Story({"blog": {}, "shop": {}, "wiki": {}})
    story.run(10, down("blog", "shop", "wiki"))
    story.run(30, down("blog", "shop"))
    return story, story.sent[0].incident.id


@pytest.mark.slow
@pytest.mark.parametrize(
    ("services", "button", "silenced"),
    [
        ("blog,<script>x", "Acknowledge blog", "blog"),
        ("shop,blog,wiki", "Acknowledge blog and shop", "blog and shop"),
        ("<script>x", "Acknowledge", "blog and shop"),
        ("wiki", None, "wiki"),
    ],
)
async def test_the_buttons_say_what_they_cover(services, button, silenced):
    story, name = shared_incident()
    async with console(answers_of(story.evaluator)) as running, aiohttp.ClientSession() as session:
        page = await (await session.get(f"{running.url}/incidents/{name}", params={"services": services})).text()
    assert f">{button}</button>" in page if button else "do-acknowledge" not in page
    assert f"Nobody is notified about {silenced}." in page
    assert "<script>x" not in page


@pytest.mark.peer("chromium")
async def test_the_services_last_through_sign_in_and_updates():
    story, name = shared_incident()
    answers = answers_of(story.evaluator)
    async with console(answers) as running, browser(viewport={"width": 390, "height": 844}) as page:
        await page.goto(f"{running.url}/incidents/{name}?services=blog")
        await page.get_by_role("button", name="Acknowledge blog").click()
        await page.get_by_label("Your name").fill("ada")
        await page.get_by_label("Operator token").fill("token")
        await page.get_by_role("button", name="Continue").click()
        await expect(page.locator("#toast")).to_have_text("Acknowledged")
        assert running.fake.posted == [
            (f"/v1/incidents/{name}/acknowledge", {"by": "ada", "text": "", "services": ["blog"]})
        ]

        story.act("acknowledge", name, services=("blog",))
        answers |= answers_of(story.evaluator)
        await expect(page.locator("#banner")).to_contain_text("acknowledged for blog only")
        await expect(page.locator("#do-acknowledge")).to_have_count(0)
        await expect(page.locator("#related li", has_text="acknowledged by ada").locator("a")).to_have_text(["blog"])
        await expect(page.locator("#timeline")).to_contain_text("for blog, by ada")

        await page.get_by_role("button", name="Silence…").click()
        await page.get_by_role("button", name="Silence", exact=True).click()
        await expect(page.locator("#toast")).to_have_text("Silenced")
        assert running.fake.posted[-1][1]["scope"] == {"service": "blog"}
