"""Derive from five-minute counts when each service was watched, and what share of each interval failed (pure).

The counts are ``Totals`` from the ledger. Each row of totals has a *key* that says what was
counted and by whom. ``totals.keys`` lists the distinct keys, and the array ``totals.key`` holds each row's index into
that list.

Servers' and clients' requests are kept for :mod:`cfa.uptime.requests`. The outages of checks are recorded to the second
by the alarm engine, so their shares are only an estimate for the *unrecorded* times, such as when the engine was not
running. The estimate is the share of the worst check, counting only failures that enough locations saw.

Totals are read in two passes. Totals by resource show when services were watched and when any check failed; for a
check, the resource is its service. The larger totals by check are then needed only for the times with failures.
"""

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from math import ceil, inf
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from cfa.statistics.counting import good_and_bad
from cfa.uptime.ledger.activity import Activity
from cfa.uptime.ledger.count_grid import count_grids, left_out_grid, shares_at_quorum
from cfa.uptime.ledger.interval_shares import NO_FAILURES, START, Failures, are_inside, worst_shares
from cfa.uptime.ledger.request_rows import Counted, request_rows, successful_intervals
from cfa.uptime.requests.counts import PartAtHost, Requests
from cfa.uptime.requests.downtime import spans_of
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.resources import is_check, service_of_key, without_owner
from fivenines_core.model.spans import Span, Stretch, clip, insert, union
from fivenines_core.wire.categories import Source
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.part import SUM_OF_PARTS
from fivenines_core.wire.service_points import SOURCES
from fivenines_core.wire.totals import TotalKey, Totals
from fivenines_core.wire.traffic import UNSPLIT, TrafficSource

CHECKS = 0
"""A *source* says who counted, as an index into ``SOURCES``. This one is checks; the others are request counters."""
SERVERS = 1
CLIENTS = (2, 3)
"""Clients count single attempts, or whole calls with their retries."""
TRAFFIC_SOURCES: dict[int, TrafficSource] = {SERVERS: "servers", **dict.fromkeys(CLIENTS, "clients")}
RESOURCE_PROBES = -1
"""An extra source for canaries that probe DynamoDB tables, because ``SOURCES`` does not tell these from checks."""

type Unexplained = Callable[[str, Stretch, float], float]
"""A function that returns the failed share of the unrecorded part of a time, after allowing for recorded outages.

Its arguments are the service, the time with its counted share, and the seconds between two probes. See
:meth:`cfa.uptime.calculator.UptimeCalculator.unexplained_share`.
"""


class _Series(NamedTuple):
    """One service, as counted by one source."""

    service: str
    source: int


@dataclass(slots=True)
class SourceCounts:
    """The watched times and the failures of one service from one source.

    For checks, each read appends its failures to ``chunks``. An array of failures has a column for each failed interval,
    with the interval's start in row ``START`` and its share in row ``SHARE``. The other fields are for real requests.
    """

    watched: list[Span] = field(default_factory=list)
    chunks: list[Failures] = field(default_factory=lambda: [NO_FAILURES])
    request_chunks: list[Requests] = field(default_factory=list)
    places: dict[PartAtHost, Requests] = field(default_factory=dict)
    """The failures of single parts and hosts. They are read only for the times in which an excuse names some."""
    has_parts: bool = False
    activity: Activity = field(default_factory=Activity)
    """The number of requests in each interval, from which gaps are found."""
    only_left_out: list[Span] = field(default_factory=list)
    """The intervals that had requests, but none that counts as good or as failed."""

    @property
    def requests(self) -> Requests:
        """All chunks of requests as one."""
        if len(self.request_chunks) > 1:
            self.request_chunks = [Requests.joined(self.request_chunks)]
        return self.request_chunks[0] if self.request_chunks else Requests()

    def add_place(self, place: PartAtHost, requests: Requests) -> None:
        """Add some failures of a part or host."""
        self.places[place] = Requests.joined([self.places[place], requests]) if place in self.places else requests

    @property
    def failures(self) -> Failures:
        """All chunks as one, in order. Of several shares for one interval, the worst counts."""
        if len(self.chunks) > 1:
            self.chunks = [worst_shares(self.chunks)]
        return self.chunks[0]

    def add(self, other: SourceCounts) -> None:
        """Add what was read for a different period."""
        self.chunks += other.chunks
        self.request_chunks += other.request_chunks
        self.has_parts |= other.has_parts
        self.activity.merge(other.activity)
        self.only_left_out = union([*self.only_left_out, *other.only_left_out])
        for place, requests in other.places.items():
            self.add_place(place, requests)
        for start, end in other.watched:
            insert(self.watched, start, end)

    def keep(self, start: float, end: float) -> None:
        """Forget everything outside ``[start, end)``."""
        self.watched = clip(self.watched, start, end)
        self.activity.forget_before(start)
        self.only_left_out = clip(self.only_left_out, start, end)
        self.chunks = [_beginning_in(self.failures, start, end)]
        if self.request_chunks:
            self.request_chunks = [self.requests.between(start, end)]
        places = {place: requests.between(start, end) for place, requests in self.places.items()}
        self.places = {place: requests for place, requests in places.items() if requests.has_failures}


def _beginning_in(failures: Failures, start: float, end: float) -> Failures:
    if not failures.size:
        return failures
    return failures[:, (start <= failures[START]) & (failures[START] < end)]


class LedgerShares:
    """The counts that have been read, by service and source. Chunks of time may be added in any order."""

    def __init__(self, inventory: Inventory) -> None:
        self._inventory = inventory
        self._series_of_traffic: dict[TotalKey, _Series | None] = {}
        self.services: dict[str, dict[int, SourceCounts]] = {}
        self.read_back: dict[str, dict[str, list[Span]]] | None = None
        """By service and source, the past times that had been read from a log or Prometheus when these were loaded.

        It is set only in the running engine, whose record may gain such times before their counts are loaded here.
        """
        self.read_at = inf
        """When the running engine loaded these counts. They lack all later requests."""
        self.parts_counted_until: dict[str, float] = {}
        """By service, up to when its counts by part had arrived at ``read_at``. Only the running engine sets it."""
        self.revision = 0
        """It grows with each change, so that what was computed from the counts can be kept until then."""

    def _counts(self, service: str, source: int) -> SourceCounts:
        """Return a source's counts so that the caller can change them, and advance ``revision``."""
        self.revision += 1
        sources = self.services.setdefault(service, {})
        if source not in sources:
            sources[source] = SourceCounts()
        return sources[source]

    def merge(self, other: LedgerShares) -> None:
        """Add the watched times and failures of ``other``, which was read for a different period."""
        for service, sources in other.services.items():
            for source, counts in sources.items():
                self._counts(service, source).add(counts)

    def keep(self, start: float, end: float) -> None:
        """Forget everything outside ``[start, end)``."""
        self.revision += 1
        for sources in self.services.values():
            for counts in sources.values():
                counts.keep(start, end)

    # --- Totals by resource: when each service was watched ---

    def add_resources(self, totals: Totals, unrecorded: Sequence[Span]) -> list[tuple[str, int]]:
        """Add totals by resource, and return each service and interval with failed probes left for :meth:`add_checks`.

        The counts of checks are used only in the ``unrecorded`` times.
        """
        series_of_keys = [self._series_of(key, with_checks=bool(unrecorded)) for key in totals.keys]
        all_series = list(dict.fromkeys(series for series in series_of_keys if series))
        failing: list[tuple[str, int]] = []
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
        for row, series in enumerate(all_series):
            if series.source in TRAFFIC_SOURCES and has_data[row].any():
                self._counts(*series).activity.add(starts, good[row] + bad[row])
        has_left_out = left_out_grid(totals, rows, columns, height=unused_row + 1)[:unused_row] > 0
        is_of_traffic = np.array([[series.source in TRAFFIC_SOURCES] for series in all_series])
        for row, first, stop in _runs_of_true(is_of_traffic & has_left_out & ~has_data):
            end = int(starts[stop - 1]) + INTERVAL_SECONDS
            insert(self._counts(*all_series[row]).only_left_out, int(starts[first]), end)

        has_failed = has_data & (bad[:unused_row] > 0)
        for row in np.flatnonzero(is_of_checks & has_failed.any(axis=1)).tolist():
            failing.extend((all_series[row].service, start) for start in starts[has_failed[row]].tolist())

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

        Counts are left out if their host was unfit to measure (``untrusted``), or if they are a storage node's second
        count of the same requests (``at_node``).
        """
        service = self._service_of(key)
        source = (key.source, key.level)  # who counted, and whether single attempts or whole calls
        if not service or key.untrusted or key.at_node or source not in SOURCES:
            return None
        if _is_of_check(key):
            return _Series(service, CHECKS) if with_checks else None
        if key.source is Source.CANARY:
            return _Series(service, RESOURCE_PROBES)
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

    # --- Real requests ---

    def _traffic_keys(self, counted: Sequence[Totals]) -> dict[TotalKey, _Series]:
        """Return the series of each key that holds real requests which count for uptime."""
        keys = [key for totals in counted for key in totals.keys if key.source is not Source.CANARY]
        for key in set(keys).difference(self._series_of_traffic):
            self._series_of_traffic[key] = self._series_of(key, with_checks=False)
        return {key: series for key in keys if (series := self._series_of_traffic[key])}

    def has_failed_requests(self, totals: Totals) -> bool:
        """Return whether any service's servers or clients have counted a failure."""
        keys = self._traffic_keys([totals])
        if not keys:
            return False
        _, bad = good_and_bad(totals)
        is_of_traffic = np.array([key in keys for key in totals.keys])
        return bool(bad[is_of_traffic[totals.key]].any())

    def add_requests(self, counted: Counted) -> None:
        """Add the requests of whole services."""
        keys = self._traffic_keys([counted.totals, counted.slots])
        if not keys:
            return
        # ``request_rows`` adds up the keys that have the same number, which it calls a line. Each series gets one.
        lines = {series: line for line, series in enumerate(set(keys.values()))}
        line_of = {key: lines[series] for key, series in keys.items()}
        # Slots are taken only from the key for the whole service, because those of its parts repeat the same requests.
        of_services = {key: line_of[key] for key in keys if key.part and key.part.name == SUM_OF_PARTS}
        rows = request_rows(counted, line_of, line_of_slots=of_services)
        successes = successful_intervals(counted.real, line_of)
        for series, line in lines.items():
            worked = spans_of(successes[line]) if line in successes else []
            self._counts(*series).request_chunks.append(replace(rows.of_line(line), worked=worked))
        for key, series in keys.items():
            if key.part and key.part.name not in (SUM_OF_PARTS, UNSPLIT):
                self._counts(*series).has_parts = True

    def add_places(self, service: str, counted: Counted) -> None:
        """Add the failures of a service's parts. Totals of the kind ``hosts`` give them for each host."""
        lines: dict[tuple[_Series, PartAtHost], int] = {}  # as in ``add_requests``, but with a line for each place
        line_of = {}
        for key, series in self._traffic_keys([counted.totals, counted.slots]).items():
            part = without_owner(key.resource or "")
            if series.service == service and part != SUM_OF_PARTS:
                place = PartAtHost(part, key.zone or "", key.host) if isinstance(key.host, str) else PartAtHost(part)
                line_of[key] = lines.setdefault((series, place), len(lines))
        rows = request_rows(counted, line_of, line_of_slots=line_of)
        for (series, place), line in lines.items():
            self._counts(*series).add_place(place, rows.of_line(line))

    # --- Totals by check: the estimated failures of checks ---

    def add_checks(self, totals: Totals, services: set[str], unexplained: Unexplained) -> None:
        """Add the failures that :meth:`add_resources` has left of some services, from totals by check.

        ``unexplained`` takes off the failed probes that recorded outages already account for.
        """
        # Collect each check's keys, as indexes into ``totals.keys``.
        keys_by_check = defaultdict(list)
        for number, key in enumerate(totals.keys):
            service = self._service_of(key)
            if service in services and _is_of_check(key) and not key.untrusted:
                keys_by_check[service, key.check or ""].append(number)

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


def _is_of_check(key: TotalKey) -> bool:
    """Return whether checks made these counts. The operation alone does not tell, as request counters use it too."""
    return key.source is Source.CANARY and is_check(key.operation)


def _runs_of_true(grid: NDArray[np.bool_]) -> list[tuple[int, int, int]]:
    """Return each run of true cells in a grid's rows: its row, its first column, and the column after its last."""
    rows, columns = np.nonzero(np.diff(grid, prepend=False, append=False))
    # The value changes twice for each run, so the changes come in pairs.
    return list(zip(rows[0::2].tolist(), columns[0::2].tolist(), columns[1::2].tolist(), strict=True))
