"""Keep the last half hour of each service's request counts by software version, for the deployment gate (pure).

The gate uses these counts to decide whether a new version is safe. The alarm engine passes in every entry of the
collector's feed. The counts form a grid with one row for each five-second slot, and one column for each latency bucket,
plus two for untimed successes and for failures. A "cell" is one position in that grid, numbered ``slot · COLUMNS +
column``.
"""

from array import array
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Container
from math import ceil
from typing import Any, NamedTuple, TypedDict

import numpy as np
from numpy.typing import NDArray

from cfa.statistics.packing import pack, unpack
from fivenines_core.model.resources import service_of
from fivenines_core.wire.categories import BAD, Level, Outcome, Source
from fivenines_core.wire.counts import BUCKETS
from fivenines_core.wire.marks import ServiceName, Timestamp
from fivenines_core.wire.series import FeedEntry, Reading
from fivenines_core.wire.versions import VERSIONS_MAX, plain_version

SLOT_SECONDS = 5
SLOTS = 360
UNTIMED, FAILED = BUCKETS, BUCKETS + 1
COLUMNS = BUCKETS + 2
"""Columns of a slot: successes by latency bucket, successes without a latency, and failures."""
UNNAMED = ""
"""The version of requests that reported none."""
CANARIES, SERVERS, NODES = "canaries", "servers", "storage nodes"
SAVED_SERVICES = 1000
"""Maximum services in a snapshot, which blocks the engine while it is taken: this many take a tenth of a second."""
_COUNT_BITS = 30
_MAX_COUNT = (1 << _COUNT_BITS) - 1
_SWEEP_SECONDS = 60

Counts = NDArray[np.int64]
"""A grid of counts, slots × columns. The last slot is the current one."""


class VersionObserver(NamedTuple):
    """The source and host that counted requests, and the version that served them."""

    source: str
    host: str
    version: str


def no_counts() -> Counts:
    """Return all-zero counts for half an hour."""
    return np.zeros((SLOTS, COLUMNS), np.int64)


def oldest_slot(at: float) -> int:
    """Return the slot, counted from 1970, that is row 0 of the counts at ``at``."""
    return int(at // SLOT_SECONDS) - SLOTS + 1


class _StoredVersions(TypedDict):
    """The parts of the state that hold times or names.

    Each entry of ``witnesses`` has a service, the three fields of an observer, and the number of that observer's cells.
    """

    witnesses: list[tuple[ServiceName, str, str, str, int]]
    swept_at: Timestamp


class VersionHistory:
    """Sparse request counts by service, observer and version.

    Most cells are empty, so each observer has a sorted array of integers, with the cell number in the high bits and its
    count in the low bits. The slots in these cell numbers are counted from 1970, so sorting puts the oldest first.
    """

    stored_type = _StoredVersions

    def __init__(self) -> None:
        self.services: dict[str | None, dict[VersionObserver, array[int]]] = {}
        """The packed cells by service and observer. The key None stands for the monitored data store, such as DynamoDB."""
        self._swept_at = 0.0

    def ingest(self, entry: FeedEntry, at: float) -> None:
        """Count the request attempts in a feed entry.

        Clients' requests are skipped because they carry no version. Extra probes sent to confirm a failure are
        skipped because they are a biased sample.
        """
        if at - self._swept_at >= _SWEEP_SECONDS:
            self._sweep(at)
        if entry.source is not Source.CUSTOMER:
            for reading in entry.readings_with_totals():
                if reading.series.level is Level.ATTEMPT:
                    slot = int(max(0, min(reading.at, at)) // SLOT_SECONDS)  # a future time counts as now
                    self._count(reading, slot * COLUMNS)

    def _count(self, reading: Reading, first_cell: int) -> None:
        """Add a reading to the slot whose column 0 is the cell ``first_cell``."""
        series = reading.series
        source = NODES if series.node else SERVERS
        if series.source is Source.CANARY:
            source = CANARIES
        observers = self.services.setdefault(service_of(series.resource, series.operation), {})
        observer = VersionObserver(source, series.host, plain_version(series.software_version or UNNAMED))
        if (cells := observers.get(observer)) is None:
            # To bound the memory, versions beyond the limit are counted as unnamed.
            if len({other.version for other in (*observers, observer)} - {UNNAMED}) > 2 * VERSIONS_MAX:
                observer = observer._replace(version=UNNAMED)
            cells = observers.setdefault(observer, array("q"))
        for column, count in enumerate(reading.latency):
            if count:
                _add(cells, first_cell + column, count)
        _add(cells, first_cell + UNTIMED, reading.counts.get(Outcome.SUCCESS, 0) - sum(reading.latency))
        if failed := sum(count for outcome, count in reading.counts.items() if outcome in BAD):
            # Throttled requests (HTTP 429) are not held against a version.
            throttled = sum(failure.status == 429 and failure.outcome in BAD for failure in reading.failures)
            _add(cells, first_cell + FAILED, failed - throttled)

    def _sweep(self, at: float) -> None:
        """Discard counts older than half an hour, and the observers and services that then have none."""
        self._swept_at, oldest = at, oldest_slot(at)
        for service, observers in list(self.services.items()):
            for observer, cells in list(observers.items()):
                del cells[: _position(cells, oldest)]
                if not cells:
                    del observers[observer]
            if not observers:
                del self.services[service]

    def retract(self, host: str, since: float, keep: Container[str | None] = ()) -> None:
        """Drop the counts of a canary host that has lost trust, from ``since`` on, except for the ``keep`` services."""
        for observers in (observers for name, observers in self.services.items() if name not in keep):
            for observer, cells in observers.items():
                if observer.host == host:
                    del cells[_position(cells, int(since // SLOT_SECONDS)) :]

    def counts(self, service: str | None, at: float) -> dict[str, dict[str, Counts]]:
        """Return a service's counts by source and version."""
        by_source: dict[str, dict[str, Counts]] = {}
        oldest = oldest_slot(at)
        for observer, cells in sorted(self.services.get(service, {}).items()):
            if in_range := cells[_position(cells, oldest) : _position(cells, oldest + SLOTS)]:
                packed = np.array(in_range)
                counts = by_source.setdefault(observer.source, defaultdict(no_counts))[observer.version]
                cells_in_grid = (packed >> _COUNT_BITS) - oldest * COLUMNS
                counts.ravel()[cells_in_grid] += packed & _MAX_COUNT
        return by_source

    def set_back(self, seconds: int) -> None:
        """Shift all counts earlier after the clock was set back by ``seconds``, rounded up to whole slots."""
        shift = (ceil(seconds / SLOT_SECONDS) * COLUMNS) << _COUNT_BITS
        for observers in self.services.values():
            for cells in observers.values():
                np.frombuffer(cells, np.int64)[:] -= shift

    def state(self) -> dict[str, Any]:
        """Return the state for a snapshot. All cells are delta-encoded in one array, since most deltas are equal."""
        # If not all services fit, those that report versions are the ones to keep.
        versioned_first = sorted(
            self.services.items(), key=lambda item: not any(observer.version for observer in item[1])
        )
        saved = [
            (service, observer, cells)
            for service, observers in versioned_first[:SAVED_SERVICES]
            for observer, cells in observers.items()
        ]
        joined = np.frombuffer(b"".join(cells for *_, cells in saved), np.int64)
        return {
            "witnesses": [(service, *observer, len(cells)) for service, observer, cells in saved],
            "cells": pack(np.diff(joined, prepend=0)),
            "swept_at": self._swept_at,
        }

    def load(self, state: dict[str, Any]) -> None:
        """Restore from :meth:`state`. Stays empty if the snapshot predates the gate's history."""
        if not state:
            return
        joined = unpack(state["cells"]).cumsum()
        self.services, self._swept_at = {}, state["swept_at"]
        for service, *observer, length in state["witnesses"]:
            cells, joined = joined[:length], joined[length:]
            self.services.setdefault(service, {})[VersionObserver(*observer)] = array("q", cells.tobytes())


def _position(cells: array[int], slot: int) -> int:
    """Return the index in ``cells`` of the first cell at or after ``slot``."""
    return bisect_left(cells, slot * COLUMNS << _COUNT_BITS)


def _add(cells: array[int], cell: int, count: int) -> None:
    """Add to the count of a cell, which is inserted if it is new. A count stops at ``_MAX_COUNT``."""
    if count <= 0:
        return
    empty = cell << _COUNT_BITS
    index = bisect_left(cells, empty)
    if index == len(cells) or cells[index] >> _COUNT_BITS != cell:
        cells.insert(index, empty)
    cells[index] = min(cells[index] + count, empty + _MAX_COUNT)
