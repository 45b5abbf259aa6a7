"""The public status page, its JSON, feed and badges over real HTTP, showing what the real evaluator found."""

import json
import re
from datetime import UTC, datetime
from html import unescape
from urllib.parse import urljoin
from xml.etree import ElementTree as ET

import pytest
from msgspec.structs import replace
from playwright.async_api import expect

from dashboards.console import engine_client
from dashboards.status import source
from dashboards.status.wording import Wording, incident_period, no_incidents_text, short_date
from fivenines_core.io.logo import MAX_BYTES, read_logo
from fivenines_core.wire.public_status import Summary
from tests.cfa.detectors.checks.story import down
from tests.cfa.status_story import StatusStory
from tests.dashboards.browser import browser, violations
from tests.dashboards.status.story_page import status_page

ATOM = {"": "http://www.w3.org/2005/Atom"}
MARKUP = "<script>alert(1)</script> & ]]> \x1b[31m\x00\ufffe\nزبون 🙂"
PATHS = ("/status", "/status/", "/status/summary.json", "/status/feed.atom", "/status/badges/shop/state.svg")


@pytest.fixture(autouse=True)
def no_cache(monkeypatch):
    monkeypatch.setattr(source, "CURRENT_SECONDS", 0.0)
    monkeypatch.setattr(engine_client, "FRESH_SECONDS", 0.0)


@pytest.fixture
def story():
    """Shop and vault are down, and maintenance is planned."""
    story = StatusStory({"shop": {"title": "Läden <&> 店"}, "vault": {}}, time_zone="Europe/Berlin")
    story.run(10)
    story.run(73, down("shop", "vault"))
    story.act("publish", story.incident_id, text=MARKUP)
    story.plan(3600, after=36_000, repeat="weekly", time_zone="Europe/Berlin", public_message="New <database>")
    return story


@pytest.mark.slow
async def test_the_page_shows_titles_local_times_updates_and_maintenance(story):
    async with status_page(story, public_services=["shop"]) as site:
        during = (await site.get("/status")).text
        story.run(60)
        after = (await site.get("/status")).text
    facts = ("There is a disruption", "Disruption: Läden <&> 店", "Since Mon 24 Nov 17:00 CET", "since 24 Nov")
    facts += ("Tue 25 Nov 03:01 – 04:01 CET", "Repeats weekly", "New <database>", "<script>alert(1)</script>")
    assert [fact for fact in facts if fact not in unescape(during).replace("\xa0", " ")] == []
    assert [text for text in ("<script>alert", "<database>", "\x1b", "vault") if text in during] == []
    assert ("Lasted 1\xa0min\xa013\xa0s," in after, "down 1 min 13 s" in after) == (True, True)
    assert "All services are operational" in after


@pytest.mark.slow
async def test_the_legend_has_only_the_colours_of_the_bars(story):
    async with status_page(story) as site:
        page = (await site.get("/status")).text
    assert re.findall(r'<li class="(\w+)"', page) == ["disrupted", "no_data"]


@pytest.mark.slow
async def test_the_feed_is_valid_for_any_text_and_changes_only_with_its_entries(story):
    async with status_page(story) as site:
        first = await site.get("/status/feed.atom")
        story.run(70, down("shop", "vault"))
        assert (await site.get("/status/feed.atom")).text == first.text
        story.run(60)
        feeds = [ET.fromstring(text) for text in (first.text, (await site.get("/status/feed.atom")).text)]
    assert first.headers["Content-Type"].startswith("application/atom+xml")
    before, after = (
        {entry.findtext("id", "", ATOM): entry.findtext("updated", "", ATOM) for entry in feed.findall("entry", ATOM)}
        for feed in feeds
    )
    assert (before.keys(), sorted(after[key] > before[key] for key in before)) == (after.keys(), [False, True])
    assert feeds[1].findtext("updated", "", ATOM) == max(after.values())
    assert feeds[1].findtext("entry/title", "", ATOM) == "Disruption: Läden <&> 店 and vault (resolved)"
    assert "&lt;script&gt;alert(1)" in feeds[1].findtext("entry/content", "", ATOM)


@pytest.mark.slow
async def test_a_notice_is_never_shown_below_an_all_clear(story):
    story.run(60)
    story.act("notice", "n-1", text="Cards <fail>", services=("shop",))
    async with status_page(story, public_services=["shop"]) as site:
        page, _, data, feed, badge = [(await site.get(path)).text for path in PATHS]
        story.act("end_notice", "n-1")
        later_page, _, _, later_feed, _ = [(await site.get(path)).text for path in PATHS]
    assert ("Cards &lt;fail&gt;" in page, "are operational" in page, "tag operational" in page) == (True, False, False)
    assert ("Cards <fail>" in data, "Cards &amp;lt;fail" in feed, "see notice" in badge) == (True, True, True)
    assert ("Cards" in later_page, "are operational" in later_page, "(ended)" in later_feed) == (False, True, True)


@pytest.mark.slow
async def test_the_logo_is_public_and_runs_no_script(story, tmp_path):
    (tmp_path / "token").write_text("s3cret")
    (tmp_path / "logo").write_text('<svg xmlns="http://www.w3.org/2000/svg"/>')
    settings = {"read_token_file": tmp_path / "token", "public_services": ["shop"]}
    async with status_page(story, status_logo_file=tmp_path / "logo", **settings) as site:
        assert '<img src="status/logo"' in (await site.get("/status")).text
        headers = (await site.get("/status/logo")).headers
    assert (headers["Content-Type"], "sandbox" in headers["Content-Security-Policy"]) == ("image/svg+xml", True)
    async with status_page(story, status_logo_file=tmp_path / "token", **settings) as site:
        assert ("<img" in (await site.get("/status")).text, (await site.get("/status/logo")).status) == (False, 404)


@pytest.mark.parametrize(("size", "problem"), [(None, "cannot be read"), (0, "not a PNG"), (MAX_BYTES + 1, "scale it")])
def test_an_unsuitable_logo_is_explained(tmp_path, size, problem):
    if size is not None:
        (tmp_path / "logo.png").write_bytes(bytes(size))
    with pytest.raises(ValueError, match=problem):
        read_logo(tmp_path / "logo.png")


@pytest.mark.slow
async def test_badges_show_the_title_and_since_when(story):
    async with status_page(story) as site:
        badges = [await site.get(f"/status/badges/shop/{kind}.svg") for kind in ("state", "availability")]
    assert [ET.fromstring(badge.text)[0].text for badge in badges] == [
        "Läden <&> 店: disrupted",
        "Läden <&> 店: 12.19 % since 24 Nov",
    ]
    assert badges[0].headers["Cross-Origin-Resource-Policy"] == "cross-origin"


@pytest.mark.slow
async def test_without_the_alarm_engine_nothing_is_operational(story):
    story.run(60)
    async with status_page(story, public_services=["shop"]) as site:
        site.is_up = False
        never = [await site.get(path) for path in PATHS]
        site.is_up = True
        feed = (await site.get("/status/feed.atom")).text
        site.is_up = False
        page, _, data, old_feed, badge = [(await site.get(path)).text for path in PATHS]
    assert [response.status for response in never] == [200, 200, 503, 503, 200]
    assert ("not fully known" in never[0].text, "No incidents" in never[0].text) == (True, False)
    assert ("could not be loaded" in page, 'class="tag operational"' in page, "engine" in page) == (True, False, False)
    summary = json.loads(data)
    assert {each["state"] for each in (summary, *summary["services"])} == {"no_data"}
    assert ("no data" in badge, old_feed) == (True, feed)


@pytest.mark.slow
async def test_an_old_copy_calls_no_incident_ongoing(story):
    claims = ("Ongoing", "Current incidents", "Scheduled")
    async with status_page(story) as site:
        current = (await site.get("/status")).text
        site.is_up = False
        old = (await site.get("/status")).text
    assert all(claim in current for claim in claims)
    assert not any(claim in old for claim in (*claims, "No data since"))
    assert "May have ended" in old


async def test_an_old_copy_does_not_say_that_there_was_no_incident():
    story = StatusStory({"shop": {}})
    story.run(10)
    async with status_page(story) as site:
        assert "No incidents" in (await site.get("/status")).text
        site.is_up = False
        assert "No incidents" not in (await site.get("/status")).text


@pytest.mark.slow
@pytest.mark.parametrize(("published", "status"), [([], 401), (["shop"], 200)])
async def test_a_login_is_needed_unless_services_are_published(story, tmp_path, published, status):
    (tmp_path / "token").write_text("s3cret")
    async with status_page(story, read_token_file=tmp_path / "token", public_services=published) as site:
        for path in (*PATHS, "/status/static/status.css"):
            response = await site.get(path)
            assert (response.status, "vault" in response.text) == (status, False)
        assert (await site.get("/status/badges/vault/state.svg")).status == (404 if published else 401)


@pytest.mark.slow
@pytest.mark.parametrize(("published", "origin"), [([], None), (["shop"], "*")])
async def test_other_sites_may_frame_the_page_and_read_only_published_data(story, published, origin):
    async with status_page(story, public_services=published) as site:
        page, console, data = [(await site.get(path)).headers for path in ("/status", "/", "/status/summary.json")]
    assert ("frame-ancestors" in page["Content-Security-Policy"], "X-Frame-Options" in page) == (False, False)
    assert "frame-ancestors 'none'" in console["Content-Security-Policy"]
    assert data.get("Access-Control-Allow-Origin") == origin


@pytest.mark.slow
@pytest.mark.parametrize("path", ["/status", "/status/", "/status/feed.atom"])
async def test_every_link_stays_within_the_published_path(story, path):
    prefix = "https://example.com/uptime"
    async with status_page(story) as site:
        links = re.findall(r'(?:href|src)="([^"]+)"', (await site.get(path)).text)
        assert len(links) >= 4
        for address in {urljoin(prefix + path, link) for link in links}:
            assert address.startswith(f"{prefix}/status/")
            assert (await site.get(address.removeprefix(prefix))).status == 200


def test_a_span_across_a_clock_change_names_both_zones():
    start, end = datetime(2025, 10, 26, 0, 30, tzinfo=UTC), datetime(2025, 10, 26, 1, 30, tzinfo=UTC)
    assert Wording(Summary(at=start, time_zone="Europe/Berlin")).span(start, end) == "Sun 26 Oct 02:30 CEST – 02:30 CET"


@pytest.mark.peer("chromium")
async def test_the_page_is_accessible_stays_current_and_says_when_it_cannot(story):
    refresh = "document.dispatchEvent(new Event('visibilitychange'))"
    async with browser(expected_errors=1) as page:  # the refused connection
        async with status_page(story) as site:
            await page.goto(f"{site.url}/status")
            found = await violations(page)
            story.run(60)
            await page.evaluate(refresh)
            await expect(page.locator(".banner h2")).to_have_text("All services are operational")
        await page.evaluate(refresh)
        await expect(page.get_by_role("alert")).to_contain_text("out of date")
        found += await violations(page)
    assert not found, "\n".join(found)


def test_the_list_of_incidents_claims_only_the_days_that_were_watched():
    story = StatusStory({"shop": {}})
    story.run(10)
    summary = story.summary()
    (shop,) = summary.services

    def period_after(days):
        watched = [replace(day, state="operational") for day in shop.days[-days:]]
        older = replace(shop, watched_since=None, days=(*shop.days[:-days], *watched))
        return incident_period(replace(summary, services=(older,)))

    assert period_after(40) == f"since {short_date(shop.days[-40].date)}"
    assert period_after(90) == "in the last 90 days"


def test_an_empty_list_of_incidents_does_not_deny_the_downtime_of_a_logs_past():
    story = StatusStory({"shop": {}})
    story.run(10)
    summary = story.summary()
    (shop,) = summary.services
    assert no_incidents_text(summary) == f"No incidents recorded since {short_date(shop.days[-1].date)}."

    bad_day = replace(shop.days[0], state="disrupted", downtime_seconds=4260.0)
    with_past = replace(summary, services=(replace(shop, days=(bad_day, *shop.days[1:])),))
    assert no_incidents_text(with_past) == "The days above include downtime for which no incident is listed."


@pytest.mark.slow
async def test_recorded_downtime_is_a_row_whose_reason_stays_text(story):
    story.record("shop", -3 * 86_400, seconds=2 * 86_400, public_reason="<b>Proxy</b> down")
    async with status_page(story, public_services=["shop", "vault"]) as site:
        page, summary, feed = [(await site.get(f"/status/{name}")).text for name in ("", "summary.json", "feed.atom")]
    row = "Recorded downtime: 2 d, Fri 21 Nov 17:00 – Sun 23 Nov 17:00 CET · <bdi>&lt;b&gt;Proxy&lt;/b&gt; down</bdi>"
    assert "downtime: 2\xa0d" in page
    assert "\xa0" not in summary + feed
    assert page.replace("\xa0", " ").count(row) == 1
    assert "22 Nov: Disrupted, 0 % uptime, down 1 d" in page
    assert [len(each["recorded_downtime"]) for each in json.loads(summary)["services"]] == [1, 0]
    assert "marker-" not in page + summary + feed
