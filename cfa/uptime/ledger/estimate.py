"""Derive from five-minute counts when each service was watched, and what share of each interval failed (pure).

The counts are ``Totals`` from the ledger, the collector's database. Each row of totals has a *key* that says what was
counted and by whom. ``totals.keys`` lists the distinct keys, and the array ``totals.key`` holds each row's index into
that list. A *share* is the fraction of an interval's probes or requests that failed.

The shares of servers and clients are the basis of :mod:`cfa.uptime.scattered`. The outages of checks are recorded to
the second by the alarm engine, so their shares are only an estimate for the *unrecorded* times, such as when the engine
was not running. The estimate is the share of the worst check, counting only failures that enough locations saw.

Totals are read in two passes. Totals by table show when services were watched and when any check failed; for a check,
the "table" is its service. The larger totals by check are then needed only for the times with failures: to tell
the locations apart, and to take the probes of a route off the servers' counts.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from math import ceil
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from cfa.statistics.counting import good_and_bad
from cfa.uptime.ledger.count_grid import count_grids, shares_at_quorum
from cfa.uptime.ledger.interval_shares import NO_FAILURES, START, Failures, are_inside, worst_shares
from cfa.uptime.ledger.own_probes import RefusedTimes, counts_own_probes, without_own_probes
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.spans import Span, Stretch, clip, insert
from fivenines_core.model.subject import is_check, service_of_key
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.observation import Vantage
from fivenines_core.wire.service_points import SOURCES
from fivenines_core.wire.totals import Ints, TotalKey, Totals
from fivenines_core.wire.traffic import TrafficSource

CHECKS = 0
"""A *source* says who counted, as an index into ``SOURCES``. This one is checks; the others are request counters."""
SERVERS = 1
CLIENTS = (2, 3)
"""Clients count single attempts, or whole calls with their retries."""
TRAFFIC_SOURCES: dict[int, TrafficSource] = {SERVERS: "servers", **dict.fromkeys(CLIENTS, "clients")}
TABLE_PROBES = -1
"""An extra source for canaries that probe DynamoDB tables, because ``SOURCES`` does not tell these from checks."""
MIN_REQUESTS = 30
"""An interval's failed requests are divided by at least this, so that a lone failure does not cost five minutes."""

Unexplained = Callable[[str, Stretch, float], float]
"""A function that returns the failed share of the unrecorded part of a time, after allowing for recorded outages.

Its arguments are the service, the time with its counted share, and the seconds between two probes. See
:meth:`cfa.uptime.book.UptimeBook.unexplained_share`.
"""


class _Series(NamedTuple):
    """One service, as counted by one source."""

    service: str
    source: int


class FailingIntervals(NamedTuple):
    """The services, each with the start of an interval, whose failures can only be judged with totals by check."""

    of_checks: list[tuple[str, int]]
    of_probed_servers: list[tuple[str, int]]

    def between(self, start: int, end: int) -> "FailingIntervals":
        """Return those that begin in ``[start, end)``."""
        return FailingIntervals(
            [(service, at) for service, at in self.of_checks if start <= at < end],
            [(service, at) for service, at in self.of_probed_servers if start <= at < end],
        )


@dataclass(slots=True)
class SourceCounts:
    """The watched times and the failures of one service from one source.

    Each read appends its failures to ``chunks``. An array of failures has a column for each failed interval, with the
    interval's start in row ``START`` and its share in row ``SHARE``.
    """

    watched: list[Span] = field(default_factory=list)
    chunks: list[Failures] = field(default_factory=lambda: [NO_FAILURES])
    flagged: Failures = field(default_factory=lambda: NO_FAILURES)
    """The part of the servers' or clients' failures that the ledger has flagged as excluded."""
    requests: Failures = field(default_factory=lambda: NO_FAILURES)
    """The servers' or clients' failed intervals again, with the number of all requests in place of the share."""

    @classmethod
    def of_requests(cls, starts: Ints, requests: Ints, failed: Ints, flagged: Ints) -> "SourceCounts":
        """Return the failures of servers or clients, given their counts in some intervals."""
        return cls(
            chunks=[_failed_shares(starts, failed, requests)],
            flagged=_failed_shares(starts, flagged, requests),
            requests=np.array([starts[failed > 0], requests[failed > 0]], np.float64),
        )

    @property
    def failures(self) -> Failures:
        """All chunks as one, in order. Of several shares for one interval, the worst counts."""
        if len(self.chunks) > 1:
            self.chunks = [worst_shares(self.chunks)]
        return self.chunks[0]

    def add(self, other: "SourceCounts") -> None:
        """Add what was read for a different period."""
        self.chunks += other.chunks
        if other.flagged.size:
            self.flagged = worst_shares([self.flagged, other.flagged])
        if other.requests.size:
            self.requests = worst_shares([self.requests, other.requests])
        for start, end in other.watched:
            insert(self.watched, start, end)

    def keep(self, start: float, end: float) -> None:
        """Forget everything outside ``[start, end)``."""
        self.watched = clip(self.watched, start, end)
        self.chunks = [_beginning_in(self.failures, start, end)]
        self.flagged = _beginning_in(self.flagged, start, end)
        self.requests = _beginning_in(self.requests, start, end)


def _beginning_in(failures: Failures, start: float, end: float) -> Failures:
    if not failures.size:
        return failures
    return failures[:, (start <= failures[START]) & (failures[START] < end)]


class LedgerShares:
    """The counts that have been read, by service and source. Chunks of time may be added in any order."""

    def __init__(self, inventory: Inventory) -> None:
        self._inventory = inventory
        self.services: dict[str, dict[int, SourceCounts]] = {}
        self.read_back: dict[str, dict[str, list[Span]]] | None = None
        """By service and source, the past times that had been read from a log or Prometheus when these were loaded.

        It is set only in the running engine, whose record may gain such times before their counts are loaded here.
        """

    def _counts(self, service: str, source: int) -> SourceCounts:
        sources = self.services.setdefault(service, {})
        if source not in sources:
            sources[source] = SourceCounts()
        return sources[source]

    def merge(self, other: "LedgerShares") -> None:
        """Add the watched times and failures of ``other``, which was read for a different period."""
        for service, sources in other.services.items():
            for source, counts in sources.items():
                self._counts(service, source).add(counts)

    def keep(self, start: float, end: float) -> None:
        """Forget everything outside ``[start, end)``."""
        for sources in self.services.values():
            for counts in sources.values():
                counts.keep(start, end)

    # --- Totals by table: when each service was watched, and the failures of its request counters ---

    def add_tables(self, totals: Totals, unrecorded: Sequence[Span]) -> FailingIntervals:
        """Add totals by table, and return the failures that are left for :meth:`add_checks`.

        The counts of checks are used only in the ``unrecorded`` times.
        """
        series_of_keys = [self._series_of(key, with_checks=bool(unrecorded)) for key in totals.keys]
        all_series = list(dict.fromkeys(series for series in series_of_keys if series))
        failing = FailingIntervals([], [])
        if not all_series:
            return failing

        # The grids have a row for each series and a column for each interval.
        # Keys that belong to no series are summed in an extra last row, which is then ignored.
        row_of_series = {series: row for row, series in enumerate(all_series)}
        unused_row = len(all_series)
        row_of_keys = np.array([row_of_series[series] if series else unused_row for series in series_of_keys])
        starts = np.arange(totals.start.min(), totals.start.max() + 1, INTERVAL_SECONDS)
        columns = (totals.start - starts[0]) // INTERVAL_SECONDS
        rows = row_of_keys[totals.key]  # like ``columns``, it has one entry for each row of ``totals``
        good, bad = count_grids(totals, rows, columns, height=unused_row + 1)

        # A series was watched in every interval in which it has counts. For checks, only unrecorded intervals count.
        has_data = (good + bad > 0)[:unused_row]
        is_of_checks = np.array([series.source == CHECKS for series in all_series])
        has_data[is_of_checks] &= are_inside(starts, unrecorded)
        for row, first, stop in _runs_of_true(has_data):
            self._add_watched(all_series[row], int(starts[first]), int(starts[stop - 1]) + INTERVAL_SECONDS)

        has_failed = has_data & (bad[:unused_row] > 0)
        for row in np.flatnonzero(is_of_checks & has_failed.any(axis=1)).tolist():
            failing.of_checks.extend((all_series[row].service, start) for start in starts[has_failed[row]].tolist())

        probed = (key for key in totals.keys if counts_own_probes(key, self._inventory))
        with_own_probes = {_Series(self._service_of(key), SERVERS) for key in probed}
        for series, counts in _failed_requests(totals, series_of_keys):
            if series in with_own_probes:
                failing.of_probed_servers.extend((series.service, int(start)) for start in counts.failures[START])
            else:
                self._counts(*series).add(counts)
        return failing

    def _add_watched(self, series: _Series, start: int, end: int) -> None:
        # The time is widened to whole steps: an hourly check has counts in only one interval of twelve, but it watches
        # the whole hour.
        step = self._step(series.service) if series.source == CHECKS else INTERVAL_SECONDS
        widened_start = start // step * step
        widened_end = ceil(end / step) * step
        insert(self._counts(series.service, series.source).watched, widened_start, widened_end)

    def _series_of(self, key: TotalKey, *, with_checks: bool) -> _Series | None:
        """Return the series that a key's counts belong to, or None if they do not count for uptime.

        Counts are left out if their host was unfit to measure (``recused``), or if they are a storage node's second
        count of the same requests (``at_node``).
        """
        service = self._service_of(key)
        source = (key.vantage, key.level)  # who counted, and whether single attempts or whole calls
        if not service or key.recused or key.at_node or source not in SOURCES:
            return None
        if _is_of_check(key):
            return _Series(service, CHECKS) if with_checks else None
        if key.vantage is Vantage.CANARY:
            return _Series(service, TABLE_PROBES)
        return _Series(service, SOURCES.index(source))

    def _service_of(self, key: TotalKey) -> str:
        """Return the current name of a key's service, which may have been renamed, or "" if the key has none."""
        return self._inventory.renames.name(service_of_key(key) or "")

    def _step(self, service: str, check: str | None = None) -> int:
        """Return the seconds between two results of a check, rounded up to whole five-minute intervals.

        Without ``check``, the service's most frequent check is used.
        """
        settings = self._inventory.services.get(service)
        if settings is None:
            return INTERVAL_SECONDS
        intervals = [each.interval_seconds for each in settings.checks.values() if check is None or each.id == check]
        shortest = min(intervals, default=1.0)  # the default is rounded up to one interval
        return ceil(shortest / INTERVAL_SECONDS) * INTERVAL_SECONDS

    # --- Totals by check: the estimated failures of checks, and the failures of servers that count our probes ---

    def add_checks(
        self, totals: Totals, failing: FailingIntervals, unexplained: Unexplained, refused_times: RefusedTimes
    ) -> None:
        """Add the failures that :meth:`add_tables` has left, from totals by check.

        ``unexplained`` takes off the failed probes that recorded outages already account for.
        """
        if failing.of_checks:
            self._estimate_checks(totals, {service for service, _ in failing.of_checks}, unexplained)
        if failing.of_probed_servers:
            real_requests = without_own_probes(totals, self._inventory, refused_times)
            self._add_probed_servers(
                real_requests, {_Series(service, SERVERS) for service, _ in failing.of_probed_servers}
            )

    def _add_probed_servers(self, totals: Totals, wanted: set[_Series]) -> None:
        series_of_keys = [self._series_of(key, with_checks=False) for key in totals.keys]
        for series, counts in _failed_requests(totals, series_of_keys):
            if series in wanted:
                self._counts(*series).add(counts)

    def _estimate_checks(self, totals: Totals, services: set[str], unexplained: Unexplained) -> None:
        # Collect each check's keys, as indexes into ``totals.keys``. A key's ``endpoint`` is the name of its check.
        keys_by_check = defaultdict(list)
        for number, key in enumerate(totals.keys):
            service = self._service_of(key)
            if service in services and _is_of_check(key) and not key.recused:
                keys_by_check[service, key.endpoint or ""].append(number)

        rows_of_key = totals.rows_by_key()
        for (service, check), keys in keys_by_check.items():
            rows = [rows_of_key[key] for key in keys]
            self._add_check(service, check, totals.take(np.concatenate(rows)), unexplained)

    def _add_check(self, service: str, check: str, totals: Totals, unexplained: Unexplained) -> None:
        step = self._step(service, check)
        probe_seconds: float = step
        quorum = None
        if settings := self._inventory.services.get(service):
            quorum = settings.quorum
            if check in settings.checks:
                # Each of the check's addresses is probed once in every ``interval_seconds``.
                probe_seconds = settings.checks[check].interval_seconds / settings.checks[check].address_count

        failures = []
        for start, counted_share in shares_at_quorum(totals, step, probe_seconds, quorum):
            share = unexplained(service, Stretch(start, start + step, counted_share), probe_seconds)
            if share:
                failures += [(at, share) for at in range(start, start + step, INTERVAL_SECONDS)]
        if failures:
            one_column_each = np.array(failures).T
            self._counts(service, CHECKS).chunks.append(one_column_each)


def _failed_requests(
    totals: Totals, series_of_keys: Sequence[_Series | None]
) -> Iterator[tuple[_Series, SourceCounts]]:
    """Yield each series of servers or clients that has failures, with those failures."""
    keys_by_series = defaultdict(list)
    for number, series in enumerate(series_of_keys):
        if series and series.source not in (CHECKS, TABLE_PROBES):
            keys_by_series[series].append(number)
    if not keys_by_series:
        return
    good, bad = good_and_bad(totals)
    flagged = bad * np.array([key.excluded for key in totals.keys])[totals.key]
    rows_of_key = totals.rows_by_key()
    for series, keys in keys_by_series.items():
        rows = np.concatenate([rows_of_key[key] for key in keys])
        if not bad[rows].any():
            continue
        starts, interval_of_rows = np.unique(totals.start[rows], return_inverse=True)
        requests = np.bincount(interval_of_rows, good[rows] + bad[rows])
        failed = np.bincount(interval_of_rows, bad[rows])
        excluded = np.bincount(interval_of_rows, flagged[rows])
        yield series, SourceCounts.of_requests(starts, requests, failed, excluded)


def _failed_shares(starts: Ints, failed: Ints, requests: Ints) -> Failures:
    """Return the intervals with failed requests, each with its share."""
    shares = failed / np.maximum(requests, MIN_REQUESTS)
    return np.array([starts[shares > 0], shares[shares > 0]])


def _is_of_check(key: TotalKey) -> bool:
    """Return whether checks made these counts. The operation alone does not tell, as request counters use it too."""
    return key.vantage is Vantage.CANARY and is_check(key.operation)


def _runs_of_true(grid: NDArray[np.bool_]) -> list[tuple[int, int, int]]:
    """Return each run of true cells in a grid's rows: its row, its first column, and the column after its last."""
    rows, columns = np.nonzero(np.diff(grid, prepend=False, append=False))
    # The value changes twice for each run, so the changes come in pairs.
    return list(zip(rows[0::2].tolist(), columns[0::2].tolist(), columns[1::2].tolist(), strict=True))
