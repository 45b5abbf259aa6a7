"""Keep a region's zones on one format of stored data (pure).

Every zone reads all formats. The region begins to write the newest only when a feature needs it. Each zone records that
in its data folder before it gets any data of that format.
"""

from collections.abc import Callable, Iterable

from cluster.contract.store import ErrorKind, StoreError

OLDEST = 2
"""The format of a new data folder. Format 3 needs no agreement, because it adds only a local SQLite index."""
NEWEST = 4
"""The newest format.

It adds log entries with several changes, system rows, split partitions, and tables with indexes, regions or changed
definitions.
"""


class Formats:
    """One zone's view of the formats.

    ``writes`` is the format that this zone writes. ``mark`` records a newer format durably, and ``announce`` reports it
    to another zone, if that is connected.
    """

    def __init__(
        self, others: Iterable[str], *, writes: int = OLDEST, mark: Callable[[int], None] = lambda _format: None
    ) -> None:
        self.writes, self._mark = writes, mark
        self.announce: Callable[[str], object] = lambda _zone: None  # the transport replaces this
        self._others = tuple(others)

    def met(self, zone: str) -> None:
        """Announce the newest format to a zone that has just connected, if this zone writes it."""
        if self.writes == NEWEST:
            self.announce(zone)

    def require_newest(self) -> None:
        """Call this before anything of the newest format is stored. Raises :class:`StoreError` if the disk fails."""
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
                self.announce(zone)
