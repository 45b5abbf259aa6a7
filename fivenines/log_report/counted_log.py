"""The input and the result of judging a log by contracts: the counted log, and each customer's statement (pure)."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from cfa.reports.model.period import Period
from cfa.reports.model.report import Report
from collector.logs.interval_sums import IntervalSums
from collector.logs.unreadable_times import UnreadableTimes
from fivenines.log_report.record import GivenTime, given_downtime
from fivenines_core.model.spans import Span
from fivenines_core.wire.api_customers import CustomerRow
from fivenines_core.wire.part import Part, ServiceOrPart
from fivenines_core.wire.progress import LostTime

WHOLE_LOG = "all"
"""The name of the single part as which a log without tenants is judged.

A statement lists the counts of requests that prove its result only for a part, and not for a whole service.
"""


class Statement(NamedTuple):
    """A customer's figures and public report."""

    row: CustomerRow
    report: Report


@dataclass(frozen=True, slots=True)
class CountedLog:
    """The sums of a service's log. ``parts`` has the name for each of their part numbers."""

    service: str
    parts: Sequence[str]
    sums: IntervalSums
    failure_rule: str
    """The text that tells a report's reader which requests counted as failed."""
    unreadable: UnreadableTimes
    watched: Sequence[Span]
    """The time that the log itself has watched."""
    lost: Sequence[LostTime]
    given: Sequence[GivenTime]
    """The times that the operator has given with ``--downtime``, ``--idle`` and ``--vouch``."""
    real_parts: Collection[int]
    """The numbers of the parts with a success or a failure. A host that only got 4xx responses is a scanner's."""

    def parts_in(self, period: Period) -> list[str]:
        """Return the parts that have requests in a period."""
        return [self.parts[number] for number in np.unique(self.sums.between(period.start, period.end).part).tolist()]

    def downtime_in(self, period: Period, names: Sequence[ServiceOrPart] = ()) -> list[Span]:
        """Return the downtime that was given for the whole service, or for a part among these ``names``."""
        return given_downtime(self.given, (period.start, period.end), names)

    def lines_in(self, period: Period) -> set[str]:
        """Return the names that have requests in a period, such as ``api`` and ``api/acme``."""
        parts = {str(Part(self.service, part)) for part in self.parts_in(period)}
        return {self.service, *parts} if parts else set()
