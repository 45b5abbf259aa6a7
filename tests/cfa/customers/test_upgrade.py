"""An upgrade that moves a figure does not mark a sent report as changed, but says if its credit differs."""

from msgspec.structs import replace

from cfa.customers.documents import unpack
from cfa.customers.sent import ReportKey
from tests.cfa.customers.office import office_in


async def send_and_upgrade(office, seconds_after: float) -> None:
    """Send a report with a minute of downtime as 0.5.0 did, and start with rules that give another figure."""
    office.set_downtime(60)
    await office.send()
    await office.deliver()
    await office.sent.update(replace(office.sent.latest("acme", "2026-12"), rules=0))
    office.set_downtime(seconds_after)
    await office.start()
    await office.closing.set_baselines()


async def test_a_moved_figure_with_the_same_credit_leaves_nothing_to_send(tmp_path):
    async with office_in(tmp_path) as office:
        await send_and_upgrade(office, 600)
        row = await office.acme()
        assert (row.state, row.credit_differs, row.sent[0].lines[0].downtime_seconds) == ("sent", False, 60)
        assert (await office.send()).queued == ()


async def test_a_later_change_is_marked_although_nobody_had_opened_the_list(tmp_path):
    async with office_in(tmp_path) as office:
        await send_and_upgrade(office, 600)
        office.set_downtime(700)
        await office.start()
        await office.closing.set_baselines()
        assert (await office.acme()).state == "changed"


async def test_another_credit_is_shown_and_can_be_corrected_once(tmp_path):
    async with office_in(tmp_path) as office:
        await send_and_upgrade(office, 3600)
        row = await office.acme()
        assert (row.state, row.credit_differs) == ("sent", True)

        assert (await office.send()).corrections == ("acme",)
        assert (await office.send()).queued == ()
        correction = unpack(await office.sent.document(ReportKey("acme", "2026-12", 2)))
        assert (correction.contract.replaced_lines[0].credit_percent, correction.uptime[0].credit_percent) == (0, 10)
