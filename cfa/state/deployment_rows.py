"""Store the services' deployments in the alarm engine's database (shell)."""

import sqlite3
from collections.abc import Collection, Iterable

import msgspec

from fivenines_core.wire.deployment import Deployment

MAX_PER_SERVICE = 2_000
"""This lasts for the retention period at five deployments a day."""

# A replay finds the same deployments again. Their ``id`` keeps them from being added twice.
SCHEMA = """
CREATE TABLE IF NOT EXISTS deployments (
    id TEXT PRIMARY KEY, service TEXT NOT NULL, version TEXT NOT NULL, at REAL NOT NULL, source TEXT NOT NULL,
    author TEXT) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS deployments_of_service ON deployments (service, at);
"""


def save_deployments(database: sqlite3.Connection, deployments: Iterable[Deployment]) -> None:
    """Add deployments, and delete their services' oldest beyond the limit."""
    for each in deployments:
        database.execute(
            "INSERT OR IGNORE INTO deployments VALUES (?, ?, ?, ?, ?, ?)",
            (f"{each.service} {each.at} {each.version}", each.service, each.version, each.at, each.source, each.by),
        )
        database.execute(
            "DELETE FROM deployments WHERE id IN "
            "(SELECT id FROM deployments WHERE service = ? ORDER BY at DESC LIMIT -1 OFFSET ?)",
            (each.service, MAX_PER_SERVICE),
        )


def read_deployments(
    database: sqlite3.Connection, services: Collection[str], since: float, until: float
) -> list[Deployment]:
    """Return the deployments of these services in ``[since, until)``, newest first."""
    # DISTINCT, because a replay after a rename stores a deployment again, with the new name in its id.
    rows = database.execute(
        "SELECT DISTINCT service, version, at, source, author FROM deployments "
        "WHERE service IN (SELECT value FROM json_each(?)) AND at >= ? AND at < ? ORDER BY at DESC",
        (msgspec.json.encode(list(services)).decode(), since, until),
    )
    return [
        Deployment(service=service, version=version, at=at, source=source, by=by)
        for service, version, at, source, by in rows
    ]
