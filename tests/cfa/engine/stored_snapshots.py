"""Snapshots and messages that earlier releases wrote, as the migration leaves them."""

from pathlib import Path

import msgspec

from cfa.delivery.planning.planner import Planner
from cfa.delivery.planning.routes import Routes
from cfa.engine.evaluator import Evaluator
from cfa.incidents.notification import Notification
from cfa.migrations.database.notifications import upgrade_notification
from cfa.migrations.snapshots.conversion import upgrade_snapshot

SNAPSHOTS = Path(__file__).parents[2] / "recordings" / "engine_snapshots"


def restore_old(config, data):
    """Return the evaluator of an earlier release's snapshot."""
    snapshot, _ = upgrade_snapshot(data, config)
    return Evaluator.restore(config, snapshot)


def migrated_messages(config, incidents, stored):
    """Return decoded rows of an old outbox as notifications."""
    routes = Routes.from_config(config.destinations, config.routes, config.escalations)
    planner = Planner(routes, config.region, config.inventory)
    for incident in incidents:
        if incident.state == "open":
            planner.recall(incident, (), {}, 0.0)
    for each in stored:
        upgrade_notification(each, planner.tracked, routes)
    return msgspec.convert(stored, list[Notification])
