"""Choose the responses that count for a service's latency objective, and take our own probes out of them (pure)."""

from math import ceil

import numpy as np
from numpy.typing import NDArray

from cfa.budgets.burning import Spent
from cfa.budgets.durations import SLOW, SUCCESSES, TIMED, DurationLine, Durations
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.ledger.interval_shares import are_inside
from cfa.uptime.requests.downtime import spans_of
from fivenines_core.model.inventory import Inventory, MonitoredService
from fivenines_core.model.spans import Span
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.traffic import MIN_FRACTION_OF_PROBES, EvidenceSource

LEFT_OVER_PROBES = 10
LEFT_OVER_SHARE = 0.001
"""So many probes, and this share of them, may stay among the servers' requests. Alone, they are no real requests."""
RESTART_INTERVALS = 3
RESTARTS_SHARE = 0.03
"""So many intervals, and this share of them, may lack probes because a server has restarted or was not read."""


class Responses:
    """One source's counts of the intervals from ``start`` on."""

    def __init__(self, source: EvidenceSource, start: int, counts: Ints) -> None:
        self.source = source
        self._start = start
        self._counts = counts
        # Column n holds the sums of the first n intervals.
        self._sums = np.zeros((2, counts.shape[1] + 1), np.int64)
        np.cumsum(counts[[SLOW, SUCCESSES]], axis=1, out=self._sums[:, 1:])

    def between(self, start: float, end: float) -> Spent:
        """Return the slow responses among the successes. An interval in which the time begins counts in proportion."""
        intervals = self._counts.shape[1]
        first, fraction = divmod(max(0.0, start - self._start) / INTERVAL_SECONDS, 1)
        last = min(intervals, ceil((end - self._start) / INTERVAL_SECONDS))
        if first >= last:
            return Spent(0, 0)
        before, after_first, until_end = self._sums[:, [int(first), int(first) + 1, last]].T
        return Spent(*(until_end - before - fraction * (after_first - before)).tolist())

    def timed(self) -> list[Span]:
        """Return the intervals in which it had any duration, even if that does not count."""
        return spans_of(self._start + INTERVAL_SECONDS * np.flatnonzero(self._counts[TIMED]))


def counted_responses(
    durations: Durations, calculator: UptimeCalculator, service: MonitoredService, start: int, end: int
) -> list[Responses]:
    """Return the sources that have real requests with durations in some intervals, or else the probes."""
    lines = {line: durations.counts(service.name, line, start, end) for line in DurationLine}
    probes = lines[DurationLine.PROBES]
    with_probes = lines[DurationLine.SERVERS_WITH_PROBES]
    if with_probes is not None and probes is not None:
        share = _share_that_servers_count(calculator.inventory, service)
        times = calculator.record.watched.with_uncounted_probes(calculator.inventory.renames.all_names(service.name))
        uncounted = are_inside(np.arange(start, end, INTERVAL_SECONDS), times)
        with_probes = _without_probes(with_probes, np.rint(probes * share).astype(np.int64), uncounted)
    of_servers = [counts for counts in (lines[DurationLine.SERVERS], with_probes) if counts is not None]

    candidates: list[tuple[EvidenceSource, Ints | None]] = [
        ("servers", np.sum(of_servers, axis=0) if of_servers else None),
        ("clients", lines[DurationLine.CLIENTS_ATTEMPTS]),
        ("clients", lines[DurationLine.CLIENTS_CALLS]),
    ]
    real = [
        Responses(name, start, counts) for name, counts in candidates if counts is not None and counts[SUCCESSES].any()
    ]
    if real or probes is None:
        return real
    return [Responses("checks", start, probes)]


def _share_that_servers_count(inventory: Inventory, service: MonitoredService) -> float:
    """Return which share of a service's probes goes to paths that its servers count. Histograms name no check."""
    rates = {
        check.id: max(1, len(inventory.locations_of(check))) * check.address_count / check.interval_seconds
        for check in service.checks.values()
    }
    return sum(rates[check] for check in service.probed_parts) / sum(rates.values())


def _without_probes(of_servers: Ints, all_probes: Ints, uncounted: NDArray[np.bool_]) -> Ints:
    """Take the probes off the fast requests. One that was slow for its canary may still have been fast at the server."""
    probes = all_probes * (of_servers[TIMED] > 0)
    if not _has_room_for(probes[TIMED], of_servers[TIMED]):
        return of_servers
    probes = probes * ~uncounted
    fast = of_servers[SUCCESSES] - of_servers[SLOW]
    beyond_the_fast = (probes[SUCCESSES] - fast).clip(min=0)
    slow_probes = np.minimum(beyond_the_fast, np.minimum(probes[SLOW], of_servers[SLOW]))
    slow = of_servers[SLOW] - slow_probes
    successes = _less(fast, probes[SUCCESSES] - slow_probes) + slow
    if successes.sum() <= LEFT_OVER_PROBES + LEFT_OVER_SHARE * probes[SUCCESSES].sum():
        successes = slow = np.zeros_like(successes)
    return np.array([of_servers[TIMED], successes, slow])


def _has_room_for(probes: Ints, requests: Ints) -> bool:
    """Return whether servers may count our probes. Those that do not have fewer requests than that in quiet times."""
    if np.minimum(probes, requests).sum() < MIN_FRACTION_OF_PROBES * probes.sum():
        return False
    lacking_intervals = np.count_nonzero(requests < MIN_FRACTION_OF_PROBES * probes)
    return bool(lacking_intervals <= RESTART_INTERVALS + RESTARTS_SHARE * np.count_nonzero(probes))


def _less(requests: Ints, probes: Ints) -> Ints:
    """Subtract the probes of each interval. Those that it lacks come off the next, because servers count a little later."""
    left = requests - probes
    left[1:] += left[:-1].clip(max=0)
    return left.clip(min=0)
