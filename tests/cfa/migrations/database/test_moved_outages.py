"""The outages of traffic that releases up to 0.4.0 recorded are set apart, and get failing times."""

from contextlib import closing

import pytest

from cfa.migrations.database.traffic_outages import move_traffic_outages
from cfa.migrations.readers.traffic_outages import recorded_traffic
from cfa.state.database import EngineDatabase
from cfa.state.outage_rows import save_outages
from cfa.state.renamed_rows import rename_stored_services
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.record import EVERY_CLIENT
from fivenines_core.model.renames import Renames
from fivenines_core.model.spans import Stretch
from tests.cfa.migrations.old_outages import migrated, with_migrated
from tests.cfa.uptime.uptime_support import END, START, inventory_of, outage

OF_ELM = {"elm": (Stretch(START + 110, START + 190),)}


def test_only_the_outages_of_checks_stay():
    of_checks = outage("checks", 0, 60)
    kept, (time,), of_traffic = migrated([of_checks, outage("servers", 100, 200, 0.5)])
    assert kept == [of_checks]
    assert (time.source, time.incident, time.ended_at, time.share) == ("servers", "i-1", START + 200, 0.5)
    assert of_traffic["shop"]["servers"].stretches(None) == [Stretch(START + 100, START + 200, 0.5)]


def test_a_blip_keeps_its_downtime_but_gets_no_failing_time():
    _, times, of_traffic = migrated([outage("servers", 100, 105, is_blip=True, incident=None)])
    assert times == []
    assert of_traffic["shop"]["servers"].stretches(None) == [Stretch(START + 100, START + 105)]


def test_a_lone_clients_failure_masks_every_client():
    _, (time,), _ = migrated([outage("clients", 0, 300, 0.0)])
    assert (time.lone_client, time.started_at, time.ended_at) == (EVERY_CLIENT, START, START + 300)


@pytest.mark.parametrize(("of_checks", "parts"), [([], ["elm"]), ([outage("checks", 150, 160)], [])])
def test_a_balancers_outage_takes_the_parts_of_the_servers_unless_checks_failed_too(of_checks, parts):
    at_servers = outage("servers", 100, 200, 0.1, parts=OF_ELM, is_limited_to_parts=True)
    _, times, _ = migrated([*of_checks, at_servers, outage("clients", 100, 200, 0.1, knows_parts=False)])
    assert [list(time.parts) for time in times if time.source == "clients"] == [parts]


def test_a_needed_service_is_down_in_the_bad_stretches_of_a_mild_outage():
    mild = outage("servers", 0, 1000, stretches=(Stretch(START, START + 60), Stretch(START + 60, START + 1000, 0.01)))
    calculator = UptimeCalculator(inventory_of(), with_migrated(UptimeRecord(), [mild]), END)
    assert calculator.down_spans(["shop"], START, END) == [(START, START + 60)]


def test_moved_outages_survive_a_second_migration_follow_a_rename_and_expire(tmp_path):
    path = tmp_path / "cfa.sqlite"
    with closing(EngineDatabase(path)) as database:
        save_outages(database._db, [outage("servers", 100, 200)])
        move_traffic_outages(database._db)
        move_traffic_outages(database._db)
        rename_stored_services(path, Renames({"shop": "store"}))
        assert [time.service for time in database.failing_times(0)] == ["store"]
        assert list(recorded_traffic(database.traffic_outages(0), Renames())) == ["store"]

        database.delete_expired(now=START + 401 * 86_400)
        assert database.traffic_outages(0) == []
