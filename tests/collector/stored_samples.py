"""Write samples of the past to a real Prometheus or VictoriaMetrics, and query them as if it were that time."""

import struct
from collections.abc import Iterable, Mapping

import aiohttp
import pyarrow as pa

from collector.scrape.fetching import fetch_url
from collector.scrape.reader import ScrapeReader, ScrapeResult
from tests.collector.receivers import RealReceiver, VictoriaMetrics

StoredSeries = tuple[Mapping[str, str], Mapping[int, float]]
"""Labels, and values by epoch second."""


def _varint(number: int) -> bytes:
    encoded = bytearray()
    while number > 0x7F:
        encoded.append(number & 0x7F | 0x80)
        number >>= 7
    return bytes((*encoded, number))


def field(number: int, body: bytes) -> bytes:
    """Encode a length-delimited field of a protobuf message."""
    return bytes((number << 3 | 2,)) + _varint(len(body)) + body


def encode_series(labels: Mapping[str, str], samples: bytes) -> bytes:
    """Return one series of a remote-write request, given its encoded samples."""
    pairs = (field(1, field(1, name.encode()) + field(2, labels[name].encode())) for name in sorted(labels))
    return field(1, b"".join((*pairs, samples)))


def _encode(labels: Mapping[str, str], samples: Mapping[int, float]) -> bytes:
    points = (field(2, struct.pack("<BdB", 9, value, 16) + _varint(at * 1000)) for at, value in samples.items())
    return encode_series(labels, b"".join(points))


async def store(receiver: RealReceiver, session: aiohttp.ClientSession, series: Iterable[StoredSeries]) -> None:
    """Send one remote-write request."""
    body = pa.compress(b"".join(_encode(*one) for one in series), codec="snappy", asbytes=True)
    async with session.post(receiver.url, data=body, headers={"Content-Encoding": "snappy"}) as response:
        assert response.status == 204, await response.text()
    if isinstance(receiver, VictoriaMetrics):
        async with session.get(f"{receiver.base}/internal/force_flush"):
            pass


async def scrape_at(server: ScrapeReader, session: aiohttp.ClientSession, at: int) -> ScrapeResult:
    """Scrape the server as of the time ``at``, and commit the result."""
    if not server.urls:
        return ScrapeResult()
    urls = [url if "&time=" in url else f"{url}&time={at}" for url in server.urls]
    texts = [(await fetch_url(url, server.headers, None, session, server.limits))[0] for url in urls]
    result = server.read(f"[{','.join(texts)}]", at)
    result.commit()
    return result
