"""A cache of recently written or read items, which saves calls into SQLite (pure).

Each such call releases the GIL, and takes longer than all the rest of a read.
"""

from collections.abc import Hashable
from dataclasses import dataclass, field
from itertools import islice

RECENT_BYTES = 4 * 1024 * 1024
"""The approximate size of one node's cache."""
_ENTRY_BYTES = 256
"""The overhead of a cache entry."""
_EVICT_ONE_IN = 8
"""A full cache evicts the oldest eighth of its entries."""


@dataclass(slots=True)
class RecentItems:
    """Encoded items by their key (``place``). None records that there is no such item."""

    most_bytes: int = RECENT_BYTES
    _bodies: dict[Hashable, bytes | None] = field(default_factory=dict)
    _bytes: int = 0

    def find(self, place: Hashable) -> tuple[bytes | None] | None:
        """Return ``(body,)`` on a hit and None on a miss. ``(None,)`` means that the item is known not to exist."""
        return (self._bodies[place],) if place in self._bodies else None

    def put(self, place: Hashable, body: bytes | None) -> None:
        """Cache the current value at ``place``, and evict the oldest entries if the cache is full."""
        self._remove(place)
        self._bodies[place] = body
        self._bytes += _size(body)
        if self._bytes > self.most_bytes:
            # Evict many at once: to find its oldest entry, a dict skips over all the slots deleted before it.
            for oldest in list(islice(self._bodies, len(self._bodies) // _EVICT_ONE_IN + 1)):
                self._remove(oldest)

    def _remove(self, place: Hashable) -> None:
        if place in self._bodies:
            self._bytes -= _size(self._bodies.pop(place))

    def clear(self) -> None:
        """Empty the cache."""
        self._bodies.clear()
        self._bytes = 0


def _size(body: bytes | None) -> int:
    return _ENTRY_BYTES + (len(body) if body is not None else 0)
