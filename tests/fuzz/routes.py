"""The fuzzed routes: one row for each route that accepts outside input.

A route that this collector does not have (it answers 404) is left out. ``refused``: the counter of its typed refusals, by the label
``reason``, whose words are the ``error`` of the answers; None where a door counts in another way.
"""

import gzip
import random
import time
from collections.abc import Callable
from dataclasses import dataclass

import pyarrow as pa
from google.protobuf import json_format
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest

from collector.export import message
from fivenines_core.wire import codec as wire
from tests.collector.dynamodb.bulk import frames
from tests.collector.logs.stored_log import lines
from tests.collector.samples import make_batch, make_health


@dataclass(frozen=True, slots=True, kw_only=True)
class Route:
    """One fuzzed route. ``valid`` returns an acceptable body for a growing sequence number.

    ``opening``: the bodies that are sent before any attack.
    """

    path: str
    valid: Callable[[random.Random, int], bytes]
    kind: str = "application/json"
    encoding: str | None = None
    refused: str | None = None
    opening: tuple[bytes, ...] = ()


def batch(rng: random.Random, number: int) -> bytes:
    """A batch of one of twenty hosts, whose numbers are now and then repeated."""
    host = f"az{rng.randint(1, 3)}-fuzz-{rng.randint(1, 7)}"
    now = time.time()
    health = make_health(now, host=host) if rng.random() < 0.3 else None
    return wire.encode(make_batch(max(1, number - rng.choice((0, 0, 1))), host=host, health=health))


def otlp(rng: random.Random, _number: int) -> bytes:
    """An OTLP export of one sum, as JSON."""
    now = int(time.time() * 1e9)
    point = b'{"asInt":"%d","startTimeUnixNano":"%d","timeUnixNano":"%d","attributes":[]}' % (
        rng.randint(0, 99),
        now - 10**9,
        now,
    )
    return (
        b'{"resourceMetrics":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"fuzz"}}]},"scopeMetrics":[{"metrics":['
        b'{"name":"rpc.client.requests","sum":{"aggregationTemporality":2,"isMonotonic":true,"dataPoints":['
        + point
        + b"]}}]}]}]}"
    )


def otlp_protobuf(rng: random.Random, number: int) -> bytes:
    """The same in protobuf."""
    return json_format.Parse(otlp(rng, number), ExportMetricsServiceRequest()).SerializeToString()


def remote_write(rng: random.Random, _number: int) -> bytes:
    """A remote write of one sample."""
    labels = message.labels("customer_attempts_total", (("job", "fuzz"), ("outcome", "success")))
    points = ((int(time.time() * 1000), float(rng.randint(0, 99))),)
    return pa.compress(message.request([(labels, points)]), codec="snappy", asbytes=True)


DEFINITIONS = {host: frames.names(host, range(8)) for host in ("az1-fuzz-1", "az2-fuzz-1", "az3-fuzz-1")}
"""Each sender's series. The first definition of a number stands, so these must arrive before a mutated copy does."""


def counters(rng: random.Random, _number: int) -> bytes:
    """Return a frame of bulk counters: either series definitions or counts."""
    host = rng.choice(list(DEFINITIONS))
    if rng.random() < 0.5:
        return DEFINITIONS[host]
    return frames.counts(host, rng.randint(1, 200), int(time.time()), {"success": {0: 3, 5: 1}, "timeout": {2: 1}})


def exclusion(rng: random.Random, _number: int) -> bytes:
    """An hour of a zone that exists nowhere, to be left out."""
    start = time.time() - rng.randint(3600, 7200)
    return wire.encode({"start": start, "end": start + 60, "where": {"zone": "fuzz"}, "reason": "fuzz", "who": "fuzz"})


def log_lines(rng: random.Random, _number: int) -> bytes:
    """A few lines of an access log, for invented hosts."""
    hosts = " ".join(f"h{rng.randrange(10**6)}" for _ in range(rng.randint(1, 5)))
    name = rng.choice(("nginx", "apache", "nginx json"))
    return lines(hosts, time.time(), name=name, status=rng.choice((200, 404, 499, 503))).encode()


def packed_log_lines(rng: random.Random, number: int) -> bytes:
    """Two gzip members with such lines."""
    return gzip.compress(log_lines(rng, number)) + gzip.compress(log_lines(rng, number))


ROUTES: tuple[Route, ...] = (
    Route(path="/v1/batches", valid=batch, refused="collector_refused_total"),
    Route(
        path="/v1/counters",
        valid=counters,
        kind="application/octet-stream",
        refused="collector_counters_refused_total",
        opening=tuple(DEFINITIONS.values()),
    ),
    Route(path="/v1/otlp/v1/metrics", valid=otlp),
    Route(path="/v1/otlp/v1/metrics", valid=otlp_protobuf, kind="application/x-protobuf"),
    Route(path="/v1/exclusions", valid=exclusion),
    Route(path="/v1/write", valid=remote_write, kind="application/x-protobuf", encoding="snappy"),
    Route(path="/v1/logs/fuzz", valid=log_lines, kind="text/plain"),
    Route(path="/v1/logs/fuzz?source=clients", valid=packed_log_lines, kind="text/plain", encoding="gzip"),
)
QUESTIONS = (
    "/v1/feed?after={n}&limit={n}", "/v1/feed?after={s}", "/v1/intervals?start={n}&end={n}&by={s}", "/v1/intervals?start=0&end={n}&version={n}",
    "/v1/unobserved?start={n}&end={n}", "/v1/failures?start=0&end={n}&limit={n}", "/v1/health_spans?start={s}", "/v1/targets", "/ready", "/{s}",
)  # fmt: skip
"""Questions with numbers and texts to fill in."""
