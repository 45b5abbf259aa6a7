"""Store the subscribers of status pages, and each page's record of mailings (shell).

:mod:`cfa.customers.subscriptions` defines the bodies. It reads them once at the start, and from then on only writes.
"""

import sqlite3

SCHEMA = """
CREATE TABLE IF NOT EXISTS subscribers (
    token TEXT PRIMARY KEY, page TEXT NOT NULL, confirmed_at REAL, body BLOB NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS mailings (page TEXT PRIMARY KEY, body BLOB NOT NULL) WITHOUT ROWID;
"""


class SubscriptionRows:
    """Mixin of :class:`cfa.state.database.EngineDatabase` for subscriptions. Call it on the database's thread."""

    _db: sqlite3.Connection

    def has_subscription_rows(self) -> bool:
        """Return whether any address is stored, confirmed or not."""
        return self._db.execute("SELECT 1 FROM subscribers LIMIT 1").fetchone() is not None

    def subscriber_count(self) -> int:
        """Return the number of confirmed subscriptions."""
        return int(self._db.execute("SELECT COUNT(confirmed_at) FROM subscribers").fetchone()[0])

    def subscribers(self) -> list[bytes]:
        """Return the bodies of all subscriptions."""
        return [body for (body,) in self._db.execute("SELECT body FROM subscribers")]

    def subscriber_tokens(self) -> set[str]:
        """Return the tokens of all subscriptions."""
        return {token for (token,) in self._db.execute("SELECT token FROM subscribers")}

    def save_subscriber(self, token: str, page: str, confirmed_at: float | None, body: bytes) -> None:
        """Add or replace a subscription."""
        self._db.execute("INSERT OR REPLACE INTO subscribers VALUES (?, ?, ?, ?)", (token, page, confirmed_at, body))

    def delete_subscriber(self, token: str) -> None:
        """Delete a subscription."""
        self._db.execute("DELETE FROM subscribers WHERE token = ?", (token,))

    def mailings(self) -> dict[str, bytes]:
        """Return the record of each page."""
        return dict(self._db.execute("SELECT page, body FROM mailings"))

    def save_mailings(self, page: str, body: bytes) -> None:
        """Add or replace the record of a page."""
        self._db.execute("INSERT OR REPLACE INTO mailings VALUES (?, ?)", (page, body))
