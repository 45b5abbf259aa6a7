"""How old the heartbeats of other regions are in this region's replica of a global table (pure)."""

from canary.client.classify import Verdict, failed
from fivenines_core.wire.observation import Phase

WARNING_GAP_SECONDS = 2.0
"""Warnings are stored whole, so not every probe carries one."""


class Freshness:
    """``ages``: seconds by source region; a region is absent while its heartbeat cannot be read."""

    def __init__(self, limit_seconds: float) -> None:
        self.ages: dict[str, float] = {}
        self._limit = limit_seconds
        self._first_seen: dict[str, tuple[float | None, float]] = {}
        self._stale: set[str] = set()
        self._warned = float("-inf")

    def read(self, source: str, written: float | None, *, wall: float, at: float) -> None:
        """A read found the heartbeat of UTC ``written``, or none. ``at`` is monotonic.

        A heartbeat is at least as old as we have seen it unchanged, so a writer's fast clock cannot hide a stop.
        """
        known = self._first_seen.get(source)
        if known is None or known[0] != written:
            known = self._first_seen[source] = (written, at)
        age = self.ages[source] = max(at - known[1], 0.0 if written is None else wall - written)
        self._stale = self._stale | {source} if age > self._limit else self._stale - {source}

    def unreadable(self, source: str) -> None:
        """Our own region did not answer. That neither starts nor ends a warning."""
        self.ages.pop(source, None)

    def warning(self, at: float) -> Verdict | None:
        """What a successful probe carries to the alarm engine: the stale regions."""
        if not self._stale or at - self._warned < WARNING_GAP_SECONDS:
            return None
        self._warned = at
        return failed("replica_stale", Phase.SEMANTIC, ", ".join(sorted(self._stale)))
