"""Encode the requests of Prometheus remote write 1.0 (pure)."""

import struct
from collections.abc import Iterable, Sequence

from collector.clients.write_request import STALE, WriteRequest

Labels = Sequence[tuple[str, str]]
Points = Sequence[tuple[int, float]]
"""Pairs of a time in epoch milliseconds and a value."""

HEADERS = {
    "Content-Type": "application/x-protobuf",
    "Content-Encoding": "snappy",
    "X-Prometheus-Remote-Write-Version": "0.1.0",
}
STALE_MARKER: float = struct.unpack("<d", STALE)[0]


def labels(name: str, pairs: Labels) -> bytes:
    """Encode a ``TimeSeries`` without samples. Its labels are sorted by name, as receivers require."""
    series = WriteRequest().timeseries.add()
    for key, value in sorted([("__name__", name), *pairs]):
        series.labels.add(name=key, value=value.encode(errors="replace"))  # a lone surrogate would be refused
    encoded: bytes = series.SerializeToString()
    return encoded


def request(all_series: Iterable[tuple[bytes, Points]]) -> bytes:
    """Encode an uncompressed ``WriteRequest`` from each series' encoded labels and its points, in time order."""
    write_request = WriteRequest()
    for encoded_labels, points in all_series:
        series = write_request.timeseries.add()
        series.MergeFromString(encoded_labels)
        for milliseconds, value in points:
            series.samples.add(timestamp=milliseconds, value=value)
    encoded: bytes = write_request.SerializeToString()
    return encoded
