"""Move the stored incidents, actions, deployments and job states of renamed services to their current names (shell).

The alarm engine does this when it starts, so that every reader of its file finds the current names.
"""

import contextlib
import logging
import sqlite3
from pathlib import Path

import msgspec

from cfa.incidents.actions import OperatorAction
from cfa.incidents.incident import Incident
from cfa.incidents.renaming import with_current_names
from cfa.uptime.record import FailingTime, RecordedOutage
from fivenines_core.model.renames import Renames

logger = logging.getLogger("cfa")

_TABLES = {
    "incidents": ("id", Incident),
    "actions": ("number", OperatorAction),
    "outages": ("id", RecordedOutage),
    "failing_times": ("id", FailingTime),
}
"""The tables whose rows name services in their ``body``, each with its key column and the type of the body."""


def rename_stored_services(path: Path, renames: Renames) -> None:
    """Update the engine's file in one transaction. If that fails, the next start tries again."""
    if not renames or not path.exists():
        return
    try:
        with contextlib.closing(sqlite3.connect(path)) as database, database:
            for former, current in renames.current.items():
                database.execute("UPDATE OR IGNORE jobs SET service = ? WHERE service = ?", (current, former))
                database.execute("UPDATE traffic_outages SET service = ? WHERE service = ?", (current, former))
                database.execute("UPDATE deployments SET service = ? WHERE service = ?", (current, former))
                for table in _TABLES:
                    _rename_in_bodies(database, table, former, renames)
    except (sqlite3.Error, msgspec.DecodeError) as error:
        logger.warning("past incidents keep the former names of their services for now: %s", error)


def _rename_in_bodies(database: sqlite3.Connection, table: str, former: str, renames: Renames) -> None:
    key, body_type = _TABLES[table]
    # The name begins a JSON string, or follows a comma in a mute's list of services.
    query = f"SELECT {key}, body FROM {table} WHERE instr(CAST(body AS TEXT), ?) OR instr(CAST(body AS TEXT), ?)"  # noqa: S608 -- constants
    for row_key, body in database.execute(query, (f'"{former}', f",{former}")).fetchall():
        stored = msgspec.json.decode(body)
        if (renamed := with_current_names(stored, body_type, renames)) != stored:
            update = f"UPDATE {table} SET body = ? WHERE {key} = ?"  # noqa: S608 -- constants
            database.execute(update, (msgspec.json.encode(renamed), row_key))
