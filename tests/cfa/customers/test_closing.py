"""At a period's end, reports go automatically or wait as drafts."""

import pytest

from cfa.customers.sent import UNKNOWN_UNTIL
from cfa.reports.model.period import Period
from tests.cfa.customers.office import CLOSED_AT, DECEMBER, SETTINGS, office_in
from tests.cfa.sample_requests import reading

AUTOMATIC = SETTINGS.replace("manually", "automatically")


async def close(office):
    """Return the periods of the released reports, and the drafts that are left."""
    await office.closing.release_automatic()
    return sorted(report.period for report in office.sent.waiting()), office.closing.waiting_drafts()


async def test_drafts_wait_for_an_operator(tmp_path):
    async with office_in(tmp_path) as office:
        assert await close(office) == ([], {"2026-12": 1})
        await office.send()
        assert office.closing.waiting_drafts() == {}


async def test_an_automatic_report_goes_once_and_only_when_the_counts_are_final(tmp_path):
    async with office_in(tmp_path, AUTOMATIC) as office:
        office.set_downtime(3600)
        office.now = CLOSED_AT - 1
        assert await close(office) == ([], {})
        office.now = CLOSED_AT
        assert await close(office) == (["2026-12"], {})

        office.set_downtime(60)
        await office.start(AUTOMATIC)
        assert await close(office) == (["2026-12"], {})
        assert (await office.acme()).state == "changed"


async def test_a_stop_over_the_ends_of_months_loses_no_report(tmp_path):
    async with office_in(tmp_path, AUTOMATIC) as office:
        office.now = Period.parse("2027-02-03").start
        await office.start(AUTOMATIC)
        assert await close(office) == (["2026-12", "2027-01"], {})


@pytest.mark.parametrize(("pause_seconds", "is_held"), [(600, True), (60, False)])
async def test_estimated_downtime_keeps_a_report_a_draft(tmp_path, pause_seconds, is_held):
    async with office_in(tmp_path, AUTOMATIC) as office:
        start = DECEMBER.end - 86_400
        office.readings = [reading("shop/requests", at, failed=1) for at in range(start, start + 3601, pause_seconds)]
        office.readings.append(reading("shop/requests", start - 600, good=100))
        (line,) = (await office.acme()).lines
        assert (line.credit_percent, line.credit_rests_on_estimate) == (10, is_held)
        _, drafts = await close(office)
        assert bool(drafts) == is_held


async def test_a_half_watched_month_is_held(tmp_path):
    async with office_in(tmp_path, AUTOMATIC) as office:
        office.watched_from = (DECEMBER.start + DECEMBER.end) / 2
        assert await close(office) == ([], {"2026-12": 1})


@pytest.mark.parametrize(("before", "after"), [(AUTOMATIC, SETTINGS), (SETTINGS, AUTOMATIC)], ids=["off", "on"])
async def test_switching_after_the_months_end_sends_nothing(tmp_path, before, after):
    async with office_in(tmp_path, before) as office:
        await office.start(after)
        assert await close(office) == ([], {"2026-12": 1})


ZONES = AUTOMATIC.replace(
    "customers:",
    """  east: {target: 99.9 %, send: automatically, time_zone: Asia/Tokyo}
  west: {target: 99.9 %, send: automatically, time_zone: America/New_York, interval: 1m}
  patient: {target: 99.9 %, send: automatically, down_at: 5 %, min_outage: 30m}
customers:
  tokyo: {sla: east, services: [shop], to: it@tokyo.example}
  york: {sla: west, services: [shop], to: it@york.example}
  slow: {sla: patient, services: [shop], to: it@slow.example}""",
)


async def test_each_report_goes_when_its_own_period_is_final(tmp_path):
    async with office_in(tmp_path, ZONES) as office:
        for name, hours in (("tokyo", -9), ("acme", 0), ("slow", 0.5), ("york", 5)):
            office.now = CLOSED_AT + hours * 3600 - 1
            assert await close(office) == ([], {})
            office.now += 1
            assert await close(office) == (["2026-12"], {})
            assert office.sent.waiting()[0].customer == name
            await office.deliver()


async def test_a_month_that_has_begun_only_in_the_east_can_be_listed(tmp_path):
    async with office_in(tmp_path, ZONES) as office:
        office.now = DECEMBER.end - 3600
        computed = await office.desk.drafts(Period.parse("2027-01"))
        watched = {draft.row.name: draft.row.lines[0].watched_seconds for draft in computed.drafts}
        assert (watched["tokyo"], watched["acme"], watched["york"]) == (8 * 3600, 0, 0)


async def test_a_period_whose_report_may_have_been_sent_before_a_restore_waits_for_an_operator(tmp_path):
    async with office_in(tmp_path, AUTOMATIC) as office:
        office.database.set_meta(UNKNOWN_UNTIL, CLOSED_AT)
        office.now = Period.parse("2027-02-03").start
        await office.start(AUTOMATIC)
        assert await close(office) == (["2027-01"], {"2026-12": 1})
        await office.send()
        assert await close(office) == (["2026-12", "2027-01"], {})
