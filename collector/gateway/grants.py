"""Remember which checks and endpoints each location may report on: those that it has, or had lately (pure)."""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from collector.ingest.batch import LATE_SECONDS
from fivenines_core.wire.assignment import AssignedProbe

GRACE_SECONDS = LATE_SECONDS
"""How long a withdrawn target still counts. A canary that is cut off probes on, and its results arrive this late."""


class Grant(NamedTuple):
    """A location's right to report on a target until a UTC time, which is None while the target is assigned to it."""

    location: str
    target: AssignedProbe
    until: float | None = None


class Grants:
    """An immutable set of grants. Of several for one location and target, the longest is kept."""

    def __init__(self, grants: Iterable[Grant] = ()) -> None:
        self._by_location: dict[str, dict[AssignedProbe, Grant]] = {}
        # The longest grants come last, and so replace the shorter ones.
        for grant in sorted(grants, key=lambda grant: (grant.until is None, grant.until or 0.0)):
            self._by_location.setdefault(grant.location, {})[grant.target] = grant

    def all(self) -> list[Grant]:
        """Return the grants of all locations."""
        return [grant for grants in self._by_location.values() for grant in grants.values()]

    def of(self, location: str, now: float) -> list[Grant]:
        """Return the location's grants that have not expired."""
        grants = self._by_location.get(location, {}).values()
        return [grant for grant in grants if grant.until is None or grant.until > now]

    def reassigned(self, assigned: Mapping[str, Iterable[AssignedProbe]], now: float) -> Grants:
        """Return the grants once each location has exactly the ``assigned`` targets."""
        current = (Grant(location, target) for location, targets in assigned.items() for target in targets)
        return Grants((*current, *_withdrawn(self.all(), now)))

    def including(self, others: Iterable[Grant], now: float) -> Grants:
        """Return these grants and those of an earlier run or of another gateway, which count as withdrawn."""
        return Grants((*self.all(), *_withdrawn(others, now)))


def _withdrawn(grants: Iterable[Grant], now: float) -> list[Grant]:
    """Start the grace period of each grant that has no end yet, and leave out those that have expired."""
    return [
        grant._replace(until=grant.until or now + GRACE_SECONDS)
        for grant in grants
        if grant.until is None or grant.until > now
    ]
