"""Count how many of each part's latest requests have failed in a row, however rare its requests are (pure)."""

from collections.abc import Iterable

import msgspec

from cfa.detectors.traffic.counts.history import CountHistory
from cfa.detectors.traffic.model.count_table import CountTable
from cfa.statistics.paging_limits import DEAD_FAILURES
from fivenines_core.wire.marks import NEVER, Timestamp


class RunOfFailures(msgspec.Struct, array_like=True, gc=False):
    """Failed requests without a success, the latest of them ``at`` a time."""

    at: Timestamp
    count: int = 0
    in_outages: int = 0
    """So many of them belong to failures that have ended."""
    since: Timestamp = NEVER
    """The start of the counts in which it began."""

    @property
    def is_dead(self) -> bool:
        """True if the part's last ten requests have failed, outside its outages."""
        return self.count - self.in_outages >= DEAD_FAILURES


class FailedRuns(msgspec.Struct):
    """The runs of the parts whose latest tick with requests had no success."""

    by_part: dict[str, RunOfFailures] = {}

    def add(self, arrived: CountTable, history: CountHistory) -> None:
        """Take in the counts of a tick."""
        if not self.by_part and not arrived.failed.any():
            return
        failed = arrived.failed.sum(axis=0)
        has_succeeded = arrived.requests.sum(axis=0) > failed
        self.by_part = {part: run for part, run in self.by_part.items() if not has_succeeded[history.columns[part]]}
        since = float(arrived.since.min())
        for part in history.parts_in((failed > 0) & ~has_succeeded):
            run = self.by_part.setdefault(part, RunOfFailures(history.until, since=since))
            run.at = history.until
            run.count += int(failed[history.columns[part]])

    def settle(self, parts: Iterable[str]) -> None:
        """Note that the failed requests of these parts so far belong to an outage."""
        for part in parts:
            if run := self.by_part.get(part):
                run.in_outages = run.count
