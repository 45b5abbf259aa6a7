"""The last report of a customer who leaves closes with everybody else's. After a removal, it stays a draft."""

import pytest

from cfa.reports.generating.customers import record_for_contracts
from cfa.reports.model.period import Period
from cfa.uptime.calculator import UptimeRecord
from tests.cfa.customers.office import CLOSED_AT, DECEMBER, SETTINGS, office_in

DAY = 86_400
AUTOMATIC = SETTINGS.replace("manually", "automatically")
LEAVING = AUTOMATIC.replace("to: it@acme", "until: 2026-12-18, to: it@acme")
WITHOUT_ACME = AUTOMATIC.replace("  acme:", "  # acme:")


async def row_of_acme(office, period):
    computed = await office.desk.drafts(Period.parse(period))
    return next((draft.row for draft in computed.drafts if draft.row.name == "acme"), None)


async def released(office):
    await office.closing.release_automatic()
    return [report.period for report in office.sent.waiting()]


async def test_the_last_report_waits_for_the_end_of_the_month(tmp_path):
    async with office_in(tmp_path, LEAVING) as office:
        office.now = CLOSED_AT - 1
        assert (await office.acme()).state == "running"
        assert await released(office) == []
        office.now = CLOSED_AT
        assert await released(office) == ["2026-12"]


async def test_after_a_stop_the_last_report_goes_and_no_later_one(tmp_path):
    async with office_in(tmp_path, LEAVING) as office:
        office.now = Period.parse("2027-03-03").start
        await office.start(LEAVING)
        assert await released(office) == ["2026-12"]
        assert office.closing.waiting_drafts() == {}


async def test_a_removed_customer_keeps_last_months_credit_and_is_mailed_only_by_hand(tmp_path):
    async with office_in(tmp_path, AUTOMATIC) as office:
        office.set_downtime(3600)
        before = await office.acme()
        await office.start(WITHOUT_ACME)
        after = await row_of_acme(office, "2026-12")
        assert (after.lines, after.state, after.page_path) == (before.lines, "draft", "")
        assert await released(office) == []
        assert office.closing.waiting_drafts() == {"2026-12": 1}
        await office.send()
        assert [report.sent.waiting for report in office.sent.waiting()] == [("it@acme.example",)]


@pytest.mark.parametrize(
    ("settings", "last_day"),
    [
        (AUTOMATIC, Period.parse("2026-12-20")),
        (AUTOMATIC.replace("send:", "time_zone: Asia/Tokyo, send:"), Period.parse("2026-12-21", "Asia/Tokyo")),
        (LEAVING, Period.parse("2026-12-18")),
    ],
)
async def test_a_removal_ends_the_contract_that_day_unless_it_has_ended_before(tmp_path, settings, last_day):
    async with office_in(tmp_path, settings) as office:
        office.now = Period.parse("2026-12-20").end - 3600
        await office.start(WITHOUT_ACME)
        office.now = CLOSED_AT
        assert (await row_of_acme(office, "2026-12")).end == last_day.end
        assert await row_of_acme(office, "2027-01") is None


async def test_a_customer_who_is_back_within_30_days_had_no_end(tmp_path):
    async with office_in(tmp_path, AUTOMATIC) as office:
        office.now = Period.parse("2026-12-20").start
        await office.start(WITHOUT_ACME)
        office.now += 30 * DAY
        await office.start(AUTOMATIC)
        assert (await row_of_acme(office, "2026-12")).end == DECEMBER.end
        assert await released(office) == ["2026-12"]


async def test_a_customer_who_is_back_later_had_no_contract_in_between(tmp_path):
    async with office_in(tmp_path, AUTOMATIC) as office:
        office.now = Period.parse("2026-12-20").start
        await office.start(WITHOUT_ACME)
        office.now = Period.parse("2027-02-10").start
        await office.start(AUTOMATIC.replace("to: it@acme", "title: Acme Inc., to: new@acme"))
        office.now = Period.parse("2027-03-02").start
        last = await row_of_acme(office, "2026-12")
        assert (last.end, last.title, last.to) == (Period.parse("2026-12-20").end, "Acme Inc.", ("new@acme.example",))
        assert await row_of_acme(office, "2027-01") is None
        assert await released(office) == ["2027-02"]


async def test_the_record_reaches_back_to_the_start_of_a_removed_customers_year(tmp_path):
    async def read(since):
        return UptimeRecord(since=since, terms=office.database.terms())

    async with office_in(tmp_path, SETTINGS.replace("send:", "every: year, send:")) as office:
        await office.start(WITHOUT_ACME.replace("dune", "elm"))
        assert (await record_for_contracts(office.config, DECEMBER, read)).since == Period.parse("2026").start
