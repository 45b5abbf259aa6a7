"""Record in the database's ``meta`` table the last weekly report that each receiver was sent (shell)."""

import sqlite3

PREFIX = "report:"


class ReportRows:
    """Mixin of :class:`cfa.engine.state.database.StateStore` for weekly reports. Call it on the store's thread."""

    _db: sqlite3.Connection

    def reports_sent(self) -> dict[str, int]:
        """Return the number of the last reported week, by receiver."""
        rows = self._db.execute("SELECT key, value FROM meta WHERE key LIKE ?", (f"{PREFIX}%",))
        return {key.removeprefix(PREFIX): int(week) for key, week in rows}

    def set_report_receivers(self, names: list[str], week: int) -> None:
        """Replace the set of receivers. A new receiver gets the reports after ``week``."""
        known = self.reports_sent()
        self._db.executemany(
            "DELETE FROM meta WHERE key = ?", [(PREFIX + name,) for name in known if name not in names]
        )
        self.mark_reported([name for name in names if name not in known], week)

    def mark_reported(self, names: list[str], week: int) -> None:
        """Record that these receivers need no more reports up to and including ``week``."""
        self._db.executemany("INSERT OR REPLACE INTO meta VALUES (?, ?)", [(PREFIX + name, week) for name in names])
