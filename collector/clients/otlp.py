"""Map the OTLP metrics of a program to customer, resource, operation and outcome (pure).

The accepted metrics are the durations of OpenTelemetry's semantic conventions and two fivenines counters; see
``docs/dynamodb/sdk-metrics.md``. Both decoders (:mod:`collector.clients.otlp_protobuf` and
:mod:`collector.clients.otlp_json`) produce this module's :class:`OtlpMetric`.
"""

import zlib
from bisect import bisect_right
from collections.abc import Hashable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property

from collector.clients import http_clients, http_servers
from collector.clients.counting import PointDimensions
from collector.clients.exponential import ExponentialBuckets, with_fixed_bounds
from collector.clients.streams import BUCKET_COUNTS, COUNT, StreamPoint, Values
from collector.clients.vocabulary import (
    operation_of_label,
    outcome_of,
    outcome_of_code,
    outcome_of_error,
    parse_status,
    table_of,
)
from collector.config.customers import CustomersConfig
from fivenines_core.model.plain_text import one_line
from fivenines_core.wire.categories import Level, OperationClass, Outcome, Source
from fivenines_core.wire.latency_limit import latency_bounds
from fivenines_core.wire.part import Part
from fivenines_core.wire.traffic import NUMBER_SIGN, UNSPLIT

Value = str | int | float | bool | tuple["Value", ...]
Attributes = Mapping[str, Value]

POINTS_MAX = 50_000
ATTRIBUTES_MAX = 128
MAX_PROCESS_CHARS = 253
"""No name of a host or a pod is longer."""
REPLICA_NUMBERS = 64
"""Servers' counts are stored under so many numbers. Under their own ids, every deployment would add series."""
DELTA, CUMULATIVE = 1, 2
NO_VALUE = 1
"""The flag of a point without a recorded value: its series has ended, or could not be read."""
EXPORT_NS = 10**9
"""The largest difference between the timestamps of streams that a program exports together."""

DURATIONS: dict[str, tuple[Level, float]] = {
    "db.client.operation.duration": (Level.CALL, 1000.0),
    http_clients.STABLE_METRIC: (Level.ATTEMPT, 1000.0),
    http_clients.OLDER_METRIC: (Level.ATTEMPT, 1.0),
    http_servers.STABLE_METRIC: (Level.ATTEMPT, 1000.0),
    http_servers.OLDER_METRIC: (Level.ATTEMPT, 1.0),
    "rpc.client.call.duration": (Level.CALL, 1000.0),
    "rpc.client.duration": (Level.CALL, 1.0),
}
"""Duration histograms, mapped to their level and their unit in milliseconds.

The level is ``ATTEMPT`` for a single HTTP request, and ``CALL`` for an SDK call including its retries. If one
instrumentation has two histograms of the same level and side, only the one listed first counts. This is because
``OTEL_SEMCONV_STABILITY_OPT_IN=http/dup`` reports each request under both its old and its new name.
"""

COUNTERS: dict[str, Level] = {
    "fivenines.customer.attempts": Level.ATTEMPT,
    "fivenines.customer.calls": Level.CALL,
}

_DYNAMODB_SYSTEMS = frozenset({"aws.dynamodb", "dynamodb"})
"""The current and the former ``db.system.name`` of DynamoDB."""
_STATUS = ("http.response.status_code", "http.status_code", "db.response.status_code")
_REQUEST_ATTRIBUTE_PREFIXES = (
    "aws.",
    "db.",
    "error.",
    "http.",
    "net.",
    "network.",
    "rpc.",
    "server.",
    "url.",
    "table",
    "operation",
    "outcome",
)
"""Prefixes of attributes that describe a request or its outcome. A program may emit new values for them at any time."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DataPoint:
    """One OTLP data point.

    ``values`` holds a counter's value, or a histogram's count followed by its buckets; ``bounds`` are the buckets'
    upper ends, without the last. ``values`` is empty if the point is flagged as having no value (``DataPointFlags`` in
    ``metrics.proto``) or its value is not a valid count.
    """

    attributes: Attributes
    start_ns: int
    at_ns: int
    values: tuple[int, ...]
    bounds: tuple[float, ...] = ()
    exponential: ExponentialBuckets | None = field(default=None, compare=False)
    """The buckets as they were sent, if ``values`` was made from an exponential histogram."""


@dataclass(frozen=True, kw_only=True)
class OtlpMetric:
    """One metric of one resource. ``scope`` names the instrumentation; ``temporality`` is DELTA or CUMULATIVE."""

    resource: Attributes
    scope: str
    name: str
    temporality: int
    points: tuple[DataPoint, ...]

    @cached_property
    def start_ns(self) -> int:
        """The earliest start time of its points. Some SDKs start each stream at its first request."""
        return min((point.start_ns for point in self.points), default=0)

    @cached_property
    def replica_number(self) -> int:
        """A number for the sending process, by which a server's replicas are counted apart.

        Two may get the same number, but only then can the successes of one hide the failures of the other.
        """
        return zlib.crc32(ascii(_sorted_pairs(self.resource)).encode()) % REPLICA_NUMBERS + 1

    @property
    def process_name(self) -> str:
        """The name by which people know the sending process, or an empty one."""
        host = _first_text(self.resource, "k8s.pod.name", "host.name")
        instance = _first_text(self.resource, "service.instance.id")
        name = instance or host
        # Several workers may share a pod or a host, and only one of them may be lost.
        if host and instance and host not in instance:
            name = f"{host} ({instance})"
        return one_line(name[:MAX_PROCESS_CHARS])


def to_counts(*values: float | None) -> tuple[int, ...]:
    """Round a point's values to integers. Return an empty tuple if any is not a valid count."""
    if all(value is not None and 0 <= value < 2**64 for value in values):
        return tuple(round(value) for value in values if value is not None)
    return ()


def with_exponential_buckets(
    point: DataPoint, name: str, buckets: ExponentialBuckets, slow_ms: float | None = None
) -> DataPoint:
    """Give a point of an exponential histogram the buckets of an ordinary one.

    ``name`` is the name of its metric. If the buckets are unusable, the point is returned as it is.
    """
    if name not in DURATIONS or not point.values:
        return point
    _, unit_ms = DURATIONS[name]
    counts, bounds = with_fixed_bounds(buckets, unit_ms, slow_ms)
    if sum(counts) != point.values[COUNT] or not to_counts(*counts):
        return point  # its requests count all the same
    return replace(point, values=(point.values[COUNT], *counts), bounds=bounds, exponential=buckets)


def dimensions_of(metric: OtlpMetric, point: DataPoint, config: CustomersConfig) -> PointDimensions | str:
    """Return the dimensions that a point counts, or the reason to skip it: ``other_metric`` or ``other_service``."""
    is_duration = metric.name in DURATIONS
    if is_duration:
        level, _ = DURATIONS[metric.name]
    elif metric.name in COUNTERS:
        level = COUNTERS[metric.name]
    else:
        return "other_metric"
    attributes = point.attributes
    if metric.name in http_servers.METRICS:
        return _server_dimensions(metric, attributes, config) or "other_metric"
    if metric.name in http_clients.METRICS:
        port = http_clients.missing_port(attributes, config.names_by_host)
        if port is not None:
            attributes = {**attributes, "server.port": port}
    endpoint = _endpoint(attributes, config)
    # The fivenines counters are always about the database, and name their own outcome.
    if is_duration and not _is_store_request(attributes, endpoint, config):
        return _service_dimensions(metric, attributes, config) or "other_service"
    return PointDimensions(
        customer=_first_text(metric.resource, "service.name"),
        zone=_first_text(metric.resource, "cloud.availability_zone"),
        resource=_table(attributes),
        operation=_operation(attributes),
        level=level,
        check=endpoint,
        outcome=_infer_outcome(metric, attributes) if is_duration else _reported_outcome(attributes),
    )


def _service_dimensions(metric: OtlpMetric, attributes: Attributes, config: CustomersConfig) -> PointDimensions | None:
    """Return the dimensions of HTTP requests to a service with ``clients.hosts``, or None for any other point."""
    service = http_clients.called_service(attributes, config.services_by_host)
    if service is None or metric.name not in http_clients.METRICS:
        return None
    return PointDimensions(
        customer=_first_text(metric.resource, "service.name"),
        zone=_first_text(metric.resource, "cloud.availability_zone"),
        resource=str(Part(service, UNSPLIT)),
        operation=OperationClass.CHECK,
        level=Level.ATTEMPT,
        outcome=http_clients.request_outcome(attributes),
        is_of_service=True,
    )


def _server_dimensions(metric: OtlpMetric, attributes: Attributes, config: CustomersConfig) -> PointDimensions | None:
    """Return the dimensions of the requests that a service with ``counters.service_name`` has served, or else None."""
    service = config.services_by_name.get(_first_text(metric.resource, "service.name"))
    if service is None:
        return None
    return PointDimensions(
        customer=f"{service}/otlp{NUMBER_SIGN}{metric.replica_number}",  # named like a scraped server
        zone=_first_text(metric.resource, "cloud.availability_zone"),
        resource=str(Part(service, UNSPLIT)),
        operation=OperationClass.CHECK,
        level=Level.ATTEMPT,
        outcome=http_servers.request_outcome(attributes),
        is_of_service=True,
        source=Source.SERVER,
    )


def duplicate_metrics(metrics: Iterable[OtlpMetric]) -> list[OtlpMetric]:
    """Return the duration metrics that the same instrumentation also sent under a preferred name."""
    preferred: dict[Hashable, OtlpMetric] = {}
    duplicates = []
    order = list(DURATIONS)
    for metric in sorted(
        (candidate for candidate in metrics if candidate.name in DURATIONS),
        key=lambda candidate: order.index(candidate.name),
    ):
        level, _ = DURATIONS[metric.name]
        is_of_server = metric.name in http_servers.METRICS
        key = (_sorted_pairs(metric.resource), metric.scope, level, is_of_server)
        # The metrics are in the order of ``DURATIONS``, so the first with each key has the preferred name.
        first = preferred.setdefault(key, metric)
        if first.name != metric.name:
            duplicates.append(metric)
    return duplicates


def to_stream_point(metric: OtlpMetric, point: DataPoint, part_attribute: str | None = None) -> StreamPoint:
    """Convert a data point to the form from which :mod:`collector.clients.streams` computes increases.

    A stream is one time series, identified by resource, scope, name and attributes. Replicas of a program may share all
    of these, so the start time is also part of a cumulative stream's identity.
    """
    resource, attributes = _sorted_pairs(metric.resource), _sorted_pairs(point.attributes)
    sequence = "delta" if metric.temporality == DELTA else point.start_ns
    # ``part_attribute`` names the tenant or route, and is no part of the program's identity. Otherwise a new tenant
    # would look like a new program, whose first point may serve only as a baseline and not be counted.
    program_attributes = tuple(
        (name, value)
        for name, value in attributes
        if name != part_attribute and not name.startswith(_REQUEST_ATTRIBUTE_PREFIXES)
    )
    return StreamPoint(
        stream=(resource, metric.scope, metric.name, attributes, sequence),
        source=(resource, metric.scope, metric.name, program_attributes, sequence),
        at_ns=point.at_ns,
        values=point.values,
        start_ns=point.start_ns,
        is_unbroken=metric.temporality != DELTA and point.start_ns > 0,
        delta=metric.temporality == DELTA,
        settles_ns=EXPORT_NS,
        program=(resource, metric.scope, metric.name),
        program_start_ns=metric.start_ns,
    )


def latency_buckets(
    metric: OtlpMetric, point: DataPoint, increase: Values, slow_ms: float | None = None
) -> dict[int, int]:
    """Map a histogram's increase to the ledger's latency buckets, as counts by bucket index.

    A bucket that spans several ledger buckets goes to the fastest, so that a call counts as slow only if it surely was.
    The result is empty if the histogram has no bounds, or its buckets do not add up to its count.
    """
    by_bucket: dict[int, int] = {}
    if metric.name not in DURATIONS or not point.bounds:
        return by_bucket
    counts = increase[BUCKET_COUNTS]
    # There is a bucket for each bound, and one for everything above the last.
    if len(counts) != len(point.bounds) + 1 or sum(counts) != increase[COUNT]:
        return by_bucket
    _, unit_ms = DURATIONS[metric.name]
    lower_ends = (0.0, *(round(bound * unit_ms, 6) for bound in point.bounds))
    for lower, count in zip(lower_ends, counts, strict=True):
        if count:
            index = bisect_right(latency_bounds(slow_ms), lower)
            by_bucket[index] = by_bucket.get(index, 0) + count
    return by_bucket


def _sorted_pairs(attributes: Attributes) -> tuple[tuple[str, str], ...]:
    return tuple(sorted((key, str(value)) for key, value in attributes.items()))


def _first_text(attributes: Attributes, *names: str) -> str:
    for name in names:
        value = attributes.get(name)
        if isinstance(value, str) and value.strip():
            return value.strip()
    return ""


def _endpoint(attributes: Attributes, config: CustomersConfig) -> str | None:
    host = _first_text(attributes, "server.address", "net.peer.name")
    port = attributes.get("server.port", attributes.get("net.peer.port"))
    return config.endpoints.get(f"{host}:{port}") or config.endpoints.get(host)


def _is_store_request(attributes: Attributes, endpoint: str | None, config: CustomersConfig) -> bool:
    """Return True if the endpoint, service, database system or table names show a request to the monitored database."""
    service = _first_text(attributes, "rpc.service") or _first_text(attributes, "rpc.method").partition("/")[0]
    is_store = (
        _first_text(attributes, "db.system.name", "db.system") in _DYNAMODB_SYSTEMS
        or "aws.dynamodb.table_names" in attributes
    )
    return endpoint is not None or service in config.csm_services or is_store


def _table(attributes: Attributes) -> str:
    names = attributes.get("aws.dynamodb.table_names")
    if isinstance(names, str):
        return table_of(names)
    if isinstance(names, tuple):
        return table_of(str(names[0])) if len(set(names)) == 1 else ""
    return table_of(_first_text(attributes, "table", "db.collection.name"))


def _operation(attributes: Attributes) -> OperationClass:
    name = _first_text(attributes, "operation", "rpc.method", "db.operation.name").rpartition("/")[2]
    return operation_of_label(name)


def _reported_outcome(attributes: Attributes) -> Outcome | None:
    name = _first_text(attributes, "outcome")
    return Outcome(name) if name in frozenset(Outcome) else None


def _infer_outcome(metric: OtlpMetric, attributes: Attributes) -> Outcome | None:
    """Infer a request's outcome from its status and error attributes. An SDK call with neither counts as a success."""
    reported_status = next((attributes[name] for name in _STATUS if name in attributes), None)
    if metric.name in http_clients.METRICS and not reported_status:
        if http_clients.has_no_result(attributes):
            return Outcome.UNREACHABLE
        if http_clients.is_status_hidden(attributes):
            return None
    error = _first_text(attributes, "error.type")
    status = parse_status(error) or parse_status(reported_status)  # ``error.type`` may be a status, such as "503"
    if outcome_of_code(error) is Outcome.THROTTLED:
        return Outcome.THROTTLED
    # A good status does not count if there is an error too, such as a timeout while the body was read.
    if status is not None and (status >= 400 or not error):
        return outcome_of(status, None, None)[0]
    if error:
        return outcome_of_error(error)
    # What remains is either no status at all, or a database's error code in the place of one.
    return Outcome.SUCCESS if reported_status is None else outcome_of_code(str(reported_status))
