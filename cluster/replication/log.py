"""The log of a replica in memory: consecutive entries above a truncated prefix (pure)."""

from collections.abc import Sequence

from cluster.replication.messages import NO_BALLOT, Ballot, Entry


class Log:
    """The entries with the log sequence numbers (LSNs) ``first`` to ``last``, without holes. Access by LSN is O(1).

    ``below`` is the ballot of the entry before ``first``, or ``NO_BALLOT`` if that is unknown. With it, a follower
    can tell that its log joins up with the leader's, and that it needs no snapshot (``following.on_log_gone``).
    """

    __slots__ = ("_entries", "below", "first", "last")

    def __init__(self, entries: Sequence[Entry] = (), first: int = 1, below: Ballot = NO_BALLOT) -> None:
        self.first, self.below = first, below
        self._entries = list(entries)
        self.last = first + len(entries) - 1
        """The highest LSN held, or ``first - 1`` when empty."""

    def get(self, lsn: int) -> Entry | None:
        """Return the entry at ``lsn``, or None if the log does not hold it."""
        index = lsn - self.first
        return self._entries[index] if 0 <= index < len(self._entries) else None

    def between(self, start: int, end: int) -> tuple[Entry, ...]:
        """Return the entries from ``start`` to ``end`` inclusive, as far as the log holds them."""
        first = self.first
        if end < first:
            return ()
        offset = start - first if start > first else 0
        return tuple(self._entries[offset : end - first + 1])

    def batch(self, start: int, end: int, max_entries: int, max_bytes: int) -> tuple[Entry, ...]:
        """Return the entries from ``start`` to ``end`` that fit the limits. The first may exceed ``max_bytes``."""
        found = self.between(start, min(end, start + max_entries - 1))
        total = 0
        for count, entry in enumerate(found):
            total += len(entry.payload)
            if total > max_bytes and count:
                return found[:count]
        return found

    def append(self, entry: Entry) -> None:
        """Add the entry after the last."""
        assert entry.lsn == self.last + 1, (entry.lsn, self.last)
        self._entries.append(entry)
        self.last += 1

    def replace(self, entries: Sequence[Entry]) -> None:
        """Drop everything from the LSN of ``entries[0]`` on, and append ``entries``, which must be consecutive."""
        start = entries[0].lsn - self.first
        assert 0 <= start <= len(self._entries), (entries[0].lsn, self.first, self.last)
        self._entries[start:] = entries
        self.last = self.first + len(self._entries) - 1

    def truncate(self, upto: int) -> None:
        """Forget everything up to and including ``upto``; a log that ends before ``upto`` becomes empty."""
        if upto >= self.first:
            # The ballot of our entry at ``upto`` cannot be trusted: a snapshot may have replaced an entry that was
            # never chosen.
            self.below = NO_BALLOT
            del self._entries[: upto - self.first + 1]
            self.first = upto + 1
            self.last = upto + len(self._entries)
