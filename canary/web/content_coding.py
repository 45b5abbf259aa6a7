"""Decode an HTTP response body by its Content-Encoding (RFC 9110, section 8.4.1) and its charset (pure).

Canaries request ``identity`` by default, but some servers store their pages compressed and send them that way anyway.
"""

import codecs
import re
import zlib
from contextlib import suppress

MAX_GZIP_MEMBERS = 10_000
"""A gzip body is a series of compressed *members*, usually one. Zero bytes may follow each as padding."""
_READABLE_CODINGS = ("identity", "gzip", "x-gzip", "deflate")
_PIECE_BYTES = 8192
_NO_PADDING = re.compile(rb"[^\0]")
_HOST_NAME_CODECS = ("punycode", "idna")
"""Python knows them as charsets, but they take quadratic time."""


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
    match coding.strip().lower():
        case "" | "identity":
            return body
        case "gzip" | "x-gzip":
            try:
                return _gunzip(body, max_bytes + 1)
            except zlib.error as error:
                raise ValueError(f"not gzip, as its Content-Encoding says: {error}") from error
        case "deflate":
            try:
                return _inflate(body, max_bytes + 1)
            except zlib.error as error:
                raise ValueError(f"not deflate, as its Content-Encoding says: {error}") from error
        case other:
            raise ValueError(f"Content-Encoding {other}, which was not asked for")


def _inflate(body: bytes, limit: int) -> bytes:
    """Unpack up to ``limit`` bytes."""
    if not body:
        return b""
    try:
        return _inflate_stream(body, limit, wbits=zlib.MAX_WBITS)
    except zlib.error:
        # Some servers leave out the zlib wrapper: RFC 9110, section 8.4.1.2.
        return _inflate_stream(body, limit, wbits=-zlib.MAX_WBITS)


def _inflate_stream(body: bytes, limit: int, wbits: int) -> bytes:
    stream = zlib.decompressobj(wbits)
    content = stream.decompress(body, limit)
    if len(content) < limit and not stream.eof:
        raise zlib.error("it ends early")
    return content


def _gunzip(body: bytes, limit: int) -> bytes:
    """Unpack up to ``limit`` bytes. The gzip module would read padding and file names slowly, a byte at a time."""
    content, position = bytearray(), 0
    for _ in range(MAX_GZIP_MEMBERS):
        if position == len(body):
            return bytes(content)
        member = zlib.decompressobj(wbits=31)  # 31 selects the gzip format
        while not member.eof:
            if not (piece := body[position : position + _PIECE_BYTES]):
                raise zlib.error("it ends early")
            content += member.decompress(piece, limit - len(content))
            if len(content) == limit:
                return bytes(content)
            position += len(piece) - len(member.unused_data)
        next_member = _NO_PADDING.search(body, position)
        position = next_member.start() if next_member else len(body)
    raise zlib.error("too many members")


def decode_body(body: bytes, content_type: str) -> str:
    """Decode a body by its byte order mark, its header or its first 1024 bytes.

    See HTML, "Determining the character encoding". Valid UTF-8 is tried first, because many servers declare ISO-8859-1
    whatever they send.
    """
    if body.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return body.decode("utf-16", "replace")
    declared = re.search(
        r"""(?i)(?:charset|encoding)\s*=\s*["']?([\w-]+)""", f"{content_type} {body[:1024].decode('latin-1')}"
    )
    charset = declared[1].lower() if declared else "utf-8"
    # Text in these two charsets can pass for valid UTF-8, and would then be misread.
    if not charset.startswith(("utf-16", "iso-2022")):
        with suppress(UnicodeDecodeError):
            return body.decode("utf-8-sig")
    with suppress(LookupError, ValueError):
        if codecs.lookup(charset).name not in _HOST_NAME_CODECS:
            # Browsers read ISO-8859-1 as Windows-1252 too.
            return body.decode("cp1252" if charset in ("iso-8859-1", "latin1") else charset, "replace")
    return body.decode("utf-8", "replace")
