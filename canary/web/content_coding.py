"""Decode an HTTP response body by its Content-Encoding (RFC 9110, section 8.4.1) and its charset (pure).

Canaries request ``identity``, but some servers store their pages compressed and send them that way regardless.
"""

import codecs
import gzip
import re
import zlib
from contextlib import suppress
from io import BytesIO


def decompress(body: bytes, coding: str, max_bytes: int) -> bytes:
    """Return the decoded body. Raises ValueError if it cannot be decoded.

    Decompression stops after ``max_bytes + 1`` bytes, because a small body may expand to a huge one.
    """
    match coding.strip().lower():
        case "" | "identity":
            return body
        case "gzip" | "x-gzip":
            try:
                return gzip.GzipFile(fileobj=BytesIO(body)).read(max_bytes + 1)
            except (OSError, EOFError, zlib.error) as error:
                raise ValueError(f"not gzip, as its Content-Encoding says: {error}") from error
        case other:
            raise ValueError(f"Content-Encoding {other}, which was not asked for")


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
    if not charset.startswith(("utf-16", "iso-2022")):
        with suppress(UnicodeDecodeError):
            return body.decode("utf-8-sig")
    with suppress(LookupError, ValueError):
        return body.decode("cp1252" if charset in ("iso-8859-1", "latin1") else charset, "replace")
    return body.decode("utf-8", "replace")
