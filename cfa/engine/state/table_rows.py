"""Journal the inputs that the counter pipeline gets from outside its feed, so that a replay is exact (shell).

The counter pipeline (:mod:`cfa.engine.counters`) evaluates per-table request counters. Its outside inputs are operator
actions and causes (other incidents that can explain failures). Each is stored with its tick, in UTC seconds on the
collector's clock, and a replay applies it at the same tick.
"""

import sqlite3

import msgspec

from cfa.detectors.counters.inputs import Cause, TableInputs

SCHEMA = """
CREATE TABLE IF NOT EXISTS tables_placed (number INTEGER PRIMARY KEY, at REAL NOT NULL);
CREATE TABLE IF NOT EXISTS tables_causes (at REAL PRIMARY KEY, body BLOB NOT NULL);
"""


class TableRows:
    """Mixin of :class:`cfa.engine.state.database.StateStore` for counter inputs. Call it on the store's thread."""

    _db: sqlite3.Connection

    def _save_table_inputs(self, inputs: TableInputs) -> None:
        self._db.executemany("INSERT OR IGNORE INTO tables_placed VALUES (?, ?)", inputs.placed)
        rows = [(at, msgspec.json.encode(causes)) for at, causes in inputs.causes]
        self._db.executemany("INSERT OR IGNORE INTO tables_causes VALUES (?, ?)", rows)

    def table_inputs(self, number: int, at: float) -> TableInputs:
        """Return the ticks of the actions after the ``number``-th, and the causes known at tick ``at`` and later."""
        placed = self._db.execute("SELECT number, at FROM tables_placed WHERE number > ? ORDER BY number", (number,))
        causes = self._db.execute(
            "SELECT at, body FROM tables_causes WHERE at >= (SELECT COALESCE(MAX(at), 0) FROM tables_causes WHERE at <= ?) "
            "ORDER BY at",
            (at,),
        )
        reached = self._db.execute("SELECT value FROM meta WHERE key = 'tables_at'").fetchone()
        return TableInputs(
            placed=tuple((n, after) for n, after in placed),
            causes=tuple((tick, msgspec.json.decode(body, type=tuple[Cause, ...])) for tick, body in causes),
            reached=0.0 if reached is None else float(reached[0]),
        )
