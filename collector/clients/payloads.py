"""Decompress and parse the bodies of OTLP and remote-write requests, with limits on their size (pure)."""

import gzip
import io
import zlib
from collections.abc import Iterator
from email.message import Message

lazy import pyarrow as pa  # 30 MB that few collectors need

from collector.clients import otlp, otlp_json

# Scrapes and pushed logs need only ``inflate``, and so do not load protobuf.
lazy from collector.clients import otlp_protobuf, remote_write

INFLATED_BYTES_MAX = 16 * 1024 * 1024
JSON_BYTES_MAX = 1024 * 1024
"""A lower limit for JSON, which takes many times its size in memory before anything can be counted."""
VERSION_1 = "prometheus.WriteRequest"
PROTOBUF, JSON = "application/x-protobuf", "application/json"

type Series = tuple[remote_write.Labels, tuple[remote_write.RemoteSample, ...]]


class RequestRejectedError(Exception):
    """A rejected request, with its HTTP status, a short reason code and a human-readable detail."""

    def __init__(self, status: int, reason: str, detail: str) -> None:
        super().__init__(detail)
        self.status, self.reason, self.detail = status, reason, detail


def read_otlp(body: bytes, content_type: str, encoding: str) -> list[otlp.OtlpMetric]:
    """Parse the metrics of an OTLP request. Raises :class:`RequestRejectedError`."""
    plain = inflate(body, encoding)
    if content_type == JSON and len(plain) > JSON_BYTES_MAX:
        raise RequestRejectedError(413, "oversized", f"JSON: at most {JSON_BYTES_MAX} bytes; send protobuf")
    metrics, points = [], 0
    try:
        for metric in otlp_json.read(plain) if content_type == JSON else otlp_protobuf.read(plain):
            points += len(metric.points)
            if points > otlp.POINTS_MAX:
                raise RequestRejectedError(413, "too_many_points", f"at most {otlp.POINTS_MAX} points")
            if metric.points:
                metrics.append(metric)
    except (ValueError, OverflowError) as error:
        raise RequestRejectedError(400, "malformed", str(error)[:200]) from error
    return metrics


def check_version_1(content_type: str, encoding: str) -> None:
    """Raise :class:`RequestRejectedError` unless the headers indicate remote write 1.0 with snappy.

    Version 2.0 numbers its fields differently, and would parse as an empty 1.0 request. Source: Remote-Write 2.0,
    "Protocol": ``proto=`` names the message, and a receiver that does not know it responds with 415.
    """
    message = Message()
    message["Content-Type"] = content_type
    if message.get_param("proto", VERSION_1) != VERSION_1:
        raise RequestRejectedError(415, "content_type", f"remote write 1.0 only: protobuf_message: {VERSION_1}")
    if encoding.lower() != "snappy":
        raise RequestRejectedError(415, "content_encoding", "Content-Encoding: snappy")


def read_series(body: bytes) -> list[Series]:
    """Parse the series of a remote-write request. Raises :class:`RequestRejectedError`."""
    try:
        return list(_limit_samples(remote_write.read(decompress_snappy(body))))
    except (ValueError, OverflowError) as error:
        raise RequestRejectedError(400, "malformed", str(error)[:200]) from error


def _limit_samples(series: Iterator[Series]) -> Iterator[Series]:
    count = 0
    for time_series in series:
        count += len(time_series[1])
        if count > otlp.POINTS_MAX:
            raise RequestRejectedError(413, "too_many_points", f"at most {otlp.POINTS_MAX} samples")
        yield time_series


def inflate(body: bytes, encoding: str, bytes_max: int = INFLATED_BYTES_MAX) -> bytes:
    """Decompress ``body`` if its encoding is gzip, which may have several members."""
    if encoding == "identity":
        return body
    if encoding != "gzip":
        raise RequestRejectedError(415, "content_encoding", "Content-Encoding: gzip or identity")
    try:
        inflated = gzip.GzipFile(fileobj=io.BytesIO(body)).read(bytes_max + 1)
    except (gzip.BadGzipFile, zlib.error) as error:
        raise RequestRejectedError(400, "malformed", "not gzip, or damaged") from error
    except EOFError as error:
        raise RequestRejectedError(400, "malformed", "gzip ends too early") from error
    if len(inflated) > bytes_max:
        raise RequestRejectedError(413, "oversized", f"inflated, at most {bytes_max} bytes")
    return inflated


def decompress_snappy(body: bytes) -> bytes:
    """Decompress a snappy block, after checking the uncompressed size in its header."""
    try:
        size = _snappy_size(body)
        if size > INFLATED_BYTES_MAX:
            raise RequestRejectedError(413, "oversized", f"uncompressed, at most {INFLATED_BYTES_MAX} bytes")
        if size == 0:
            return b""
        plain: bytes = pa.decompress(body, decompressed_size=size, codec="snappy", asbytes=True)
    except (OSError, ValueError) as error:
        raise RequestRejectedError(400, "malformed", f"not a snappy block: {error}") from error
    return plain


def _snappy_size(block: bytes) -> int:
    """Return the size with which a block begins. Each byte has seven of its bits, and an eighth if more follow."""
    size = 0
    for index, byte in enumerate(block[:5]):
        size |= (byte & 0x7F) << (7 * index)
        if byte < 0x80:
            return size
    raise ValueError("its size does not end")
