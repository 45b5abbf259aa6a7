"""Decide which of a log's parts, such as its tenants, are counted by name (pure).

There is a limited number of *places*, and the parts without one are counted together as ``other``. Anybody can invent a
host or a path in a request, so a part loses its place to a newcomer only after it has been idle.
"""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from fivenines_core.wire.traffic import OTHER

VISIT_SECONDS = 60
"""Requests within this time are one *visit*, such as a scanner's."""
VISITOR_IDLE_SECONDS = 3_600
"""A part whose requests all came within one visit gives up its place after this long."""
IDLE_SECONDS = 4 * 86_400
"""Any other part keeps its place for this long without a request, which covers a long weekend."""


class Place(NamedTuple):
    """The times at which a part's first and latest requests were read, to within a visit."""

    first_at: int
    last_at: int

    def is_idle(self, now: float) -> bool:
        """Return whether the part has been idle for so long that a new part may take its place."""
        is_visitor = self.last_at - self.first_at < VISIT_SECONDS
        return now - self.last_at > (VISITOR_IDLE_SECONDS if is_visitor else IDLE_SECONDS)


class PartPlaces:
    """Up to ``size`` places. The ``published`` parts need none."""

    def __init__(self, size: int, published: Iterable[str] = (), saved: Mapping[str, Place] | None = None) -> None:
        self._size = size
        self._always_named = {OTHER, *published}
        self._places = dict(list((saved or {}).items())[:size])
        self.has_overflowed = False
        self.admissions = 0
        """How many times a part has been given a place."""

    def __len__(self) -> int:
        return len(self._places)

    def counted_as(self, part: str) -> str:
        """Return the name under which a part is counted."""
        return part if part in self._places or part in self._always_named else OTHER

    def admit(self, requests: Mapping[str, int], now: float) -> None:
        """Take in the number of each part's requests. Of the new parts, the busiest get the free places."""
        for part in requests:
            place = self._places.get(part)
            if place and now - place.last_at >= VISIT_SECONDS:
                self._places[part] = Place(place.first_at, int(now))
        new = [part for part in requests if part not in self._places and part not in self._always_named]
        if len(self._places) + len(new) > self._size:
            self._places = {part: place for part, place in self._places.items() if not place.is_idle(now)}
            new.sort(key=requests.__getitem__, reverse=True)
        free = self._size - len(self._places)
        self._places |= dict.fromkeys(new[:free], Place(int(now), int(now)))
        self.admissions += len(new[:free])
        self.has_overflowed |= len(new) > free

    def current(self) -> dict[str, Place]:
        """Return each named part's place."""
        return self._places
