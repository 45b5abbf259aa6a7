"""Track how far our replica of a DynamoDB global table lags behind the other regions (pure).

The canary in each region keeps writing the current time to a heartbeat item. The age of another region's heartbeat, as
read from our replica, is the replication lag from that region.
"""

from canary.client.classify import Verdict, failed
from fivenines_core.wire.categories import Phase

WARNING_GAP_SECONDS = 2.0
"""The minimum time between warnings. The collector stores every warning, so not every probe should carry one."""


class Freshness:
    """The replication lag of one table. ``ages`` has seconds by source region, omitting unreadable heartbeats."""

    def __init__(self, limit_seconds: float) -> None:
        self.ages: dict[str, float] = {}
        self._limit = limit_seconds
        self._first_seen: dict[str, tuple[float | None, float]] = {}
        """By region: the UTC time in its latest heartbeat, and the monotonic time at which we first read that."""
        self._stale: set[str] = set()
        self._warned_at = float("-inf")

    def read(self, source: str, written: float | None, *, wall: float, at: float) -> None:
        """Record a read of the heartbeat of the region ``source``.

        ``written`` is the UTC time in the heartbeat, or None if the item is missing. ``wall`` and ``at`` are the UTC
        and the monotonic time of the read. A heartbeat counts as at least as old as the time for which we have seen it
        unchanged, so a writer's fast clock cannot hide stalled replication.
        """
        known = self._first_seen.get(source)
        if known is None or known[0] != written:
            known = self._first_seen[source] = (written, at)
        _, first_seen_at = known
        age_by_writers_clock = 0.0 if written is None else wall - written
        age = self.ages[source] = max(at - first_seen_at, age_by_writers_clock)
        self._stale = self._stale | {source} if age > self._limit else self._stale - {source}

    def unreadable(self, source: str) -> None:
        """Record that the heartbeat of ``source`` could not be read. This neither starts nor ends a warning."""
        self.ages.pop(source, None)

    def warning(self, at: float) -> Verdict | None:
        """Return a warning that names the stale regions, for a successful probe to carry to the alarm engine."""
        if not self._stale or at - self._warned_at < WARNING_GAP_SECONDS:
            return None
        self._warned_at = at
        return failed("replica_stale", Phase.SEMANTIC, ", ".join(sorted(self._stale)))
