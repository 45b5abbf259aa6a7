"""Decide when the engine's next snapshot is due (pure).

After a restart, the engine loads its snapshot and *replays* the feed: it evaluates again the results that have arrived
since. While nothing happens, a snapshot therefore only shortens the next start. After an incident has changed, a
snapshot is taken soon, because a replay under another configuration or version might not give the same change.
"""

from cfa.config.policy import SNAPSHOT_REST_SECONDS

MAX_REPLAY_SECONDS = 2.0
"""A snapshot is due once evaluating the entries since the last one has taken this long."""
MAX_TIME_FRACTION = 0.02
"""Maximum fraction of time spent on snapshots: large ones are taken less often."""
MAX_BYTES_PER_SECOND = 100_000
"""Maximum rate at which snapshots are written to the disk."""


class SnapshotSchedule:
    """The time and the cost of the last snapshot, from which the time of the next one follows.

    All times are on a monotonic clock. ``work_seconds`` is the engine's total time spent on evaluation. Its growth
    since the last snapshot is an estimate of how long a replay would take.
    """

    def __init__(self, min_seconds: float, at: float) -> None:
        self._min_seconds = min_seconds
        self._least_gap_seconds = min_seconds
        """The least time until the next snapshot, which grows with the cost of the last."""
        self._saved_at = at
        self._work_seconds_at_save = 0.0
        self.has_changes = True
        """True if a snapshot should be taken soon. The engine sets it, as when an incident changes."""

    def is_due(self, at: float, work_seconds: float) -> bool:
        """Return whether to take a snapshot now."""
        age = at - self._saved_at
        if age < self._least_gap_seconds:
            return False
        replay_seconds = work_seconds - self._work_seconds_at_save
        return self.has_changes or replay_seconds >= MAX_REPLAY_SECONDS or age >= SNAPSHOT_REST_SECONDS

    def record(self, *, began: float, ended: float, size_bytes: int, work_seconds: float) -> None:
        """Note that a snapshot was taken."""
        self._saved_at = ended
        self._work_seconds_at_save = work_seconds
        self.has_changes = False
        gap_for_time = (ended - began) / MAX_TIME_FRACTION
        gap_for_size = size_bytes / MAX_BYTES_PER_SECOND
        self._least_gap_seconds = max(self._min_seconds, gap_for_time, gap_for_size)
