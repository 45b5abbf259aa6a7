"""Finished periods keep their objectives and targets."""

from cfa.reports.model.period import Period
from tests.cfa.customers.office import DECEMBER, SETTINGS, office_in

JANUARY = Period.parse("2027-01")
LOWERED = SETTINGS.replace("objective: 99.99", "objective: 99.5").replace("99.9 %", "99 %")


def objectives(office, service):
    configs = [office.history.config_at(office.config, month.end) for month in (DECEMBER, JANUARY)]
    return [config.inventory.services[service].objective for config in configs]


async def test_lower_terms_apply_from_the_running_month_on(tmp_path):
    async with office_in(tmp_path) as office:
        office.set_downtime(3600)
        before = await office.acme()
        await office.start(LOWERED)
        assert await office.acme() == before
        assert (await office.acme(JANUARY)).target == 0.99
        assert objectives(office, "shop") == [0.9999, 0.995]


async def test_a_renamed_service_keeps_its_terms_and_needs_no_correction(tmp_path):
    async with office_in(tmp_path) as office:
        office.set_downtime(3600)
        await office.send()
        await office.deliver()
        await office.start(LOWERED.replace("shop: {", "market: {was: shop, ").replace("[shop]", "[market]"))
        row = await office.acme()
        assert (row.state, row.lines[0].service, row.lines[0].credit_percent) == ("sent", "market", 10)
        assert objectives(office, "market") == [0.9999, 0.995]


async def test_a_restart_records_nothing_new(tmp_path):
    async with office_in(tmp_path) as office:
        recorded = office.database.terms()
        await office.start()
        assert office.database.terms() == recorded


async def test_a_finished_period_keeps_its_groups_and_the_first_groups_apply_to_the_time_before(tmp_path):
    def groups():
        configs = [office.history.config_at(office.config, month.end) for month in (DECEMBER, JANUARY)]
        return [config.inventory.group_of("shop") for config in configs]

    async with office_in(tmp_path) as office:
        await office.start(SETTINGS.replace("shop: {", "shop: {group: Front, "))
        assert groups() == ["Front", "Front"]
        office.now += 60
        await office.start(SETTINGS.replace("shop: {", "shop: {group: Back, "))
        assert groups() == ["Front", "Back"]
