"""Store the extra inputs of the counter pipeline, so that a replay after a restart gives the same result (shell).

The counter pipeline (:mod:`cfa.bulk`) evaluates per-table request counters in fixed time steps, called
ticks. A tick is identified by its time, in UTC seconds on the collector's clock. The counters can be read from the
collector again, but two other inputs cannot:

* ``tables_placed`` records the tick at which each operator action was applied.
* ``tables_causes`` records the other incidents that could explain a table's failures at each tick.
"""

import sqlite3

import msgspec

from cfa.incidents.counter_inputs import Cause, TableInputs

SCHEMA = """
CREATE TABLE IF NOT EXISTS tables_placed (number INTEGER PRIMARY KEY, at REAL NOT NULL);
CREATE TABLE IF NOT EXISTS tables_causes (at REAL PRIMARY KEY, body BLOB NOT NULL);
"""


class TableRows:
    """Mixin of :class:`cfa.state.database.StateStore` for counter inputs. Call it on the store's thread."""

    _db: sqlite3.Connection

    def _save_table_inputs(self, inputs: TableInputs) -> None:
        if inputs.reached:  # it goes back with the clock
            self._db.execute("INSERT OR REPLACE INTO meta VALUES ('tables_at', ?)", (inputs.reached,))
        self._db.executemany("INSERT OR IGNORE INTO tables_placed VALUES (?, ?)", inputs.placed)
        rows = [(at, msgspec.json.encode(causes)) for at, causes in inputs.causes]
        self._db.executemany("INSERT OR IGNORE INTO tables_causes VALUES (?, ?)", rows)

    def table_inputs(self, number: int, at: float) -> TableInputs:
        """Return the inputs needed to replay from a checkpoint taken at tick ``at``, after action ``number``."""
        action_ticks = self._db.execute(
            "SELECT number, at FROM tables_placed WHERE number > ? ORDER BY number", (number,)
        )
        causes = self._db.execute(
            "SELECT at, body FROM tables_causes WHERE at >= (SELECT COALESCE(MAX(at), 0) FROM tables_causes WHERE at <= ?) "
            "ORDER BY at",
            (at,),
        )
        last_tick_row = self._db.execute("SELECT value FROM meta WHERE key = 'tables_at'").fetchone()
        return TableInputs(
            placed=tuple((n, after) for n, after in action_ticks),
            causes=tuple((tick, msgspec.json.decode(body, type=tuple[Cause, ...])) for tick, body in causes),
            reached=0.0 if last_tick_row is None else float(last_tick_row[0]),
        )
