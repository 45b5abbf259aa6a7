"""Work out usual shares from the ledger's half hours, for series that the detector has yet to learn (pure).

The arrays here have a row for each half hour, the oldest first, and a column for each part.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from cfa.detectors.traffic.failures.usual import HALF_HOUR_SECONDS, KEPT_HALF_HOURS, UsualShares
from cfa.detectors.traffic.model.count_table import Array, RequestSums
from cfa.detectors.traffic.model.report import WHOLE
from cfa.detectors.traffic.model.thresholds import BROKEN_SHARE
from cfa.statistics.counting import good_and_bad, is_counted
from cfa.statistics.paging_limits import DEAD_SHARE, NEVER_USUAL_SHARE
from fivenines_core.model.renames import Renames
from fivenines_core.model.spans import Span
from fivenines_core.wire.categories import Level, Source
from fivenines_core.wire.totals import Totals
from fivenines_core.wire.traffic import EvidenceSource, TrafficSource

_SOURCES: dict[Source, TrafficSource] = {Source.SERVER: "servers", Source.CUSTOMER: "clients"}
type _ByPart = dict[str, tuple[float, float]]
"""Each part's requests, and those of them that failed."""


class PastFailure(NamedTuple):
    """A time in which a source saw a part fail, or the ``WHOLE`` service."""

    source: EvidenceSource
    part: str
    span: Span


class PastCounts:
    """The half hours of some services, by source."""

    def __init__(self, services: Collection[str], renames: Renames) -> None:
        self._renames = renames
        self._sources: dict[str, dict[TrafficSource, _HalfHours]] = {name: defaultdict(_HalfHours) for name in services}

    def needs(self, totals: Totals) -> bool:
        """Return whether ``totals`` have requests of a part for which too few half hours have been added so far."""
        by_source = self._by_source(totals)
        return any(self._sources[service][source].lacks_any(parts) for (service, source), parts in by_source.items())

    def add(self, start: int, totals: Totals) -> None:
        """Add the totals of the half hour from ``start``."""
        for (service, source), by_part in self._by_source(totals).items():
            self._sources[service][source].add(start, by_part)

    def usual_shares(self, service: str, outages: Sequence[PastFailure]) -> dict[TrafficSource, UsualShares]:
        """Return a service's usual shares, without the half hours of its ``outages``."""
        return {
            source: half_hours.usual_shares([outage for outage in outages if outage.source in (source, "checks")])
            for source, half_hours in self._sources[service].items()
        }

    def _by_source(self, totals: Totals) -> dict[tuple[str, TrafficSource], _ByPart]:
        """Return each part's requests and failures, by service and source."""
        # Sum the rows of each key, so that ``good`` and ``bad`` have one number for each of ``totals.keys``.
        good, bad = (np.bincount(totals.key, counts, len(totals.keys)).tolist() for counts in good_and_bad(totals))
        attempts: dict[tuple[str, TrafficSource], _ByPart] = defaultdict(dict)
        calls: dict[tuple[str, TrafficSource], _ByPart] = defaultdict(dict)
        for key, own_good, own_bad in zip(totals.keys, good, bad, strict=True):
            has_requests = is_counted(key) and own_good + own_bad > 0
            if key.part is None or key.source not in _SOURCES or not has_requests:
                continue
            part = self._renames.of(key.part)
            if part.service in self._sources:
                by_source = calls if key.level is Level.CALL else attempts
                by_part = by_source[part.service, _SOURCES[key.source]]
                requests, failed = by_part.get(part.name, (0, 0))
                by_part[part.name] = (requests + own_good + own_bad, failed + own_bad)
        # Where clients count their single attempts, their whole calls only repeat those.
        return {source: calls[source] | attempts[source] for source in calls.keys() | attempts.keys()}


class _HalfHours:
    """The half hours in which one source has counted requests."""

    def __init__(self) -> None:
        self._columns: dict[str, int] = {}
        self._half_hour_counts: dict[str, int] = defaultdict(int)
        self._rows: dict[int, tuple[Array, Array]] = {}
        """By the start of the half hour, the columns that had requests, and their requests and failures."""

    def lacks_any(self, parts: Iterable[str]) -> bool:
        return any(self._half_hour_counts[part] < KEPT_HALF_HOURS for part in parts)

    def add(self, start: int, by_part: _ByPart) -> None:
        for part in by_part:
            self._columns.setdefault(part, len(self._columns))
            self._half_hour_counts[part] += 1
        columns = np.array([self._columns[part] for part in by_part], np.int32)
        self._rows[start] = (columns, np.array(list(by_part.values()), np.float32).T)

    def usual_shares(self, outages: Sequence[PastFailure]) -> UsualShares:
        starts = sorted(self._rows)
        sums = self._sums(starts)
        shares = sums.share
        is_ordinary = (sums.requests > 0) & ~_in_outages(np.array(starts), self._columns, outages)
        # All requests of a route that has never worked lie in outages, so its share is learnt from those too.
        is_learnt = np.where(_has_always_failed(sums), sums.requests > 0, is_ordinary)

        usual = UsualShares()
        for part, column in self._columns.items():
            usual.learn(part, shares[is_learnt[:, column], column].tolist())
        # The failures of parts that usually fail are left out of the whole, or they would raise its limit for paging.
        is_broken = np.array([usual.of(part) >= BROKEN_SHARE for part in self._columns], bool)
        whole = RequestSums(sums.requests.sum(axis=1), sums.failed.sum(axis=1, where=is_ordinary & ~is_broken))
        usual.learn(WHOLE, whole.share[is_ordinary.any(axis=1)].tolist())
        return usual

    def _sums(self, starts: Sequence[int]) -> RequestSums:
        requests, failed = np.zeros((2, len(starts), len(self._columns)), np.float32)
        for row, start in enumerate(starts):
            columns, counts = self._rows[start]
            requests[row, columns], failed[row, columns] = counts
        return RequestSums(requests, failed)


def _in_outages(starts: Array, columns: Mapping[str, int], outages: Sequence[PastFailure]) -> Array:
    """Return for each half hour and part whether an outage of that part, or of the whole service, overlaps it."""
    is_in_outage = np.zeros((len(starts), len(columns)), bool)
    for _, part, (since, until) in outages:
        is_touched = (starts < until) & (since < starts + HALF_HOUR_SECONDS)
        if part == WHOLE:
            is_in_outage[is_touched] = True
        elif part in columns:
            is_in_outage[is_touched, columns[part]] = True
    return is_in_outage


def _has_always_failed(sums: RequestSums) -> Array:
    """Return a mask of the parts that have never worked.

    Such a part must have failed at least once while others worked. Failing in a general outage proves nothing.
    """
    is_dead = sums.share >= DEAD_SHARE
    of_others = RequestSums(sums.requests.sum(axis=1, where=~is_dead), sums.failed.sum(axis=1, where=~is_dead))
    did_others_work = (of_others.requests > 0) & (of_others.share < NEVER_USUAL_SHARE)
    has_always_failed: Array = (is_dead | (sums.requests == 0)).all(axis=0) & is_dead[did_others_work].any(axis=0)
    return has_always_failed
