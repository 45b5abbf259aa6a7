"""Decide how long a batch may wait for others to share its commit (pure).

Every commit writes several pages of the file and wakes the alarm engine, however little it holds. With many canary
hosts that costs more than the results themselves. A failure never waits.
"""

from fivenines_core.wire.codec import Batch

WAIT_SECONDS = 0.2
"""Less than the time after which a canary turns to another collector."""
MANY_HOSTS = 10
BACKLOG_READINGS = 150
"""A larger batch is worth a commit of its own."""


class CommitPacer:
    """Counts the hosts that send in each second."""

    def __init__(self) -> None:
        self._second = 0
        self._hosts: set[str] = set()
        self._had_many_hosts = False

    def wait_seconds(self, batch: Batch, at: float) -> float:
        """Record a batch that arrives at the monotonic time ``at``, and return how long it may wait."""
        if int(at) != self._second:
            self._had_many_hosts = int(at) == self._second + 1 and len(self._hosts) >= MANY_HOSTS
            self._second, self._hosts = int(at), set()
        self._hosts.add(batch.host)
        if not self._had_many_hosts or len(batch.readings) > BACKLOG_READINGS:
            return 0.0
        has_failure = any(outcome.is_bad for reading in batch.readings for outcome in reading.counts)
        return 0.0 if has_failure else WAIT_SECONDS
