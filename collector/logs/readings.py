"""Sum the requests of a log into the readings of the ledger, as if a counter had been scraped (pure)."""

from collections.abc import Iterator, Sequence
from http import HTTPStatus

import numpy as np
from numpy.typing import NDArray

from collector.config.logs import LoggedRequests
from collector.logs.judging import Requests
from collector.logs.verdicts import FAILURES, LEFT_OUT, Verdict
from fivenines_core.model.late_counts import FRESH_SECONDS, GAP_SECONDS
from fivenines_core.wire.counts import BUCKETS
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.observation import OperationClass, Outcome
from fivenines_core.wire.series import LATENCY_BOUNDS_MS, PartReadings, Series
from fivenines_core.wire.status_counts import StatusCounts, commonest_of
from fivenines_core.wire.traffic import VANTAGE_OF

SLOT_SECONDS = 5
"""The requests of one *slot* of time share a reading. Older ones, which page nobody, have longer slots."""
_SLOT_SECONDS_BY_AGE = ((FRESH_SECONDS, 60), (3_600, INTERVAL_SECONDS))
_VERDICTS = {Outcome.SUCCESS: (Verdict.GOOD,), Outcome.SERVER_FAULT: FAILURES, Outcome.CUSTOMER_FAULT: LEFT_OUT}
STATUSES_MAX = 8


def series_of(log: LoggedRequests) -> Series:
    """Return the dimensions of a log's counts."""
    vantage = VANTAGE_OF[log.counted_by]
    return Series(vantage=vantage, host=log.name, zone="", operation=OperationClass.CHECK, table=log.service)


def slots_of(ended_at: NDArray[np.float64], now: float) -> NDArray[np.float64]:
    """Return the middle of each request's slot. A fresh request never shares it with an old one."""
    seconds = np.full(len(ended_at), SLOT_SECONDS)
    for age, longer in _SLOT_SECONDS_BY_AGE:
        seconds[now - ended_at > age] = longer
    middles: NDArray[np.float64] = (ended_at // seconds + 0.5) * seconds
    return middles


def readings(requests: Requests, parts: Sequence[str], series: Series, now: float) -> Iterator[PartReadings]:
    """Yield a reading for each slot that has requests of the service, the oldest first."""
    slots = slots_of(requests.ended_at, now)
    names = np.array(parts, object)
    for slot in np.unique(slots):
        own = requests.where(slots == slot)
        by_outcome = _by_outcome(own)
        counts = {outcome: _by_part(each.part, names) for outcome, each in by_outcome.items() if each.part.size}
        if not counts:
            continue
        first = int(own.ended_at.min())
        last = int(own.ended_at.max())
        yield PartReadings(
            series=series,
            at=last,
            counts=counts,
            latency=_latencies(by_outcome[Outcome.SUCCESS], names),
            statuses=_statuses(by_outcome[Outcome.SERVER_FAULT], names),
            # A longer count would be taken for one that follows missed scrapes.
            covered_seconds=min(last + 1 - first, int(GAP_SECONDS)),
        )


def status_counts(requests: Requests) -> StatusCounts:
    """Return the statuses that count as good, as failed, and not at all."""
    good, failed, left_out = (
        commonest_of({status.removeprefix("HTTP "): len(parts)} for status, parts in _parts_by_status(each).items())
        for each in _by_outcome(requests).values()
    )
    return StatusCounts(good, failed, left_out)


def _by_outcome(requests: Requests) -> dict[Outcome, Requests]:
    return {outcome: requests.where(np.isin(requests.verdict, own)) for outcome, own in _VERDICTS.items()}


def _by_part(parts: NDArray[np.int64], names: NDArray[np.object_]) -> dict[str, int]:
    counts = np.bincount(parts, minlength=len(names))
    return dict(zip(names[counts > 0].tolist(), counts[counts > 0].tolist(), strict=True))


def _latencies(good: Requests, names: NDArray[np.object_]) -> dict[str, tuple[int, ...]]:
    is_timed = ~np.isnan(good.seconds) & (good.status != HTTPStatus.SWITCHING_PROTOCOLS)
    buckets = np.searchsorted(LATENCY_BOUNDS_MS, np.round(1000 * good.seconds[is_timed], 6))
    # Count each pair of part and bucket under one number, then reshape the counts into a histogram for each part.
    table = np.bincount(good.part[is_timed] * BUCKETS + buckets, minlength=len(names) * BUCKETS).reshape(-1, BUCKETS)
    has_any = table.any(axis=1)
    return dict(zip(names[has_any].tolist(), map(tuple, table[has_any].tolist()), strict=True))


def _statuses(failed: Requests, names: NDArray[np.object_]) -> dict[str, dict[str, int]]:
    by_status = _parts_by_status(failed)
    commonest = sorted(by_status, key=lambda status: -len(by_status[status]))[:STATUSES_MAX]
    return {status: _by_part(by_status[status], names) for status in commonest}


def _parts_by_status(requests: Requests) -> dict[str, NDArray[np.int64]]:
    """Return the part of each request, by the status as people read it."""
    is_slow = requests.verdict == Verdict.TOO_SLOW
    by_status = {"too slow": requests.part[is_slow]} if is_slow.any() else {}
    for status in np.unique(requests.status[~is_slow]).tolist():
        by_status[f"HTTP {status}" if status else "no response"] = requests.part[~is_slow & (requests.status == status)]
    return by_status
