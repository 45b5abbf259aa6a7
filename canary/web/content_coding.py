"""Unpack an HTTP response body by its Content-Encoding (RFC 9110, section 8.4.1) (pure).

Canaries request ``identity`` by default, but some servers store their pages compressed and send them that way anyway.
"""

import zlib

MAX_STREAMS = 1000
"""A gzip body is a series of compressed streams, usually one. Zero bytes may follow each as padding."""
_READABLE_CODINGS = ("identity", "gzip", "x-gzip", "deflate")
_GZIP_FORMAT = 16 + zlib.MAX_WBITS
_ZLIB_FORMAT = zlib.MAX_WBITS
_BARE_FORMAT = -zlib.MAX_WBITS


def only_readable_codings(accept_encoding: str) -> str:
    """Return the value of an Accept-Encoding header without the codings that :func:`decompress` cannot read."""
    readable = []
    for entry in accept_encoding.split(","):
        coding = entry.partition(";")[0].strip().lower()
        if coding in _READABLE_CODINGS:
            readable.append(entry)
        elif coding == "*" and "gzip" not in accept_encoding.lower():
            # The wildcard would allow Brotli, but without it the response would not be compressed at all.
            readable.append(entry.replace("*", "gzip"))
    return ",".join(readable).strip() or "identity"


def decompress(body: bytes, coding: str, max_bytes: int) -> bytes:
    """Return the decoded body. Raises ValueError if it cannot be decoded.

    Decompression stops after ``max_bytes + 1`` bytes, because a small body may expand to a huge one.
    """
    coding = coding.strip().lower()
    if coding in ("", "identity"):
        return body
    if coding not in _READABLE_CODINGS:
        raise ValueError(f"Content-Encoding {coding}, which was not asked for")
    try:
        return _inflate(body, max_bytes + 1) if coding == "deflate" else _unpack(body, _GZIP_FORMAT, max_bytes + 1)
    except zlib.error as error:
        raise ValueError(f"not {coding}, as its Content-Encoding says: {error}") from error


def _inflate(body: bytes, limit: int) -> bytes:
    try:
        return _unpack(body, _ZLIB_FORMAT, limit)
    except zlib.error:
        # Some servers leave out the zlib wrapper: RFC 9110, section 8.4.1.2.
        return _unpack(body, _BARE_FORMAT, limit)


def _unpack(body: bytes, stream_format: int, limit: int) -> bytes:
    """Unpack up to ``limit`` bytes. The gzip module would stall every probe on long padding or many streams."""
    content = b""
    for _ in range(MAX_STREAMS):
        if not body or len(content) == limit:
            return content
        stream = zlib.decompressobj(stream_format)
        content += stream.decompress(body, limit - len(content))
        if len(content) < limit and not stream.eof:
            raise zlib.error("it ends early")
        body = stream.unused_data.lstrip(b"\0") if stream_format == _GZIP_FORMAT else b""
    raise zlib.error("too many streams")
