"""Put outages of any release through the migration of the outages of traffic."""

import sqlite3
from contextlib import closing

from msgspec import structs

from cfa.migrations.database.traffic_outages import move_traffic_outages
from cfa.migrations.readers.traffic_outages import recorded_traffic
from cfa.state.outage_rows import read_failing_times, read_outages, read_traffic_outages, save_outages
from fivenines_core.model.renames import Renames

TABLES = """
CREATE TABLE outages (id TEXT PRIMARY KEY, ended_at REAL, body BLOB);
CREATE TABLE failing_times (id TEXT PRIMARY KEY, ended_at REAL, body BLOB);
CREATE TABLE traffic_outages (id TEXT PRIMARY KEY, service TEXT, ended_at REAL, body BLOB);
"""


def migrated(outages):
    """Return the outages of checks, the failing times and the recorded traffic that these outages become."""
    with closing(sqlite3.connect(":memory:")) as database:
        database.executescript(TABLES)
        save_outages(database, outages)
        move_traffic_outages(database)
        of_traffic = recorded_traffic(read_traffic_outages(database, 0), Renames())
        return read_outages(database, 0), read_failing_times(database, 0), of_traffic


def with_migrated(record, outages):
    """Return a record with these outages, as it is read after the migration."""
    of_checks, times, of_traffic = migrated(outages)
    return structs.replace(record, recorded_traffic=of_traffic).with_outages(of_checks).with_failing_times(times)
