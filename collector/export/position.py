"""Save how far the export to one remote-write receiver has got, so that it resumes after a restart (shell).

A frame is a position in the feed (a cursor) with the timestamp under which the totals up to there are sent.

Each receiver has an SQLite file, ``<data_dir>/remote_write/<name>.db``. Frames are recorded before they are sent, and
the totals after they are accepted, each in one durable transaction. After a crash in between, the same samples are sent
again.
"""

import json
import sqlite3
from collections.abc import Iterable
from pathlib import Path

import msgspec

from collector.export.batches import Frame
from collector.ledger.running_totals import ChangedKeys, ExportTotals
from fivenines_core.io.durable_files import SQLITE_FULL_SYNC, make_folder

_TABLES = (
    "CREATE TABLE IF NOT EXISTS position (id INTEGER PRIMARY KEY CHECK (id = 1), body TEXT NOT NULL)",
    "CREATE TABLE IF NOT EXISTS totals (kind TEXT, key TEXT, numbers TEXT NOT NULL, PRIMARY KEY (kind, key)) WITHOUT ROWID",
)
_UPSERT_TOTAL = "INSERT OR REPLACE INTO totals VALUES (?, ?, ?)"


class ExportPosition(msgspec.Struct, frozen=True, kw_only=True):
    """A receiver's progress.

    ``told`` is the last frame that the receiver accepted. ``sending`` holds the frames in flight. ``hosts`` maps each
    host to its latest health report, as (is untrusted, time). ``published_parts`` are those with which the frames in
    flight were packed.
    """

    told: Frame
    sending: tuple[Frame, ...] = ()
    hosts: dict[str, tuple[bool, float]] = {}
    published_parts: tuple[str, ...] = ()


class PositionFile:
    """Reads and writes one receiver's position. Methods block, and raise ``sqlite3.Error`` or ``OSError``."""

    def __init__(self, path: Path, *, start: int) -> None:
        """Open or create the file. ``start`` is the initial cursor of a new receiver."""
        make_folder(path.parent, 0o700)
        self._database = sqlite3.connect(path, isolation_level=None, check_same_thread=False)
        for statement in ("PRAGMA journal_mode = WAL", "PRAGMA synchronous = FULL", SQLITE_FULL_SYNC, *_TABLES):
            self._database.execute(statement)
        row = self._database.execute("SELECT body FROM position").fetchone()
        self.position = (
            msgspec.json.decode(row[0], type=ExportPosition) if row else ExportPosition(told=Frame(start, 0))
        )
        if row is None:
            self._write(self.position)

    def close(self) -> None:
        """Close the database."""
        self._database.close()

    def load_totals(self, cells_max: int) -> ExportTotals:
        """Load the totals that were saved with :attr:`position`. ``cells_max`` limits their number of label sets."""
        totals = ExportTotals(hosts=dict(self.position.hosts), cells_max=cells_max)
        for kind, key, numbers in self._database.execute("SELECT kind, key, numbers FROM totals"):
            if kind == "cell":
                totals.cells[tuple(json.loads(key))] = tuple(json.loads(numbers))
            else:
                totals.missed[tuple(json.loads(key))] = int(numbers)
        return totals

    def mark_sending(self, frames: tuple[Frame, ...], published_parts: tuple[str, ...]) -> None:
        """Record the frames that are about to be sent."""
        self._write(msgspec.structs.replace(self.position, sending=frames, published_parts=published_parts))

    def skip_to(self, cursor: int) -> None:
        """Continue after ``cursor``, abandoning any frames in flight."""
        self._write(msgspec.structs.replace(self.position, told=Frame(cursor, self.position.told.at_ms), sending=()))

    def mark_sent(self, frame: Frame, totals: ExportTotals, changed: ChangedKeys) -> None:
        """Record that everything up to ``frame`` was accepted or permanently rejected, and save the changed totals."""
        after = ExportPosition(told=frame, hosts=totals.hosts)
        rows = [("cell", json.dumps(cell), json.dumps(totals.cells[cell])) for cell in changed.cells]
        rows += [("missed", json.dumps(key), str(totals.missed[key])) for key in changed.missed]
        self._write(after, rows)

    def _write(self, position: ExportPosition, rows: Iterable[tuple[str, str, str]] = ()) -> None:
        self._database.execute("BEGIN IMMEDIATE")
        try:
            self._database.executemany(_UPSERT_TOTAL, rows)
            self._database.execute(
                "INSERT OR REPLACE INTO position VALUES (1, ?)", (msgspec.json.encode(position).decode(),)
            )
            self._database.execute("COMMIT")
        except BaseException:
            if self._database.in_transaction:
                self._database.execute("ROLLBACK")
            raise
        self.position = position
