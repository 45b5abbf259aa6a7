"""Track a global table's replication lag, as the age of other regions' heartbeat items in our replica (pure)."""

from canary.client.classify import Verdict, failed
from fivenines_core.wire.observation import Phase

WARNING_GAP_SECONDS = 2.0
"""The minimum time between warnings. Each is stored in full, so not every probe carries one."""


class Freshness:
    """The replication lag of one table. ``ages`` has seconds by source region, omitting unreadable heartbeats."""

    def __init__(self, limit_seconds: float) -> None:
        self.ages: dict[str, float] = {}
        self._limit = limit_seconds
        self._first_seen: dict[str, tuple[float | None, float]] = {}
        self._stale: set[str] = set()
        self._warned = float("-inf")

    def read(self, source: str, written: float | None, *, wall: float, at: float) -> None:
        """Record a read of the heartbeat written at UTC ``written``, or None if missing. ``at`` is monotonic.

        A heartbeat is at least as old as the time we have seen it unchanged, so a writer's fast clock cannot hide
        stalled replication.
        """
        known = self._first_seen.get(source)
        if known is None or known[0] != written:
            known = self._first_seen[source] = (written, at)
        age = self.ages[source] = max(at - known[1], 0.0 if written is None else wall - written)
        self._stale = self._stale | {source} if age > self._limit else self._stale - {source}

    def unreadable(self, source: str) -> None:
        """Record that our own region did not respond, which neither starts nor ends a warning."""
        self.ages.pop(source, None)

    def warning(self, at: float) -> Verdict | None:
        """Return a warning that names the stale regions, for a successful probe to carry to the alarm engine."""
        if not self._stale or at - self._warned < WARNING_GAP_SECONDS:
            return None
        self._warned = at
        return failed("replica_stale", Phase.SEMANTIC, ", ".join(sorted(self._stale)))
