"""Keep the details of failures within a bound in bytes, by deleting repeats of the same failure (shell).

Failures of one probe and host with the same cause, at most ``GAP_SECONDS`` apart, form a *run*. Its first and last
failure stay, and one for each hour between. A failure that follows deleted ones is marked, so that a later pass does
not take it for the start of another run. Counts are stored elsewhere and never change.
"""

import math
import sqlite3
from dataclasses import dataclass

import msgspec

GAP_SECONDS = 90.0
SAMPLE_SECONDS = 3600.0
ROWS_PER_STEP = 2_000
TARGET_RATIO = 0.8
"""A pass goes on below the bound, so that the next one is not due at once."""
ROW_OVERHEAD_BYTES = 150
"""A row's other columns, its index entry, and its part of the unused space in a page."""

_MARK = b',"follows_repeats":true}'


class _Cause(msgspec.Struct, frozen=True):
    check: str = msgspec.field(name="endpoint", default="")
    connection: str = ""
    operation: str = ""
    resource: str = msgspec.field(name="table", default="")
    outcome: str = ""
    reason: str = ""
    status: int | None = None


_decode_cause = msgspec.json.Decoder(_Cause).decode


@dataclass(slots=True)
class _Run:
    """The times of a run's latest failure, and of the latest one that stays for good.

    ``deletable`` is the id and size of its latest failure, unless that one stays. It is deleted if the run goes on.
    """

    last_at: float
    kept_at: float
    deletable: tuple[int, int] | None = None


class Thinning:
    """One pass over the failures, oldest first. If too few are repeats, it ends by deleting the oldest."""

    def __init__(self, bytes_max: int) -> None:
        self._bytes_max = bytes_max
        self._size = 0
        self._measured_id: int | None = -1
        """The id of the last row whose bytes have been added to ``_size``."""
        self._position: tuple[float, int] | None = (-math.inf, 0)
        """The time and id of the last row that has been searched for repeats."""
        self._runs: dict[tuple[str, int, _Cause], _Run] = {}

    def step(self, database: sqlite3.Connection) -> bool:
        """Do a limited amount of work within a transaction, and return whether there is more."""
        # A pass has three phases. It measures the rows until _measured_id is None, deletes repeats until _position is
        # None, and then deletes the oldest rows.
        if self._measured_id is not None:
            return self._measure(database, self._measured_id)
        if self._position is not None:
            self._delete_repeats(database, self._position)
            return self._size > self._bytes_max * TARGET_RATIO
        query = "SELECT id, length(observation) FROM failures ORDER BY at LIMIT ?"
        rows = database.execute(query, (ROWS_PER_STEP,)).fetchall()
        for number, size in rows:
            if self._size > self._bytes_max:
                self._delete(database, number, size)
        return bool(rows) and self._size > self._bytes_max

    def _measure(self, database: sqlite3.Connection, after: int) -> bool:
        # When no rows are left, max(id) is NULL, which ends this phase. The pass goes on only if the bound is exceeded.
        self._measured_id, size = database.execute(
            "SELECT max(id), total(size) FROM"
            " (SELECT id, length(observation) + ? AS size FROM failures WHERE id > ? ORDER BY id LIMIT ?)",
            (ROW_OVERHEAD_BYTES, after, 20 * ROWS_PER_STEP),
        ).fetchone()
        self._size += int(size)
        return self._measured_id is not None or self._size > self._bytes_max

    def _delete_repeats(self, database: sqlite3.Connection, after: tuple[float, int]) -> None:
        query = (
            "SELECT at, id, host, recused, observation FROM failures WHERE (at, id) > (?, ?) ORDER BY at, id LIMIT ?"
        )
        rows = database.execute(query, (*after, ROWS_PER_STEP)).fetchall()
        self._position = rows[-1][:2] if rows else None
        to_mark: dict[int, bytes] = {}
        for at, number, host, untrusted, body in rows:
            key = (host, untrusted, _decode_cause(body))
            is_marked = body.endswith(_MARK)
            run = self._runs.get(key)
            if run is None or (at - run.last_at > GAP_SECONDS and not is_marked):
                self._runs[key] = _Run(last_at=at, kept_at=at)
                continue
            if run.deletable is not None:
                last_id, last_size = run.deletable
                self._delete(database, last_id, last_size)
                to_mark.pop(last_id, None)
                if not is_marked:
                    to_mark[number] = body[:-1] + _MARK  # in place of the closing brace
            run.last_at = at
            run.deletable = (number, len(body))
            if at - run.kept_at >= SAMPLE_SECONDS:  # this one stays as the hour's sample
                run.kept_at = at
                run.deletable = None
        database.executemany("UPDATE failures SET observation = ?2 WHERE id = ?1", to_mark.items())

    def _delete(self, database: sqlite3.Connection, number: int, size: int) -> None:
        database.execute("DELETE FROM failures WHERE id = ?", (number,))
        self._size -= size + ROW_OVERHEAD_BYTES
