"""Count each service's real requests over the same rolling windows as its probes (pure).

The API shows these counts, and no alert or uptime rests on them. They are kept for whole services, so that ten thousand
tenants take no more room than one.
"""

from collections.abc import Iterator, Mapping
from typing import Any, ClassVar, TypedDict

import numpy as np

from cfa.statistics.windows import KINDS, Counts, RollingWindows, sum_by_kind
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.resources import service_of
from fivenines_core.wire.categories import Level, Outcome, Source
from fivenines_core.wire.marks import ServiceName
from fivenines_core.wire.series import FeedEntry, Series

SOURCES = (Source.SERVER, Source.CUSTOMER)
"""Who counts requests. In the windows, they take the place that reads and writes have for probes."""


class _StoredRequests(TypedDict):
    services: list[ServiceName]
    attempt_reporters: list[tuple[str, ServiceName]]


class RequestWindows:
    """The requests of all services, as ``windows.sums[window, row, source, kind]``. ``rows`` has each service's row."""

    stored_type: ClassVar[Any] = _StoredRequests

    def __init__(self) -> None:
        self.windows = RollingWindows(np.int64)  # an hour of a busy service can have over 2 ** 31 requests
        self.rows: dict[str, int] = {}
        self._attempt_reporters: set[tuple[str, str]] = set()
        """The clients that count single attempts, each with the service. Their whole calls are the same requests."""

    def ingest(self, entry: FeedEntry, inventory: Inventory) -> None:
        """Add the requests that servers or clients have counted in a feed entry, except those to database tables."""
        if entry.source is Source.CANARY:
            return
        for service, series, at, counts in _counts_in(entry):
            if inventory.has_traffic_alert(service) and self._should_count(service, series):
                self.add(service, series.source, at, sum_by_kind(counts))

    def _should_count(self, service: str, series: Series) -> bool:
        """Return whether to count a series: attempts always, calls only from hosts that report no attempts."""
        reporter = (series.host, service)
        if series.level is Level.ATTEMPT and series.source is Source.CUSTOMER:
            self._attempt_reporters.add(reporter)
        return series.level is Level.ATTEMPT or (series.level is Level.CALL and reporter not in self._attempt_reporters)

    def add(self, service: str, source: Source, at: float, by_kind: tuple[int, ...] | Counts) -> None:
        """Add a service's good, bad and excluded requests of the time ``at``."""
        row = self.rows.setdefault(service, len(self.rows))
        self.windows.reserve(len(self.rows))
        counts = np.zeros((1, len(SOURCES), KINDS), np.int64)
        counts[0, SOURCES.index(source)] = by_kind
        self.windows.add(at, counts, np.array([row]))

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        return {
            "services": list(self.rows),
            "attempt_reporters": sorted(self._attempt_reporters),
            "windows": self.windows.state(),
        }

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        self.rows = {service: row for row, service in enumerate(state["services"])}
        self._attempt_reporters = {(host, service) for host, service in state["attempt_reporters"]}
        self.windows.load(state["windows"])


def _counts_in(entry: FeedEntry) -> Iterator[tuple[str, Series, int, Mapping[Outcome, int]]]:
    """Yield the service, the series, the time and the requests of each count in an entry."""
    # ``past`` has the hourly sums of older requests, read from a log or from the history in Prometheus.
    past = entry.traffic_times.past if entry.traffic_times else ()
    for parts in (*entry.by_part, *past):
        totals = {outcome: sum(by_part.values()) for outcome, by_part in parts.counts.items()}
        yield parts.series.resource, parts.series, parts.at, totals
    for reading in entry.readings:
        if service := service_of(reading.series.resource, reading.series.operation):
            yield service, reading.series, reading.at, reading.counts


def counts_tables(entry: FeedEntry, inventory: Inventory) -> bool:
    """Return whether an entry has requests that belong to no service's traffic, and so to database tables."""
    past = entry.traffic_times.past if entry.traffic_times else ()
    services = {parts.series.resource for parts in (*entry.by_part, *past)}
    of_readings = {service_of(reading.series.resource, reading.series.operation) for reading in entry.readings}
    return not all(map(inventory.has_traffic_alert, services | of_readings))
