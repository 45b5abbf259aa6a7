"""Gzip in requests and answers (pure). Source: RFC 9110, sections 8.4 and 12.5.3."""

import re
import zlib
from collections.abc import Mapping

from cluster.model.errors import ApiError, Unreadable

SMALLEST_BYTES = 4096
"""Shorter answers are not compressed."""
_GZIP_WBITS = 16 + zlib.MAX_WBITS
"""Adding 16 makes zlib use the gzip format instead of its own."""
_MAX_MEMBERS = 64
"""A gzip body may consist of several compressed streams in a row, called members."""
_ZERO_WEIGHT = re.compile(r"\s*q=0(\.0*)?\s*")
"""In Accept-Encoding, a weight of zero forbids a coding, as in ``gzip;q=0``."""


def inflated(body: bytes, coding: str, max_bytes: int) -> bytes:
    """Decompress a request's body according to its Content-Encoding. Refuse it once it exceeds ``max_bytes``."""
    coding = coding.strip().lower()
    if coding in ("", "identity"):
        return body
    if coding not in ("gzip", "x-gzip"):
        raise Unreadable(f"Unsupported Content-Encoding {coding[:64]}: use gzip")
    plain = bytearray()
    for _ in range(_MAX_MEMBERS):
        member = zlib.decompressobj(_GZIP_WBITS)
        try:
            # One byte beyond the limit shows that the body is too large, without inflating the rest.
            plain += member.decompress(body, max_bytes + 1 - len(plain))
        except zlib.error:
            break
        if len(plain) > max_bytes:
            raise ApiError("RequestEntityTooLargeException")
        if not member.eof:
            break
        if not (body := member.unused_data):
            return bytes(plain)
    raise Unreadable(f"The body is not complete gzip of at most {_MAX_MEMBERS} members")


def accepts_gzip(headers: Mapping[str, str]) -> bool:
    """Return True if a request's Accept-Encoding allows gzip."""
    codings = (part.partition(";") for part in headers.get("accept-encoding", "").lower().split(","))
    allowed = {name.strip(): not _ZERO_WEIGHT.fullmatch(weight) for name, _, weight in codings}
    return allowed.get("gzip", allowed.get("*", False))


def deflated(body: bytes) -> bytes:
    """Compress with gzip at the fastest level."""
    return zlib.compress(body, 1, _GZIP_WBITS)
