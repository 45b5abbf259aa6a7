"""Encode a Prometheus remote write 1.0 ``WriteRequest`` as protobuf, without a protobuf library (pure).

Only four fields are needed. Source: ``prompb/remote.proto`` and ``prompb/types.proto`` of Prometheus. Labels are sorted
by name, as receivers require, and the samples of a series by time.
"""

import struct
from collections.abc import Iterable, Sequence

Labels = Sequence[tuple[str, str]]
Points = Sequence[tuple[int, float]]
"""Pairs of a time in epoch milliseconds and a value."""

HEADERS = {
    "Content-Type": "application/x-protobuf",
    "Content-Encoding": "snappy",
    "X-Prometheus-Remote-Write-Version": "0.1.0",
}
# The numbers of the fields, each named after its message and itself.
_REQUEST_SERIES = 1
_SERIES_LABEL, _SERIES_SAMPLE = 1, 2
_LABEL_NAME, _LABEL_VALUE = 1, 2
_SAMPLE_VALUE_TAG = b"\x09"  # field 1, of 64 bits
_SAMPLE_TIME_TAG = b"\x10"  # field 2, a varint
_LENGTH_DELIMITED = 2
_VALUE = struct.Struct("<d")
STALE_MARKER: float = _VALUE.unpack(bytes.fromhex("02000000 0000f07f"))[0]
"""The NaN that ends a series at once, not after five minutes. Source: Remote-Write 1.0, "Stale Markers"."""


def varint(number: int) -> bytes:
    """Encode a non-negative integer in base 128, least significant group first."""
    out = bytearray()
    while number > 0x7F:
        out.append(number & 0x7F | 0x80)
        number >>= 7
    out.append(number)
    return bytes(out)


def field(number: int, body: bytes) -> bytes:
    """Encode a length-delimited field."""
    return varint(number << 3 | _LENGTH_DELIMITED) + varint(len(body)) + body


def labels(name: str, pairs: Labels) -> bytes:
    """Encode ``TimeSeries.labels``, including the metric's name."""
    ordered = sorted([("__name__", name), *pairs])
    encoded = (field(_LABEL_NAME, _utf8(key)) + field(_LABEL_VALUE, _utf8(value)) for key, value in ordered)
    return b"".join(field(_SERIES_LABEL, label) for label in encoded)


def series(encoded_labels: bytes, points: Points) -> bytes:
    """Encode one ``TimeSeries`` as a field of the request. ``points`` must be in time order."""
    samples = b"".join(
        field(_SERIES_SAMPLE, _SAMPLE_VALUE_TAG + _VALUE.pack(value) + _SAMPLE_TIME_TAG + varint(milliseconds))
        for milliseconds, value in points
    )
    return field(_REQUEST_SERIES, encoded_labels + samples)


def request(encoded_series: Iterable[bytes]) -> bytes:
    """Join encoded series into an uncompressed ``WriteRequest``."""
    return b"".join(encoded_series)


def _utf8(text: str) -> bytes:
    return text.encode("utf-8", "replace")
