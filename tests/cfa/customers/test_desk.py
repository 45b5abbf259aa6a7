"""A report is released once, is kept as it was, and is corrected only if its figures change."""

import asyncio

from cfa.customers.documents import unpack
from cfa.customers.sent import ReportKey
from tests.cfa.customers.office import CLOSED_AT, SETTINGS, office_in


async def test_a_running_month_cannot_be_sent(tmp_path):
    async with office_in(tmp_path) as office:
        office.now = CLOSED_AT - 1
        assert (await office.send()).skipped == {"acme": "running", "dune": "no_address"}


async def test_two_operators_at_once_and_a_third_later_send_one_report(tmp_path):
    async with office_in(tmp_path) as office:
        results = await asyncio.gather(office.send(), office.send())
        assert sorted(result.queued for result in results) == [(), ("acme",)]
        await office.deliver()
        await office.start()
        assert (await office.send()).skipped["acme"] == "sent"
        assert not office.sent.waiting()


async def test_a_changed_figure_makes_a_marked_correction_and_the_first_report_stays(tmp_path):
    async with office_in(tmp_path) as office:
        await office.send()
        await office.deliver()
        office.set_downtime(0.3)
        assert (await office.acme()).state == "sent"
        office.set_downtime(3600)
        office.now += 60
        assert (await office.send()).corrections == ("acme",)

        first = unpack(await office.sent.document(ReportKey("acme", "2026-12", 1)))
        second = unpack(await office.sent.document(ReportKey("acme", "2026-12", 2)))
        assert (first.uptime[0].credit_percent, first.contract.replaces) == (0, None)
        assert (second.uptime[0].credit_percent, second.contract.replaces) == (10, CLOSED_AT)


async def test_a_report_that_reached_nobody_needs_no_correction(tmp_path):
    async with office_in(tmp_path) as office:
        await office.send()
        await office.deliver("550 no such user")
        assert (await office.acme()).state == "refused"
        office.set_downtime(3600)
        result = await office.send()
        assert (result.queued, result.corrections) == (("acme",), ())


async def test_only_an_added_address_gets_an_unchanged_report(tmp_path):
    async with office_in(tmp_path) as office:
        await office.send()
        await office.deliver()
        await office.start(SETTINGS.replace("it@acme.example", "[it@acme.example, cfo@acme.example]"))
        await office.send()
        (version,) = (await office.acme()).sent
        assert version.waiting == ("cfo@acme.example",)


async def test_a_cancelled_report_that_reached_nobody_is_made_anew_without_a_correction(tmp_path):
    automatic = SETTINGS.replace("manually", "automatically")
    async with office_in(tmp_path, automatic) as office:
        await office.closing.release_automatic()
        assert (await office.desk.cancel(lambda _: True, "eve")).cancelled == {"acme": ("it@acme.example",)}
        office.set_downtime(3600)
        await office.start(automatic.replace("acme: {", "acme: {title: Acme Inc., "))
        await office.closing.release_automatic()
        assert ((await office.acme()).state, office.sent.waiting()) == ("cancelled", [])
        assert (await office.send()).corrections == ()
        report = unpack(await office.sent.document(ReportKey("acme", "2026-12", 2)))
        assert (report.title, report.uptime[0].credit_percent, report.contract.replaces) == ("Acme Inc.", 10, None)


async def test_a_cancelled_correction_leaves_the_first_report_standing(tmp_path):
    async with office_in(tmp_path) as office:
        await office.send()
        await office.deliver()
        office.set_downtime(3600)
        await office.send()
        await office.desk.cancel(lambda _: True, "eve")
        assert (await office.acme()).state == "changed"
        office.outages = []
        assert (await office.send()).skipped["acme"] == "sent"
