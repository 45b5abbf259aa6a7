"""The journal of the lane of tables in the judgement's file: what came from outside its feed, and at which tick (shell).

Ticks are UTC seconds on the collector's clock. Whoever reads the feed again takes the same at the same ticks.
"""

import sqlite3

import msgspec

from cfa.detectors.counters.inputs import Cause, TableInputs

SCHEMA = """
CREATE TABLE IF NOT EXISTS tables_placed (number INTEGER PRIMARY KEY, at REAL NOT NULL);
CREATE TABLE IF NOT EXISTS tables_causes (at REAL PRIMARY KEY, body BLOB NOT NULL);
"""


class TableRows:
    """The part of :class:`cfa.engine.state.database.StateStore` that the lane of tables needs; blocking, called on the store's thread."""

    _db: sqlite3.Connection

    def _keep_table_inputs(self, inputs: TableInputs) -> None:
        self._db.executemany("INSERT OR IGNORE INTO tables_placed VALUES (?, ?)", inputs.placed)
        rows = [(at, msgspec.json.encode(causes)) for at, causes in inputs.causes]
        self._db.executemany("INSERT OR IGNORE INTO tables_causes VALUES (?, ?)", rows)

    def table_inputs(self, number: int, at: float) -> TableInputs:
        """Actions after the ``number``-th, and the causes known at the tick ``at`` and from then on."""
        placed = self._db.execute("SELECT number, at FROM tables_placed WHERE number > ? ORDER BY number", (number,))
        causes = self._db.execute(
            "SELECT at, body FROM tables_causes WHERE at >= (SELECT COALESCE(MAX(at), 0) FROM tables_causes WHERE at <= ?) "
            "ORDER BY at",
            (at,),
        )
        reached = self._db.execute("SELECT value FROM meta WHERE key = 'tables_at'").fetchone()
        return TableInputs(
            placed=tuple((n, after) for n, after in placed),
            causes=tuple((known, msgspec.json.decode(body, type=tuple[Cause, ...])) for known, body in causes),
            reached=0.0 if reached is None else float(reached[0]),
        )
