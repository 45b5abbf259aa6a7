"""Groups on the main status page, and what a phone's first screen says."""

import json
import re
from html import unescape

import pytest
from playwright.async_api import expect

from dashboards.status import source
from dashboards.status.groups import shown_groups
from dashboards.status.site import ASSETS
from dashboards.status.wording import MAX_NAMES_IN_BANNER, Wording, failing
from fivenines_core.wire.public_status import Service, Summary
from tests.cfa.detectors.checks.story import down
from tests.cfa.status_story import StatusStory
from tests.dashboards.browser import browser, violations
from tests.dashboards.status.story_page import status_page

ODD = '<b>R&D</b>, "Ü" =1+1'
TITLES = ("Storefront", "Payments", ODD, "Media", "Internal", "Accounts")
FAILING = ("s16", "s34", "s40", "s46", "s49")
TITLE_LINE_PX = 25
REFRESH = "document.dispatchEvent(new Event('visibilitychange'))"


@pytest.fixture(autouse=True)
def no_cache(monkeypatch):
    monkeypatch.setattr(source, "CURRENT_SECONDS", 0.0)


def small_story(**console):
    services = {"shop": {"group": "Web"}, "vault": {"group": "Secret"}, "wiki": {}, "api": {}, "blog": {"group": "Web"}}
    story = StatusStory(services | {"lab": {"group": ODD}}, console=console)
    story.run(10)
    story.run(30, down("blog", "vault"))
    return story


def long_story(*, has_groups=True):
    """Fifty services, of which those in the fifth group and the last one fail."""
    services = {
        f"s{number}": {"title": f"Service number {number}", "group": TITLES[number % 6] if has_groups else None}
        for number in range(50)
    }
    story = StatusStory(services)
    story.run(5)
    story.run(30, down(*FAILING))
    return story


def headings(html):
    return [(unescape(title), state) for title, state in re.findall(r"<summary><h2.*?>(.*?)</h2>.*?>(.*?)<", html)]


@pytest.mark.slow
async def test_a_page_of_all_services_has_their_groups_in_the_order_of_the_file():
    async with status_page(small_story()) as site:
        html, summary = (await site.get("/status")).text, json.loads((await site.get("/status/summary.json")).text)
    assert headings(html) == [
        ("Web", "Disrupted"),
        ("Secret", "Disrupted"),
        (ODD, "Operational"),
        ("Other services", "Operational"),
    ]
    assert "<b>R" not in html
    assert [(each["name"], each.get("group", "absent")) for each in summary["services"]] == [
        ("shop", "Web"),
        ("blog", "Web"),
        ("vault", "Secret"),
        ("lab", ODD),
        ("api", "absent"),
        ("wiki", "absent"),
    ]


@pytest.mark.slow
async def test_a_list_shows_only_the_titles_and_services_that_it_names():
    story = small_story(public_services=["shop", {"group": ODD}])
    settings = story.config.console.model_dump(include={"public_services", "public_groups"})
    async with status_page(story, private=True, **settings) as site:
        texts = [(await site.get(f"/status/{name}")).text for name in ("", "summary.json", "feed.atom")]
        badges = [(await site.get(f"/status/badges/{name}/state.svg")).status for name in ("lab", "shop", "blog")]
    assert headings(texts[0]) == [(ODD, "Operational"), ("Other services", "Operational")]
    assert [each.get("group") for each in json.loads(texts[1])["services"]] == [None, ODD]
    assert [word for word in ("Web", "Secret", "blog", "vault", "wiki") if word in "".join(texts)] == []
    assert "Affected" not in texts[0]
    assert badges == [200, 200, 404]


@pytest.mark.parametrize(
    ("worst", "state", "is_folded"),
    [
        ({"state": "operational"}, "operational", True),
        ({"state": "operational", "has_notice": True}, "notice", False),
        ({"state": "maintenance"}, "maintenance", False),
        ({"state": "no_data"}, "no_data", False),
        ({"state": "degraded", "has_notice": True}, "degraded", False),
    ],
)
def test_only_a_healthy_group_of_a_long_page_is_folded(worst, state, is_folded):
    services = [Service(name=str(number), title="", group="Web", state="operational") for number in range(6)]
    services.append(Service(name="last", title="", group="Web", **worst))
    (of_long_page,), (of_short_page,) = shown_groups(services), shown_groups(services[1:])
    assert (of_long_page.state, of_long_page.is_folded) == (state, is_folded)
    assert (of_short_page.state, of_short_page.is_folded) == (state, False)
    assert of_long_page.services[0].state == worst["state"]


def test_the_banner_names_the_worst_first_and_counts_what_it_has_no_room_for():
    states = ["no_data", *["degraded"] * 13, "disrupted"]
    services = [Service(name=str(number), title=str(number), state=state) for number, state in enumerate(states)]
    summary = Summary(at=None, services=services)
    text = Wording(summary).names(failing(summary), MAX_NAMES_IN_BANNER)
    assert text == "14, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10 and 3 more"


@pytest.mark.peer("chromium")
@pytest.mark.parametrize("has_groups", [True, False])
async def test_without_scripts_a_phones_first_screen_names_what_fails(has_groups):
    story = long_story(has_groups=has_groups)
    story.act("notice", "n-1", text="A long notice. " * 100)
    title = "Status of Müller & Söhne Logistik GmbH"
    settings = {"status_title": title, "status_logo_file": ASSETS["icon.svg"]}
    async with status_page(story, **settings) as site, browser(java_script_enabled=False) as page:
        await page.goto(f"{site.url}/status")
        names = page.locator(".banner .failing")
        assert sorted(re.findall(r"Service number (\d+)", await names.inner_text())) == [name[1:] for name in FAILING]
        for width, height in ((390, 844), (360, 640)):
            await page.set_viewport_size({"width": width, "height": height})
            box = await names.bounding_box()
            assert box["y"] + box["height"] <= height
            assert box["x"] + box["width"] <= width
            assert (await page.locator("h1").bounding_box())["height"] < 3 * TITLE_LINE_PX


@pytest.mark.peer("chromium")
async def test_without_scripts_the_keyboard_opens_a_folded_group():
    async with status_page(long_story()) as site, browser(java_script_enabled=False) as page:
        await page.goto(f"{site.url}/status")
        assert await page.locator("details[open] h2").all_inner_texts() == ["Payments", "Internal"]
        first = page.get_by_role("heading", name="Service number 0")
        assert not await first.is_visible()
        for key in ("Tab", "Tab", "Enter"):
            await page.keyboard.press(key)
        assert await first.is_visible()


@pytest.mark.peer("chromium")
async def test_a_refresh_keeps_the_readers_folds_and_focus_but_opens_a_group_that_begins_to_fail():
    story = long_story()
    async with status_page(story) as site, browser() as page:
        await page.goto(f"{site.url}/status")
        assert await violations(page) == []
        await page.locator("summary", has_text="Internal").press("Enter")
        await page.locator("summary", has_text="R&D").press("Enter")
        story.run(30, down(*FAILING, "s3"))
        await page.evaluate(REFRESH)
        await expect(page.locator("details[open] h2")).to_have_text(["Payments", ODD, "Media"])
        await expect(page.locator("summary", has_text="R&D")).to_be_focused()
