"""What a tick knows of one source, for all who judge its series (pure)."""

from typing import NamedTuple

from cfa.detectors.traffic.counts.writers import Writers
from cfa.detectors.traffic.failures.paging_rule import Policy
from cfa.detectors.traffic.model.count_table import CountTable


class Tick(NamedTuple):
    """One tick of a source. ``table`` has its counts that are not settled."""

    at: float
    policy: Policy
    table: CountTable
    writers: Writers
    sample_seconds: float
    """The usual time between two samples of a writer."""
    new_since: float
    new_until: float
    """The earliest start and the earliest end of the counts that have just arrived, or infinity."""
    usual_good: float
    """The fewest good requests a second of the last hour, and of this time last week.

    It is infinity if neither is known, and zero if no all-clear is to wait for successes.
    """

    @property
    def end(self) -> float:
        """The end of the latest count."""
        return float(self.table.until[-1]) if len(self.table.until) else self.at

    def up_to(self, end: float) -> Tick:
        """Return the tick without the counts that end after a time."""
        return self._replace(table=self.table.rows(self.table.until <= end))

    def aligned(self, counts: CountTable, end: float) -> CountTable:
        """Return some counts, with each writer's own latest ones at ``end``."""
        return counts.aligned(end, self.writers.awaited(self.end))
