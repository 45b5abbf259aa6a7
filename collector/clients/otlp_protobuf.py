"""Decode an OTLP ``ExportMetricsServiceRequest`` from protobuf, and encode the response (pure)."""

from collections.abc import Callable, Iterator
from functools import partial
from itertools import islice

from collector.clients import otlp_fields
from collector.clients.exponential import EXPONENTIAL_BUCKETS_MAX, ExponentialBuckets
from collector.clients.otlp import (
    ATTRIBUTES_MAX,
    DURATIONS,
    NO_VALUE,
    POINTS_MAX,
    Attributes,
    DataPoint,
    OtlpMetric,
    Value,
    to_counts,
    with_exponential_buckets,
)
from collector.clients.protobuf import (
    ProtobufError,
    double,
    fields,
    fixed64,
    message,
    number,
    packed,
    sfixed64,
    signed,
    text,
    varints,
    zigzag,
)
from collector.export import message as encoding

DEPTH_MAX = 4
"""The deepest nesting of arrays that is read in an attribute's value."""
BUCKETS_MAX = 1000
_REJECTED_POINTS_TAG = b"\x08"  # field 1 of a partial success, a varint


def read(body: bytes) -> Iterator[OtlpMetric]:
    """Yield the monotonic sums and the histograms in a request. Raises :class:`ProtobufError`."""
    for field, resource_metrics in fields(memoryview(body)):
        if field == otlp_fields.REQUEST_RESOURCE_METRICS:
            yield from _read_resource_metrics(message(resource_metrics))


def encode_response(rejected: int, detail: str) -> bytes:
    """Encode an ``ExportMetricsServiceResponse``: empty, or a partial success if points were rejected."""
    if not rejected:
        return b""
    error_message = detail.encode()[:100]
    success = _REJECTED_POINTS_TAG + encoding.varint(rejected)
    success += encoding.field(otlp_fields.PARTIAL_SUCCESS_ERROR_MESSAGE, error_message)
    return encoding.field(otlp_fields.RESPONSE_PARTIAL_SUCCESS, success)


def _read_resource_metrics(data: memoryview) -> Iterator[OtlpMetric]:
    resource: Attributes = {}
    scopes = []
    for field, value in fields(data):
        if field == otlp_fields.RESOURCE_METRICS_RESOURCE:
            resource = _read_attributes(message(value), otlp_fields.RESOURCE_ATTRIBUTES)
        elif field == otlp_fields.RESOURCE_METRICS_SCOPE_METRICS:
            scopes.append(message(value))
    for scope in scopes:
        instrumentations = (value for field, value in fields(scope) if field == otlp_fields.SCOPE_METRICS_SCOPE)
        name = _read_instrumentation(message(next(instrumentations, memoryview(b""))))
        for field, value in fields(scope):
            if field == otlp_fields.SCOPE_METRICS_METRICS:
                yield from _read_metric(resource, name, message(value))


def _read_instrumentation(data: memoryview) -> str:
    """Return the name and version of an instrumentation scope."""
    name = version = ""
    for field, value in fields(data):
        if field == otlp_fields.SCOPE_NAME:
            name = text(value)
        elif field == otlp_fields.SCOPE_VERSION:
            version = text(value)
    return f"{name} {version}"


def _read_metric(resource: Attributes, scope: str, data: memoryview) -> Iterator[OtlpMetric]:
    name = ""
    kind = 0
    body = None
    for field, value in fields(data):
        if field == otlp_fields.METRIC_NAME:
            name = text(value)
        elif field in (otlp_fields.METRIC_SUM, otlp_fields.METRIC_HISTOGRAM, otlp_fields.METRIC_EXPONENTIAL_HISTOGRAM):
            kind, body = field, message(value)
    if body is None:
        return
    readers: dict[int, Callable[[memoryview], DataPoint]] = {
        otlp_fields.METRIC_SUM: _read_counter_point,
        otlp_fields.METRIC_HISTOGRAM: _read_histogram_point,
        otlp_fields.METRIC_EXPONENTIAL_HISTOGRAM: partial(_read_exponential_point, name),
    }
    temporality = 0
    monotonic = kind != otlp_fields.METRIC_SUM  # a histogram always is
    points = []
    for field, value in fields(body):
        if field == otlp_fields.DATA_POINTS:
            points.append(readers[kind](message(value)))
            if len(points) > POINTS_MAX:
                raise ProtobufError(f"more than {POINTS_MAX} points")
        elif field == otlp_fields.DATA_TEMPORALITY:
            temporality = number(value)
        elif field == otlp_fields.SUM_IS_MONOTONIC and kind == otlp_fields.METRIC_SUM:
            monotonic = bool(number(value))
    if monotonic and temporality:
        yield OtlpMetric(resource=resource, scope=scope, name=name, temporality=temporality, points=tuple(points))


def _read_counter_point(data: memoryview) -> DataPoint:
    start = at = flags = 0
    value: float | None = None
    for field, content in fields(data):
        if field == otlp_fields.POINT_START_TIME:
            start = fixed64(content)
        elif field == otlp_fields.POINT_TIME:
            at = fixed64(content)
        elif field == otlp_fields.SUM_POINT_DOUBLE:
            value = double(content)
        elif field == otlp_fields.SUM_POINT_INTEGER:
            value = sfixed64(content)
        elif field == otlp_fields.SUM_POINT_FLAGS:
            flags = number(content)
    values = () if flags & NO_VALUE else to_counts(value)
    attributes = _read_attributes(data, otlp_fields.SUM_POINT_ATTRIBUTES)
    return DataPoint(attributes=attributes, start_ns=start, at_ns=at, values=values)


def _read_histogram_point(data: memoryview) -> DataPoint:
    start = at = count = flags = 0
    buckets: tuple[float, ...] = ()
    bounds: tuple[float, ...] = ()
    # Buckets and bounds may come in several pieces. None is added once there are too many, to save memory.
    for field, content in fields(data):
        if field == otlp_fields.POINT_START_TIME:
            start = fixed64(content)
        elif field == otlp_fields.POINT_TIME:
            at = fixed64(content)
        elif field == otlp_fields.HISTOGRAM_POINT_COUNT:
            count = fixed64(content)
        elif field == otlp_fields.HISTOGRAM_POINT_BUCKET_COUNTS and len(buckets) <= BUCKETS_MAX:
            buckets += packed("Q", content)
        elif field == otlp_fields.HISTOGRAM_POINT_BOUNDS and len(bounds) <= BUCKETS_MAX:
            bounds += packed("d", content)
        elif field == otlp_fields.HISTOGRAM_POINT_FLAGS:
            flags = number(content)
    if len(buckets) > BUCKETS_MAX or len(bounds) > BUCKETS_MAX:
        raise ProtobufError(f"more than {BUCKETS_MAX} buckets")
    values = () if flags & NO_VALUE else to_counts(count, *buckets)
    attributes = _read_attributes(data, otlp_fields.HISTOGRAM_POINT_ATTRIBUTES)
    return DataPoint(attributes=attributes, start_ns=start, at_ns=at, values=values, bounds=bounds)


def _read_exponential_point(name: str, data: memoryview) -> DataPoint:
    start = at = count = flags = 0
    for field, content in fields(data):
        if field == otlp_fields.POINT_START_TIME:
            start = fixed64(content)
        elif field == otlp_fields.POINT_TIME:
            at = fixed64(content)
        elif field == otlp_fields.EXPONENTIAL_POINT_COUNT:
            count = fixed64(content)
        elif field == otlp_fields.EXPONENTIAL_POINT_FLAGS:
            flags = number(content)
    values = () if flags & NO_VALUE else to_counts(count)
    attributes = _read_attributes(data, otlp_fields.EXPONENTIAL_POINT_ATTRIBUTES)
    point = DataPoint(attributes=attributes, start_ns=start, at_ns=at, values=values)
    return with_exponential_buckets(point, name, _read_exponential_buckets(data)) if name in DURATIONS else point


def _read_exponential_buckets(point: memoryview) -> ExponentialBuckets:
    scale = zero_count = offset = 0
    positive = memoryview(b"")
    for field, content in fields(point):
        if field == otlp_fields.EXPONENTIAL_POINT_SCALE:
            scale = zigzag(content)
        elif field == otlp_fields.EXPONENTIAL_POINT_ZERO_COUNT:
            zero_count = fixed64(content)
        elif field == otlp_fields.EXPONENTIAL_POINT_POSITIVE_BUCKETS:
            positive = message(content)
    counts: list[int] = []
    for field, content in fields(positive):
        if field == otlp_fields.BUCKETS_OFFSET:
            offset = zigzag(content)
        elif field == otlp_fields.BUCKETS_COUNTS:
            counts += islice(varints(content), EXPONENTIAL_BUCKETS_MAX - len(counts))
    return ExponentialBuckets(scale, zero_count, offset, counts)


def _read_attributes(data: memoryview, field_number: int) -> Attributes:
    """Return a message's attributes. Their ``field_number`` differs from one kind of message to another."""
    attributes: dict[str, Value] = {}
    for field, pair in fields(data):
        if field != field_number:
            continue
        key, value = "", None
        for pair_field, content in fields(message(pair)):
            if pair_field == otlp_fields.ATTRIBUTE_KEY:
                key = text(content)
            elif pair_field == otlp_fields.ATTRIBUTE_VALUE:
                value = _read_any_value(message(content), DEPTH_MAX)
        if value is not None and len(attributes) < ATTRIBUTES_MAX:
            attributes[key] = value
    return attributes


def _read_any_value(data: memoryview, depth: int) -> Value | None:
    for field, content in fields(data):
        if field == otlp_fields.VALUE_STRING:
            return text(content)
        if field == otlp_fields.VALUE_BOOL:
            return bool(number(content))
        if field == otlp_fields.VALUE_INTEGER:
            return signed(content)
        if field == otlp_fields.VALUE_DOUBLE:
            return double(content)
        if field == otlp_fields.VALUE_ARRAY and depth:
            elements = (
                _read_any_value(message(item), depth - 1)
                for array_field, item in fields(message(content))
                if array_field == otlp_fields.ARRAY_VALUES
            )
            return tuple(value for value in elements if value is not None)
    return None
