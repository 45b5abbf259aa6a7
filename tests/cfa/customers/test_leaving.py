"""The last report of a customer who leaves closes with everybody else's."""

from cfa.reports.model.period import Period
from tests.cfa.customers.office import CLOSED_AT, SETTINGS, office_in

LEAVING = SETTINGS.replace("manually", "automatically").replace("to: it@acme", "until: 2026-12-18, to: it@acme")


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
