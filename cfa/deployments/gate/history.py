"""The last half hour of every service, by version, in slots of five seconds (pure)."""

from array import array
from bisect import bisect_left
from collections import defaultdict
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from cfa.statistics.packing import pack, unpack
from fivenines_core.wire.counts import BUCKETS
from fivenines_core.wire.observation import BAD, Level, Outcome, Vantage
from fivenines_core.wire.series import FeedEntry, Reading, service_of
from fivenines_core.wire.versions import GATE_ONLY, VERSIONS_MAX

SLOT_SECONDS = 5
SLOTS = 360
UNTIMED, FAILED = BUCKETS, BUCKETS + 1
COLUMNS = BUCKETS + 2
"""Good answers by latency bucket, good answers that nobody timed, and failures."""
UNNAMED = ""
"""The version of requests that told none."""
CANARIES, SERVERS, NODES = "canaries", "servers", "storage nodes"
SAVED_SERVICES = 1000
"""A snapshot holds the engine up, so it has only so many: they take a tenth of a second."""
_COUNT_BITS = 30
_COUNT_MOST = (1 << _COUNT_BITS) - 1
_SWEEP_SECONDS = 60

Counts = NDArray[np.int64]
"""Slots × columns. The last slot holds the present."""


class Witness(NamedTuple):
    """Who counted, and which version answered."""

    source: str
    host: str
    version: str


def no_counts() -> Counts:
    """Half an hour without requests."""
    return np.zeros((SLOTS, COLUMNS), np.int64)


def oldest_slot(at: float) -> int:
    """The slot, counted from 1970, that is row 0 of the counts at ``at``."""
    return int(at // SLOT_SECONDS) - SLOTS + 1


class VersionHistory:
    """Most cells are empty, so each witness has a sorted array of integers: the cell's number above, its count below."""

    def __init__(self) -> None:
        self.services: dict[str | None, dict[Witness, array[int]]] = {}
        """None is the store."""
        self._swept_at = 0.0

    def take(self, entry: FeedEntry, at: float) -> None:
        """Counts single attempts. Customers know no versions, and confirming probes are no fair sample."""
        if at - self._swept_at >= _SWEEP_SECONDS:
            self._sweep(at)
        if entry.vantage is not Vantage.CUSTOMER:
            for reading in entry.readings:
                if reading.series.level is Level.ATTEMPT:
                    self._count(reading, int(max(0, min(reading.at, at)) // SLOT_SECONDS) * COLUMNS)

    def _count(self, reading: Reading, first_cell: int) -> None:
        series = reading.series
        source = CANARIES if series.vantage is Vantage.CANARY else NODES if series.node else SERVERS
        known = self.services.setdefault(service_of(series.table, series.operation), {})
        witness = Witness(source, series.host, (series.software_version or UNNAMED).removeprefix(GATE_ONLY))
        if (cells := known.get(witness)) is None:
            if len({one.version for one in (*known, witness)} - {UNNAMED}) > 2 * VERSIONS_MAX:
                witness = witness._replace(version=UNNAMED)
            cells = known.setdefault(witness, array("q"))
        for column, count in enumerate(reading.latency):
            if count:
                _add(cells, first_cell + column, count)
        _add(cells, first_cell + UNTIMED, reading.counts.get(Outcome.SUCCESS, 0) - sum(reading.latency))
        if failed := sum(count for outcome, count in reading.counts.items() if outcome in BAD):
            throttled = sum(one.status == 429 and one.outcome in BAD for one in reading.failures)
            _add(cells, first_cell + FAILED, failed - throttled)

    def _sweep(self, at: float) -> None:
        self._swept_at, oldest = at, oldest_slot(at)
        for service, known in list(self.services.items()):
            for witness, cells in list(known.items()):
                del cells[: _position(cells, oldest)]
                if not cells:
                    del known[witness]
            if not known:
                del self.services[service]

    def retract(self, host: str, since: float) -> None:
        """Forgets what a canary that is now recused has said since then."""
        for known in self.services.values():
            for witness, cells in known.items():
                if witness.host == host:
                    del cells[_position(cells, int(since // SLOT_SECONDS)) :]

    def counts(self, service: str | None, at: float) -> dict[str, dict[str, Counts]]:
        """A service's counts by source and version."""
        found: dict[str, dict[str, Counts]] = {}
        oldest = oldest_slot(at)
        for witness, cells in sorted(self.services.get(service, {}).items()):
            if kept := cells[_position(cells, oldest) : _position(cells, oldest + SLOTS)]:
                packed = np.array(kept)
                counts = found.setdefault(witness.source, defaultdict(no_counts))[witness.version]
                counts.ravel()[(packed >> _COUNT_BITS) - oldest * COLUMNS] += packed & _COUNT_MOST
        return found

    def set_back(self, seconds: int) -> None:
        """The clock was set back: all counts move with it, to the same age or up to a slot more."""
        by = -(-seconds // SLOT_SECONDS) * COLUMNS << _COUNT_BITS
        for known in self.services.values():
            for cells in known.values():
                np.frombuffer(cells, np.int64)[:] -= by

    def state(self) -> dict[str, Any]:
        """For a snapshot. The cells stand in one array, as differences: most of these are alike."""
        versioned_first = sorted(self.services.items(), key=lambda item: not any(one.version for one in item[1]))
        kept = [(service, *item) for service, known in versioned_first[:SAVED_SERVICES] for item in known.items()]
        joined = np.frombuffer(b"".join(cells for *_, cells in kept), np.int64)
        return {
            "witnesses": [(service, *witness, len(cells)) for service, witness, cells in kept],
            "cells": pack(np.diff(joined, prepend=0)),
            "swept_at": self._swept_at,
        }

    def load(self, state: dict[str, Any]) -> None:
        """From :meth:`state`; empty if the snapshot is older than the gate's history."""
        if state:
            joined, self.services, self._swept_at = unpack(state["cells"]).cumsum(), {}, state["swept_at"]
            for service, *witness, length in state["witnesses"]:
                self.services.setdefault(service, {})[Witness(*witness)] = array("q", joined[:length].tobytes())
                joined = joined[length:]


def _position(cells: "array[int]", slot: int) -> int:
    return bisect_left(cells, slot * COLUMNS << _COUNT_BITS)


def _add(cells: "array[int]", cell: int, count: int) -> None:
    if count <= 0:
        return
    empty = cell << _COUNT_BITS
    index = bisect_left(cells, empty)
    if index == len(cells) or cells[index] >> _COUNT_BITS != cell:
        cells.insert(index, empty)
    cells[index] = min(cells[index] + count, empty + _COUNT_MOST)
