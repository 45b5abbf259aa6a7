"""Derive watched time and failed shares from the ledger's five-minute counts (pure).

That is the measure for a service with only request counters. For checks it is an estimate, where no outages were
recorded: each check's failed share at the quorum of the locations that have results, and then the worst check.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from math import ceil

import numpy as np
from numpy.typing import NDArray

from cfa.services.counting import good_and_bad
from cfa.statistics.spans import Span, Stretch, clip, insert, intersect, length, subtract
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.subject import is_check, service_of_key
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.observation import Level, Vantage
from fivenines_core.wire.service_points import SOURCES
from fivenines_core.wire.totals import Ints, TotalKey, Totals

Floats = NDArray[np.float64]
CHECKS, TABLE_PROBES = 0, -1
"""A source of counts is an index into ``SOURCES``. Canaries that probe DynamoDB tables are told apart from checks."""
_NO_FAILURES = np.zeros((2, 0))


@dataclass(frozen=True, slots=True)
class IntervalShares:
    """The times with counts, and the ``failures``: the starts of intervals in order, and below them their failed shares."""

    watched: Sequence[Span] = ()
    failures: Floats = field(default_factory=lambda: _NO_FAILURES)
    is_estimate: bool = False

    def seconds_in(self, spans: Iterable[Span]) -> float:
        """Return the downtime in these times."""
        if not self.failures.size or not (seen := intersect(spans, self.watched)):
            return 0.0
        (starts, shares), edges = self._touching(seen[0][0], seen[-1][1]), np.array(seen)
        if not len(starts):
            return 0.0
        last = np.maximum(np.searchsorted(starts, edges, side="right") - 1, 0)
        unused = INTERVAL_SECONDS - np.clip(edges - starts[last], 0, INTERVAL_SECONDS)
        return float(np.diff(np.cumsum(shares)[last] * INTERVAL_SECONDS - shares[last] * unused).sum())

    def stretches(self, spans: Iterable[Span]) -> list[Stretch]:
        """Return the failed intervals' parts in these times."""
        return [
            Stretch(max(since, start), min(until, start + INTERVAL_SECONDS), share)
            for since, until in intersect(spans, self.watched)
            for start, share in self._touching(since, until).T.tolist()
        ]

    def outside(self, planned: Sequence[Span]) -> "IntervalShares":
        """Return the shares of the unplanned time. An interval's failures are put down to its planned part first."""
        failures = self.failures.copy()
        for column in np.flatnonzero(np.isin(failures[0], np.ravel(planned) // INTERVAL_SECONDS * INTERVAL_SECONDS)):
            start, share = failures[:, column]
            seen = clip(self.watched, start, start + INTERVAL_SECONDS)
            rest = length(subtract(seen, planned))
            failures[1, column] = max(0.0, 1.0 - (1.0 - share) * length(seen) / rest) if rest else 0.0
        return IntervalShares(subtract(self.watched, planned), failures[:, failures[1] > 0], self.is_estimate)

    def _touching(self, start: float, end: float) -> Floats:
        starts = self.failures[0]
        return self.failures[:, starts.searchsorted(start - INTERVAL_SECONDS, "right") : starts.searchsorted(end)]


@dataclass(slots=True)
class SourceCounts:
    """The counts of one service from one source."""

    watched: list[Span] = field(default_factory=list)
    chunks: list[Floats] = field(default_factory=lambda: [_NO_FAILURES])

    @property
    def failures(self) -> Floats:
        """All chunks as one, in order. Of several shares for one interval, the worst counts."""
        if len(self.chunks) > 1:
            joined = np.concatenate(self.chunks, axis=1)
            joined = joined[:, np.argsort(-joined[1])]
            self.chunks = [joined[:, np.unique(joined[0], return_index=True)[1]]]
        return self.chunks[0]


class LedgerShares:
    """The counts that have been read, by service and source. Chunks of time may be added in any order."""

    def __init__(self, inventory: Inventory) -> None:
        self._inventory = inventory
        self.services: dict[str, dict[int, SourceCounts]] = {}

    def _counts(self, service: str, source: int) -> SourceCounts:
        sources = self.services.setdefault(service, {})
        return sources.get(source) or sources.setdefault(source, SourceCounts())

    def merge(self, other: "LedgerShares") -> None:
        """Add what was read of other times."""
        for service, sources in other.services.items():
            for source, counts in sources.items():
                own = self._counts(service, source)
                own.chunks += counts.chunks
                for span in counts.watched:
                    insert(own.watched, *span)

    def keep(self, start: float, end: float) -> None:
        """Forget all other intervals."""
        for counts in (counts for sources in self.services.values() for counts in sources.values()):
            failures, counts.watched = counts.failures, clip(counts.watched, start, end)
            counts.chunks = [failures[:, (start <= failures[0]) & (failures[0] < end)]]

    def add_tables(self, totals: Totals, unrecorded: Sequence[Span]) -> list[tuple[str, int]]:
        """Add totals by table. Return each service and interval in which checks failed, for :meth:`add_checks`."""
        starts = np.arange(totals.start.min(), totals.start.max() + 1, INTERVAL_SECONDS)
        needs_estimate = np.searchsorted(np.ravel(unrecorded), starts, side="right") % 2 == 1
        lines = [self._line_of(key, with_checks=bool(unrecorded)) for key in totals.keys]
        numbers = {line: number for number, line in enumerate(dict.fromkeys(filter(None, lines)))}
        if not numbers:
            return []
        rows = np.array([numbers[line] if line else len(numbers) for line in lines])[totals.key]
        good, bad = _grid(totals, rows, (totals.start - starts[0]) // INTERVAL_SECONDS)
        has_data, failing = good + bad > 0, []
        has_data[[number for line, number in numbers.items() if line[1] == CHECKS]] &= needs_estimate
        names = list(numbers)
        row_of, edges = np.nonzero(np.diff(has_data[: len(names)], prepend=False, append=False))
        for row, span in zip(row_of[::2], (starts[0] + edges.reshape(-1, 2) * INTERVAL_SECONDS).tolist(), strict=True):
            step = self._step(names[row][0]) if names[row][1] == CHECKS else INTERVAL_SECONDS
            insert(self._counts(*names[row]).watched, span[0] // step * step, ceil(span[1] / step) * step)
        has_failed = has_data & (bad > 0)
        for row in np.flatnonzero(has_failed[: len(names)].any(axis=1)):
            (service, source), at = names[row], has_failed[row]
            if source == CHECKS:
                failing += [(service, start) for start in starts[at].tolist()]
            else:
                shares = bad[row, at] / (good[row, at] + bad[row, at])
                self._counts(service, source).chunks.append(np.array([starts[at], shares]))
        return failing

    def _line_of(self, key: TotalKey, *, with_checks: bool) -> tuple[str, int] | None:
        service, source = self._service_of(key), (key.vantage, key.level)
        if not service or key.recused or key.at_node or source not in SOURCES:
            return None
        if _is_probe(key):
            return (service, CHECKS) if with_checks else None
        return service, TABLE_PROBES if key.vantage is Vantage.CANARY else SOURCES.index(source)

    def _service_of(self, key: TotalKey) -> str:
        return self._inventory.renames.name(service_of_key(key) or "")

    def _step(self, service: str, check: str | None = None) -> int:
        """Return the time in which each location has a result of a check, or of any: a whole number of intervals."""
        checks = known.checks.values() if (known := self._inventory.services.get(service)) else ()
        seconds = min((each.interval_seconds for each in checks if check in (None, each.id)), default=1.0)
        return ceil(seconds / INTERVAL_SECONDS) * INTERVAL_SECONDS

    def add_checks(
        self, totals: Totals, services: set[str], unexplained: Callable[[str, Stretch, float], float]
    ) -> None:
        """Estimate the shares of these services from totals by check, as far as the record leaves them ``unexplained``."""
        keys_by_check = defaultdict(list)
        for number, key in enumerate(totals.keys):
            if _is_probe(key) and not key.recused and self._service_of(key) in services:
                keys_by_check[self._service_of(key), key.endpoint or ""].append(number)
        order = np.argsort(totals.key, kind="stable")
        firsts = np.searchsorted(totals.key[order], np.arange(len(totals.keys) + 1))
        for (service, check), keys in keys_by_check.items():
            own = totals.take(np.concatenate([order[firsts[key] : firsts[key + 1]] for key in keys]))
            step, known = self._step(service, check), self._inventory.services.get(service)
            settings = known.checks.get(check) if known else None
            probe_seconds = settings.interval_seconds / settings.address_count if settings else step
            failures = [
                (at, rest)
                for start, share in _shares_at_quorum(own, step, probe_seconds, known.quorum if known else None)
                if (rest := unexplained(service, Stretch(start, start + step, share), probe_seconds))
                for at in range(start, start + step, INTERVAL_SECONDS)
            ]
            if failures:
                self._counts(service, CHECKS).chunks.append(np.array(failures).T)


def _is_probe(key: TotalKey) -> bool:
    """Return whether checks made these counts. A service's request counters have the same operation."""
    return key.vantage is Vantage.CANARY and is_check(key.operation)


def _grid(totals: Totals, rows: Ints, columns: Ints) -> tuple[Floats, Floats]:
    """Sum the good and the bad counts by row and column. There is room for a row for each key, and one more."""
    width, height = int(columns.max()) + 1, len(totals.keys) + 1
    cells = rows * width + columns
    succeeded, failed = good_and_bad(totals)
    planned = failed * np.array([key.excluded for key in totals.keys])[totals.key]  # watched, but no downtime
    good, bad = (
        np.bincount(cells, counts, height * width).reshape(height, width)
        for counts in (succeeded + planned, failed - planned)
    )
    return good.astype(np.float64, copy=False), bad.astype(np.float64, copy=False)


def _shares_at_quorum(totals: Totals, step: int, probe_seconds: float, quorum: int | None) -> list[tuple[int, float]]:
    """Return the start and the failed share of each step in which enough locations saw one check fail.

    Where probing starts or stops within a step, each probe stands for ``probe_seconds``, and not for all of it.
    """
    if not len(totals.key):
        return []
    numbers, own_key = np.unique(totals.key, return_inverse=True)
    keys = tuple(totals.keys[number] for number in numbers)
    own, first = (
        Totals(totals.kind, keys, own_key, totals.start, totals.version, totals.counts),
        totals.start.min() // step,
    )
    good, bad = (grid[:-1] for grid in _grid(own, own_key, totals.start // step - first))
    is_there = np.array([[key.zone == zone for key in keys] for zone in {key.zone for key in keys}])
    is_retry = np.array([key.level is Level.CONFIRM for key in keys])
    planned, retries = is_there & ~is_retry, is_there & is_retry
    failed, probes = planned @ bad, planned @ (good + bad)
    is_refuted = (failed == 1) & (retries @ good > 0) & (retries @ bad == 0)
    has_probes = np.pad(probes > 0, ((0, 0), (1, 1)))
    is_edge = ~(has_probes[:, :-2] & has_probes[:, 2:])
    worst_first = -np.sort(
        -failed * ~is_refuted / np.maximum(probes, 1 + is_edge * (step // probe_seconds - 1)), axis=0
    )
    voters = (probes > 0).sum(axis=0)
    needed = np.clip(voters, 1, quorum) if quorum else voters // 2 + 1
    shares = worst_first[needed - 1, np.arange(len(needed))]
    return [(int(first + column) * step, float(shares[column])) for column in np.flatnonzero(shares)]
