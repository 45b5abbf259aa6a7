"""The largest real requests are read, and hostile ones are refused, under a cap on memory."""

import subprocess
import sys

import pytest
from google.protobuf.json_format import MessageToJson
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest

from collector.clients import otlp_json, otlp_protobuf
from collector.clients.otlp import POINTS_MAX
from collector.clients.payloads import INFLATED_BYTES_MAX
from tests.collector.memory_cap import error_under_cap
from tests.collector.stored_samples import field

SIZE = INFLATED_BYTES_MAX - 1000
READERS = {
    "otlp": "payloads.read_otlp(body, payloads.PROTOBUF, 'identity')",
    "remote write": "list(remote_write.read(body))",
}


def histogram(points):
    return field(1, field(2, field(2, field(1, b"http.client.duration") + field(9, b"\x10\x02" + points))))


def empty_messages(number):
    return field(number, b"") * (SIZE // 2)


def nested_lists():
    value = field(1, b"x" * SIZE)
    for _ in range(60):
        value = field(5, field(1, value))
    return histogram(field(1, field(9, field(2, value))))


def most_attributes():
    attribute = field(9, field(1, b"code") + field(2, field(1, b"12345")))
    return histogram(field(1, attribute * 19) * POINTS_MAX)


def most_labels():
    labels = b"".join(field(1, field(1, b"l%02d" % number) + field(2, b"abc")) for number in range(27))
    return field(1, labels + field(2, b"\x10\x01")) * POINTS_MAX


def error_of(tmp_path, reader, body):
    assert len(body) <= INFLATED_BYTES_MAX
    path = tmp_path / "body"
    path.write_bytes(body)
    setup = (
        "from collector.clients import otlp_protobuf, payloads, remote_write\n"  # so that the cap is for parsing only
        f"body = open({str(path)!r}, 'rb').read()"
    )
    return error_under_cap(setup, READERS[reader], mebibytes=400)


@pytest.mark.slow
@pytest.mark.parametrize(("reader", "make"), [("otlp", most_attributes), ("remote write", most_labels)])
def test_a_full_request_of_short_labels_is_read(tmp_path, reader, make):
    assert error_of(tmp_path, reader, make()) == ""


HOSTILE = {
    "empty points": ("otlp", lambda: histogram(empty_messages(1)), "nested messages"),
    "empty scopes": ("otlp", lambda: field(1, empty_messages(2)), "nested messages"),
    "empty exemplars": ("otlp", lambda: histogram(field(1, empty_messages(8))), "nested messages"),
    "too many points": ("otlp", lambda: histogram(field(1, b"") * 1_000_000), "at most 50000 points"),
    "too many buckets": ("otlp", lambda: histogram(field(1, field(6, bytes(SIZE)))), "1000 buckets"),
    "nested lists": ("otlp", nested_lists, "nested more than 32 deep"),
    "nested groups": ("otlp", lambda: b"\x0b" * SIZE, "not a valid"),
    "cut off": ("otlp", lambda: most_attributes()[:-1], "not a valid"),
    "empty series": ("remote write", lambda: empty_messages(1), "nested messages"),
    "empty labels": ("remote write", lambda: field(1, empty_messages(1)), "nested messages"),
    "false length": ("remote write", lambda: b"\x0a\xff\xff\xff\xff\x07", "not a valid"),
}


@pytest.mark.slow
@pytest.mark.parametrize("kind", HOSTILE)
def test_a_hostile_request_is_refused(tmp_path, kind):
    reader, make, cause = HOSTILE[kind]
    assert cause in error_of(tmp_path, reader, make())


def test_both_encodings_give_the_same_attributes_and_leave_out_what_counts_nothing():
    request = ExportMetricsServiceRequest()
    metrics = request.resource_metrics.add().scope_metrics.add().metrics
    metrics.add(name="gauge", gauge={"data_points": [{"as_int": 1}]})
    metrics.add(name="may fall", sum={"aggregation_temporality": 2, "data_points": [{"as_int": 1}]})
    point = metrics.add(name="counter", sum={"aggregation_temporality": 2, "is_monotonic": True}).sum.data_points.add()
    values = {
        "text": {"string_value": ""},
        "flag": {"bool_value": False},
        "whole": {"int_value": -1},
        "real": {"double_value": 0.5},
        "list": {"array_value": {"values": [{"string_value": "a"}, {}]}},
        "bytes": {"bytes_value": b"a"},
    }
    for key, value in values.items():
        point.attributes.add(key=key, value=value)
    (metric,) = otlp_protobuf.read(request.SerializeToString())
    assert metric.points[0].attributes == {"text": "", "flag": False, "whole": -1, "real": 0.5, "list": ("a",)}
    assert list(otlp_json.read(MessageToJson(request).encode())) == [metric]


@pytest.mark.slow
def test_scrapes_and_pushed_logs_do_not_load_protobuf():
    program = (
        "import sys, collector.logs.push_route, collector.scrape.fetching; sys.exit('google.protobuf' in sys.modules)"
    )
    assert subprocess.run([sys.executable, "-c", program], check=False).returncode == 0
