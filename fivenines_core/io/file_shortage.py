"""Report that canary hosts skip probes for lack of open files, and when that is over (shell).

A canary reports on itself, with its limit. A collector does so for canaries in other processes, from their results.
"""

import math

from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.internal_problems import InternalProblemKind
from fivenines_core.wire.own_faults import OUT_OF_FILES

OVER_SECONDS = 120.0


class FileShortages:
    """The hosts that have recently skipped a probe."""

    def __init__(self) -> None:
        self._skipped_at: dict[str, float] = {}

    def record_skip(self, host: str, at: float, limit: int | None = None) -> None:
        """Record that a probe was skipped or cut short, at most once a second for each host.

        ``limit`` is the host's limit of open files, which only the canary itself knows. A collector in the same process
        does not replace an open report, because the canary's own is more exact.
        """
        if 0 <= at - self._skipped_at.get(host, -math.inf) < 1.0:
            return
        self._skipped_at[host] = at
        key = (InternalProblemKind.OUT_OF_FILES, f"canary {host}")
        if limit is not None:
            INTERNAL_PROBLEMS.report(*key, f"its limit of {limit} open files is too low for all waiting probes")
        elif not any(
            (report.kind, report.component) == key and not report.is_over for report in INTERNAL_PROBLEMS.reports()
        ):
            INTERNAL_PROBLEMS.report(*key, "its limit of open files is too low for all waiting probes")

    def record_batch(self, batch: Batch, at: float) -> None:
        """Record a batch that arrived at UTC time ``at``. Old skips from a host's spool are no problem now."""
        if any(row.reason == OUT_OF_FILES and at - row.at < OVER_SECONDS for row in batch.unobserved):
            self.record_skip(batch.host, at)
        self.poll(batch.host, at)

    def poll(self, host: str, at: float) -> None:
        """End a host's problem if it has skipped no probe for a while."""
        if host in self._skipped_at and at - self._skipped_at[host] >= OVER_SECONDS:
            del self._skipped_at[host]
            INTERNAL_PROBLEMS.clear(InternalProblemKind.OUT_OF_FILES, f"canary {host}")
