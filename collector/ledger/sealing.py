"""Seal finished five-minute intervals of the ledger into immutable, numbered versions (shell).

While an interval is open, its counts accumulate in the ``running`` table. *Sealing* packs them into one compressed row
of the ``sealed`` table, as version 1. A sealed row is never changed. Late data makes a further version, and so does
each exclusion. Late data waits in ``running`` too, while the table ``reopened`` lists the sealed intervals that an
exclusion has touched. The table ``exports`` lists the versions that were written to the history.

Old versions are exported to Parquet files (the *history*) and deleted from SQLite. Such a version must be copied back
before the next one can be built on it.
"""

import json
import sqlite3
from collections.abc import Sequence
from math import inf

import numpy as np

from collector.ledger import columns, schema
from collector.ledger.columns import FLAG_BITS, ID, UNTRUSTED, Table
from collector.ledger.exclusion import (
    Exclusion,
    diff_excluded,
    find_excluded_ids,
    flag_excluded,
    select_in_force,
)
from collector.ledger.renamed import under_all_names
from collector.ledger.series_numbers import SeriesRegistry
from fivenines_core.model.renames import Renames
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.series import Reading

FIRST, LATE, EMPTY, EXCLUSION, RESTORED = "first", "late", "empty", "exclusion", "restored"
"""The causes for which a version is created."""

_SELECT_VERSIONS = (
    "SELECT start, version FROM sealed WHERE start = ?1 UNION SELECT start, version FROM exports WHERE start = ?1"
)
_SEALED = "SELECT start FROM sealed WHERE start {0} UNION SELECT start FROM exports WHERE start {0}"
"""The starts of the intervals that were ever sealed. ``{0}`` is a condition on the start, such as ``< ?1``."""
_GAPS = (
    f"SELECT start, next FROM (SELECT start, lead(start) OVER (ORDER BY start) AS next FROM ({_SEALED.format('>= ?1')}))"  # noqa: S608
    f" WHERE next - start > {INTERVAL_SECONDS}"
)
"""The starts of the sealed intervals on both sides of each gap, from the start ``?1`` on."""


class Sealer:
    """The sealing and exclusion logic of :class:`collector.ledger.ledger.Ledger`. Call its methods in a transaction."""

    def __init__(self, database: sqlite3.Connection, series_registry: SeriesRegistry, renames: Renames) -> None:
        self._renames = renames
        self._database = database
        self._execute = database.execute
        self._series_registry = series_registry
        self.exclusions = under_all_names(select_in_force(read_exclusions(database)), renames)

    def find_due(self, latest: float, *, reopened: bool) -> list[tuple[int, int, str]]:
        """Return ``(start, next version, cause)`` of the intervals up to ``latest`` that have something to seal.

        An interval whose newest version exists only in the Parquet history is left out until it is restored
        (:meth:`find_versions_to_restore`).

        A sealed interval with late data is due only if the argument ``reopened`` is true, so that the caller can gather
        such data. One that only an exclusion has touched is due at once.
        """
        include_late_data = reopened
        with_new_counts = set(self._find_unsealed_starts(latest))
        query = "SELECT start, cause FROM reopened WHERE start <= ?"
        exclusion_causes = dict(self._execute(query, (latest,)).fetchall())
        due = []
        for start in sorted(with_new_counts.union(exclusion_causes)):
            newest = self.newest_version(start)
            has_new_counts = start in with_new_counts
            if newest == 0:
                due.append((start, 1, FIRST))
            elif (include_late_data or not has_new_counts) and self._is_stored_locally(start, newest):
                due.append((start, newest + 1, LATE if has_new_counts else exclusion_causes[start]))
        return due

    def _find_unsealed_starts(self, latest: float) -> list[int]:
        """Return the starts of intervals with running counts, skipping through the index to avoid a full scan."""
        starts: list[int] = []
        after = -1
        while True:
            query = "SELECT min(start) FROM running WHERE start > ? AND start <= ?"
            (start,) = self._execute(query, (after, latest)).fetchone()
            if start is None:
                return starts
            starts.append(start)
            after = start

    def newest_version(self, start: int) -> int:
        """Return the interval's newest version in the file or the history; 0 if there is none."""
        return max((version for _, version in self._execute(_SELECT_VERSIONS, (start,))), default=0)

    def seal(self, start: int, version: int, at: float, cause: str, *added: Table) -> list[Reading]:
        """Write ``version``: the previous version plus the counts received since and any ``added``, with excluded rows flagged.

        Returns the counts of the previous version that became excluded (positive) or are no longer excluded (negative),
        for the alarm engine. Newly received counts are not included: the alarm engine was notified of their exclusion
        when they arrived.
        """
        previous = columns.sum_tables([columns.unpack_table(body) for body in self._read_bodies(start, version - 1)])
        table = columns.sum_tables([_clear_excluded_flags(previous), self._read_running(start), *added])
        ids = self._find_excluded_ids(start, table, self.exclusions)
        self.insert_version(start, version, at, cause, flag_excluded(table, ids))
        for sql_table in ("running", "reopened"):
            self._execute(f"DELETE FROM {sql_table} WHERE start = ?", (start,))  # noqa: S608
        return list(diff_excluded(start, previous, ids, self._series_registry.get))

    def add_past(self, start: int, table: Table, at: float, sealed_until: float) -> list[Reading]:
        """Add counts to an interval, and seal it at once if it has ended by ``sealed_until`` and needs no restoring.

        Returns the same as :meth:`seal`.
        """
        version = self.newest_version(start)
        is_in_history = version and not self._is_stored_locally(start, version)
        if start + INTERVAL_SECONDS <= sealed_until and not is_in_history:
            return self.seal(start, version + 1, at, LATE if version else FIRST, table)
        for row in table.T.tolist():
            self._execute(schema.ADD_RUNNING, (start, *row))
        return []

    def _find_excluded_ids(self, start: int, table: Table, exclusions: Sequence[Exclusion]) -> list[int]:
        return find_excluded_ids(exclusions, start, self._series_registry.select(np.unique(table[ID]).tolist()))

    def insert_version(self, start: int, version: int, at: float, cause: str, table: Table) -> None:
        """Insert a sealed version together with its summary: the same counts by fewer dimensions, for queries."""
        summary = columns.regroup(table, self._series_registry.map_to_summary_ids())
        row = (start, version, at, columns.pack_table(summary), columns.pack_table(table), cause)
        self._execute("INSERT INTO sealed VALUES (?, ?, ?, ?, ?, ?)", row)

    def _read_bodies(self, start: int, version: int) -> list[bytes]:
        """Return a list with the version's packed counts, which is empty for version 0."""
        sealed = self._execute("SELECT body FROM sealed WHERE start = ? AND version = ?", (start, version)).fetchall()
        assert sealed or not version, "restored first"
        return [body for (body,) in sealed]

    def _read_running(self, start: int) -> Table:
        rows = self._execute("SELECT * FROM running WHERE start = ?", (start,)).fetchall()
        return np.array([row[1:] for row in rows], dtype=np.int64).reshape(-1, columns.COLUMNS).T

    def find_versions_to_restore(self) -> list[tuple[int, int]]:
        """Return ``(start, version)`` of intervals that need a new version but whose newest is only in the history."""
        reopened = {start for (start,) in self._execute("SELECT start FROM reopened").fetchall()}
        starts = sorted(reopened.union(self._find_unsealed_starts(inf)))
        newest = [(start, self.newest_version(start)) for start in starts]
        return [
            (start, version) for start, version in newest if version and not self._is_stored_locally(start, version)
        ]

    def _is_stored_locally(self, start: int, version: int) -> bool:
        query = "SELECT 1 FROM sealed WHERE start = ? AND version = ?"
        return self._execute(query, (start, version)).fetchone() is not None

    def fill_gaps(self, since: int, at: float, limit: int) -> int:
        """Seal as empty the missing intervals around those sealed at or after ``since``; return how many.

        This records explicitly that no data arrived for an interval, so that it does not look lost.
        """
        (before,) = self._execute(f"SELECT max(start) FROM ({_SEALED.format('< ?1')})", (since,)).fetchone()  # noqa: S608
        filled = 0
        for start, following in self._execute(_GAPS, (since if before is None else before,)).fetchall():
            for missing in range(start + INTERVAL_SECONDS, following, INTERVAL_SECONDS):
                if filled == limit:
                    return filled
                if not self._has_running_counts(missing):
                    self.insert_version(missing, 1, at, EMPTY, columns.sum_tables([]))
                    filled += 1
        return filled

    def _has_running_counts(self, start: int) -> bool:
        return self._execute("SELECT 1 FROM running WHERE start = ? LIMIT 1", (start,)).fetchone() is not None

    def exclude(self, statement: Exclusion) -> tuple[int, list[Reading]]:
        """Store an exclusion, or a record that undoes one, and mark the sealed intervals it overlaps for resealing.

        Returns the record's id and the resulting changes to the excluded counts of open intervals. Changes to sealed
        intervals are returned later by :meth:`seal`. Raises ValueError if the record undoes an exclusion that is not in
        force.
        """
        if statement.undoes is not None and statement.undoes not in {exclusion.id for exclusion in self.exclusions}:
            raise ValueError(f"there is no exclusion {statement.undoes} in force")
        where_json = json.dumps(dict(statement.where))
        row = (
            statement.start,
            statement.end,
            where_json,
            statement.reason,
            statement.who,
            statement.made_at,
            statement.undoes,
        )
        exclusion_id = self._execute("INSERT INTO exclusions VALUES (NULL, ?, ?, ?, ?, ?, ?, ?)", row).lastrowid
        assert exclusion_id is not None
        self._execute(
            "INSERT OR REPLACE INTO reopened SELECT start, ? FROM (SELECT start FROM sealed WHERE start BETWEEN ?2 AND ?3"
            " UNION SELECT start FROM exports WHERE start BETWEEN ?2 AND ?3)",
            (f"{EXCLUSION} {exclusion_id}", statement.first, statement.last),
        )
        earlier_exclusions = self.exclusions
        self.exclusions = under_all_names(select_in_force(read_exclusions(self._database)), self._renames)
        changes: list[Reading] = []
        for start in self._find_unsealed_starts(statement.last):
            if start >= statement.first:
                # Running counts are stored without excluded flags, so what was excluded until now is worked out again.
                table = self._read_running(start)
                table = flag_excluded(table, self._find_excluded_ids(start, table, earlier_exclusions))
                now_excluded = self._find_excluded_ids(start, table, self.exclusions)
                changes += diff_excluded(start, table, now_excluded, self._series_registry.get)
        return exclusion_id, changes


def _clear_excluded_flags(table: Table) -> Table:
    """Return a copy without the excluded flags, which are worked out again for each version."""
    table = table.copy()
    table[FLAG_BITS] &= UNTRUSTED
    return table


def read_exclusions(database: sqlite3.Connection) -> list[Exclusion]:
    """Return every exclusion and undoing, oldest first."""
    rows = database.execute("SELECT * FROM exclusions ORDER BY id").fetchall()
    return [
        Exclusion(
            id=exclusion_id,
            start=start,
            end=until,
            where=tuple(sorted(json.loads(where_json).items())),
            reason=reason,
            who=who,
            made_at=made_at,
            undoes=undoes,
        )
        for exclusion_id, start, until, where_json, reason, who, made_at, undoes in rows
    ]
