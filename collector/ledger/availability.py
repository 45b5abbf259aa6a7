"""Compute the availability of a resource, zone or check from the ledger's outcome counts (pure).

Availability is good requests divided by good plus bad requests. :func:`compute_partial_counts` sums the counts of some
five-minute intervals, such as those in one file. :func:`combine_partial_counts` adds up such sums and divides only
once, at the end. There is a separate result for each *observer*, which is a source and a level.

The input is ``Totals``, a table in columns. Its row ``i`` has the dimensions ``keys[key[i]]``, the interval ``start[i]``,
and one count for each outcome in ``counts[:, i]``.
"""

from collections.abc import Iterable, Mapping, Sequence

import msgspec
import numpy as np

from fivenines_core.model.grouping import group_by
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.categories import BAD, Level, Source
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.totals import Totals, sort_order, sum_groups

_LEFT_OUT = -1
_BAD = np.array([outcome in BAD for outcome in OUTCOMES])


class Availability(msgspec.Struct, frozen=True, kw_only=True):
    """The availability seen from one source and level over a time span, with the counts behind it.

    * ``availability``: good / (good + bad); None if both are zero.
    * ``not_counted``: throttled requests and customers' mistakes, which are neither good nor bad.
    * ``counts``: the number of requests with each outcome.
    * ``untrusted``: attempts from untrusted hosts. They appear in no other field.
    * ``excluded``: attempts that an operator took out of the statistics. They appear in no other field.
    * ``intervals``: the length of the span in five-minute intervals.
    * ``seen``: the number of intervals that had attempts.
    * ``failing``: the number of intervals that had bad attempts.
    * ``versions``: the number of intervals at each version (0: still open, 1: final, higher: corrected).
    """

    source: Source = msgspec.field(name="vantage")
    level: Level
    availability: float | None
    good: int
    bad: int
    not_counted: int
    counts: dict[str, int]
    untrusted: int = msgspec.field(name="recused")
    excluded: int
    intervals: int
    seen: int
    failing: int
    versions: dict[str, int]


class PartialCounts(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The contribution of some intervals to an :class:`Availability`, whose docstring explains the fields.

    Contributions of *different* intervals can be added up. ``counts`` has one element for each
    :class:`~fivenines_core.wire.categories.Outcome`; ``versions`` holds pairs of a version and its number of
    intervals.
    """

    source: Source
    level: Level
    counts: tuple[int, ...]
    untrusted: int
    excluded: int
    seen: int
    failing: int
    versions: tuple[tuple[int, int], ...]


def sum_partial_counts(totals: Totals) -> list[PartialCounts]:
    """Return the partial counts of all the ``totals`` together, one for each source and level."""
    only_selection = 0
    by_selection = compute_partial_counts(totals, [only_selection] * len(totals.keys))
    return by_selection.get(only_selection, [])


def compute_partial_counts(totals: Totals, selections: Sequence[int]) -> dict[int, list[PartialCounts]]:
    """Return the partial counts of each selection (such as a resource or a zone), one for each source and level.

    ``selections`` gives the selection number of each key of ``totals`` (-1: none). Storage nodes' counts are left out,
    because they repeat the routers' requests. Each interval must appear in one version only.
    """
    observers = sorted({(key.source, key.level) for key in totals.keys})
    # Each pair of selection and observer is a group, whose number divmod takes apart below.
    group_of_keys = np.full(len(totals.keys), _LEFT_OUT, np.int64)
    for index, (key, selection) in enumerate(zip(totals.keys, selections, strict=True)):
        if selection >= 0 and not key.at_node:
            group_of_keys[index] = selection * len(observers) + observers.index((key.source, key.level))
    rows = totals.take(group_of_keys[totals.key] != _LEFT_OUT)
    groups, group_of_rows = np.unique(group_of_keys[rows.key], return_inverse=True)
    pairs = [divmod(group, len(observers)) for group in groups.tolist()]
    by_group = _count_by_group(rows, group_of_rows, [observers[observer] for _, observer in pairs])
    by_selection: dict[int, list[PartialCounts]] = {}
    for (selection, _), partial_counts in zip(pairs, by_group, strict=True):
        by_selection.setdefault(selection, []).append(partial_counts)
    return by_selection


def _count_by_group(rows: Totals, group: Ints, observers: Sequence[tuple[Source, Level]]) -> list[PartialCounts]:
    """Return the counts of each group. ``group`` has each row's group, and ``observers`` each group's observer."""
    size = len(observers)
    is_untrusted = np.array([key.untrusted for key in rows.keys], np.bool_)[rows.key]
    is_excluded = np.array([key.excluded for key in rows.keys], np.bool_)[rows.key]
    attempts = rows.counts.sum(axis=0, keepdims=True)
    is_only_untrusted = is_untrusted & ~is_excluded
    (untrusted,) = _sum_by_group(group[is_only_untrusted], attempts[:, is_only_untrusted], size).tolist()
    (excluded,) = _sum_by_group(group[is_excluded], attempts[:, is_excluded], size).tolist()
    # The rest are summed by interval first, so that an interval with several rows is seen, or fails, only once.
    is_counted = ~is_untrusted & ~is_excluded
    per_interval = _sum_by_interval(group[is_counted], rows.take(is_counted))
    counts = _sum_by_group(per_interval.key, per_interval.counts, size).T.tolist()
    # Each row of ``busy`` is one interval with attempts, and its ``key`` is the group.
    busy = per_interval.take(per_interval.counts.sum(axis=0) > 0)
    has_bad_attempts = busy.counts[_BAD].sum(axis=0) > 0
    failing = np.bincount(busy.key[has_bad_attempts], minlength=size).tolist()
    seen = np.bincount(busy.key, minlength=size).tolist()
    versions: list[list[tuple[int, int]]] = [[] for _ in observers]
    groups_and_versions, interval_counts = np.unique(np.stack([busy.key, busy.version]), axis=1, return_counts=True)
    for number, version, count in zip(*groups_and_versions.tolist(), interval_counts.tolist(), strict=True):
        versions[number].append((version, count))
    return [
        PartialCounts(*observer, tuple(counts[i]), untrusted[i], excluded[i], seen[i], failing[i], tuple(versions[i]))
        for i, observer in enumerate(observers)
    ]


def _sum_by_group(group: Ints, counts: Ints, groups: int) -> Ints:
    """Return the integer sums of the columns of ``counts`` by group."""
    sums = np.zeros((len(counts), groups), dtype=np.int64)
    order = np.argsort(group, kind="stable")
    present, firsts = np.unique(group[order], return_index=True)
    if len(present):
        sums[:, present] = sum_groups(counts, order, firsts)
    return sums


def _sum_by_interval(group: Ints, rows: Totals) -> Totals:
    """Return one row for each group and interval, with the group as its key."""
    order = sort_order(group, rows.start)
    keys, starts = group[order], rows.start[order]
    # In the sorted rows, a new sum begins wherever the group or the interval differs from the row before.
    firsts = np.flatnonzero(np.diff(keys, prepend=-1) | np.diff(starts, prepend=-1))
    counts = sum_groups(rows.counts, order, firsts)
    return Totals(rows.kind, (), keys[firsts], starts[firsts], rows.version[order][firsts], counts)


def combine_partial_counts(partial_counts: Iterable[PartialCounts], start: float, end: float) -> list[Availability]:
    """Return the availability for each source and level, from counts that cover different intervals of the span."""
    by_observer = group_by(partial_counts, lambda part: (part.source, part.level))
    intervals = len(range(0, int(end - interval_of(start)), INTERVAL_SECONDS))
    return [_build_availability(by_observer[observer], intervals) for observer in sorted(by_observer)]


def _build_availability(parts: Sequence[PartialCounts], intervals: int) -> Availability:
    counts_by_outcome = zip(*(part.counts for part in parts), strict=True)
    sums = dict(zip(OUTCOMES, map(sum, counts_by_outcome), strict=True))
    bad = sum(count for outcome, count in sums.items() if outcome in BAD)
    not_counted = sum(count for outcome, count in sums.items() if outcome.is_excluded)
    good = sum(sums.values()) - bad - not_counted
    versions: dict[int, int] = {}
    for version, count in (pair for part in parts for pair in part.versions):
        versions[version] = versions.get(version, 0) + count
    return Availability(
        source=parts[0].source,
        level=parts[0].level,
        availability=good / (good + bad) if good + bad else None,
        good=good,
        bad=bad,
        not_counted=not_counted,
        counts={outcome.value: count for outcome, count in sums.items() if count},
        untrusted=sum(part.untrusted for part in parts),
        excluded=sum(part.excluded for part in parts),
        intervals=intervals,
        seen=sum(part.seen for part in parts),
        failing=sum(part.failing for part in parts),
        versions={str(version): count for version, count in sorted(versions.items())},
    )


def choose_rollup(where: Mapping[str, str]) -> str:
    """Return the kind of roll-up (pre-summed counts) that has the dimensions in ``where``."""
    return "tables" if "table" in where else "cells"
