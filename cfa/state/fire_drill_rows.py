"""Query fire drills (scheduled test pages) in the alarm engine's database (shell).

A drill is stored as an ordinary incident with ordinary notifications; only its id prefix sets it apart.
"""

import sqlite3

import msgspec

from cfa.incidents.incident import FIRE_DRILL_PREFIX, Incident
from cfa.incidents.notification import DrillDelivery


class FireDrillRows:
    """Mixin of :class:`cfa.state.database.StateStore` for fire drills. Call it on the store's thread."""

    _db: sqlite3.Connection

    def fire_drills(self, limit: int = 1) -> list[tuple[Incident, list[DrillDelivery]]]:
        """Return the latest drills, newest first, each with the delivery status of its page at every destination."""
        bodies = self._db.execute(
            "SELECT body FROM incidents WHERE id >= ? AND id < ? ORDER BY id DESC LIMIT ?",
            (FIRE_DRILL_PREFIX, f"{FIRE_DRILL_PREFIX}~", limit),
        )
        drills = [msgspec.json.decode(body, type=Incident) for (body,) in bodies]
        return [(drill, self._drill_deliveries(drill)) for drill in drills]

    def _drill_deliveries(self, drill: Incident) -> list[DrillDelivery]:
        rows = self._db.execute(
            "SELECT destination, delivered_at, last_error FROM outbox WHERE incident = ? AND notify = 'trigger' ORDER BY number",
            (drill.id,),
        )
        return [DrillDelivery(destination=name, delivered_at=at, error=error) for name, at, error in rows]

    def abandon_test_pages(self, now: float) -> None:
        """Abandon the undelivered pages of finished drills, so that they wake nobody later."""
        self._db.execute(
            "UPDATE outbox SET abandoned_at = ? WHERE delivered_at IS NULL AND abandoned_at IS NULL AND notify = 'trigger' "
            "AND incident IN (SELECT id FROM incidents WHERE id >= ? AND id < ? AND closed_at IS NOT NULL)",
            (now, FIRE_DRILL_PREFIX, f"{FIRE_DRILL_PREFIX}~"),
        )
