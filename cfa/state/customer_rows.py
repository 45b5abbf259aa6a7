"""Store the terms of each time, the key for the names of customers' pages, and the reports sent to them (shell).

None of these expires, because a report may be disputed years later. :mod:`cfa.customers.sent` defines a report's body.
"""

import sqlite3
from collections.abc import Sequence

import msgspec

from cfa.state.secret_keys import read_or_make_key
from cfa.state.transaction import transaction
from cfa.uptime.terms import Terms

SCHEMA = """
CREATE TABLE IF NOT EXISTS terms (number INTEGER PRIMARY KEY, body BLOB NOT NULL);
CREATE TABLE IF NOT EXISTS page_keys (key TEXT PRIMARY KEY) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS customer_reports (id TEXT PRIMARY KEY, body BLOB NOT NULL, document BLOB NOT NULL);
"""


class CustomerRows:
    """Mixin of :class:`cfa.state.database.EngineDatabase`. Call it on the database's thread."""

    _db: sqlite3.Connection

    def terms(self) -> list[Terms]:
        """Return all terms, oldest first."""
        return read_terms(self._db)

    def add_terms(self, changed: Sequence[Terms]) -> None:
        """Record new terms."""
        with transaction(self._db):
            rows = [(msgspec.json.encode(terms),) for terms in changed]
            self._db.executemany("INSERT INTO terms (body) VALUES (?)", rows)

    def page_key(self) -> str:
        """Return the secret from which the names of customers' pages follow. It is made at first use."""
        return read_or_make_key(self._db, "page_keys")

    def has_customer_reports(self) -> bool:
        """Return whether any report has been released to a customer."""
        return self._db.execute("SELECT 1 FROM customer_reports LIMIT 1").fetchone() is not None

    def customer_reports(self) -> list[bytes]:
        """Return the bodies of all released reports."""
        return [body for (body,) in self._db.execute("SELECT body FROM customer_reports")]

    def customer_document(self, report_id: str) -> bytes:
        """Return the content of a released report."""
        query = "SELECT document FROM customer_reports WHERE id = ?"
        return bytes(self._db.execute(query, (report_id,)).fetchone()[0])

    def add_customer_reports(self, rows: Sequence[tuple[str, bytes, bytes]]) -> None:
        """Store reports, each as its id, its body and its document. Either all are stored, or none."""
        with transaction(self._db):
            self._db.executemany("INSERT OR REPLACE INTO customer_reports VALUES (?, ?, ?)", rows)

    def update_customer_report(self, report_id: str, body: bytes) -> None:
        """Replace a report's body. Its document never changes."""
        self._db.execute("UPDATE customer_reports SET body = ? WHERE id = ?", (body, report_id))


def read_terms(database: sqlite3.Connection) -> list[Terms]:
    """Return all terms from any connection."""
    decoder = msgspec.json.Decoder(Terms)
    return [decoder.decode(body) for (body,) in database.execute("SELECT body FROM terms ORDER BY number")]
