"""Buffer clients' request counts, per series and second, until they are written to the ledger (pure).

A client has a series for each combination of zone, resource, operation, level and check.
"""

from dataclasses import dataclass, field, replace
from typing import NamedTuple

from collector.clients.directory import CustomerIdentity
from collector.ingest.refusals import with_few_statuses
from collector.ingest.submission import LastPoint
from fivenines_core.wire.categories import Connection, Level, OperationClass, Outcome, Source
from fivenines_core.wire.counts import BUCKETS
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import Reading, Series, Unobserved

MAX_FAILURE_DETAILS = 200
"""The number of failures per customer and flush that keep their details. Further ones are still counted."""
RECEIVER_NAME = "metrics"
"""The ``check`` under which the metric receivers report unobserved requests."""
READINGS_MAX = 5_000
"""The maximum number of readings in one customer's batch. Further readings go into another batch."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PointDimensions:
    """The customer, resource, operation and outcome that a metric point counts. ``outcome`` is None if unrecognised."""

    customer: str
    zone: str
    resource: str
    operation: OperationClass
    level: Level
    outcome: Outcome | None
    check: str | None = None
    is_of_service: bool = False
    """True if ``resource`` is that of a configured service, and not a name that the program reported."""
    source: Source = Source.CUSTOMER
    part_attribute: str | None = None
    """The attribute that names a service's tenant or route, if its requests are divided into parts."""
    refusal: str | None = None
    """The status of a service's refused requests, such as ``HTTP 404``."""
    may_be_a_probe: bool | None = None
    """Whether our probes can have the point's route. None unless servers count it, and may count our probes."""


@dataclass(slots=True)
class _SecondCounts:
    """The counts of one series in one second."""

    counts: dict[Outcome, int] = field(default_factory=dict)
    refusals: dict[str, int] = field(default_factory=dict)
    unknown_outcomes: int = 0
    covered_seconds: int = 1
    probes_max: int | None = None
    latency: list[int] | None = None
    failures: list[Observation] = field(default_factory=list)
    points: list[LastPoint] = field(default_factory=list)


class ClientBatch(NamedTuple):
    """One client's counts, to be written in one transaction.

    ``unobserved`` counts requests with an unknown outcome. ``points`` holds the latest value of each cumulative metric
    from which the counts were computed.
    """

    customer: str
    zone: str
    readings: tuple[Reading, ...]
    unobserved: tuple[Unobserved, ...] = ()
    points: tuple[LastPoint, ...] = ()

    def from_process(self, process: Process) -> ClientBatch:
        """Return the batch as that of one of the client's processes."""
        readings = (replace(each, replica=process.replica, process=process.name or None) for each in self.readings)
        return self._replace(readings=tuple(readings))


class Process(NamedTuple):
    """A process that pushes metrics, with the ``name`` by which people know it.

    ``replica`` is a number that tells a caller's processes apart. It is None for a server, whose number is in the host
    name of its series.
    """

    replica: int | None
    name: str


def client_series(
    customer: CustomerIdentity, operation: OperationClass, level: Level, check: str | None = None
) -> Series:
    """Return the ledger series for a client's counts."""
    return Series(
        source=Source.CUSTOMER,
        host=customer.name,
        zone=customer.zone,
        operation=operation,
        resource=customer.resource,
        check=check,
        level=level,
    )


class CountBuffer:
    """The counts received since the last :meth:`drain`. ``details_dropped`` counts failures kept without details."""

    def __init__(self) -> None:
        self._counts_by_second: dict[tuple[Series, int], _SecondCounts] = {}
        self._details_by_host: dict[str, int] = {}
        self.details_dropped = 0

    def add(
        self,
        series: Series,
        at: int,
        outcome: Outcome,
        count: int = 1,
        *,
        bucket: int | None = None,
        failure: Observation | None = None,
    ) -> None:
        """Count requests. ``bucket`` is a success's latency bucket, and ``failure`` the details of a failed attempt."""
        entry = self._counts_by_second.get((series, at))
        if entry is None:
            entry = self._counts_by_second[series, at] = _SecondCounts()
        entry.counts[outcome] = entry.counts.get(outcome, 0) + count
        if bucket is not None:
            self.add_latency(series, at, bucket, count)
        if failure is not None:
            self._keep_failure(entry, series.host, failure)

    def add_latency(self, series: Series, at: int, bucket: int, count: int) -> None:
        """Add ``count`` successes to a latency bucket."""
        entry = self._counts_by_second.setdefault((series, at), _SecondCounts())
        if entry.latency is None:
            entry.latency = [0] * BUCKETS
        entry.latency[bucket] += count

    def add_refusals(self, series: Series, at: int, status: str, count: int) -> None:
        """Record that some of the requests which were added for the second ``at`` were refused."""
        refusals = self._counts_by_second[series, at].refusals
        refusals[status] = refusals.get(status, 0) + count

    def add_possible_probes(self, series: Series, at: int, count: int) -> None:
        """Record how many of the requests which were added for the second ``at`` may be our own probes."""
        entry = self._counts_by_second[series, at]
        entry.probes_max = (entry.probes_max or 0) + count

    def add_unobserved(self, series: Series, at: int, count: int) -> None:
        """Count requests with an unknown outcome as unobserved, which is neither good nor bad."""
        self._counts_by_second.setdefault((series, at), _SecondCounts()).unknown_outcomes += count

    def cover(self, series: Series, at: int, seconds: int) -> None:
        """Record that the counts which were added for the second ``at`` stand for at least this many seconds."""
        entry = self._counts_by_second[series, at]
        entry.covered_seconds = max(entry.covered_seconds, seconds)

    def attach_point(self, series: Series, at: int, point: LastPoint) -> None:
        """Attach a metric point to the counts that it produced, so that they are stored together, if there are any."""
        entry = self._counts_by_second.get((series, at))
        if entry is not None:
            entry.points.append(point)

    def _keep_failure(self, entry: _SecondCounts, host: str, failure: Observation) -> None:
        detail_count = self._details_by_host.get(host, 0)
        if detail_count >= MAX_FAILURE_DETAILS:
            self.details_dropped += 1
            return
        self._details_by_host[host] = detail_count + 1
        entry.failures.append(failure)

    def __len__(self) -> int:
        return len(self._counts_by_second)

    def drain(self) -> list[ClientBatch]:
        """Return all buffered counts as batches, and clear the buffer."""
        by_customer: dict[tuple[str, str], list[tuple[Series, int, _SecondCounts]]] = {}
        for (series, at), entry in self._counts_by_second.items():
            by_customer.setdefault((series.host, series.zone), []).append((series, at, entry))
        self._counts_by_second = {}
        self._details_by_host = {}
        return [
            _build_batch(customer_and_zone, counted[start : start + READINGS_MAX])
            for customer_and_zone, counted in by_customer.items()
            for start in range(0, len(counted), READINGS_MAX)
        ]


def _build_batch(customer_and_zone: tuple[str, str], counted: list[tuple[Series, int, _SecondCounts]]) -> ClientBatch:
    readings = tuple(
        Reading(
            series=series,
            at=at,
            counts=entry.counts,
            latency=tuple(entry.latency or ()),
            failures=tuple(entry.failures),
            refusals=with_few_statuses(entry.refusals) or None,
            covered_seconds=entry.covered_seconds,
            probes_max=entry.probes_max,
        )
        for series, at, entry in counted
    )
    unobserved = tuple(
        Unobserved(
            check=RECEIVER_NAME,
            connection=Connection.POOLED,
            operation=series.operation,
            at=at,
            count=entry.unknown_outcomes,
            reason="unknown_outcome",
        )
        for series, at, entry in counted
        if entry.unknown_outcomes
    )
    return ClientBatch(
        *customer_and_zone, readings, unobserved, tuple(point for _, _, entry in counted for point in entry.points)
    )
