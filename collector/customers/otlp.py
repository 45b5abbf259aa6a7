"""OTLP metrics of a customer's program, and what they mean (pure).

Taken are the client durations of OpenTelemetry's semantic conventions and two counters of our own; see ``docs/dynamodb/customers.md``.
Both encodings (:mod:`collector.customers.otlp_protobuf`, :mod:`collector.customers.otlp_json`) make :class:`Metric` values.
"""

from collections.abc import Hashable, Iterable, Mapping
from dataclasses import dataclass

from collector.config.customers import CustomersConfig
from collector.customers.counting import Meaning
from collector.customers.streams import Point, Values
from collector.customers.vocabulary import (
    bucket_of,
    operation_of_label,
    outcome_of,
    outcome_of_code,
    outcome_of_error,
    status_of,
    table_of,
)
from fivenines_core.wire.observation import Level, OperationClass, Outcome

Value = str | int | float | bool | tuple["Value", ...]
Attributes = Mapping[str, Value]

POINTS_MAX = 50_000
DELTA, CUMULATIVE = 1, 2
NO_VALUE = 1
"""The flag of a point that has no recorded value: its series has ended, or could not be asked."""
EXPORT_NS = 10**9
"""A program exports all its streams together, with times that differ by less than this."""

DURATIONS: dict[str, tuple[Level, float]] = {
    "db.client.operation.duration": (Level.CALL, 1000.0),
    "http.client.request.duration": (Level.ATTEMPT, 1000.0),
    "http.client.duration": (Level.ATTEMPT, 1.0),
    "rpc.client.call.duration": (Level.CALL, 1000.0),
    "rpc.client.duration": (Level.CALL, 1.0),
}
"""Histogram → its level, and its unit in milliseconds. Each HTTP request is an attempt; an instrumented SDK's call is a call.

Of two that one instrumentation has of a level, the first counts: ``OTEL_SEMCONV_STABILITY_OPT_IN=http/dup`` tells each request
under its old and its new name.
"""

COUNTERS: dict[str, Level] = {
    "fivenines.customer.attempts": Level.ATTEMPT,
    "fivenines.customer.calls": Level.CALL,
}

_STORE = frozenset({"aws.dynamodb", "dynamodb"})
"""``db.system.name`` of DynamoDB, and what it was called before."""
_STATUS = ("http.response.status_code", "http.status_code", "db.response.status_code")
_ASKED = (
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
"""How attributes begin that tell what was asked and what came of it: a program may have new values of them at any time."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DataPoint:
    """``values``: a counter's one value; a histogram's count, then its buckets (``bounds`` are their upper ends, one fewer).

    None at all: the point says that it has no value (``DataPointFlags`` in ``metrics.proto``), or what it has is no count.
    """

    attributes: Attributes
    start_ns: int
    at_ns: int
    values: tuple[int, ...]
    bounds: tuple[float, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Metric:
    """One metric of one resource. ``scope``: the instrumentation; ``temporality``: :data:`DELTA` or :data:`CUMULATIVE`."""

    resource: Attributes
    scope: str
    name: str
    temporality: int
    points: tuple[DataPoint, ...]


def counts(*values: float | None) -> tuple[int, ...]:
    """The values of a point as whole numbers; none at all if one of them is no count."""
    if all(value is not None and 0 <= value < 2**64 for value in values):
        return tuple(round(value) for value in values if value is not None)
    return ()


def meaning_of(metric: Metric, point: DataPoint, config: CustomersConfig) -> Meaning | str:
    """What it counts, or why it is not taken: ``other_metric``, ``other_service``."""
    level, unit = DURATIONS.get(metric.name, (COUNTERS.get(metric.name), 0.0))
    if level is None:
        return "other_metric"
    attributes = point.attributes
    endpoint = _endpoint(attributes, config)
    if unit and not _is_ours(attributes, endpoint, config):
        return "other_service"
    return Meaning(
        customer=_text(metric.resource, "service.name"),
        zone=_text(metric.resource, "cloud.availability_zone"),
        table=_table(attributes),
        operation=_operation(attributes),
        level=level,
        endpoint=endpoint,
        outcome=_outcome(attributes) if unit else _said_outcome(attributes),
    )


def told_twice(metrics: Iterable[Metric]) -> list[Metric]:
    """Those whose requests are in the request under a better name as well."""
    best: dict[Hashable, Metric] = {}
    again = []
    order = list(DURATIONS)
    for metric in sorted((one for one in metrics if one.name in DURATIONS), key=lambda one: order.index(one.name)):
        key = (_pairs(metric.resource), metric.scope, DURATIONS[metric.name][0])
        if best.setdefault(key, metric).name != metric.name:
            again.append(metric)
    return again


def point_of(metric: Metric, point: DataPoint) -> Point:
    """The point of its stream. Resource, scope, name and attributes are its identity; replicas that share them differ in their start."""
    resource, attributes = _pairs(metric.resource), _pairs(point.attributes)
    sequence = "delta" if metric.temporality == DELTA else point.start_ns
    others = tuple(pair for pair in attributes if not pair[0].startswith(_ASKED))
    return Point(
        stream=(resource, metric.scope, metric.name, attributes, sequence),
        source=(resource, metric.scope, metric.name, others, sequence),
        at_ns=point.at_ns,
        values=point.values,
        start_ns=point.start_ns,
        is_unbroken=metric.temporality != DELTA and point.start_ns > 0,
        delta=metric.temporality == DELTA,
        settles_ns=EXPORT_NS,
        former=(resource, metric.name, attributes),
    )


def latencies(metric: Metric, point: DataPoint, grown: Values) -> dict[int, int]:
    """Our histogram's place → count. A bucket that spans several of ours goes to the slowest: never flattering.

    Nothing of buckets that do not add up to the histogram's own count.
    """
    found: dict[int, int] = {}
    if metric.name not in DURATIONS or len(grown) != len(point.bounds) + 2 or sum(grown[1:]) != grown[0]:
        return found
    upper_ends = (*(bound * DURATIONS[metric.name][1] for bound in point.bounds), float("inf"))
    for upper, count in zip(upper_ends, grown[1:], strict=True):
        if count:
            place = bucket_of(upper)
            found[place] = found.get(place, 0) + count
    return found


def _pairs(attributes: Attributes) -> tuple[tuple[str, str], ...]:
    return tuple(sorted((key, str(value)) for key, value in attributes.items()))


def _text(attributes: Attributes, *names: str) -> str:
    for name in names:
        value = attributes.get(name)
        if isinstance(value, str) and value.strip():
            return value.strip()
    return ""


def _endpoint(attributes: Attributes, config: CustomersConfig) -> str | None:
    host = _text(attributes, "server.address", "net.peer.name")
    port = attributes.get("server.port", attributes.get("net.peer.port"))
    return config.endpoints.get(f"{host}:{port}") or config.endpoints.get(host)


def _is_ours(attributes: Attributes, endpoint: str | None, config: CustomersConfig) -> bool:
    """Whether a request went to the store: by its endpoint, its service, its kind of database, or the tables that it names."""
    service = _text(attributes, "rpc.service") or _text(attributes, "rpc.method").partition("/")[0]
    is_store = _text(attributes, "db.system.name", "db.system") in _STORE or "aws.dynamodb.table_names" in attributes
    return endpoint is not None or service in config.csm_services or is_store


def _table(attributes: Attributes) -> str:
    names = attributes.get("aws.dynamodb.table_names")
    if isinstance(names, str):
        return table_of(names)
    if isinstance(names, tuple):
        return table_of(str(names[0])) if len(set(names)) == 1 else ""
    return table_of(_text(attributes, "table", "db.collection.name"))


def _operation(attributes: Attributes) -> OperationClass:
    word = _text(attributes, "operation", "rpc.method", "db.operation.name").rpartition("/")[2]
    return operation_of_label(word)


def _said_outcome(attributes: Attributes) -> Outcome | None:
    word = _text(attributes, "outcome")
    return Outcome(word) if word in frozenset(Outcome) else None


def _outcome(attributes: Attributes) -> Outcome | None:
    """What came of a request; only one that has neither a status nor an error has succeeded without saying so."""
    said = next((attributes[name] for name in _STATUS if name in attributes), None)
    error = _text(attributes, "error.type")
    status = status_of(error) or status_of(said)
    if outcome_of_code(error) is Outcome.THROTTLED:
        return Outcome.THROTTLED
    if status is not None and (status >= 400 or not error):
        return outcome_of(status, None, None)[0]
    if error:
        return outcome_of_error(error)
    return Outcome.SUCCESS if said is None else outcome_of_code(str(said))
