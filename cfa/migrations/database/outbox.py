"""Complete the outbox of earlier releases (shell)."""

import sqlite3
from functools import partial

import msgspec

from cfa.config import CfaConfig
from cfa.delivery.planning.planner import Planner
from cfa.delivery.planning.routes import Routes
from cfa.incidents.incident import Incident
from cfa.migrations.database.notifications import upgrade_notification
from cfa.migrations.database.rows import rewrite_bodies
from cfa.state.columns import column_names


def add_origin_column(database: sqlite3.Connection) -> None:
    """Add the column that release 0.1.0 lacked. Its index is made here too, because it needs the column."""
    if "origin" not in column_names(database, "outbox"):
        database.execute("ALTER TABLE outbox ADD COLUMN origin TEXT")
    database.execute("CREATE INDEX IF NOT EXISTS outbox_second_route ON outbox (incident) WHERE origin IS NOT NULL")


def upgrade_notifications(database: sqlite3.Connection, config: CfaConfig) -> None:
    """Convert the notifications, and fit those about open incidents to the alerts that these have now."""
    routes = Routes.from_config(config.destinations, config.routes, config.escalations)
    planner = Planner(routes, config.region, config.inventory)
    for (body,) in database.execute("SELECT body FROM incidents WHERE closed_at IS NULL"):
        planner.recall(msgspec.json.decode(body, type=Incident), sent=(), counts={}, now=0.0)
    rewrite_bodies(database, "outbox", partial(upgrade_notification, open_incidents=planner.tracked, routes=routes))
