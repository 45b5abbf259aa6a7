"""What an HTTP answer's body says, whatever it was packed in (pure): RFC 9110, section 8.4.1.

Canaries ask for ``identity``. Some servers compress all the same: those that keep their pages compressed know no other form.
"""

import gzip
import zlib
from io import BytesIO


def unpacked(body: bytes, coding: str, most: int) -> bytes:
    """The content, cut after ``most`` bytes and one more: a small body may hold a huge one. Raises ValueError when it cannot be read."""
    match coding.strip().lower():
        case "" | "identity":
            return body
        case "gzip" | "x-gzip":
            try:
                return gzip.GzipFile(fileobj=BytesIO(body)).read(most + 1)
            except (OSError, EOFError, zlib.error) as error:
                raise ValueError(f"not gzip, as its Content-Encoding says: {error}") from error
        case other:
            raise ValueError(f"Content-Encoding {other}, which was not asked for")
