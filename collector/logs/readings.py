"""Sum the requests of a log into the readings of the ledger, as if a counter had been scraped (pure)."""

from collections.abc import Iterator, Sequence
from http import HTTPStatus
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from collector.config.logs import LoggedRequests
from collector.ingest.refusals import sums_by_status
from collector.ledger.grouping import firsts_of_runs
from collector.logs.judging import Requests
from collector.logs.verdicts import FAILURES, LEFT_OUT, Verdict
from collector.scrape.statuses import commonest
from fivenines_core.model.late_counts import FRESH_SECONDS
from fivenines_core.wire.categories import OperationClass, Outcome
from fivenines_core.wire.counts import BUCKETS
from fivenines_core.wire.latency_limit import latency_bounds
from fivenines_core.wire.series import PartReadings, Series
from fivenines_core.wire.slots import SLOT_SECONDS
from fivenines_core.wire.status_counts import StatusCounts, commonest_of
from fivenines_core.wire.traffic import SOURCE_BY_NAME

STEP_SECONDS = 5
"""The requests of one *step* of time share a reading. For old ones, a step is a ten-second slot."""
_VERDICTS = {Outcome.SUCCESS: (Verdict.GOOD,), Outcome.SERVER_FAULT: FAILURES, Outcome.CUSTOMER_FAULT: LEFT_OUT}
_REFUSALS = (Verdict.CALLERS_FAULT, Verdict.NO_ROUTE)


def series_of(log: LoggedRequests) -> Series:
    """Return the dimensions of a log's counts."""
    source = SOURCE_BY_NAME[log.counted_by]
    return Series(source=source, host=log.name, zone="", operation=OperationClass.CHECK, resource=log.service)


def steps_of(ended_at: NDArray[np.float64], now: float) -> NDArray[np.float64]:
    """Return the middle of each request's step. A fresh request never shares it with an old one."""
    seconds = np.where(now - ended_at > FRESH_SECONDS, SLOT_SECONDS, STEP_SECONDS)
    middles: NDArray[np.float64] = (ended_at // seconds + 0.5) * seconds
    return middles


def readings(
    requests: Requests, parts: Sequence[str], series: Series, now: float, slow_ms: float | None
) -> Iterator[PartReadings]:
    """Yield a reading for each step that has requests of the service, the oldest first."""
    steps = _Steps(requests, parts, now)
    by_outcome = _by_outcome(requests)
    counts = {outcome: steps.counts(of_outcome) for outcome, of_outcome in by_outcome.items()}
    latencies = steps.latencies(by_outcome[Outcome.SUCCESS], slow_ms)
    failures_by_status = _by_status(by_outcome[Outcome.SERVER_FAULT])
    statuses = {status: steps.counts(failures) for status, failures in failures_by_status.items()}
    left_out = by_outcome[Outcome.CUSTOMER_FAULT]
    refused_by_status = _by_status(left_out.where(np.isin(left_out.verdict, _REFUSALS)))
    refusals = {status: steps.counts(refused) for status, refused in refused_by_status.items()}
    for step in sorted(set[int]().union(*counts.values())):
        refusals_by_part = {status: by_step[step] for status, by_step in refusals.items() if step in by_step}
        yield PartReadings(
            series=series,
            at=steps.last_seconds[step],
            counts={outcome: by_step[step] for outcome, by_step in counts.items() if step in by_step},
            latency=latencies.get(step, {}),
            statuses=commonest({status: by_step[step] for status, by_step in statuses.items() if step in by_step}),
            refusals=sums_by_status(refusals_by_part),
            refusals_by_part=commonest(refusals_by_part),
            covered_seconds=steps.last_seconds[step] + 1 - steps.first_seconds[step],
        )


def status_counts(requests: Requests) -> StatusCounts:
    """Return the statuses that count as good, as failed, and not at all."""
    good, failed, left_out = map(_commonest_statuses, _by_outcome(requests).values())
    return StatusCounts(good, failed, left_out)


def _commonest_statuses(requests: Requests) -> dict[str, int]:
    by_status = _by_status(requests)
    return commonest_of({status.removeprefix("HTTP "): len(of_status.part)} for status, of_status in by_status.items())


def _by_outcome(requests: Requests) -> dict[Outcome, Requests]:
    return {outcome: requests.where(np.isin(requests.verdict, verdicts)) for outcome, verdicts in _VERDICTS.items()}


def _by_status(requests: Requests) -> dict[str, Requests]:
    """Return the requests by their status as people read it."""
    is_slow = requests.verdict == Verdict.TOO_SLOW
    by_status = {"too slow": requests.where(is_slow)} if is_slow.any() else {}
    for status in np.unique(requests.status[~is_slow]).tolist():
        name = f"HTTP {status}" if status else "no response"
        by_status[name] = requests.where(~is_slow & (requests.status == status))
    return by_status


class _Steps:
    """Sums requests by their step's number and their part. A backlog has thousands of steps, so all are summed at once.

    A *cell* is a step's number times the number of parts, plus a part's number.
    """

    def __init__(self, requests: Requests, parts: Sequence[str], now: float) -> None:
        self._names = np.array(parts, object)
        times = np.unique(requests.ended_at)
        firsts = np.flatnonzero(np.diff(steps_of(times, now), prepend=0))  # the first time of each step
        self._first_times = times[firsts]
        self.first_seconds: list[int] = times[firsts].astype(np.int64).tolist()
        self.last_seconds: list[int] = np.maximum.reduceat(times, firsts).astype(np.int64).tolist()

    def counts(self, requests: Requests) -> dict[int, dict[str, int]]:
        """Return the number of these requests by step and part."""
        cells, counts = np.unique(self._cells_of(requests), return_counts=True)
        return self._by_step_and_part(cells, counts.tolist())

    def latencies(self, good: Requests, slow_ms: float | None) -> dict[int, dict[str, tuple[int, ...]]]:
        """Return a histogram by step and part. WebSockets are left out, since they last as long as a connection."""
        timed = good.where(~np.isnan(good.seconds) & (good.status != HTTPStatus.SWITCHING_PROTOCOLS))
        buckets = np.searchsorted(latency_bounds(slow_ms), np.round(1000 * timed.seconds, 6))
        cells, rows = np.unique(self._cells_of(timed), return_inverse=True)
        # Count each pair of cell and bucket under one number, then reshape the counts into a histogram for each cell.
        table = np.bincount(rows * BUCKETS + buckets, minlength=len(cells) * BUCKETS).reshape(-1, BUCKETS)
        return self._by_step_and_part(cells, list(map(tuple, table.tolist())))

    def _steps_of(self, requests: Requests) -> NDArray[np.int64]:
        return self._first_times.searchsorted(requests.ended_at, "right") - 1

    def _cells_of(self, requests: Requests) -> NDArray[np.int64]:
        return self._steps_of(requests) * len(self._names) + requests.part

    def _by_step_and_part[Value](self, cells: NDArray[np.int64], values: list[Value]) -> dict[int, dict[str, Value]]:
        steps, parts = np.divmod(cells, len(self._names))
        named = list(zip(self._names[parts].tolist(), values, strict=True))
        edges = [*firsts_of_runs(steps).tolist(), len(steps)]
        return {int(steps[first]): dict(named[first:end]) for first, end in pairwise(edges)}
