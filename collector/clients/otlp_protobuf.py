"""Decode an OTLP ``ExportMetricsServiceRequest`` from protobuf, and encode the response (pure)."""

from collections.abc import Iterator, Sequence

from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import (
    ExportMetricsServiceRequest,
    ExportMetricsServiceResponse,
)
from opentelemetry.proto.common.v1.common_pb2 import AnyValue, KeyValue
from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    ExponentialHistogram,
    ExponentialHistogramDataPoint,
    Histogram,
    HistogramDataPoint,
    Metric,
    NumberDataPoint,
    Sum,
)

from collector.clients import protobuf
from collector.clients.exponential import EXPONENTIAL_BUCKETS_MAX, ExponentialBuckets
from collector.clients.otlp import (
    ATTRIBUTES_MAX,
    NO_VALUE,
    POINTS_MAX,
    Attributes,
    DataPoint,
    OtlpMetric,
    Value,
    to_counts,
    with_exponential_buckets,
)

BUCKETS_MAX = 1000

type _Point = NumberDataPoint | HistogramDataPoint | ExponentialHistogramDataPoint


def read(body: bytes) -> Iterator[OtlpMetric]:
    """Yield the monotonic sums and the histograms in a request. Raises ``ValueError`` if it is malformed."""
    request = protobuf.parse(ExportMetricsServiceRequest, body)
    for resource_metrics in request.resource_metrics:
        resource = _to_attributes(resource_metrics.resource.attributes)
        for scope_metrics in resource_metrics.scope_metrics:
            scope = f"{scope_metrics.scope.name} {scope_metrics.scope.version}"
            for metric in scope_metrics.metrics:
                data = _counts_of(metric)
                if data is None or not data.aggregation_temporality:
                    continue
                # One point over the limit is enough for the request to be refused.
                points = tuple(_to_data_point(metric.name, point) for point in data.data_points[: POINTS_MAX + 1])
                temporality = data.aggregation_temporality
                yield OtlpMetric(
                    resource=resource, scope=scope, name=metric.name, temporality=temporality, points=points
                )


def encode_response(rejected: int, detail: str) -> bytes:
    """Encode an ``ExportMetricsServiceResponse``: empty, or a partial success if points were rejected."""
    response = ExportMetricsServiceResponse()
    if rejected:
        response.partial_success.rejected_data_points = rejected
        response.partial_success.error_message = detail
    return response.SerializeToString()


def _counts_of(metric: Metric) -> Sum | Histogram | ExponentialHistogram | None:
    """Return a metric's data if it is of a kind that counts something, unlike a gauge or a sum that may fall."""
    if metric.HasField("histogram"):
        return metric.histogram
    if metric.HasField("exponential_histogram"):
        return metric.exponential_histogram
    return metric.sum if metric.sum.is_monotonic else None


def _to_data_point(metric_name: str, point: _Point) -> DataPoint:
    bounds: tuple[float, ...] = ()
    if isinstance(point, NumberDataPoint):
        kind = point.WhichOneof("value")
        values = to_counts(getattr(point, kind)) if kind else ()
    elif isinstance(point, HistogramDataPoint):
        if len(point.bucket_counts) > BUCKETS_MAX or len(point.explicit_bounds) > BUCKETS_MAX:
            raise ValueError(f"more than {BUCKETS_MAX} buckets")
        values = (point.count, *point.bucket_counts)
        bounds = tuple(point.explicit_bounds)
    else:
        values = (point.count,)
    converted = DataPoint(
        attributes=_to_attributes(point.attributes),
        start_ns=point.start_time_unix_nano,
        at_ns=point.time_unix_nano,
        values=() if point.flags & NO_VALUE else values,
        bounds=bounds,
    )
    if not isinstance(point, ExponentialHistogramDataPoint):
        return converted
    counts = point.positive.bucket_counts[:EXPONENTIAL_BUCKETS_MAX]
    buckets = ExponentialBuckets(point.scale, point.zero_count, point.positive.offset, counts)
    return with_exponential_buckets(converted, metric_name, buckets)


def _to_attributes(pairs: Sequence[KeyValue]) -> Attributes:
    return {pair.key: value for pair in pairs[:ATTRIBUTES_MAX] if (value := _to_value(pair.value)) is not None}


def _to_value(value: AnyValue) -> Value | None:
    """Return a text, a number, a boolean or a tuple of those, or None for a value of any other type."""
    match value.WhichOneof("value"):
        case "string_value" | "bool_value" | "int_value" | "double_value" as kind:
            plain: Value = getattr(value, kind)
            return plain
        case "array_value":
            return tuple(element for element in map(_to_value, value.array_value.values) if element is not None)
        case _:
            return None
