"""Replay archived log entries into a *reference*: a group's rows as of a log sequence number (LSN) or a time (pure).

The scrub (the periodic search for damaged rows) compares live replicas with the reference. A restore writes it back.

A replay up to a time stops at the first change with a later timestamp. If a leader's clock ran ahead, it stops early
and misses some writes, but the result is still a state that the group really had.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field

from cluster.archive.damage import Gap
from cluster.archive.segment import Place, changed_at
from cluster.archive.snapshot import Snapshot
from cluster.contract.messages import Position, Row
from cluster.replication.messages import Entry
from cluster.storage.records import changes_of, item_checksum


@dataclass(frozen=True, slots=True)
class Until:
    """The end of a rebuild: the entry ``lsn``, the last change up to ``at`` (UTC seconds), or whichever comes first."""

    lsn: int | None = None
    at: float | None = None

    def covers(self, entry: Entry) -> bool:
        """Return True if ``entry`` is still part of the rebuild."""
        if self.lsn is not None and entry.lsn > self.lsn:
            return False
        made_at = changed_at(entry) if self.at is not None else None
        return made_at is None or self.at is None or made_at <= self.at


LATEST = Until()
"""Everything that is archived."""


@dataclass(slots=True)
class Reference:
    """A group's rows as of ``lsn``, by their hash and key."""

    group: str
    place: Place | None = None
    """The partition that the rows belong to, or None until something has been read."""
    lsn: int = 0
    at: float = 0.0
    """The time of the latest change in UTC seconds, or 0.0 if there is none."""
    rows: dict[Position, Row] = field(default_factory=dict)
    complete: bool = False
    """True if the requested end was reached. Otherwise the archive ends at ``lsn``."""

    @classmethod
    def of(cls, snapshot: Snapshot) -> Reference:
        """Start from the rows of a snapshot."""
        rows = {(row.hash, row.partition_key, row.sort_key): row for row in snapshot.rows}
        return cls(snapshot.place.group, snapshot.place, snapshot.lsn, snapshot.at, rows)

    def fold(self, entries: Iterable[Entry], until: Until = LATEST) -> None:
        """Apply further log entries in order, up to ``until``. Raises :class:`Gap` if one is missing."""
        for entry in entries:
            if entry.lsn <= self.lsn:
                continue
            if entry.lsn != self.lsn + 1:
                raise Gap(f"after LSN {self.lsn} comes {entry.lsn}", lsn=self.lsn + 1)
            if not until.covers(entry):
                self.complete = True
                return
            self._apply(entry)
        self.complete = self.complete or self.lsn == until.lsn

    def _apply(self, entry: Entry) -> None:
        self.lsn = entry.lsn
        self.at = max(self.at, changed_at(entry) or 0.0)
        for change in changes_of(entry.payload):
            position = (change.hash, change.partition_key, change.sort_key)
            if change.body is None:
                self.rows.pop(position, None)
            else:
                checksum = item_checksum(change.partition_key, change.sort_key, change.body, entry.lsn)
                self.rows[position] = Row(*position, entry.lsn, checksum, change.body)

    def items(self) -> list[Row]:
        """Return the customer's rows in hash order. System rows, which have no partition key, are left out."""
        return [row for row in self.ordered() if row.partition_key]

    def ordered(self) -> tuple[Row, ...]:
        """Return all rows in hash order, as a replica's item table does."""
        return tuple(row for _, row in sorted(self.rows.items()))

    def snapshot(self) -> Snapshot:
        """Return these rows as a snapshot for the archive."""
        assert self.place is not None, "nothing has been read"
        return Snapshot(place=self.place, lsn=self.lsn, at=self.at, rows=self.ordered())
