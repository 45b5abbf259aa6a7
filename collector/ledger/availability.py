"""How available a table, a zone or an endpoint was: integers that add up, and one ratio at the end (pure)."""

from collections.abc import Iterable, Sequence

import msgspec
import numpy as np
from numpy.typing import NDArray

from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.observation import BAD, Level, Outcome, Vantage
from fivenines_core.wire.totals import Totals, added, order_of

_OUTCOMES = tuple(Outcome)
_BAD = np.array([outcome in BAD for outcome in _OUTCOMES])

Ints = NDArray[np.int64]


class Availability(msgspec.Struct, frozen=True, kw_only=True):
    """One vantage's attempts (or calls) in a span: good and bad add up to what counts.

    ``availability`` is good/(good + bad), None when nothing was seen. ``throttled`` and customers' mistakes are in
    ``not_counted``; ``recused`` and ``excluded`` attempts are apart and in no other number. ``intervals`` is the length of the span
    in five-minute intervals, ``seen`` how many of them had attempts, ``failing`` how many of those had bad ones.
    ``versions``: how many intervals rest on which version (0: not sealed yet).
    """

    vantage: Vantage
    level: Level
    availability: float | None
    good: int
    bad: int
    not_counted: int
    counts: dict[str, int]
    recused: int
    excluded: int
    intervals: int
    seen: int
    failing: int
    versions: dict[str, int]


class Share(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """What some intervals bring to an :class:`Availability`. Shares of *different* intervals add up; see there for the numbers.

    ``counts`` has a place for each :class:`~fivenines_core.wire.observation.Outcome`; ``versions`` are pairs of a version and how many intervals.
    """

    vantage: Vantage
    level: Level
    counts: tuple[int, ...]
    recused: int
    excluded: int
    seen: int
    failing: int
    versions: tuple[tuple[int, int], ...]


def shares(totals: Totals, subjects: Sequence[int] | None = None) -> dict[int, list[Share]]:
    """By subject; ``subjects``: whom each of the totals' keys is about (-1: nobody). Left out: all are about subject 0.

    Storage nodes' share in the routers' requests is left out. An interval must have one version only.
    """
    witnesses = sorted({(key.vantage, key.level) for key in totals.keys})
    whom = subjects or [0] * len(totals.keys)
    codes = [
        -1 if key.at_node or one < 0 else one * len(witnesses) + witnesses.index((key.vantage, key.level))
        for key, one in zip(totals.keys, whom, strict=True)
    ]
    found: dict[int, list[Share]] = {}
    for code, numbers in _by_group(totals, np.array(codes, dtype=np.int64)).items():
        subject, witness = divmod(code, len(witnesses))
        counts, lost, taken, seen, failing, versions = numbers
        share = Share(*witnesses[witness], counts, lost, taken, seen, failing, versions)
        found.setdefault(subject, []).append(share)
    return found


_Numbers = tuple[tuple[int, ...], int, int, int, int, tuple[tuple[int, int], ...]]
"""The numbers of a :class:`Share`, in its order."""


def _by_group(totals: Totals, group_of: Ints) -> dict[int, _Numbers]:
    """``group_of`` (index: key) its group; negative: none."""
    rows = totals.take(group_of[totals.key] >= 0)
    groups, group = np.unique(group_of[rows.key], return_inverse=True)
    recused, excluded = (
        np.array([getattr(key, flag) for key in totals.keys], dtype=np.bool_)[rows.key]
        for flag in ("recused", "excluded")
    )
    attempts = rows.counts.sum(axis=0)
    apart = [_added(group[meant], attempts[None, meant], len(groups))[0] for meant in (recused & ~excluded, excluded)]
    counted = ~recused & ~excluded
    whole = _intervals(group[counted], rows.take(counted))
    counts = _added(whole.key, whole.counts, len(groups))
    busy = whole.take(whole.counts.sum(axis=0) > 0)
    failing = np.bincount(busy.key[busy.counts[_BAD].sum(axis=0) > 0], minlength=len(groups))
    seen = np.bincount(busy.key, minlength=len(groups))
    versions: dict[int, list[tuple[int, int]]] = {}
    pairs, times = np.unique(np.stack([busy.key, busy.version]), axis=1, return_counts=True)
    for number, version, count in zip(*pairs.tolist(), times.tolist(), strict=True):
        versions.setdefault(number, []).append((version, count))
    lost, taken = (each.tolist() for each in apart)
    sums, seen_in, failing_in = counts.T.tolist(), seen.tolist(), failing.tolist()
    return {
        code: (tuple(sums[i]), lost[i], taken[i], seen_in[i], failing_in[i], tuple(versions.get(i, ())))
        for i, code in enumerate(groups.tolist())
    }


def _added(group: Ints, counts: Ints, groups: int) -> Ints:
    """Integer sums of the columns by group."""
    found = np.zeros((len(counts), groups), dtype=np.int64)
    order = np.argsort(group, kind="stable")
    present, firsts = np.unique(group[order], return_index=True)
    if len(present):
        found[:, present] = added(counts, order, firsts)
    return found


def _intervals(group: Ints, rows: Totals) -> Totals:
    """One row for each group and interval; its key is the group."""
    order = order_of(group, rows.start)
    keys, starts = group[order], rows.start[order]
    firsts = np.flatnonzero(np.diff(keys, prepend=-1) | np.diff(starts, prepend=-1))
    counts = added(rows.counts, order, firsts)
    return Totals(rows.kind, (), keys[firsts], starts[firsts], rows.version[order][firsts], counts)


def availability(totals: Totals, start: float, end: float) -> list[Availability]:
    """By vantage and level."""
    return of_shares(shares(totals).get(0, ()), start, end)


def of_shares(parts: Iterable[Share], start: float, end: float) -> list[Availability]:
    """By vantage and level, of a span whose intervals the parts have divided among them."""
    by_witness: dict[tuple[Vantage, Level], list[Share]] = {}
    for part in parts:
        by_witness.setdefault((part.vantage, part.level), []).append(part)
    intervals = max(0, -(-int(end - interval_of(start)) // INTERVAL_SECONDS))
    return [_one(by_witness[witness], intervals) for witness in sorted(by_witness)]


def _one(parts: Sequence[Share], intervals: int) -> Availability:
    sums = dict(zip(_OUTCOMES, map(sum, zip(*(part.counts for part in parts), strict=True)), strict=True))
    bad = sum(count for outcome, count in sums.items() if outcome in BAD)
    excused = sum(count for outcome, count in sums.items() if outcome.is_excluded)
    good = sum(sums.values()) - bad - excused
    versions: dict[int, int] = {}
    for version, count in (pair for part in parts for pair in part.versions):
        versions[version] = versions.get(version, 0) + count
    return Availability(
        vantage=parts[0].vantage,
        level=parts[0].level,
        availability=good / (good + bad) if good + bad else None,
        good=good,
        bad=bad,
        not_counted=excused,
        counts={outcome.value: count for outcome, count in sums.items() if count},
        recused=sum(part.recused for part in parts),
        excluded=sum(part.excluded for part in parts),
        intervals=intervals,
        seen=sum(part.seen for part in parts),
        failing=sum(part.failing for part in parts),
        versions={str(version): count for version, count in sorted(versions.items())},
    )
