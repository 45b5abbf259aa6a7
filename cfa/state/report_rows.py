"""Record in the database's ``meta`` table the last edition of each report that each receiver was sent (shell)."""

import sqlite3

PREFIX = "report:"


class ReportRows:
    """Mixin of :class:`cfa.state.database.StateStore` for scheduled reports. Call it on the store's thread."""

    _db: sqlite3.Connection

    def reports_sent(self) -> dict[str, int]:
        """Return the number of the last reported period, by :func:`cfa.reports.schedule.mark_key`."""
        rows = self._db.execute("SELECT key, value FROM meta WHERE key LIKE ?", (f"{PREFIX}%",))
        return {key.removeprefix(PREFIX): int(period) for key, period in rows}

    def set_report_marks(self, marks: dict[str, int]) -> None:
        """Replace all marks. The old ones go last, because new ones are derived from them."""
        known = self.reports_sent()
        for key, period in marks.items() - known.items():
            self.mark_reported([key], period)
        self._db.executemany("DELETE FROM meta WHERE key = ?", [(PREFIX + key,) for key in known if key not in marks])

    def mark_reported(self, keys: list[str], period: int) -> None:
        """Record that these receivers need no more editions up to and including ``period``."""
        self._db.executemany("INSERT OR REPLACE INTO meta VALUES (?, ?)", [(PREFIX + key, period) for key in keys])
