"""An operator settles a dead proxy and two holidays of four services on one log, in a browser and with real components."""

import asyncio
import re
import subprocess
from datetime import date, datetime, timedelta

import pytest
from playwright.async_api import expect

from fivenines_core.model.formatting import duration
from tests.cfa.customers.closed_month import CUSTOMERS
from tests.cfa.reports.spreadsheets import recalculated
from tests.cfa.shell_world import eventually
from tests.dashboards.browser import browser, violations
from tests.dashboards.console.browser_steps import press, sign_in
from tests.dashboards.console.office_month import BERLIN, FIRST_DAY, NOW, OfficeMonth, office_month
from tests.dashboards.peers import program

pytestmark = [pytest.mark.slow, pytest.mark.peer("chromium"), pytest.mark.peer("libreoffice")]

HOLIDAYS = {date(2025, 10, 3): "Fri 3 Oct", date(2025, 10, 20): "Mon 20 Oct"}
DEAD_FROM = datetime(2025, 10, 28, 10, 12, tzinfo=BERLIN)
DEAD_UNTIL = datetime(2025, 10, 28, 11, 7, tzinfo=BERLIN)
SLA = {"target": "99.9 %", "down_at": "over 5 %", "combined": True, "credits": {"99.9 %": "10 %", "99 %": "25 %"}}
"""The outage earns the first credit, and a holiday would earn the second."""
TRAFFIC = {
    "api": (range(7, 19), 1),
    "app": (range(8, 18), 1),
    "hooks": (range(8, 18), 2),
    "exports": (range(8, 18), 90),
}
"""Each service's hours on working days, and the minutes between its requests."""


class FourServices(OfficeMonth):
    """The installation. The service exports is too quiet to have a gap."""

    def write_log(self, path):
        """Write the requests of all services into one log."""
        with path.open("w") as log:
            for minute in range((NOW - FIRST_DAY) // timedelta(minutes=1)):
                at = FIRST_DAY + timedelta(minutes=minute)
                if at.weekday() > 4 or at.date() in HOLIDAYS or DEAD_FROM <= at < DEAD_UNTIL:
                    continue
                for service, (hours, pause) in TRAFFIC.items():
                    if at.hour in hours and minute % pause == 0:
                        line = f'192.0.2.1 - - [{at:%d/%b/%Y:%H:%M:%S %z}] "GET /{service} HTTP/1.1" 200 5 "-" "curl"\n'
                        log.write(line * 3 * min(pause, 2))

    def watch(self, log):
        """Configure the services, and one customer of them all."""
        services = {name: {"clients": log | {"total": f'path="/{name}"'}} for name in TRAFFIC}
        acme = CUSTOMERS["acme"] | {"services": list(TRAFFIC), "since": "2025-10-01"}
        self.configure(time_zone=BERLIN.key, services=services, slas={"standard": SLA}, customers={"acme": acme})


async def record_the_outage(page):
    outage = page.locator("#gaps li", has_text="Tue 28 Oct")
    await expect(outage).to_contain_text(["api, app and hooks had no requests"])
    await expect(outage).to_be_visible()
    assert await violations(page) == []
    await press(outage, "Record as downtime…")
    form = page.locator("#record")
    await expect(form).to_contain_text("On the same log, exports was silent too")
    await form.get_by_role("checkbox", name="exports").check()
    await form.get_by_label("Reason, which").fill("nginx was dead")
    await press(form, "Preview")
    await expect(page.locator("#confirm-record tr", has_text="Acme")).to_contain_text(["none → 10 %"])
    await press(page.locator("#confirm-record"), "Record downtime")
    await expect(outage).to_have_count(0)


async def mark_as_a_holiday(page, day):
    rows = page.locator("#gaps li", has_text=HOLIDAYS[day])
    form = page.locator("#mark-holiday")
    await press(rows.first, "Holiday…")
    await expect(form.get_by_label("First day")).to_have_value(str(day))
    await expect(form.get_by_role("checkbox", checked=True)).to_have_count(4)
    await form.get_by_label("Which holiday?").fill("A day off")
    assert await violations(page) == []
    await press(form, "Mark as idle")
    await expect(rows).to_have_count(0)


async def compare_all_views(page, site, folder):
    """Send the report, and check that every view has the same downtime and one credit."""
    (line,) = (await site.rows(site.month))["acme"]["lines"]
    downtime = duration(line["downtime_seconds"])
    assert (line["downtime_seconds"], line["credit_percent"]) == (pytest.approx(55 * 60, abs=180), 10)
    await expect(page.locator("#customer-acme .credit")).to_have_text(["10 %"])
    await expect(page.locator("#customer-acme tr").first).to_contain_text(f"down {downtime}")
    assert await violations(page) == []

    await site.send()
    (mail,) = await eventually(lambda: site.mails_to("it@acme.example"), 300)
    files = {part.get_filename().rpartition(".")[2]: part.get_content() for part in mail.iter_attachments()}
    (folder / "letter.pdf").write_bytes(files["pdf"])
    printed = await asyncio.to_thread(subprocess.check_output, [program("pdftotext"), folder / "letter.pdf", "-"])
    for text in (mail.get_body("plain").get_content(), printed.decode()):
        assert re.findall(r"credit of \d+ %", " ".join(text.split())) == ["credit of 10 %"]
        assert downtime in " ".join(text.split())
    cells = (await asyncio.to_thread(recalculated, {"book": files["xlsx"]}, folder))["book"]["Summary"]
    labelled = [(label, cells.get(address.replace("A", "B"))) for address, label in cells.items()]
    assert [value for label, value in labelled if label == "Credit (% of the fee)"] == [10]
    assert next(value for label, value in labelled if label == "Downtime (min)") == line["downtime_seconds"] / 60

    await page.goto(site.console_url + (await site.rows(site.month))["acme"]["page_path"])
    last_period = page.locator("#last-period article")
    while not await page.locator("#combined").count():  # its figures come from a process of low priority
        await asyncio.sleep(0.5)
        await page.reload()
    await expect(last_period).to_contain_text(["All services together"])
    for text in ("Target missed", f"down {downtime}"):
        await expect(last_period).to_contain_text(text)
    await expect(page.locator("#combined")).to_contain_text(downtime)
    assert await violations(page) == []


async def test_the_outage_and_each_holiday_take_one_action_and_then_no_gap_is_left(tmp_path):
    async with office_month(tmp_path, FourServices) as site, browser() as page:
        await sign_in(page, site, "ada", "operator")
        await page.goto(f"{site.console_url}/customers?period={site.month.name}")
        await record_the_outage(page)
        recorded = (await site.call("GET", "/v1/recorded-times"))["recorded"]
        assert sorted(each["service"] for each in recorded) == sorted(TRAFFIC)
        for each in recorded:
            assert (each["start"], each["end"]) == pytest.approx(
                (DEAD_FROM.timestamp(), DEAD_UNTIL.timestamp()), abs=180
            ), each

        for day in HOLIDAYS:
            await mark_as_a_holiday(page, day)
        await expect(page.locator("#gaps")).to_have_count(0)
        await expect(page.locator("#customers")).not_to_contain_text("gap")
        await expect(page.locator("main .warn")).to_have_count(0)
        assert len((await site.call("GET", "/v1/actions"))["actions"]) == 3
        await compare_all_views(page, site, tmp_path)

        # The page of any of the services undoes the record for all of them.
        await page.goto(f"{site.console_url}/outages?service=exports&period={site.month.name}")
        await press(page.locator("#recorded li", has_text="nginx was dead"), "Undo…")
        await press(page, "Undo record")
        await expect(page.locator("#recorded li")).to_have_count(2)
        assert {each["kind"] for each in (await site.call("GET", "/v1/recorded-times"))["recorded"]} == {"idle"}
