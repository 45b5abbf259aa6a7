"""The list of many services under their groups, over the real alarm engine."""

import contextlib
import html
import re
from pathlib import Path
from urllib.parse import quote

import pytest
from playwright.async_api import expect

from tests.cfa.api.people.company import company_in
from tests.cfa.detectors.checks.story import Story, down
from tests.dashboards import samples
from tests.dashboards.browser import browser, faults_of, violations
from tests.dashboards.console.page_support import missing, pages, text_of
from tests.dashboards.real_engine import readers_of
from tests.dashboards.sample_services import NO_UPTIME, bad_night, row

pytestmark = pytest.mark.slow

ODD_TITLE = '<b>R&D</b>, "Ü" =1+1'
GROUPS = {"Storefront": 9, "Payments": 8, ODD_TITLE: 8, "Internal tools": 9, "Data": 8, "Back office": 8}
FAILING = ("app-08", "app-16", "app-24", "app-33", "app-41", "app-48", "app-49")
"""The last service of each group, and one more of the last group."""
LAPTOP = {"width": 1440, "height": 900}
ROWS_ON_SCREEN = """[...document.querySelectorAll("tr[id]")]
    .filter(row => row.getBoundingClientRect().bottom <= innerHeight).map(row => row.id.replace("service-", ""))"""


def outage(services, *failing, **sections):
    story = Story({name: {"page_after": "3s"} | own for name, own in services.items()}, **sections)
    story.run(3)
    story.run(8, down(*failing))
    return story


@contextlib.asynccontextmanager
async def serving(story, folder):
    """Serve a story at its own time, so that its results do not grow old on a busy machine."""
    async with readers_of(story.evaluator, folder) as readers:
        readers.engine.now = lambda: story.evaluator.at
        yield readers


def fifty():
    titles = [title for title, size in GROUPS.items() for _ in range(size)]
    return {f"app-{number:02}": {"group": title} for number, title in enumerate(titles)}


def outline(page):
    """Return the list's headings and services, from top to bottom."""
    found = re.findall(r'<h2>(?:<a id="show-[^>]*>)?([^<]+)|id="service-([^"]+)"', page.partition('id="services"')[2])
    return [html.unescape(heading) or name for heading, name in found]


MIXED = {
    "cron": {},
    "web": {"group": "Shop"},
    "wiki": {"group": "Office"},
    "cart": {"group": "Shop"},
    "mail": {"group": "Office"},
    "db": {"group": "Data"},
}


async def test_what_fails_comes_first_and_groups_keep_the_order_of_the_file(tmp_path: Path) -> None:
    async with serving(outage(MIXED, "wiki", "db"), tmp_path) as readers:
        page = await readers.page("/")
    assert outline(page) == [
        *("Needs attention", "db", "wiki"),
        *("Shop", "cart", "web"),
        *("Office", "mail"),
        "Data",
        *("Other services", "cron"),
    ]
    assert "wiki Office Failing for" in text_of(page)
    assert "Office 1 failing , 1 healthy" in text_of(page)


async def test_without_groups_there_is_one_table_and_the_same_json(tmp_path: Path) -> None:
    async with serving(outage({name: {} for name in MIXED}, "wiki"), tmp_path) as readers:
        page = await readers.page("/")
        assert "groups" not in await readers.fetch("/v1/services")
    assert "service-table" in page
    assert outline(page) == ["wiki", "cart", "cron", "db", "mail", "web"]


async def test_a_handful_keep_their_cards_with_the_failing_group_first(tmp_path: Path) -> None:
    services = {name: own for name, own in MIXED.items() if name != "db"}
    async with serving(outage(services, "wiki"), tmp_path) as readers:
        page = await readers.page("/")
    assert page.count("<article") == 5
    assert outline(page) == ["Office", "wiki", "mail", "Shop", "cart", "web", "Other services", "cron"]


async def test_the_api_sums_up_groups_and_lists_one(tmp_path: Path) -> None:
    async with serving(outage(MIXED, "wiki"), tmp_path) as readers:
        everything = await readers.fetch("/v1/services")
        shop = await readers.fetch("/v1/services?group=Shop")
    assert [each["name"] for each in everything["services"]] == ["wiki", "cart", "cron", "db", "mail", "web"]
    assert everything["incidents_open"] == 1
    assert [(each["title"], each["state"]) for each in everything["groups"]] == [
        ("Shop", "ok"),
        ("Office", "failing"),
        ("Data", "ok"),
    ]
    assert [each["name"] for each in shop["services"]] == ["cart", "web"]
    assert (shop["total"], shop["counts"]["failing"], shop["incidents"]) == (2, 0, [])


async def test_an_unknown_group_is_refused_with_a_remedy(tmp_path: Path) -> None:
    async with company_in(tmp_path, {"web": {"team": "web", "group": "Storefront"}, "db": {"team": "ops"}}) as company:
        refusal = await company.engine("GET", "/v1/services?group=Storefrnt")
        assert refusal.has_status_and_text(400, "did you mean 'Storefront'?")
        page = await company.console("GET", "/?group=Storefrnt")
        assert page.has_status_and_text(404, "No group is called Storefrnt")


async def test_a_row_has_the_figures_of_its_kind_of_service() -> None:
    answers = bad_night()
    job = {"state": "healthy", "schedule": "daily", "grace_seconds": 60, "runs": 7, "runs_on_time": 6}
    pings = {"last_ping_at": samples.NOW - 7_200, "next_due_at": samples.NOW + 79_200}
    answers["services"] += [
        row("backup", job_only=True, has_uptime=False, job=job | pings),
        row("store", 1_296, has_uptime=False, **NO_UPTIME),
        row("old", 3_000, uptime_estimated=True),
    ]
    (page,) = await pages(answers, "/")
    assert not missing(
        page,
        "shop Failing for 4 min shop in az1: HTTP 500 on POST /orders 99.9679 % 29 min 22 s left 24 h",
        "invoices No results yet – unknown No results in this time",
        "backup Healthy 6 of 7 on time Last ping 2 h ago, next due in 22 h",
        "store Healthy 99.9500 % available 50 % left",
        "old Healthy about 99.8842 % 6 min 48 s over",
    ), text_of(page)


async def test_a_healthy_group_does_not_speak_for_the_others() -> None:
    answers = samples.state("well") | {"services": [row("web", group="Shop")]}
    (page,) = await pages(answers, "/?group=Shop")
    assert "All healthy in Shop" in text_of(page)


async def test_a_team_sees_only_its_own_members_of_a_group(tmp_path: Path) -> None:
    services = MIXED | {"wiki": {"group": "Office", "team": "red"}, "web": {"group": "Shop", "team": "red"}}
    story = outage(services, "mail", teams={"red": {"notify": {"webhook": "http://red.test/"}}})
    async with serving(story, tmp_path) as readers:
        assert outline(await readers.page("/?team=red")) == ["Shop", "web", "Office", "wiki"]
        assert outline(await readers.page("/?team=red&group=Office")) == ["Office", "wiki"]
        assert "No service matches" in await readers.page("/?team=red&group=Data")


async def test_the_buttons_of_a_groups_page_cover_only_its_members(tmp_path: Path) -> None:
    services = {"web": {"group": "Shop"}, "wiki": {"group": "Office"}}
    async with serving(outage(services, "web", "wiki"), tmp_path) as readers:
        assert "?services=" not in await readers.page("/")
        assert set(re.findall(r'\?services=([^"]*)', await readers.page("/?group=Shop"))) == {"web"}


async def test_a_search_finds_a_groups_members(tmp_path: Path) -> None:
    async with serving(outage(MIXED), tmp_path) as readers:
        assert outline(await readers.page("/?q=offi")) == ["Office", "mail", "wiki"]


async def test_pages_list_each_service_once_and_the_first_names_every_group(tmp_path: Path) -> None:
    services = fifty() | {f"new-{number}": {"group": "New"} for number in range(3)}
    async with serving(outage(services, "new-2"), tmp_path) as readers:
        first = outline(await readers.page("/"))
        second = outline(await readers.page("/?offset=50"))
    assert (first[:2], first[-1]) == (["Needs attention", "new-2"], "New")
    assert second == ["Back office", "app-49", "New", "new-0", "new-1"]
    assert sorted(name for name in first + second if name in services) == sorted(services)


async def test_a_title_stays_text(tmp_path: Path) -> None:
    address = f"?group={quote(ODD_TITLE, safe='')}"
    async with serving(outage(fifty(), "app-24"), tmp_path) as readers:
        for path in ("/", f"/{address}", "/services/app-24"):
            page = await readers.page(path)
            assert ODD_TITLE in text_of(page)
            assert f'{address}"' in page
            assert "<b>R" not in page


@pytest.mark.peer("chromium")
async def test_the_first_screen_has_twenty_of_fifty_services_and_all_that_fail(tmp_path: Path) -> None:
    """The teams' links and the incident's banner take their room too."""
    services = {name: own | {"team": "red"} for name, own in fifty().items()}
    story = outage(services, *FAILING, teams={"red": {"notify": {"webhook": "http://red.test/"}}})
    async with serving(story, tmp_path) as readers, browser(viewport=LAPTOP) as page:
        await page.goto(readers.console_url)
        await expect(page.locator("#banner.failing #do-acknowledge")).to_be_visible()
        shown = await page.evaluate(ROWS_ON_SCREEN)
        assert len(shown) >= 20, shown
        assert set(FAILING) <= set(shown)
        assert not await violations(page)
        for address in ("/?group=Data", "/?q=nothing"):
            await page.goto(readers.console_url + address)
            assert not await violations(page)


@pytest.mark.peer("chromium")
@pytest.mark.parametrize("size", [3, 5, 6])
async def test_details_cards_and_rows_are_accessible_and_clip_nothing(tmp_path: Path, size: int) -> None:
    story = outage(dict(list(MIXED.items())[:size]), "wiki")
    async with serving(story, tmp_path) as readers, browser() as page:
        await page.goto(readers.console_url)
        assert not await violations(page)
        assert not await faults_of(page)


@pytest.mark.peer("chromium")
async def test_the_focus_follows_a_row_to_the_top_and_back(tmp_path: Path) -> None:
    story = outage(MIXED)
    async with serving(story, tmp_path) as readers, browser() as page:
        await page.goto(readers.console_url)
        await page.keyboard.press("/")
        await page.keyboard.press("Tab")
        await expect(page.get_by_role("link", name="Shop", exact=True)).to_be_focused()
        await page.keyboard.press("Tab")

        story.run(8, down("cart"))
        await expect(page.locator("#in-trouble #name-cart")).to_be_focused()
        await page.locator("#from-cart").focus()  # a link that only a row at the top has
        story.run(30)
        await expect(page.locator("#group-Shop #name-cart")).to_be_focused()

        await page.keyboard.press("Shift+Tab")
        await page.keyboard.press("Enter")
        await expect(page.locator("#services .name")).to_have_text(["cart", "web"])
