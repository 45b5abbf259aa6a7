"""Sums of request counts per five-minute interval, held in numpy arrays, from which reports are computed (pure).

There are seven *kinds* of totals. ``tables`` sums outcomes by resource, ``cells`` by zone and check, and ``checks`` by
all three. ``latency`` sums the latency histograms of successes by resource. ``locations`` sums outcomes and latency by
resource and zone. The last two are only about services' real requests: ``hosts`` has the outcomes by resource, zone and
host wherever one has failures, and ``slots`` is described in :mod:`fivenines_core.wire.slots`.

A week of a large region has millions of such sums, which would take minutes to handle as objects. They are sent as JSON
in which each column is base64 of packed integers (:mod:`fivenines_core.wire.packed_integers`).

``GET /v1/totals?kind=&start=&end=`` returns them. It takes ``version`` and the kind's filters, and ``parts`` asks for
less detail of tenants and routes (:mod:`fivenines_core.model.part_detail`).
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import Self

import msgspec
import numpy as np
from numpy.typing import NDArray

from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.categories import BAD, Level, OperationClass, Source
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.counts import BUCKETS, LATENCY_COLUMNS, OUTCOME_COLUMNS, OUTCOMES
from fivenines_core.wire.packed_integers import pack, unpack
from fivenines_core.wire.part import Part, parse_part
from fivenines_core.wire.series import Series
from fivenines_core.wire.slots import SLOT_COLUMNS

KINDS = {
    "tables": OUTCOME_COLUMNS,
    "cells": OUTCOME_COLUMNS,
    "checks": OUTCOME_COLUMNS,
    "latency": LATENCY_COLUMNS,
    "locations": (*OUTCOME_COLUMNS, *LATENCY_COLUMNS),
    "hosts": OUTCOME_COLUMNS,
    "slots": SLOT_COLUMNS,
}
"""The column names of each kind of totals."""

TRAFFIC_KINDS = ("hosts", "slots")
"""The kinds that are only about real requests. They take no filters, and no ``version``."""

UNSEALED = 0
"""The version of counts that may still change. The sealed versions of an interval count from 1."""


class TotalKey(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The dimensions of a sum. A dimension is None if this kind of totals adds up all of its values.

    ``source`` says who counted: a canary, a customer's client or a server. ``resource`` is a service, a part of one or
    a database table, and ``check`` is the name of a check or of a DynamoDB endpoint. ``level`` says what was counted,
    such as single attempts or whole calls with their retries.

    ``at_node`` means that a storage node counted. ``untrusted`` means that the counting host did not trust its own
    results. ``excluded`` means that an operator removed the counts from the statistics.
    """

    source: Source = msgspec.field(name="vantage")
    level: Level
    operation: OperationClass
    zone: str | None = None
    check: str | None = msgspec.field(name="endpoint", default=None)
    resource: str | None = msgspec.field(name="table", default=None)
    at_node: bool = False
    untrusted: bool = msgspec.field(name="recused", default=False)
    excluded: bool = False
    host: str | msgspec.UnsetType = msgspec.UNSET
    """Set only in the kind ``hosts``. Other kinds leave it out of their JSON."""

    @property
    def part(self) -> Part | None:
        """The part that it counts, or None for a service's checks, a database table of no service, or all resources."""
        return parse_part(self.resource or "")


def key_of(kind: str, series: Series, *, untrusted: bool = False, excluded: bool = False) -> TotalKey:
    """Return the key under which the counts of ``series`` are summed for this kind of totals."""
    return TotalKey(
        source=series.source,
        level=series.level,
        operation=series.operation,
        zone=series.zone if kind in ("cells", "checks", "locations", "hosts") else None,
        check=series.check if kind in ("cells", "checks") else None,
        resource=None if kind == "cells" else series.resource,
        at_node=kind != "latency" and series.source is Source.SERVER and series.node is not None,
        untrusted=untrusted,
        excluded=excluded,
        host=series.host if kind == "hosts" else msgspec.UNSET,
    )


class _EncodedTotals(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    kind: str
    keys: tuple[TotalKey, ...]
    columns: dict[str, bytes]


@dataclass(frozen=True, slots=True)
class Totals:
    """A table of sums, stored as columns.

    Row ``i`` has the dimensions ``keys[key[i]]`` and covers the interval that begins at ``start[i]`` (UTC epoch
    seconds). Its sums are ``counts[:, i]``, in the order of ``KINDS[kind]``. ``version[i]`` is the revision of the
    interval's stored counts, or ``UNSEALED`` while they are not final.
    """

    kind: str
    keys: tuple[TotalKey, ...]
    key: Ints
    start: Ints
    version: Ints
    counts: Ints

    @classmethod
    def empty(cls, kind: str) -> Self:
        """Return totals without any rows."""
        none = np.zeros(0, dtype=np.int64)
        return cls(kind, (), none, none, none, np.zeros((len(KINDS[kind]), 0), dtype=np.int64))

    def encode(self) -> bytes:
        """Encode the totals as JSON with compressed columns."""
        columns = {"key": self.key, "start": self.start, "version": self.version}
        columns |= dict(zip(KINDS[self.kind], self.counts, strict=True))
        packed = {name: pack(each) if each.any() else _pack_zeros(len(each)) for name, each in columns.items()}
        return msgspec.json.encode(_EncodedTotals(self.kind, self.keys, packed))

    @classmethod
    def decode(cls, data: bytes) -> Self:
        """Decode totals from JSON. Raises ValueError."""
        try:
            wire = msgspec.json.decode(data, type=_EncodedTotals)
            # Most columns have only zeros, and so the same bytes.
            unpacked = {raw: unpack(raw) for raw in set(wire.columns.values())}
            columns = {name: unpacked[raw] for name, raw in wire.columns.items()}
            counts = np.array([columns[name] for name in KINDS[wire.kind]], dtype=np.int64)
            key, start, version = (columns[name].astype(np.int64, copy=False) for name in ("key", "start", "version"))
            totals = cls(wire.kind, wire.keys, key, start, version, counts)
        except (msgspec.DecodeError, ValueError, KeyError) as error:
            raise ValueError(f"not totals: {error}") from error
        if not len(totals.key) == len(totals.start) == len(totals.version) == counts.shape[1]:
            raise ValueError("not totals: columns of different lengths")
        if len(totals.key) and not 0 <= totals.key.min() <= totals.key.max() < len(totals.keys):
            raise ValueError("not totals: a key that is not there")
        return totals

    def rows_by_key(self) -> list[Ints]:
        """Return the indexes of each key's rows. This sorts once; searching all rows for each key would be slow."""
        sorted_rows = np.argsort(self.key, kind="stable")
        first_rows = np.searchsorted(self.key[sorted_rows], np.arange(1, len(self.keys)))
        return np.split(sorted_rows, first_rows)

    def take(self, rows: NDArray[np.bool_] | Ints) -> Self:
        """Return the rows selected by a mask or by indexes."""
        if rows.dtype == np.bool_ and rows.all():
            return self
        return type(self)(
            self.kind, self.keys, self.key[rows], self.start[rows], self.version[rows], self.counts[:, rows]
        )

    def failing(self) -> Self:
        """Return the rows that have a failure. The kind must have outcomes."""
        failures = self.counts[[OUTCOMES.index(outcome) for outcome in BAD]]
        return self.take(np.flatnonzero(failures.any(axis=0)))


@lru_cache(maxsize=1)
def _pack_zeros(length: int) -> bytes:
    """Pack a column of zeros only once: most outcomes and latency buckets never occur."""
    return pack(np.zeros(length, dtype=np.int64))


def sum_rows(kind: str, rows: Iterable[IntervalRow]) -> Totals:
    """Sum interval rows by the kind's dimensions. Five-minute counts give no slots."""
    if kind == "slots":
        return Totals.empty(kind)
    keys: dict[TotalKey, int] = {}
    records = []
    for row in rows:
        key = key_of(kind, row.series, untrusted=row.untrusted, excluded=row.excluded)
        outcomes = (row.counts.get(outcome, 0) for outcome in OUTCOMES)
        latency = row.latency or (0,) * BUCKETS
        # The slice drops the latency buckets for the kinds that have only outcomes.
        counts = latency if kind == "latency" else (*outcomes, *latency)[: len(KINDS[kind])]
        records.append((keys.setdefault(key, len(keys)), row.start, row.version, *counts))
    if not records:
        return Totals.empty(kind)
    columns = np.array(records, dtype=np.int64).T
    unmerged = Totals(kind, tuple(keys), key=columns[0], start=columns[1], version=columns[2], counts=columns[3:])
    return merge_totals([unmerged])


def merge_totals(inputs: Sequence[Totals]) -> Totals:
    """Sum totals by key and interval, and sort them that way. The order and grouping of the inputs do not matter.

    Each row gets the highest version of its inputs, or is ``UNSEALED`` if any of them is.
    """
    if len({totals.kind for totals in inputs}) > 1:
        raise ValueError("totals of different kinds are never added up")
    with_rows = [totals for totals in inputs if len(totals.key)]
    if not with_rows:
        return Totals.empty(inputs[0].kind if inputs else "tables")
    joined = _concatenate(with_rows)
    key, start = joined.key, joined.start
    if (np.diff(_sort_keys(key, start)) > 0).all():  # sorted and distinct, as in the answer of a single collector
        return joined
    order = sort_order(key, start)
    # A group begins at each sorted row whose key or start differs from the row before. The -1 makes row 0 begin one.
    group_starts = np.flatnonzero(np.diff(key[order], prepend=-1) | np.diff(start[order], prepend=-1))
    if len(group_starts) == len(order):  # nothing to add up
        counts = joined.counts.take(order, axis=1)
        return Totals(joined.kind, joined.keys, key[order], start[order], joined.version[order], counts)
    sums = sum_groups(joined.counts, order, group_starts)
    lowest = np.minimum.reduceat(joined.version[order], group_starts)
    highest = np.maximum.reduceat(joined.version[order], group_starts)
    versions = np.where(lowest == UNSEALED, UNSEALED, highest)
    first_rows = order[group_starts]
    return Totals(joined.kind, joined.keys, key[first_rows], start[first_rows], versions, sums)


def sort_order(key: Ints, start: Ints) -> Ints:
    """Return the row indexes sorted by key, then by start, like ``np.lexsort`` but in half the time."""
    if not len(key):
        return np.zeros(0, dtype=np.int64)
    return np.argsort(_sort_keys(key, start), kind="stable")


def _sort_keys(key: Ints, start: Ints) -> Ints:
    """Pack each row's key and start into one integer, in whose order the key decides first."""
    earliest = start.min()
    possible_starts = start.max() - earliest + 1
    packed: Ints = key * possible_starts + (start - earliest)
    return packed


def sum_groups(counts: Ints, order: Ints, group_starts: Ints) -> Ints:
    """Reorder each counter's values by ``order``, and sum each group that begins at one of ``group_starts``.

    ``counts`` has one array for each counter. They are summed one at a time, because numpy blocks other threads while
    it adds, and a single call for the millions of values of a report would take seconds.
    """
    sums = np.zeros((len(counts), len(group_starts)), dtype=np.int64)
    for index, row in enumerate(counts):
        if row.any():  # most outcomes and latency buckets never occur
            sums[index] = np.add.reduceat(row[order], group_starts)
    return sums


def _concatenate(pieces: Sequence[Totals]) -> Totals:
    """Return the rows of all pieces, renumbered to match the sorted union of their keys."""
    keys = tuple(sorted({key for piece in pieces for key in piece.keys}, key=msgspec.json.encode))
    number = {key: index for index, key in enumerate(keys)}
    renumbered = []
    for piece in pieces:
        new_numbers = np.array([number[key] for key in piece.keys], dtype=np.int64)
        renumbered.append(new_numbers[piece.key])
    first = pieces[0]
    if len(pieces) == 1:  # no column needs copying
        return Totals(first.kind, keys, renumbered[0], first.start, first.version, first.counts)
    return Totals(
        first.kind,
        keys,
        np.concatenate(renumbered),
        np.concatenate([piece.start for piece in pieces]),
        np.concatenate([piece.version for piece in pieces]),
        np.concatenate([piece.counts for piece in pieces], axis=1),
    )
