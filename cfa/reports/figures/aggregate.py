"""Aggregate request counts by scope and five-minute interval, for the availability report (pure).

A scope is the thing measured, such as the region, a zone, a service or a table. Counts from different sources
(canaries, customers, servers) are kept apart. :mod:`cfa.reports.generating.build` turns the result into figures.
The extra probes that confirm a failure (``Level.CONFIRM``) count in no scope, because they are a biased sample.

The input comes from the ledger, the collector's database, in any order and in any number of chunks. The ledger groups
the same requests in two ways: by resource, and by "cell", which is a zone and a check. Each interval has a version,
which is 0 until its counts are final.

The grouping by cell goes straight into the scopes of the region, its zones and its checks. The grouping by resource may
have thousands of names, so it waits in :class:`NamedSums` until ``select_worst_names`` is called.
"""

import hashlib
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import lru_cache, partial, reduce
from typing import NamedTuple

import msgspec
import numpy as np
from numpy.typing import NDArray

from cfa.reports.figures.interval_counts import ScopeCounts
from cfa.reports.model.report import source_name
from fivenines_core.model.part_detail import small_parts_of
from fivenines_core.model.resources import WHOLE_STORE, is_check, service_of_key
from fivenines_core.wire.arrays import Ints, Mask
from fivenines_core.wire.categories import BAD, Level, Outcome, Source
from fivenines_core.wire.codec import UnobservedRow
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.totals import TotalKey, Totals, sort_order, sum_groups


class ScopeKey(NamedTuple):
    """What was counted, and by whom.

    The general kinds are ``region``, ``side`` (read or write) and ``zone``. A data store adds ``table``, ``endpoint``
    and ``store``, which is all tables of no service together.
    Services add ``service``, ``check`` and ``part`` (all counts under one name, such as ``shop/orders``).
    """

    source: str
    kind: str
    scope: str
    level: str


class IntervalAggregator:
    """An accumulator of counts per scope and interval, fed in chunks through :meth:`add_totals`.

    Memory grows with scopes × intervals, not with rows. Rows from untrusted canary hosts and rows removed
    by an exclusion are counted separately and left out. Server counts are taken from routers only, because storage
    nodes count the same requests again. Arrays have an entry for each of ``starts``.

    * ``starts``: the report's intervals.
    * ``running``: the interval that has not ended, if any.
    * ``scopes``: the main result, the counts by scope and interval.
    * ``cells``: the intervals in which canaries probed, by (zone, check) and operation.
    * ``operations``: all operations probed by each check.
    * ``attempts``, ``unobserved``: by (zone, check), the probes made, and the probes missed for each reason.
    * ``left_out``: by scope kind, the number of names that :meth:`select_worst_names` did not select.
    """

    def __init__(self, starts: range, now: float) -> None:
        self.starts = starts
        self.running: Mask = np.array(starts) + starts.step > now
        no_intervals = partial(self.any_of, ())
        self.scopes: dict[ScopeKey, ScopeCounts] = defaultdict(partial(ScopeCounts, len(starts)))
        self.cells: dict[tuple[str, str], dict[str, Mask]] = defaultdict(partial(defaultdict, no_intervals))
        self.operations: dict[str, set[str]] = defaultdict(set)
        self.attempts: Counter[tuple[str, str]] = Counter()
        self.unobserved: dict[tuple[str, str], Counter[str]] = defaultdict(Counter)
        self.rows_by_version: Counter[int] = Counter()
        self.rows = 0
        self.untrusted_rows = 0
        self.excluded_attempts: Counter[str] = Counter()
        self.exclusion_starts: dict[ScopeKey, Mask] = defaultdict(no_intervals)
        """The intervals that an exclusion removed entirely or in part, by scope."""
        self.left_out: dict[str, int] = {}
        self.latency: dict[TotalKey, Ints] = {}
        """Good responses by latency bucket, where latency was measured."""
        self._sums: dict[str, NamedSums] = defaultdict(NamedSums)
        self._excluded_sums: dict[str, NamedSums] = defaultdict(partial(NamedSums, excluded=True))
        self._newest_versions: dict[str, Ints] = defaultdict(lambda: np.zeros(len(starts), np.int64))
        self._unsealed: dict[str, Mask] = defaultdict(no_intervals)
        self._digest = 0

    def add_totals(self, cells: Totals, resources: Totals) -> None:
        """Add two groupings of the same attempts: ``cells`` by zone and check, and ``resources`` by resource."""
        cells, resources = (self._within_period(totals) for totals in (cells, resources))
        for kind, names in _names_by_kind(resources.keys).items():
            self._sums[kind].add(resources, names)
            self._excluded_sums[kind].add(resources, names)
        self.rows += len(cells.key)
        self.rows_by_version.update(cells.version.tolist())
        intervals = self._indexes_of(cells.start)
        # Many keys count in the same scope. Their rows are gathered first, so that each scope is added to only once.
        rows_by_scope: dict[ScopeKey, list[Ints]] = defaultdict(list)
        for number, rows in _rows_by_number(cells.key):
            key = cells.keys[number]
            counts = cells.counts[:, rows]
            self._digest += _sum_of_hashes(key, cells.start[rows], cells.version[rows], counts)
            for scope in self._add_cell(key, intervals[rows], cells.version[rows], counts):
                rows_by_scope[scope].append(rows)
        for scope, rows_of_keys in rows_by_scope.items():
            rows = np.concatenate(rows_of_keys)
            self.scopes[scope].add(intervals[rows], cells.counts[:, rows])

    def _within_period(self, totals: Totals) -> Totals:
        is_inside = (totals.start >= self.starts.start) & (totals.start < self.starts.stop)
        return totals if is_inside.all() else totals.take(is_inside)

    def _indexes_of(self, starts: Ints) -> Ints:
        return (starts - self.starts.start) // self.starts.step

    def add_latency(self, totals: Totals) -> None:
        """Add the latency histograms of good responses."""
        sums = np.zeros((len(totals.keys), len(totals.counts)), dtype=np.int64)
        np.add.at(sums, totals.key, totals.counts.T)
        for key, buckets in zip(totals.keys, sums, strict=True):
            if not (key.untrusted or key.excluded or key.level is Level.CONFIRM) and buckets.any():
                self.latency[key] = self.latency.get(key, 0) + buckets

    def _add_cell(self, key: TotalKey, intervals: Ints, versions: Ints, counts: Ints) -> list[ScopeKey]:
        """Record one key's rows of the grouping by zone and check, and return the scopes in which they count."""
        if key.level is Level.CONFIRM:
            return []
        source = key.source.value
        if key.excluded:
            self.excluded_attempts[source_name(source, key.level.value)] += int(counts.sum())
        elif key.untrusted:
            self.untrusted_rows += len(intervals)
        if key.untrusted or key.at_node:
            return []
        self._record_coverage(key, intervals, counts)
        scopes = [ScopeKey(source, kind, scope, key.level.value) for kind, scope in _scopes_of(key)]
        if key.excluded:
            for scope in scopes:
                self.exclusion_starts[scope][intervals] = True
            return []
        np.maximum.at(self._newest_versions[source], intervals, versions)
        self._unsealed[source][intervals[versions == 0]] = True
        return scopes

    def select_worst_names(self, limit: int) -> None:
        """Add to ``scopes`` the ``limit`` services with the most failures, and likewise for parts and tables."""
        for kind, sums in self._sums.items():
            keys, name_count = sums.worst(limit)
            self.left_out[kind] = max(0, name_count - limit)
            for (source, level, name), starts, counts in sums.rows(keys):
                if level != Level.CONFIRM.value:
                    self.scopes[ScopeKey(source, kind, name, level)].add(self._indexes_of(starts), counts)
            for (source, level, name), starts, _ in self._excluded_sums[kind].rows(keys):
                self.exclusion_starts[ScopeKey(source, kind, name, level)][self._indexes_of(starts)] = True

    def versions(self, source: str) -> Ints:
        """Return the ledger's version of each interval, which is 0 until all of the source's counts are final."""
        return np.where(self._unsealed[source], 0, self._newest_versions[source])

    def excluded_intervals(self) -> Mask:
        """Return the intervals in which exclusions removed all of the region's counts."""
        removed = self.any_of(mask for key, mask in self.exclusion_starts.items() if key.kind == "region")
        counted = self.any_of(counts.has_data for key, counts in self.scopes.items() if key.kind == "region")
        return removed & ~counted

    def excluded_intervals_of(self, key: ScopeKey) -> Mask:
        """Return the intervals in which exclusions removed all of one scope's counts."""
        if key not in self.exclusion_starts:
            return self.any_of(())
        return self.exclusion_starts[key] & ~self.scopes[key].has_data

    def due(self, has_data: Mask) -> Mask:
        """Return the intervals that should have data by now, given those that have some.

        These are all of them, except a running one that is still empty, since its first result may yet come.
        """
        return has_data | ~self.running

    def any_of(self, masks: Iterable[Mask]) -> Mask:
        """Return the intervals that any of the masks marks."""
        return reduce(np.logical_or, masks, np.zeros(len(self.starts), dtype=np.bool_))

    def add_unobserved(self, rows: Iterable[UnobservedRow]) -> None:
        """Add the planned probes that were not sent or whose results were untrusted."""
        for row in rows:
            if row.start in self.starts:
                self.unobserved[row.zone, row.check][row.reason] += row.count

    @property
    def digest(self) -> str:
        """The sum of the rows' SHA-256 hashes, which does not depend on the order of the rows."""
        return f"{self._digest % 2**256:064x}"

    def _record_coverage(self, key: TotalKey, intervals: Ints, counts: Ints) -> None:
        """Record canary attempts for the coverage table, even if an exclusion removed their results."""
        attempts = counts.sum(axis=0)
        is_attempt = key.source is Source.CANARY and key.level is Level.ATTEMPT
        if is_attempt and key.check is not None and attempts.any():
            zone_and_check = (key.zone or "", key.check)
            self.operations[key.check].add(key.operation.value)
            self.cells[zone_and_check][key.operation.value][intervals[attempts > 0]] = True
            self.attempts[zone_and_check] += int(attempts.sum())


def _rows_by_number(numbers: NDArray[np.integer]) -> Iterator[tuple[int, Ints]]:
    """Yield each distinct number, and the indexes at which it occurs: 7, 3, 7 gives (3, [1]) and (7, [0, 2])."""
    order = np.argsort(numbers, kind="stable")
    firsts = np.flatnonzero(np.diff(numbers[order], prepend=-1))
    return zip(numbers[order[firsts]].tolist(), np.split(order, firsts)[1:], strict=True)


def _sum_of_hashes(key: TotalKey, starts: Ints, versions: Ints, counts: Ints) -> int:
    """Sum the SHA-256 hashes of the JSON ``[key, start, version, [[outcome, count], …]]`` of each of a key's rows."""
    head = b"[%b," % msgspec.json.encode(key)
    tails = map(_encode_tail, zip(versions.tolist(), *counts.tolist(), strict=True))
    return sum(
        int.from_bytes(hashlib.sha256(b"%b%d%b" % (head, start, tail)).digest())
        for start, tail in zip(starts.tolist(), tails, strict=True)
    )


@lru_cache(maxsize=4096)  # most rows of a check are alike
def _encode_tail(version_and_counts: tuple[int, ...]) -> bytes:
    version, *counts = version_and_counts
    pairs = sorted((outcome, count) for outcome, count in zip(OUTCOMES, counts, strict=True) if count)
    return b",%d,%b]" % (version, msgspec.json.encode(pairs))


def _scopes_of(key: TotalKey) -> Iterator[tuple[str, str]]:
    yield "region", ""
    yield "side", key.operation.side
    if key.zone:
        yield "zone", key.zone
    if key.check is not None:
        yield "check" if is_check(key.operation) else "endpoint", key.check


type NameKey = tuple[str, str, str]
"""A tuple of source, level and name."""


def _names_by_kind(keys: Iterable[TotalKey]) -> dict[str, list[str | None]]:
    """Return, for each scope kind, the name under which each key is counted, or None if it is of another kind."""
    resources_and_services = [(key.resource, service_of_key(key)) for key in keys]
    return {
        "service": [service for _, service in resources_and_services],
        "part": [resource if service else None for resource, service in resources_and_services],
        "store": [WHOLE_STORE if resource and not service else None for resource, service in resources_and_services],
        "table": [None if service else resource for resource, service in resources_and_services],
    }


_BAD = np.array([outcome in BAD for outcome in Outcome])


class NamedSums:
    """Counts by resource, held in arrays until the report knows which of thousands of names to show.

    Pass chunks of time to :meth:`add`. Counts that are untrusted or were taken at a storage node are skipped. So are
    counts removed by an exclusion, unless ``excluded`` is set, in which case only those are kept.
    """

    def __init__(self, *, excluded: bool = False) -> None:
        self._excluded = excluded
        self._indexes: dict[NameKey, int] = {}
        self._chunks: list[tuple[NDArray[np.int32], Ints, NDArray[np.integer]]] = []
        """The sorted numbers of each chunk's rows, their interval starts and their counts."""

    def add(self, totals: Totals, names: Sequence[str | None]) -> None:
        """Add sums by resource, each key under its entry in ``names``. Keys whose name is None are skipped."""
        number_of_key = np.array(
            [self._index_of(key, name) for key, name in zip(totals.keys, names, strict=True)], dtype=np.int64
        )
        # ``totals.key`` has, for each row, the position of its key in ``totals.keys``.
        number_of_row = number_of_key[totals.key] if len(totals.keys) else totals.key
        chosen = np.flatnonzero(number_of_row >= 0)
        if not len(chosen):
            return
        # Sort the rows by name and interval, and add up those that agree in both. ``firsts`` is where each group
        # begins.
        order = chosen[sort_order(number_of_row[chosen], totals.start[chosen])]
        numbers, starts = number_of_row[order], totals.start[order]
        firsts = np.flatnonzero(np.diff(numbers, prepend=-1) | np.diff(starts, prepend=-1))
        sums = sum_groups(totals.counts, order, firsts)
        # This is the smallest integer type that holds the sums. The negative argument makes it a signed type.
        narrow = np.min_scalar_type(-sums.max() - 1)
        self._chunks.append((numbers[firsts].astype(np.int32), starts[firsts], sums.astype(narrow)))

    def _index_of(self, key: TotalKey, name: str | None) -> int:
        """Return the number under which a key's counts are summed, or -1 if they are skipped."""
        if not name or key.untrusted or key.at_node or key.excluded != self._excluded:
            return -1
        return self._indexes.setdefault((key.source.value, key.level.value, name), len(self._indexes))

    def worst(self, limit: int) -> tuple[list[NameKey], int]:
        """Return the keys of the ``limit`` names with the most bad attempts, and the total number of names.

        A name is ranked by its highest count from any source. Ties are broken alphabetically.
        """
        bad = np.zeros(len(self._indexes), dtype=np.int64)
        for number, _, counts in self._chunks:
            bad += np.bincount(number, weights=counts[_BAD].sum(axis=0), minlength=len(bad)).astype(np.int64)
        by_name: dict[str, int] = {}
        for (_, _, name), count in zip(self._indexes, bad.tolist(), strict=True):
            by_name[name] = max(by_name.get(name, 0), count)
        # For a service with many parts, the ledger adds up the small ones under one name. Any part may have been small
        # in some chunk and so lack intervals. None of that service's parts is therefore shown.
        complete = [name for name in by_name if small_parts_of(name) not in by_name]
        shown = set(sorted(complete, key=lambda name: (-by_name[name], name))[:limit])
        return [(source, level, name) for source, level, name in self._indexes if name in shown], len(by_name)

    def rows(self, keys: list[NameKey]) -> Iterator[tuple[NameKey, Ints, NDArray[np.integer]]]:
        """Yield those of the keys that have rows, with the rows' interval starts and counts by outcome."""
        for key in keys:
            if key not in self._indexes:
                continue
            limits = np.array([self._indexes[key], self._indexes[key] + 1], np.int32)
            own_starts = []
            own_counts = []
            for numbers, starts, counts in self._chunks:
                first, stop = numbers.searchsorted(limits)
                own_starts.append(starts[first:stop])
                own_counts.append(counts[:, first:stop])
            if any(map(len, own_starts)):
                yield key, np.concatenate(own_starts), np.concatenate(own_counts, axis=1)
