"""Finished periods keep their settings."""

import pytest
from msgspec import structs

from cfa.reports.generating.stored_incidents import load_incidents, read_incidents
from cfa.reports.model.period import Period
from cfa.state.database import Commit
from cfa.uptime.terms import CustomerTerms, GeneralTerms, ServiceTerms, TermsHistory
from tests.cfa.customers.office import DECEMBER, SETTINGS, office_in
from tests.cfa.sample_report import outage

JANUARY = Period.parse("2027-01")
FEBRUARY = Period.parse("2027-02")
DAY = 86_400
WITH_LOG = 'shop: {counters: {log: "a.log", part: tenant}, '
WITH_OLD = SETTINGS.replace("shop: {", 'old: {url: "https://old.example/", title: Legacy, group: Front}\n  shop: {')
LOWERED = SETTINGS.replace("objective: 99.99", "objective: 99.5").replace("99.9 %", "99 %")


def inventories(office, months=(DECEMBER, JANUARY)):
    return [office.history.inventory_during(office.config.inventory, month.start, month.end) for month in months]


def objectives(office, service):
    return [inventory.services[service].objective for inventory in inventories(office)]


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
    settings = SETTINGS.replace(
        "shop: {", "nightly: {heartbeat: {every: 24h, grace: 1h, token_file: t}}\n  " + WITH_LOG
    ).replace("dune", "elm")
    async with office_in(tmp_path, WITH_OLD) as office:
        await office.start(settings)
        recorded = office.database.terms()
        await office.start(settings)
        assert office.database.terms() == recorded


async def test_a_finished_period_keeps_its_groups_and_the_first_groups_apply_to_the_time_before(tmp_path):
    def groups():
        return [inventory.group_of("shop") for inventory in inventories(office)]

    async with office_in(tmp_path) as office:
        await office.start(SETTINGS.replace("shop: {", "shop: {group: Front, "))
        assert groups() == ["Front", "Front"]
        office.now += 60
        await office.start(SETTINGS.replace("shop: {", "shop: {group: Back, "))
        assert groups() == ["Front", "Back"]


async def test_new_sources_for_uptime_apply_from_the_running_month_on(tmp_path):
    settings = SETTINGS.replace("shop: {", WITH_LOG)
    async with office_in(tmp_path, settings) as office:
        office.set_downtime(3600)
        before = await office.acme()
        await office.start(settings.replace("shop: {", "shop: {uptime_from: [servers], "))
        assert (await office.acme()).lines == before.lines
        assert inventories(office)[1].services["shop"].uptime_from == ("servers",)


async def test_a_source_that_is_added_later_can_have_read_a_finished_month(tmp_path):
    async with office_in(tmp_path) as office:
        await office.start(SETTINGS.replace("shop: {", WITH_LOG))
        assert inventories(office)[0].services["shop"].part_labels == {"servers": "tenant"}


async def test_a_removed_service_is_in_every_period_up_to_that_of_its_removal(tmp_path):
    async with office_in(tmp_path, WITH_OLD) as office:
        await office.start()
        december, january, february = inventories(office, (DECEMBER, JANUARY, FEBRUARY))
        assert (december.groups(), december.title_of("old")) == ({"Front": ["old"]}, "Legacy")
        assert december.is_configured("old")
        assert january.groups() == {"Front": ["old"]}
        assert not january.is_configured("old")
        assert "old" not in february.services


async def test_a_service_that_came_and_went_later_is_not_in_a_finished_month(tmp_path):
    async with office_in(tmp_path) as office:
        await office.start(WITH_OLD)
        office.now += DAY
        await office.start()
        assert [list(inventory.services) for inventory in inventories(office)] == [["shop"], ["shop", "old"]]


async def test_the_month_in_which_a_service_is_removed_keeps_its_line_and_its_credit(tmp_path):
    async with office_in(tmp_path, WITH_OLD.replace("[shop], to", "[shop, old], to")) as office:
        office.now = DECEMBER.start + 20 * DAY
        office.outages = [structs.replace(office.outage(office.now - 3600, office.now), service="old")]
        await office.start()
        office.now = JANUARY.start + DAY
        assert [(line.service, line.credit) for line in (await office.acme()).lines] == [("shop", 0), ("old", 10)]
        assert [line.service for line in (await office.acme(JANUARY)).lines] == ["shop"]


@pytest.mark.parametrize("zone", ["Asia/Tokyo", "America/New_York"])
@pytest.mark.parametrize("of_contract", [False, True])
async def test_a_finished_month_keeps_its_time_zone_and_the_next_begins_at_its_end(tmp_path, zone, of_contract):
    moved = SETTINGS.replace("send:", f"time_zone: {zone}, send:") if of_contract else f"{SETTINGS}time_zone: {zone}"
    async with office_in(tmp_path) as office:
        office.set_downtime(3600)
        before = await office.acme()
        await office.start(moved)
        office.now += DAY
        assert await office.acme(DECEMBER.in_zone(office.config.report_zone)) == before
        january = await office.acme(JANUARY.in_zone(office.config.report_zone))
        assert (january.start, january.time_zone) == (DECEMBER.end, zone)


async def test_terms_without_details_bring_back_nothing_that_left_at_an_unknown_time(tmp_path):
    async with office_in(tmp_path) as office:
        sla = office.config.customers[0].sla
        terms = [GeneralTerms(0, 0.999, {}), ServiceTerms(0, "old", 0.9), CustomerTerms(0, "elm", sla, ("old",))]
        renames = office.config.inventory.renames
        history = TermsHistory([*terms, *TermsHistory(terms, renames).changes(office.config, office.now)], renames)
        assert history.with_removed(office.config.customers) == list(office.config.customers)
        inventory = history.inventory_during(office.config.inventory, DECEMBER.start, DECEMBER.end)
        assert inventory.services == office.config.inventory.services


async def test_a_page_is_reported_by_what_notify_said_at_its_time(tmp_path):
    def paged(incidents):
        return [(each.paged_at is not None, each.outages[0].paged_at is not None) for each in incidents]

    async with office_in(tmp_path) as office:
        pages = [outage(start, 600, 600, "", service="shop") for start in (DECEMBER.end - DAY, DECEMBER.end + DAY)]
        office.database.apply(Commit(incidents=tuple((each.closed_at, each) for each in pages)), office.now)
        for settings in (SETTINGS.replace("shop: {", "shop: {notify: none, "), SETTINGS):
            await office.start(settings)
            span = (office.config.inventory, DECEMBER.start, JANUARY.end)
            assert paged(await load_incidents(office.database, *span)) == [(True, True), (False, False)]
            assert paged(read_incidents(tmp_path / "cfa.sqlite", *span)) == [(True, True), (False, False)]
            office.now += 2 * DAY


async def test_a_removed_source_is_still_one_that_the_collector_read_by_itself(tmp_path):
    async with office_in(tmp_path, SETTINGS.replace("shop: {", WITH_LOG)) as office:
        await office.start()
        assert [inventory.services["shop"].polled_sources for inventory in inventories(office)] == [{"servers"}, set()]
