"""Reduce the counts of services' parts, such as their tenants, to the detail that a query needs (pure).

:mod:`fivenines_core.model.part_detail` defines the levels of detail. A ``Table`` is an array of counts by series id
(:mod:`collector.ledger.columns`).

A sum of several series has no id of its own, so it borrows the id of its first series. The sum of a service's small
parts uses the negative of that id, because its first series may belong to a large part, which keeps the positive id.
"""

from collections.abc import Iterable, Mapping
from functools import cache

import numpy as np
from msgspec.structs import replace

from collector.ledger.columns import EXCLUDED, FIRST_COUNT, FLAG_BITS, FLAGS, ID, UNTRUSTED, Table, regroup, sum_tables
from collector.ledger.grouping import renumbered
from fivenines_core.model.part_detail import MAX_SEPARATE_PARTS, small_parts_of
from fivenines_core.model.resources import is_check
from fivenines_core.wire.categories import BAD, Outcome, Source
from fivenines_core.wire.counts import LEFT_OUT_COLUMNS, OUTCOMES
from fivenines_core.wire.series import Series
from fivenines_core.wire.totals import KINDS, UNSEALED, TotalKey, Totals, key_of, merge_totals
from fivenines_core.wire.traffic import OTHER

LARGE_SHARE = 0.02
"""A part with this share of an interval's requests stays apart, so that our own probes can be taken off its counts."""
NO_PART = 0
_OUTCOMES = slice(FIRST_COUNT, FIRST_COUNT + len(OUTCOMES))
_BAD = [_OUTCOMES.start + OUTCOMES.index(outcome) for outcome in BAD]
_GOOD = _OUTCOMES.start + OUTCOMES.index(Outcome.SUCCESS)
_LEFT_OUT = [_OUTCOMES.start + column for column in LEFT_OUT_COLUMNS]
START = -2
VERSION = -1
"""*Dated* counts may be of several intervals, and have these two further columns."""
_SUM_IDS = np.dtype([("part", np.int32), ("source", np.int32), ("if_small", np.int32)])
"""For each series, the ids of three sums to which it can be added.

``part`` sums its part over all hosts and zones. ``source`` sums all parts of its service, as the same side (servers or
clients) counts them. ``if_small`` sums the service's small parts in its zone.
"""


class PartSeries:
    """Knows which of the ledger's series count a part. ``series`` grows with the ledger; ids count from 1."""

    def __init__(self, series: Mapping[int, Series]) -> None:
        self._series = series
        self._first_ids: dict[TotalKey, int] = {}
        """For the dimensions of each sum, the id of its first series."""
        self._sum_ids = np.zeros(1, _SUM_IDS)
        """It is indexed by a series' id, so its first entry is unused."""
        self._key_of = cache(self._new_key)  # a report asks for the same thousands of parts dozens of times
        self.has_many_parts = False
        """True once any service has had more than ``MAX_SEPARATE_PARTS``."""

    def update(self) -> None:
        """Take in the series that are new since the last call."""
        new = [self._sum_ids_of(number) for number in range(len(self._sum_ids), len(self._series) + 1)]
        if new:
            self._sum_ids = np.concatenate([self._sum_ids, np.array(new, _SUM_IDS)])
            self.has_many_parts = bool(self._sources_with_many_parts(self._sum_ids).size)

    def _sum_ids_of(self, number: int) -> tuple[int, int, int]:
        """Return a series' entry of ``_SUM_IDS``. One that is never added to the small parts has its own id there."""
        series = self._series[number]
        part = series.part
        if series.source is Source.CANARY or part is None:
            return NO_PART, NO_PART, number

        def first_id(kind: str, resource: str) -> int:
            # ``kind`` selects the dimensions of the sum: "checks" keeps zones and checks apart, and "tables" does
            # not.
            return self._first_ids.setdefault(replace(key_of(kind, series), resource=resource), number)

        together = small_parts_of(series.resource)
        # A service's own requests are stored with the operation "check". Any other operation is one of DynamoDB.
        is_database_table = not is_check(series.operation)
        stays_apart = is_database_table or part.name == OTHER
        if_small = number if stays_apart else -first_id("checks", together)
        return first_id("tables", series.resource), first_id("tables", together), if_small

    def _sources_with_many_parts(self, sum_ids: np.ndarray) -> np.ndarray:
        # The first line finds the distinct parts, like np.unique. The second counts how many of them each source has.
        parts = np.flatnonzero(np.bincount(sum_ids["part"]))
        return np.flatnonzero(np.bincount(self._sum_ids["source"][parts]) > MAX_SEPARATE_PARTS)

    def failing_parts(self, counts: Table) -> Table:
        """Return one interval's outcomes by part, for the parts that have a failure in it, or only left-out requests."""
        parts = self._sum_ids["part"][counts[ID]]
        has_failed = np.isin(parts, parts[has_failures(counts)])
        is_refused = np.isin(parts, parts[has_only_left_out(counts)]) & ~np.isin(parts, parts[counts[_GOOD] > 0])
        return self.outcomes_by_part(counts, where=has_failed | is_refused)

    def outcomes_by_part(self, counts: Table, *, where: np.ndarray | bool = True) -> Table:
        """Return each part's outcomes, summed over all hosts and zones. ``where`` selects the rows."""
        is_wanted = (self._sum_ids["part"][counts[ID]] != NO_PART) & where
        return regroup(counts[: _OUTCOMES.stop].compress(is_wanted, axis=1), self._sum_ids["part"].astype(np.int64))

    def large_parts(self, counts: Table) -> Table:
        """Return one interval's counts, with the small parts added up for each service that has many."""
        sum_ids = self._sum_ids[counts[ID]]
        requests = counts[_OUTCOMES].sum(axis=0)
        # With weights, bincount sums the requests by id. Indexing the result gives each row the total of its own group.
        of_part = np.bincount(sum_ids["part"], requests)[sum_ids["part"]]
        of_source = np.bincount(sum_ids["source"], requests)[sum_ids["source"]]
        is_one_of_many = np.isin(sum_ids["source"], self._sources_with_many_parts(sum_ids))
        is_small = is_one_of_many & (of_part < LARGE_SHARE * of_source)
        with_sum_ids = counts.copy()
        with_sum_ids[ID, is_small] = sum_ids["if_small"][is_small]
        return sum_tables([with_sum_ids])

    def totals(self, kind: str, pieces: list[Table]) -> Totals:
        """Return dated counts as totals."""
        if not pieces:
            return Totals.empty(kind)
        rows = np.concatenate(pieces, axis=1)
        # A row's id and flags are packed into one code, and each distinct code becomes a key of the totals.
        codes = rows[ID] * FLAGS + rows[FLAG_BITS]
        lowest = codes.min(initial=0)  # the ids of sums of small parts are negative
        distinct, key_of_rows = renumbered(codes - lowest)
        keys = tuple(self._key_of(kind, *divmod(code, FLAGS)) for code in (distinct + lowest).tolist())
        first = _OUTCOMES.stop if kind == "latency" else _OUTCOMES.start
        counts = rows[first : first + len(KINDS[kind])]
        totals = Totals(kind, keys, key_of_rows, rows[START], rows[VERSION], counts)
        # Different codes may give the same key, whose rows must then be added up.
        return totals if len(set(keys)) == len(keys) else merge_totals([totals])

    def _new_key(self, kind: str, number: int, flags: int) -> TotalKey:
        key = key_of(
            kind, self._series[abs(number)], untrusted=bool(flags & UNTRUSTED), excluded=bool(flags & EXCLUDED)
        )
        if number < 0 and key.resource:
            return replace(key, resource=small_parts_of(key.resource))
        return key


def has_failures(counts: Table) -> np.ndarray:
    """Return for each row whether any of its requests failed."""
    return np.asarray(counts[_BAD].any(axis=0))


def has_only_left_out(counts: Table) -> np.ndarray:
    """Return for each row whether it has requests that count neither way, such as those with 403, and no success."""
    return np.asarray(counts[_LEFT_OUT].any(axis=0) & (counts[_GOOD] == 0))


def dated(counts: Table, start: int, version: int) -> Table:
    """Return an interval's counts as dated ones."""
    return np.concatenate([counts, np.full((2, counts.shape[1]), [[start], [version]])])


def summed_over_time(pieces: Iterable[Table], start: int) -> Table:
    """Add up outcomes, one piece at a time. The sums are dated ``start``, and claim no sealed version."""
    sums = np.zeros((len(OUTCOMES), 0), np.int64)  # indexed by outcome, and by id and flags as one code
    for piece in pieces:
        codes = piece[ID] * FLAGS + piece[FLAG_BITS]
        if (missing := int(codes.max(initial=0)) + 1 - sums.shape[1]) > 0:
            sums = np.pad(sums, ((0, 0), (0, missing)))
        for of_outcome, counts in zip(sums, piece[_OUTCOMES], strict=True):
            of_outcome[codes] += counts
    used = np.flatnonzero(sums.any(axis=0))
    return dated(np.concatenate([np.divmod(used, FLAGS), sums[:, used]]), start, UNSEALED)
