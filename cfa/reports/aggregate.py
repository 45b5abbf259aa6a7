"""Aggregate request counts by scope and five-minute interval, for the availability report (pure).

A scope is the thing measured, such as the region, a zone, a service or a table. Counts from different vantages
(canaries, customers, servers) are kept apart. :mod:`cfa.reports.build` turns the result into availability figures.

The input comes from the ledger, the collector's database, in any order and in any number of chunks. The ledger groups
the same requests in two ways: by table, and by "cell", which is a zone and an endpoint. Each interval has a version,
which is 0 until its counts are final. An exclusion is an operator's order to leave certain counts out of reports.
"""

import hashlib
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import partial

import msgspec
import numpy as np
from numpy.typing import NDArray

from cfa.reports.model import source_name
from cfa.reports.sla import ERRORS, PROCESSED, SlaCounts
from fivenines_core.model.subject import service_of
from fivenines_core.wire.codec import UnobservedRow
from fivenines_core.wire.observation import BAD, Level, OperationClass, Outcome, Vantage
from fivenines_core.wire.totals import TotalKey, Totals

ScopeKey = tuple[str, str, str, str]
"""A tuple of vantage, scope kind, scope and level. The level is single attempts, or calls with their retries.

The general kinds are ``region``, ``side`` (read or write) and ``zone``. A data store adds ``table`` and ``endpoint``.
Services add ``service``, ``check`` and ``part`` (a component: all counts under one name, such as ``shop/orders``).
"""


class IntervalCounts:
    """The request counts of one scope in one interval.

    ``processed`` and ``errors`` follow the SLA's definitions, ``good`` and ``bad`` the customer view. ``unanswered`` is
    the subset of ``bad`` that got no response: timeouts and unreachable servers.
    """

    __slots__ = ("bad", "errors", "excluded", "good", "processed", "unanswered")

    def __init__(self) -> None:
        self.processed = self.errors = self.good = self.bad = self.unanswered = self.excluded = 0

    def add(self, counts: dict[Outcome, int]) -> None:
        """Add one ledger row's counts by outcome."""
        for outcome, count in counts.items():
            self.processed += count if outcome in PROCESSED else 0
            self.errors += count if outcome in ERRORS else 0
            self.unanswered += count if outcome not in PROCESSED else 0
            self.bad += count if outcome.is_bad else 0
            self.excluded += count if outcome.is_excluded else 0
            self.good += count if outcome is Outcome.SUCCESS else 0

    @property
    def sla_counts(self) -> SlaCounts:
        """The counts that the SLA view uses."""
        return SlaCounts(self.processed, self.errors)

    @property
    def attempted(self) -> int:
        """The number of attempts, whatever their outcome."""
        return self.good + self.bad + self.excluded


class IntervalAggregator:
    """An accumulator of counts per scope and interval, fed in chunks through :meth:`add_totals`.

    Memory grows with scopes × intervals, not with rows. Rows from untrusted (``recused``) canary hosts and rows removed
    by an exclusion are counted separately and left out. Server counts are taken from routers only, because storage
    nodes count the same requests again. Intervals are identified by their start time.

    * ``starts``, ``excluded``: the report's intervals, and those to leave out entirely.
    * ``scopes``: the main result, the counts by scope and interval.
    * ``cells``: the operations that canaries probed, by (zone, endpoint) and interval.
    * ``operations``: all operations probed on each endpoint.
    * ``attempts``, ``unobserved``: by (zone, endpoint), the probes made, and the probes missed for each reason.
    * ``versions``: the ledger version by (vantage, interval).
    * ``left_out``: by scope kind, the number of names that :meth:`select_worst_names` did not select.
    """

    def __init__(self, starts: range, excluded: frozenset[int] = frozenset()) -> None:
        self.starts = starts
        self.excluded = excluded
        self.scopes: dict[ScopeKey, dict[int, IntervalCounts]] = defaultdict(dict)
        self.cells: dict[tuple[str, str], dict[int, set[str]]] = defaultdict(dict)
        self.operations: dict[str, set[str]] = defaultdict(set)
        self.attempts: Counter[tuple[str, str]] = Counter()
        self.unobserved: dict[tuple[str, str], Counter[str]] = defaultdict(Counter)
        self.versions: dict[tuple[str, int], int] = {}
        self.rows_by_version: Counter[int] = Counter()
        self.rows = 0
        self.recused_rows = 0
        self.excluded_attempts: Counter[str] = Counter()
        self.exclusion_starts: dict[ScopeKey, set[int]] = defaultdict(set)
        """The intervals that an exclusion removed entirely or in part, by scope."""
        self.left_out: dict[str, int] = {}
        self.latency: dict[TotalKey, Ints] = {}
        """Good responses by latency bucket, where latency was measured."""
        self._sums: dict[str, NamedSums] = defaultdict(NamedSums)
        self._excluded_sums: dict[str, NamedSums] = defaultdict(partial(NamedSums, excluded=True))
        self._digest = 0

    def add_totals(self, cells: Totals, tables: Totals) -> None:
        """Add two groupings of the same attempts: ``cells`` by zone and endpoint, and ``tables`` by table."""
        for kind, names in _names_by_kind(tables.keys).items():
            self._sums[kind].add(tables, names)
            self._excluded_sums[kind].add(tables, names)
        outcomes = tuple(Outcome)
        columns = np.concatenate([[cells.key, cells.start, cells.version], cells.counts]).T.tolist()
        for key_index, start, version, *counts in columns:
            if start in self.starts:
                key = cells.keys[key_index]
                by_outcome = {outcome: count for outcome, count in zip(outcomes, counts, strict=True) if count}
                self._add_cell(key, start, version, by_outcome)

    def add_latency(self, totals: Totals) -> None:
        """Add the latency histograms of good responses."""
        sums = np.zeros((len(totals.keys), len(totals.counts)), dtype=np.int64)
        np.add.at(sums, totals.key, totals.counts.T)
        for key, buckets in zip(totals.keys, sums, strict=True):
            if not (key.recused or key.excluded or key.level is Level.CONFIRM) and buckets.any():
                self.latency[key] = self.latency.get(key, 0) + buckets

    def _add_cell(self, key: TotalKey, start: int, version: int, counts: dict[Outcome, int]) -> None:
        """Add one ledger row of the grouping by zone and endpoint."""
        self._record_provenance([key, start, version, sorted(counts.items())], version)
        if key.level is Level.CONFIRM:
            return
        if key.excluded:
            self.excluded_attempts[source_name(key.vantage.value, key.level.value)] += sum(counts.values())
        elif key.recused:
            self.recused_rows += 1
        if key.recused or key.at_node:
            return
        self._record_coverage(key, start, counts)
        if not key.excluded:
            self._count_cell(key, start, version, counts)
            return
        for kind, scope in _scopes_of(key):
            self.exclusion_starts[key.vantage.value, kind, scope, key.level.value].add(start)

    def select_worst_names(self, limit: int) -> None:
        """Add to ``scopes`` the ``limit`` services with the most failures, and likewise for components and tables."""
        outcomes = tuple(Outcome)
        for kind, sums in self._sums.items():
            keys, name_count = sums.worst(limit)
            self.left_out[kind] = max(0, name_count - limit)
            for (vantage, level, name), start, counts in sums.rows(keys):
                if start in self.starts and level != Level.CONFIRM.value:
                    by_start = self.scopes[vantage, kind, name, level]
                    by_start.setdefault(start, IntervalCounts()).add(dict(zip(outcomes, counts, strict=True)))

            for (vantage, level, name), start, _ in self._excluded_sums[kind].rows(keys):
                self.exclusion_starts[vantage, kind, name, level].add(start)

    def excluded_starts(self) -> frozenset[int]:
        """Return the start times of the intervals in which exclusions removed all of the region's counts."""
        regions = [key for key in {**self.scopes, **self.exclusion_starts} if key[1] == "region"]
        counted = {start for key in regions for start in self.scopes.get(key, {})}
        return self.excluded | ({start for key in regions for start in self.exclusion_starts.get(key, ())} - counted)

    def excluded_starts_of(self, key: ScopeKey) -> frozenset[int]:
        """Return the start times of the intervals in which exclusions removed all of one scope's counts."""
        return self.excluded | (self.exclusion_starts.get(key, set()) - self.scopes.get(key, {}).keys())

    def add_unobserved(self, rows: Iterable[UnobservedRow]) -> None:
        """Add the planned probes that were not sent or whose results were untrusted."""
        for row in rows:
            if row.start in self.starts:
                self.unobserved[row.zone, row.endpoint][row.reason] += row.count

    def _record_provenance(self, content: list[object], version: int) -> None:
        self.rows += 1
        self.rows_by_version[version] += 1
        digest = hashlib.sha256(msgspec.json.encode(content)).digest()
        self._digest = (self._digest + int.from_bytes(digest)) % 2**256

    @property
    def digest(self) -> str:
        """The sum of the rows' SHA-256 hashes, which does not depend on the order of the rows."""
        return f"{self._digest:064x}"

    def _count_cell(self, key: TotalKey, start: int, version: int, counts: dict[Outcome, int]) -> None:
        vantage = key.vantage.value
        for kind, scope in _scopes_of(key):
            self.scopes[vantage, kind, scope, key.level.value].setdefault(start, IntervalCounts()).add(counts)
        previous_version = self.versions.get((vantage, start), version)
        self.versions[vantage, start] = max(previous_version, version) if previous_version and version else 0

    def _record_coverage(self, key: TotalKey, start: int, counts: dict[Outcome, int]) -> None:
        """Record canary attempts for the coverage table, even if an exclusion removed their results."""
        attempts = sum(counts.values())
        is_attempt = key.vantage is Vantage.CANARY and key.level is Level.ATTEMPT
        if is_attempt and key.endpoint is not None and attempts:
            zone_and_endpoint = (key.zone or "", key.endpoint)
            operation = key.operation.value
            self.operations[key.endpoint].add(operation)
            self.cells[zone_and_endpoint].setdefault(start, set()).add(operation)
            self.attempts[zone_and_endpoint] += attempts


def _scopes_of(key: TotalKey) -> Iterator[tuple[str, str]]:
    yield "region", ""
    yield "side", key.operation.side
    if key.zone:
        yield "zone", key.zone
    if key.endpoint is not None:
        yield "check" if key.operation is OperationClass.CHECK else "endpoint", key.endpoint


Ints = NDArray[np.int64]
NameKey = tuple[str, str, str]
"""A tuple of vantage, level and name."""


def _names_by_kind(keys: Iterable[TotalKey]) -> dict[str, list[str | None]]:
    """Return, for each scope kind, the name under which each key is counted, or None if it is of another kind."""
    tables_and_services = [(key.table, service_of(key.table or "", key.operation)) for key in keys]
    return {
        "service": [service for _, service in tables_and_services],
        "part": [table if service else None for table, service in tables_and_services],
        "table": [None if service else table for table, service in tables_and_services],
    }


_BAD = np.array([outcome in BAD for outcome in Outcome])


class NamedSums:
    """Counts by table or service name, held in arrays until the report knows which of thousands of names to show.

    Pass chunks of time to :meth:`add`. Counts that are untrusted or were taken at a storage node are skipped. So are
    counts removed by an exclusion, unless ``excluded`` is set, in which case only those are kept.
    """

    def __init__(self, *, excluded: bool = False) -> None:
        self._excluded = excluded
        self._indexes: dict[NameKey, int] = {}
        self._chunks: list[tuple[NDArray[np.int32], Ints, NDArray[np.int32 | np.int64]]] = []

    def add(self, totals: Totals, names: Sequence[str | None]) -> None:
        """Add per-table sums, each key under its entry in ``names``. Keys whose name is None are skipped."""
        numbers = np.array(
            [self._index_of(key, name) for key, name in zip(totals.keys, names, strict=True)], dtype=np.int64
        )
        number = numbers[totals.key] if len(totals.keys) else totals.key
        chosen = np.flatnonzero(number >= 0)
        if not len(chosen):
            return
        order = chosen[np.lexsort((totals.start[chosen], number[chosen]))]
        number, start = number[order], totals.start[order]
        firsts = np.flatnonzero(np.diff(number, prepend=-1) | np.diff(start, prepend=-1))
        sums = np.add.reduceat(totals.counts[:, order], firsts, axis=1)
        narrow = np.int32 if sums.max() < 2**31 else np.int64
        self._chunks.append((number[firsts].astype(np.int32), start[firsts], sums.astype(narrow)))

    def _index_of(self, key: TotalKey, name: str | None) -> int:
        if not name or key.recused or key.at_node or key.excluded != self._excluded:
            return -1
        return self._indexes.setdefault((key.vantage.value, key.level.value, name), len(self._indexes))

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
        shown = set(sorted(by_name, key=lambda name: (-by_name[name], name))[:limit])
        return [key for key in self._indexes if key[2] in shown], len(by_name)

    def rows(self, keys: list[NameKey]) -> Iterator[tuple[NameKey, int, list[int]]]:
        """Yield the key, interval start and count per outcome of each row of these keys."""
        by_number = {self._indexes[key]: key for key in keys if key in self._indexes}
        wanted = np.zeros(len(self._indexes), dtype=np.bool_)
        wanted[list(by_number)] = True
        for number, start, counts in self._chunks:
            chosen = wanted[number]
            table = np.concatenate([[number[chosen]], [start[chosen]], counts[:, chosen]])
            for key_index, interval_start, *outcomes in table.T.tolist():
                yield by_number[key_index], interval_start, outcomes
