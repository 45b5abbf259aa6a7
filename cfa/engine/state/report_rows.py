"""The last weekly report that each receiver got, among the state's named numbers (shell)."""

import sqlite3

PREFIX = "report:"


class ReportRows:
    """The part of :class:`cfa.engine.state.database.StateStore` that weekly reports use; blocking, called on the store's thread."""

    _db: sqlite3.Connection

    def reports_sent(self) -> dict[str, int]:
        """Receiver → the number of its last week."""
        rows = self._db.execute("SELECT key, value FROM meta WHERE key LIKE ?", (f"{PREFIX}%",))
        return {key.removeprefix(PREFIX): int(week) for key, week in rows}

    def expect_reports(self, names: list[str], week: int) -> None:
        """These are all receivers now; a new one begins after ``week``."""
        known = self.reports_sent()
        self._db.executemany(
            "DELETE FROM meta WHERE key = ?", [(PREFIX + name,) for name in known if name not in names]
        )
        self.note_report([name for name in names if name not in known], week)

    def note_report(self, names: list[str], week: int) -> None:
        """These receivers are done with ``week``."""
        self._db.executemany("INSERT OR REPLACE INTO meta VALUES (?, ?)", [(PREFIX + name, week) for name in names])
