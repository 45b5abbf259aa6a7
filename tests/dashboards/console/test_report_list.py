"""The console's list of reports has one row for each period."""

import re

import aiohttp

from tests.dashboards import samples
from tests.dashboards.conftest import console
from tests.dashboards.console.page_support import missing, pages, text_of

TITLE = '<b>R&D</b>, "Ü" =1+1'
REVISION = {"made_at": 1_798_500_000, "headline": "0 of 4 services met their objective", "file": "revised.html"}


def report(period, dates, **fields):
    files = [f"fivenines-{period}.html", f"fivenines-{period}-uptime.csv"]
    headline = "4 of 4 services met their objective"
    return {"period": period, "dates": dates, "made_at": 1_798_444_800, "headline": headline, "files": files} | fields


def listing(*reports):
    return samples.state("well") | {"reports": list(reports)}


def folded(page):
    return text_of(re.sub(r"</summary>.*?</details>", "", page, flags=re.DOTALL))


async def test_a_week_is_one_row_with_its_verdict_and_the_rest_is_folded():
    of_team = report("2026-W52", "21 Dec to 27 Dec 2026", key="r-d", title=TITLE, services=["api"])
    (page,) = await pages(listing(report("2026-W52", "21 Dec to 27 Dec 2026"), of_team), "/reports")
    assert folded(page).endswith("21 Dec to 27 Dec 2026 4 of 4 services met their objective Files and 1 more report")
    assert not missing(page, TITLE, "fivenines-2026-W52-uptime.csv")
    assert "<b>R&D" not in page


async def test_a_changed_report_says_so_and_offers_both_pages():
    (page,) = await pages(listing(report("2026-W52", "21 Dec to 27 Dec 2026", revision=REVISION)), "/reports")
    for words in ("Figures have changed", REVISION["headline"], "4 of 4 services met"):
        assert words in folded(page)
    assert 'href="./reports/2026-W52"' in page
    assert 'href="./reports/2026-W52/revised.html"' in page


async def test_a_change_in_a_folded_report_shows_in_the_row():
    of_team = report("2026-W52", "", key="web", title="Web", revision=REVISION)
    (page,) = await pages(listing(report("2026-W52", ""), of_team), "/reports")
    assert "Figures have changed" in folded(page)


async def test_the_address_of_a_period_leads_to_the_report_as_it_was_sent():
    answers = listing(report("2026-W52", "", revision=REVISION | {"file": "fivenines-2026-W52-revised.html"}))
    async with console(answers) as running, aiohttp.ClientSession() as session:
        answer = await session.get(f"{running.url}/reports/2026-W52", allow_redirects=False)
    assert answer.headers["Location"].endswith("/fivenines-2026-W52.html")
