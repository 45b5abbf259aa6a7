"""Agree on the format that a region's zones read and write, so that old and new versions work side by side (pure).

A deployment has two steps. First every zone learns to read the new format, and can still go back. The region begins to write it only
when a feature needs it, and only when every zone reads it.
"""

from collections.abc import Callable, Iterable

from cluster.contract.store import ErrorKind, StoreError

OLDEST = 2
"""The format that every supported version reads.

Format 3 needs no agreement: it adds only a local SQLite index, which older versions keep up to date too.
"""
NEWEST = 4
"""The newest format.

It adds log entries with several changes, system rows, split partitions, and tables with indexes, regions or changed
definitions.
"""
_OLDEST_MESSAGES = frozenset((
    "Replicate", "RoutesChanged", "WantTable", "TableNow", "ReadItem", "ReadRange", "ReadPage", "WriteItem", "Overwrite",
    "FetchSnapshot", "HostReplica", "WhatDigest", "WhatPrints", "WhatRow", "DigestIs", "PrintsAre", "RowIs", "Damaged", "Hosting",
    "DropReplica", "NodeReport", "FleetNow", "MembersAre", "WhatRoutes", "WhatTable", "ItemIs", "ItemsAre", "Written",
    "ConditionFalse", "WriteInvalid", "SnapshotPart", "Routes", "NotLeader", "Refused",
))  # fmt: skip
"""The message types that every supported version knows. An older zone closes the connection on any other."""


class ZoneBehind(StoreError):
    """A feature cannot be used until a zone is started or upgraded. Customers see the message, which says so."""


class Formats:
    """One zone's view of the formats.

    ``reads`` is the newest format that this zone can read, and ``writes`` the one that it writes. ``mark`` records a
    newer format durably, and ``announce`` reports it to another zone.
    """

    def __init__(
        self,
        others: Iterable[str],
        *,
        reads: int = NEWEST,
        writes: int = OLDEST,
        mark: Callable[[int], None] = lambda _format: None,
    ) -> None:
        self.reads, self.writes, self._mark = reads, writes, mark
        self.announce: Callable[[str], object] = lambda _zone: None  # the transport replaces this
        self._others = tuple(others)
        self.behind = set(self._others)
        """Zones that ran an older version when they were last connected, or were never connected."""

    def met(self, zone: str, reads: int) -> bool:
        """Record that a zone has connected and reads formats up to ``reads``. Return whether it can read our data."""
        if reads < NEWEST:
            self.behind.add(zone)
            return self.writes < NEWEST
        self.behind.discard(zone)
        if self.writes == NEWEST:
            self.announce(zone)
        return True

    def older_reads(self, body: object) -> bool:
        """Return True if a zone with an older version can read this message.

        Once this zone writes the newest format, even a message of an old type may carry data in that format.
        """
        return self.writes < NEWEST and (body is None or type(body).__name__ in _OLDEST_MESSAGES)

    def require(self, feature: str) -> None:
        """Call this before anything of the newest format is stored. Raises :class:`StoreError` while a zone could not read it."""
        if self.writes == NEWEST:
            return
        if self.behind or self.reads < NEWEST:
            zones = ", ".join(sorted(self.behind)) or "this zone"
            problem = f"The first use of {feature} needs the current version in every zone: start or upgrade {zones}"
            raise ZoneBehind(ErrorKind.UNAVAILABLE, problem)
        try:
            self.upgrade()
        except OSError as error:
            raise StoreError(ErrorKind.DISK_FULL, f"The store's format cannot be recorded: {error}") from error

    def upgrade(self) -> None:
        """Write the newest format from now on. On every connection the announcement precedes the first data of that format."""
        if self.writes < NEWEST:
            self._mark(NEWEST)
            self.writes = NEWEST
            for zone in self._others:
                if zone not in self.behind:
                    self.announce(zone)
