"""Bring the alarm engine's database to today's version, in numbered steps (shell).

A step is one transaction, which also sets the file's version. If it fails or is killed, the old state is whole, and the
next start repeats it. Missing tables need no step, because they are created whenever the file is opened.

Every change must leave today's rows alone. A new file and a repaired one have version 0 and go through all steps, and a
standby's copy has the version of its peer.
"""

import logging
import sqlite3
from collections.abc import Callable, Sequence
from functools import partial

from cfa.config import CfaConfig
from cfa.migrations.database.evaluator import upgrade_jobs, upgrade_snapshots
from cfa.migrations.database.outages import add_outages_of_incidents
from cfa.migrations.database.outbox import add_origin_column, upgrade_notifications
from cfa.migrations.database.rows import rewrite_bodies
from cfa.migrations.database.traffic_outages import move_traffic_outages
from cfa.migrations.readers.incidents import upgrade_incident
from cfa.state.transaction import transaction
from cfa.state.version import VERSION, set_version, version_of

logger = logging.getLogger("cfa.migrations")

type Change = Callable[[sqlite3.Connection], None]


def _steps(config: CfaConfig) -> dict[int, Sequence[Change]]:
    """Return the changes of each step, by the version that the step leads to."""
    return {
        # Releases up to 0.7.0 converted their rows at each read, so a file up to version 10 can hold every shape.
        11: (
            add_origin_column,
            add_outages_of_incidents,
            move_traffic_outages,  # after that, which must not find the table emptied
            partial(rewrite_bodies, table="incidents", upgrade=upgrade_incident),
            upgrade_jobs,
            partial(upgrade_snapshots, config=config),
            partial(upgrade_notifications, config=config),  # last, because snapshots can change open incidents
        ),
    }


def migrate(database: sqlite3.Connection, config: CfaConfig) -> None:
    """Apply the steps that a database lacks. Raises ``OSError`` if a later release has written it."""
    found = version_of(database)
    if found > VERSION:
        raise OSError(
            f"the alarm engine's database has version {found}, but this fivenines reads only up to {VERSION}: "
            "run the newer fivenines, or restore a backup"
        )
    for version, changes in _steps(config).items():
        if version > found:
            logger.info("bringing the alarm engine's database to version %d", version)
            with transaction(database):
                for change in changes:
                    change(database)
                set_version(database, version)
