"""List the outages under a contract that counts by intervals, each with the cost of its intervals (pure)."""

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from cfa.contracts.failing_times import Failures
from cfa.contracts.interval_costs import Costs
from cfa.contracts.intervals import Grid
from cfa.uptime.episodes import MIN_FAILURES
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.record import FailingTime, RecordedOutage
from cfa.uptime.requests.downtime import Array
from cfa.uptime.rows import DowntimeRow
from cfa.uptime.whole_outages import WholeOutage, with_reasons
from fivenines_core.model.spans import Span, clip, union

MAX_OUTAGES = 50
"""Only the costliest are listed. The workbook has every interval."""
NOTABLE_SECONDS = 300
"""A few failed requests are an outage too if they cost more than this, as they can for a quiet customer."""


class _Charged(NamedTuple):
    """An outage's times, and the rows of the contract's grid that it touches."""

    start: float
    end: float
    rows: slice


class IntervalOutages:
    """The outages of one period. Downtime that lies in none of them comes from scattered failures."""

    def __init__(self, evidence: UptimeEvidence, grid: Grid, costs: Costs, is_counted: Array) -> None:
        self._evidence = evidence
        self._grid = grid
        self._costs = costs
        self._is_counted = is_counted
        recorded: list[RecordedOutage | FailingTime] = [*evidence.outages, *evidence.failing_times]
        self._with_incident = sorted((each for each in recorded if each.incident), key=lambda each: each.started_at)
        self._incident_times = union((each.started_at, each.ended_at) for each in self._with_incident)

    def notable(self, failures: Sequence[Failures]) -> Iterator[Span]:
        """Yield the times of the failures that cost downtime, and deserve to be listed as outages.

        Those that hit everybody or overlap an incident always do. Others need ``MIN_FAILURES`` failed requests, or at
        least two that cost more than ``NOTABLE_SECONDS``.
        """
        for start, end, failed_requests, has_hit_everybody in failures:
            is_known = has_hit_everybody or bool(clip(self._incident_times, start, end))
            if not is_known and round(failed_requests) <= 1:
                continue
            seconds = self._seconds(self._rows(start, end))
            if seconds and (is_known or round(failed_requests) >= MIN_FAILURES or seconds > NOTABLE_SECONDS):
                yield start, end

    def listed(self, times: Iterable[Span]) -> list[WholeOutage]:
        """Return the costliest of the outages at these times, in order of time."""
        outages: list[_Charged] = []
        for start, end in times:
            rows = self._rows(start, end)
            # An interval is charged once, so outages within the same hour of an hourly contract share a row.
            if outages and rows.start < outages[-1].rows.stop:
                earlier = outages.pop()
                outages.append(_Charged(earlier.start, end, slice(earlier.rows.start, rows.stop)))
            else:
                outages.append(_Charged(start, end, rows))
        costliest = sorted(outages, key=lambda outage: -self._seconds(outage.rows))[:MAX_OUTAGES]
        return [self._described(outage) for outage in sorted(costliest, key=lambda outage: outage.start)]

    def _rows(self, start: float, end: float) -> slice:
        return slice(int(self._grid.end.searchsorted(start, "right")), int(self._grid.start.searchsorted(end)))

    def _seconds(self, rows: slice) -> float:
        return round(float(self._costs.seconds[rows].sum()), 6)

    def _described(self, outage: _Charged) -> WholeOutage:
        start, end, rows = outage
        during = [each for each in self._with_incident if each.started_at < end and start < each.ended_at]
        row = DowntimeRow(
            service=self._evidence.service,
            kind="outage",
            began_at=start,
            ended_at=end,
            downtime_seconds=self._seconds(rows),
            planned_downtime_seconds=0.0,
            is_ongoing=any(each.is_ongoing and each.ended_at <= end for each in during),
            estimated_downtime_seconds=round(float(self._costs.estimated[rows].sum()), 6),
            failed_requests=round(float((self._costs.unexcused[rows] * self._is_counted[rows]).sum())),
        )
        return with_reasons(row, (each.incident for each in during), self._evidence.records)
