"""Decode an OTLP ``ExportMetricsServiceRequest`` from JSON (pure).

64-bit integers may be strings, enums may be numbers or names, and unknown fields are ignored. Source: the OTLP
specification, "JSON Protobuf Encoding". It is read with msgspec, because protobuf's own JSON reader
takes twelve times as long.
"""

from codecs import BOM_UTF8
from collections.abc import Iterator

import msgspec

from collector.clients.exponential import EXPONENTIAL_BUCKETS_MAX, ExponentialBuckets
from collector.clients.otlp import (
    ATTRIBUTES_MAX,
    CUMULATIVE,
    DELTA,
    NO_VALUE,
    Attributes,
    DataPoint,
    OtlpMetric,
    Value,
    to_counts,
    with_exponential_buckets,
)


class _AnyValue(msgspec.Struct, frozen=True, rename="camel"):
    string_value: str | None = None
    bool_value: bool | None = None
    int_value: int | None = None
    double_value: float | None = None
    array_value: _Array | None = None

    def unwrap(self) -> Value | None:
        """Return the Python value of whichever field is set."""
        for value in (self.string_value, self.bool_value, self.int_value, self.double_value):
            if value is not None:
                return value
        if self.array_value is None:
            return None
        return tuple(unwrapped for element in self.array_value.values if (unwrapped := element.unwrap()) is not None)


class _Array(msgspec.Struct, frozen=True):
    values: list[_AnyValue] = []


class _KeyValue(msgspec.Struct, frozen=True):
    key: str
    value: _AnyValue = _AnyValue()


class _JsonBuckets(msgspec.Struct, frozen=True, rename="camel"):
    offset: int = 0
    bucket_counts: list[int] = []


class _JsonDataPoint(msgspec.Struct, frozen=True, rename="camel"):
    attributes: list[_KeyValue] = []
    start_time_unix_nano: int = 0
    time_unix_nano: int = 0
    as_int: int | None = None
    as_double: float | None = None
    count: int | None = None
    bucket_counts: list[int] = []
    explicit_bounds: list[float] = []
    scale: int = 0
    zero_count: int = 0
    positive: _JsonBuckets | None = None
    flags: int = 0

    def to_data_point(self, metric: _JsonMetric) -> DataPoint:
        """Convert to a :class:`collector.clients.otlp.DataPoint`."""
        value = self.as_int if self.as_int is not None else self.as_double
        values = to_counts(value) if metric.sum else to_counts(self.count or 0, *self.bucket_counts)
        point = DataPoint(
            attributes=_to_attributes(self.attributes),
            start_ns=self.start_time_unix_nano,
            at_ns=self.time_unix_nano,
            values=() if self.flags & NO_VALUE else values,
            bounds=tuple(self.explicit_bounds),
        )
        if metric.exponential_histogram is None:
            return point
        positive = self.positive or _JsonBuckets()
        counts = positive.bucket_counts[:EXPONENTIAL_BUCKETS_MAX]
        buckets = ExponentialBuckets(self.scale, self.zero_count, positive.offset, counts)
        return with_exponential_buckets(point, metric.name, buckets)


class _MetricData(msgspec.Struct, frozen=True, rename="camel"):
    data_points: list[_JsonDataPoint] = []
    aggregation_temporality: int | str = 0
    is_monotonic: bool = False


class _JsonMetric(msgspec.Struct, frozen=True, rename="camel"):
    name: str = ""
    sum: _MetricData | None = None
    histogram: _MetricData | None = None
    exponential_histogram: _MetricData | None = None


class _Instrumentation(msgspec.Struct, frozen=True):
    name: str = ""
    version: str = ""


class _ScopeMetrics(msgspec.Struct, frozen=True, rename="camel"):
    scope: _Instrumentation = _Instrumentation()
    metrics: list[_JsonMetric] = []


class _Resource(msgspec.Struct, frozen=True):
    attributes: list[_KeyValue] = []


class _ResourceMetrics(msgspec.Struct, frozen=True, rename="camel"):
    resource: _Resource = _Resource()
    scope_metrics: list[_ScopeMetrics] = []


class _ExportRequest(msgspec.Struct, frozen=True, rename="camel"):
    resource_metrics: list[_ResourceMetrics] = []


_DECODER = msgspec.json.Decoder(_ExportRequest, strict=False)
_TEMPORALITIES = {
    "1": DELTA,
    "2": CUMULATIVE,
    "AGGREGATION_TEMPORALITY_DELTA": DELTA,
    "AGGREGATION_TEMPORALITY_CUMULATIVE": CUMULATIVE,
}


def read(body: bytes) -> Iterator[OtlpMetric]:
    """Yield the monotonic sums and the histograms in a request. Raises ``ValueError`` if it is malformed."""
    try:
        request = _DECODER.decode(body.removeprefix(BOM_UTF8))
    except (msgspec.MsgspecError, UnicodeDecodeError, RecursionError) as error:
        raise ValueError(str(error)) from error
    for resource_metrics in request.resource_metrics:
        resource = _to_attributes(resource_metrics.resource.attributes)
        for scope in resource_metrics.scope_metrics:
            for metric in scope.metrics:
                yield from _convert_metric(resource, f"{scope.scope.name} {scope.scope.version}", metric)


def _convert_metric(resource: Attributes, scope: str, metric: _JsonMetric) -> Iterator[OtlpMetric]:
    data = metric.sum or metric.histogram or metric.exponential_histogram
    if data is None or (metric.sum is not None and not data.is_monotonic):
        return
    temporality = _TEMPORALITIES.get(str(data.aggregation_temporality))
    if temporality is not None:
        points = tuple(point.to_data_point(metric) for point in data.data_points)
        yield OtlpMetric(resource=resource, scope=scope, name=metric.name, temporality=temporality, points=points)


def _to_attributes(pairs: list[_KeyValue]) -> Attributes:
    """Convert the first attributes. Values of other types are left out."""
    return {pair.key: value for pair in pairs[:ATTRIBUTES_MAX] if (value := pair.value.unwrap()) is not None}
