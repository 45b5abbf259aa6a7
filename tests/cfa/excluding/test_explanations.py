"""An outage without an incident gets a public reason, which reaches only those who had it and changes no figure."""

import asyncio

import pytest
from playwright.async_api import expect

from tests.cfa.customers.closed_month import CUSTOMERS
from tests.cfa.excluding.logged_month import logged_month
from tests.dashboards.browser import browser, violations
from tests.dashboards.console.browser_steps import press, sign_in
from tests.fivenines.commands.at_closed_month import run

pytestmark = pytest.mark.slow

SLAS = {"standard": {"target": "99.9 %"}, "minutes": {"target": "99.9 %", "down_at": "over 5 %"}}


async def with_three_customers(site):
    """Add birch, which shares ten minutes of acme's outage and has a contract by minutes, and cedar, which has none."""
    customers = {
        name: CUSTOMERS[name] | {"services": [f"api/{name}"], "sla": sla, "since": f"{site.month.name}-01"}
        for name, sla in (("acme", "standard"), ("birch", "minutes"), ("cedar", "standard"))
    }
    pages = {"own-7f3k9q2xw5hd": {"services": ["api/acme"]}}
    await site.restart(slas=SLAS, customers=customers, status_pages=pages)


async def figures(site):
    """Return what cannot change any more, although the collector may still be reading the empty days of the past."""
    lines = [line for row in (await site.rows()).values() for line in row["lines"]]
    return sorted((line["service"], line["downtime_seconds"], line["failed_requests"]) for line in lines)


async def letters_with(site, text):
    names = []
    for name in ("acme", "birch", "cedar"):
        letter = await site.engine("GET", f"/v1/customers/report?customer={name}&period={site.month.name}&format=html")
        assert letter.status == 200, letter.text
        if text in letter.text:
            names.append(name)
    return names


async def wait_for_pages_with(site, text, expected):
    pages = (await site.call("GET", "/v1/status-pages"))["pages"]
    async with asyncio.timeout(120):
        while True:
            showing = [
                page["customer"] or page["name"]
                for page in pages
                if text in (await site.console("GET", page["path"])).text
            ]
            if sorted(showing) == expected:
                return
            await asyncio.sleep(0.5)


async def test_it_is_published_changed_and_withdrawn_by_command(tmp_path):
    async with logged_month(tmp_path) as site:
        await with_three_customers(site)
        before = await figures(site)
        (of_acme,) = (each["id"] for each in (await site.outages("api/acme"))["outages"])
        (of_service,) = (each["id"] for each in (await site.outages("api"))["outages"])
        for words, remedy in (
            (f"publish {of_service} Oops", "--to api/NAME"),
            (f"publish {of_service} Oops --to api/cedar", "api/cedar had no outage"),
            (f"note {of_acme} Oops", "fivenines incidents publish"),
            (f"retract {of_acme}", "no time is recorded"),
        ):
            assert remedy in (await run(site, f"incidents {words}", status=2)).stderr

        await run(site, f"incidents publish {of_acme} 'Your shard was full'")
        await run(site, f"incidents publish {of_acme} 'Your <shard> was lost'")
        assert await letters_with(site, "Your &lt;shard&gt; was lost") == ["acme"]
        assert await letters_with(site, "was full") == []
        await wait_for_pages_with(site, "Your &lt;shard&gt; was lost", ["acme", "own-7f3k9q2xw5hd"])
        assert "Public reason: Your <shard> was lost" in (await run(site, f"incidents show {of_acme}")).stdout
        assert await figures(site) == before

        await run(site, f"incidents retract {of_acme}")
        await run(site, f"incidents publish {of_service} 'A disk failed' --to api")
        assert await letters_with(site, "was lost") == []
        assert await letters_with(site, "A disk failed") == ["acme", "birch"]
        assert await figures(site) == before


@pytest.mark.peer("chromium")
async def test_it_is_published_changed_and_withdrawn_in_the_console(tmp_path):
    async with logged_month(tmp_path) as site, browser() as page:
        (outage,) = (await site.outages("api"))["outages"]
        form = page.locator("#explain")
        await sign_in(page, site, "ada", "operator")
        await page.goto(f"{site.console_url}/outages/{outage['id']}")
        await press(page, "Give a public reason…")
        await form.get_by_label("What happened?").fill("A <disk> failed")
        await press(form, "Publish")
        await expect(form.get_by_role("alert")).to_contain_text("choose at least one name")
        await form.get_by_role("checkbox", name="api/acme").check()
        assert await violations(page) == []
        await press(form, "Publish")

        await press(page, "Change…")
        await expect(form.get_by_label("What happened?")).to_have_value("A <disk> failed")
        await form.get_by_label("What happened?").fill("Two disks failed")
        await press(form, "Publish")
        await expect(page.locator("#recorded li")).to_contain_text(["Two disks failed"])
        (record,) = (await site.call("GET", "/v1/recorded-times"))["recorded"]
        assert record["service"] == "api/acme"

        await press(page, "Undo…")
        await press(page, "Undo record")
        await expect(page.locator("#recorded")).to_have_count(0)
