"""Track which storage nodes (the *fleet*) are alive or slow, and how many replicas they hold (pure).

A slow node hurts customers as a dead one does, but still sends heartbeats (DynamoDB, USENIX ATC 2022, §5: gray
failures). So nodes report how long their fsyncs take, and are compared with each other.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from statistics import median

from cluster.contract.messages import NodeReport
from cluster.control.healing import FleetNode

SILENT_SECONDS = 3.0
"""A node counts as dead after this long without a report."""
SLOW_FSYNC_SECONDS = 0.1
SLOW_TIMES_MEDIAN = 5.0
"""An fsync is slow only if it exceeds both limits, because a busy machine slows all its nodes alike."""
SLOW_AFTER_SECONDS = 5.0
"""A node is marked slow after this long with slow fsyncs."""
WELL_AFTER_SECONDS = 15.0
"""The mark is removed after this long without slow fsyncs."""


@dataclass(slots=True)
class _NodeHistory:
    report: NodeReport
    at: float
    slow_since: float | None = None
    last_slow_at: float = 0.0
    slow: bool = False


class Fleet:
    """The nodes' reports, and the health that follows from them. Times are the caller's monotonic seconds."""

    def __init__(self) -> None:
        self._seen: dict[str, _NodeHistory] = {}

    def take(self, report: NodeReport, at: float) -> None:
        """Record a node's report on the last second, and update whether it is slow."""
        seen = self._seen.setdefault(report.node, _NodeHistory(report, at))
        seen.report, seen.at = report, at
        if self._is_slow(report):
            seen.slow_since = at if seen.slow_since is None else seen.slow_since
            seen.last_slow_at = at
            seen.slow = seen.slow or at - seen.slow_since >= SLOW_AFTER_SECONDS
        else:
            seen.slow_since = None
            seen.slow = seen.slow and at - seen.last_slow_at < WELL_AFTER_SECONDS

    def _is_slow(self, report: NodeReport) -> bool:
        others = [seen.report.fsync_seconds for name, seen in self._seen.items() if name != report.node]
        usual = median(others) if others else report.fsync_seconds
        return report.fsync_seconds > max(SLOW_FSYNC_SECONDS, SLOW_TIMES_MEDIAN * usual)

    def nodes(self, at: float) -> Mapping[str, FleetNode]:
        """Return every node that has ever reported."""
        return {
            name: FleetNode(seen.report.zone, at - seen.at <= SILENT_SECONDS, seen.slow, seen.report.groups)
            for name, seen in sorted(self._seen.items())
        }
