"""Fire drills in the judgement's file: incidents and notifications like all others, under ids of their own (shell)."""

import sqlite3

import msgspec

from cfa.incidents.incident import TESTS, Incident
from cfa.incidents.notification import Told


class FireDrillRows:
    """The part of :class:`cfa.engine.state.database.StateStore` that fire drills use; blocking, called on the store's thread."""

    _db: sqlite3.Connection

    def fire_drills(self, limit: int = 1) -> list[tuple[Incident, list[Told]]]:
        """The newest drills, newest first, each with what became of its page."""
        bodies = self._db.execute(
            "SELECT body FROM incidents WHERE id >= ? AND id < ? ORDER BY id DESC LIMIT ?", (TESTS, f"{TESTS}~", limit)
        )
        drills = [msgspec.json.decode(body, type=Incident) for (body,) in bodies]
        return [(drill, self._told_of(drill)) for drill in drills]

    def _told_of(self, drill: Incident) -> list[Told]:
        rows = self._db.execute(
            "SELECT destination, delivered_at, last_error FROM outbox WHERE incident = ? AND notify = 'trigger' ORDER BY number",
            (drill.id,),
        )
        return [Told(destination=name, delivered_at=at, error=error) for name, at, error in rows]

    def give_up_tests(self, now: float) -> None:
        """A test page that its destination has not taken when the drill is over wakes nobody later."""
        self._db.execute(
            "UPDATE outbox SET abandoned_at = ? WHERE delivered_at IS NULL AND abandoned_at IS NULL AND notify = 'trigger' "
            "AND incident IN (SELECT id FROM incidents WHERE id >= ? AND id < ? AND closed_at IS NOT NULL)",
            (now, TESTS, f"{TESTS}~"),
        )
