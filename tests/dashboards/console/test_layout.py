"""No screen of the console clips a word or breaks it in two, on a phone or on a laptop."""

from functools import partial
from pathlib import Path

import pytest

from dashboards.console import rendering
from fivenines.config import Config
from fivenines.practice.demo.console import DrillPanel
from fivenines.practice.demo.shop.config import with_shop
from tests.dashboards import sample_services, sample_traffic
from tests.dashboards.browser import FIND_FAULTS, browser, faults_of
from tests.dashboards.conftest import console
from tests.dashboards.sample_customers import DOWNTIME_PAGE, START

pytestmark = [pytest.mark.peer("chromium"), pytest.mark.slow]

INCIDENT = f"/incidents/{sample_services.INCIDENT_ID}"
OUTAGE = "o-20261104-091700-3600s-shop"
SCREENS = {
    "services.html": ["/", "/?state=ok"],
    "service.html": ["/services/shop", "/services/checkout-api", "/services/store"],
    "parts.html": ["/services/shop/parts"],
    "part.html": ["/services/shop/part?part=acme"],
    "outages.html": ["/outages?service=shop", f"/outages/{OUTAGE}"],
    "incidents.html": ["/incidents"],
    "incident.html": [INCIDENT],
    "locations.html": ["/locations"],
    "maintenance.html": ["/maintenance"],
    "status_pages.html": ["/publishing"],
    "customers.html": ["/customers"],
    "customer_downtime.html": [DOWNTIME_PAGE, f"{DOWNTIME_PAGE}&since={START}&until={START + 600}"],
    "reports.html": ["/reports"],
    "monitoring.html": ["/monitoring"],
    "scopes.html": ["/scopes"],
    "report_failed.html": ["/reports/this-week?wait=1"],
    "report_preparing.html": [],  # it leads on at once, and has its own test
    "link.html": ["/signin/expired"],
    "problem.html": ["/services/none"],
}
ERROR_PAGES = 3
still_browser = partial(browser, java_script_enabled=False)
"""Without its scripts, a page does not update itself while it is measured."""


def test_every_screen_is_listed() -> None:
    templates = Path(rendering.__file__).with_name("templates").iterdir()
    in_frame = {path.name for path in templates if '{% extends "base.html" %}' in path.read_text()}
    assert in_frame <= SCREENS.keys()


async def test_nothing_is_clipped_or_broken_within_a_word() -> None:
    found = []
    async with (
        console(sample_traffic.few_services(), has_customers=True) as running,
        still_browser(expected_errors=ERROR_PAGES) as page,
    ):
        for paths in SCREENS.values():
            for path in paths:
                await page.goto(running.url + path)
                found += await faults_of(page)
        await page.evaluate("document.querySelectorAll('dialog').forEach(each => each.showModal())")
        found += await faults_of(page)
    assert not found, "\n".join(found)


async def test_a_page_says_that_the_report_is_being_prepared_and_asks_for_it() -> None:
    async with console(sample_traffic.few_services()) as running, still_browser() as page:
        await page.route(lambda url: "wait=1" in url, lambda route: route.fulfill(status=204))  # the page stays
        async with page.expect_request(f"{running.url}/reports/this-week?team=web&wait=1"):
            await page.goto(f"{running.url}/reports/this-week?team=web")
        assert await page.inner_text("h1") == "The report is being prepared"
        assert not await faults_of(page)


async def test_the_screens_fit_beside_the_demos_panel(tmp_path: Path) -> None:
    found = []
    panel = partial(DrillPanel, with_shop(Config(cfa={"data_dir": tmp_path})))
    async with console(sample_traffic.few_services(), panel) as running, still_browser() as page:
        for path in ("/", INCIDENT):
            await page.goto(running.url + path)
            found += await faults_of(page)
    assert not found, "\n".join(found)


async def test_broken_and_clipped_words_are_found() -> None:
    async with browser() as page:
        await page.set_content(
            '<p style="width: 3em; overflow-wrap: anywhere">Succeeded</p>'
            '<p style="width: 3em; overflow: auto; white-space: nowrap">69 unanswered</p>'
        )
        assert await page.evaluate(FIND_FAULTS) == ["broken: Succeeded", "clipped: unanswered"]
