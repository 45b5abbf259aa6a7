"""Decompress an HTTP response body according to its Content-Encoding, RFC 9110, section 8.4.1 (pure).

Canaries request ``identity``, but some servers store their pages compressed and send them that way regardless.
"""

import gzip
import zlib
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
