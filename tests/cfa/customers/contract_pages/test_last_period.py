"""A customer's page has their last finished period as their report has it, and nothing after their contract's end."""

import asyncio
import datetime as dt
import re

import pytest
from msgspec import structs

from cfa.customers.contract_pages.last_period import as_drafted, as_sent
from cfa.customers.releasing import needs_review, next_version
from cfa.reports.contracts.periods import last_finished
from cfa.reports.model.period import Period
from tests.cfa.customers.closed_month import CUSTOMERS, DAY, SLAS, closed_month
from tests.cfa.customers.office import DECEMBER, office_in
from tests.cfa.shell_world import eventually
from tests.dashboards.browser import PHONE, browser, violations


class _Page:
    def __init__(self, site, path):
        self.site = site
        self.path = path

    @classmethod
    async def of(cls, site, customer):
        pages = (await site.call("GET", "/v1/status-pages"))["pages"]
        return cls(site, next(page["path"] for page in pages if page["customer"] == customer))

    async def summary(self):
        return await self.site.call("GET", f"/v1/status-page?page={self.path.rpartition('/')[2]}")

    async def incidents(self):
        return (await self.summary())["incidents"]

    async def last_period(self, is_ready=bool):
        async def once_ready():
            await asyncio.sleep(0.3)  # a draft comes from a process of low priority
            last = (await self.summary()).get("last_period")
            return last and is_ready(last) and last

        return await eventually(once_ready, 300)

    async def file(self, name=""):
        reply = await self.site.console("GET", f"{self.path}/{name}")
        return reply.text.replace("\N{NO-BREAK SPACE}", " ")


def figures(lines, verdict="verdict"):
    return [(line["uptime"], line["downtime_seconds"], line[verdict]) for line in lines]


def last_of(office):
    return last_finished(office.config.customers[0], office.history, office.now, "UTC")


async def test_a_draft_in_doubt_has_no_verdict_but_the_same_figures_have_one_once_sent(tmp_path):
    async with office_in(tmp_path) as office:
        row = await office.acme()
    with_gap = structs.replace(row, lines=(structs.replace(row.lines[0], gaps=((0, 3600),)),))
    contract, inventory = last_of(office), office.config.inventory
    periods = (
        as_drafted(contract, row, inventory, is_in_doubt=needs_review(row)),
        as_drafted(contract, with_gap, inventory, is_in_doubt=needs_review(with_gap)),
        as_sent(contract, next_version(with_gap, "ada", office.now), inventory),
    )
    assert [period.lines[0].verdict for period in periods] == ["met", None, "met"]


async def test_a_period_before_anything_was_watched_is_not_shown(tmp_path):
    async with office_in(tmp_path) as office:
        office.watched_from = DECEMBER.end
        assert as_drafted(last_of(office), await office.acme(), office.config.inventory, is_in_doubt=True) is None


@pytest.mark.slow
async def test_the_page_follows_the_draft_and_then_keeps_to_what_was_sent(tmp_path):
    async with closed_month(tmp_path) as site:
        page = await _Page.of(site, "acme")
        draft = await page.last_period()
        assert (draft["name"], draft["target"], draft["reported_at"]) == (site.month.name, 0.999, None)
        assert [line["title"] for line in draft["lines"]] == ["Orders API", "Online shop"]
        assert [line["downtime_seconds"] for line in draft["lines"]] == [
            line["downtime_seconds"] for line in (await site.rows())["acme"]["lines"]
        ]

        await site.exclude(site.shared, "api/acme")
        await page.last_period(lambda last: last["lines"][0]["downtime_seconds"] < 3600)
        await site.include(site.shared, "api/acme")
        await site.send("acme")
        sent = figures((await site.rows())["acme"]["lines"], "uptime_verdict")
        await site.exclude(site.shared, "api/acme")
        changed = (await site.rows())["acme"]
        assert changed["state"] == "changed"
        assert figures((await page.last_period())["lines"]) == sent
        html = await page.file()
        assert "Target missed" in html
        assert "As in the report that was sent on" in html
        assert "credit" not in html + await page.file("summary.json")

        await site.send("acme")
        assert figures((await page.last_period())["lines"]) == figures(changed["lines"], "uptime_verdict") != sent
        assert "last_period" not in await site.call("GET", "/v1/status-page")


@pytest.mark.slow
async def test_after_its_last_day_a_page_says_so_and_shows_nothing_later(tmp_path):
    async with closed_month(tmp_path) as site:
        last_day = site.month.local(site.month.start + 7 * DAY).date()
        leaving = {"acme": CUSTOMERS["acme"] | {"until": str(last_day), "services": ["api/acme", "api/typo"]}}
        slas = {"standard": SLAS["standard"] | {"down_at": "5 %"}}
        await site.restart(customers=leaving, slas=slas, status_url="https://status.example")
        await site.call("POST", "/v1/notices", {"by": "ada", "text": "A later notice"})
        page = await _Page.of(site, "acme")
        last = await page.last_period()
        await eventually(page.incidents, 60)  # a part has them only once its counts have been read
        summary = await page.summary()
        html, feed, badge = [await page.file(name) for name in ("", "feed.atom", "badges/api/acme/state.svg")]
        request = {"page": page.path.rpartition("/")[2], "address": "ann@acme.example"}
        assert (await site.engine("POST", "/v1/subscriptions/request", body=request)).status == 404
        assert not any(each["idle_parts"] for each in (await site.call("GET", "/v1/status-pages"))["pages"])
        assert [each["customer"] for each in (await site.call("GET", "/v1/status-pages/for-notice"))["pages"]] == [None]
        removed_today = CUSTOMERS.keys() - {"acme"}
        assert (await site.rows(site.this_month)).keys() == removed_today
        row = (await site.rows())["acme"]

    assert (last["name"], last["lines"][0]["downtime_seconds"]) == (
        site.month.name,
        row["lines"][0]["downtime_seconds"],
    )
    assert summary["contract_ended_on"] == str(last_day)
    assert [(line["state"], line["uptime"], line["days"]) for line in summary["services"]] == [
        ("no_data", None, [])
    ] * 2
    assert len(summary["incidents"]) == feed.count("<entry>") == 1, "that of the checks came later"
    assert "This contract has ended" in html
    assert not re.search("A later notice|Subscribe|Operational", html + feed)
    assert "contract ended" in badge


@pytest.mark.slow
async def test_work_after_the_last_day_is_not_announced(tmp_path):
    tomorrow = dt.datetime.now(dt.UTC).date() + dt.timedelta(days=1)
    customers = {"acme": CUSTOMERS["acme"] | {"until": str(tomorrow)}, "birch": CUSTOMERS["birch"]}
    async with closed_month(tmp_path, customers=customers) as site:
        start = Period.parse(str(tomorrow)).end + 3600
        work = {"by": "ada", "scope": {"service": "api"}, "starts_at": start, "ends_at": start + 600}
        await site.call("POST", "/v1/maintenance", work)
        leaving, staying = [await (await _Page.of(site, name)).summary() for name in customers]
    assert (len(leaving["maintenance"]), len(staying["maintenance"])) == (0, 1)
    assert "contract_ended_on" not in leaving


@pytest.mark.slow
@pytest.mark.peer("chromium")
async def test_on_a_phone_a_long_title_has_a_row_of_its_own(tmp_path):
    logo = tmp_path / "logo.svg"
    logo.write_text(
        '<svg xmlns="http://www.w3.org/2000/svg" width="165" height="40"><rect width="165" height="40"/></svg>'
    )
    customers = {"acme": CUSTOMERS["acme"] | {"title": "Granite & Sons Aggregates"}}
    settings = {"supplier": {"name": "Northwind", "logo_file": str(logo)}, "status_url": "https://status.example"}
    async with closed_month(tmp_path, customers=customers, **settings) as site, browser(viewport=PHONE) as tab:
        await site.send("acme")
        await tab.goto(site.console_url + (await _Page.of(site, "acme")).path)
        assert (await tab.locator("h1").bounding_box())["height"] <= 2 * 25
        assert await violations(tab) == []
