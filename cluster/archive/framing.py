"""The bytes of an archived object: a header and records, each with its checksum, and one digest over all (pure).

An object consists of ``MAGIC``, a header record, the other records, an end mark, and the SHA-256 of all those. A record
is ``length:u32 crc32:u32 bytes``. The end mark is ``0:u32 count:u32``, where the count excludes the header.

DynamoDB keeps checksums in every log entry and over every log file (Elhemali et al., USENIX ATC 2022, §5.3). Here
the digest detects any change, and the records' checksums say where it is.
"""

import hashlib
import itertools
import struct
import zlib
from collections.abc import Iterable

from cluster.archive.damage import ChecksumWrong, Truncated

MAGIC = b"5nArch1\n"
_RECORD = struct.Struct(">II")
_DIGEST_BYTES = 32


def seal(header: bytes, records: Iterable[bytes]) -> bytes:
    """Encode ``header`` and ``records`` as one object. None of them may be empty."""
    framed = [header, *records]
    assert all(framed), "an empty record would look like the end"
    # Put each record's length and checksum in front of it.
    marks = map(_RECORD.pack, map(len, framed), map(zlib.crc32, framed), strict=True)
    marked = itertools.chain.from_iterable(zip(marks, framed, strict=True))
    content = b"".join((MAGIC, *marked, _RECORD.pack(0, len(framed) - 1)))
    return content + hashlib.sha256(content).digest()


def header_of(data: bytes) -> bytes:
    """Return the header of an object, unchecked; empty when there is none."""
    if not data.startswith(MAGIC) or len(data) < len(MAGIC) + _RECORD.size:
        return b""
    start = len(MAGIC) + _RECORD.size
    length, _checksum = _RECORD.unpack_from(data, len(MAGIC))
    return data[start : start + length]


def unseal(data: bytes) -> tuple[bytes, list[bytes]]:
    """Check an object, and return its header and records. Raises :class:`Truncated` or :class:`ChecksumWrong`."""
    if not data.startswith(MAGIC):
        if MAGIC.startswith(data):
            raise Truncated(f"{len(data)} bytes are too few for a header")
        raise ChecksumWrong("not an object of the archive")
    found, end = _walk(data)
    digest = data[end : end + _DIGEST_BYTES]
    if len(digest) < _DIGEST_BYTES:
        raise Truncated("the digest is cut off")
    if end + _DIGEST_BYTES != len(data):
        raise ChecksumWrong(f"{len(data) - end - _DIGEST_BYTES} bytes too many")
    if hashlib.sha256(data[:end]).digest() != digest:
        raise ChecksumWrong("the digest over the whole object is wrong")
    return found[0], found[1:]


def _walk(data: bytes) -> tuple[list[bytes], int]:
    """Return all records, the header first, and where the digest begins."""
    found: list[bytes] = []
    at = len(MAGIC)
    while True:
        if at + _RECORD.size > len(data):
            raise Truncated(f"it ends at byte {len(data)}, after {max(0, len(found) - 1)} records")
        length, checksum = _RECORD.unpack_from(data, at)
        at += _RECORD.size
        # A length of zero is the end mark, whose second field is the number of records instead of a checksum.
        if length == 0:
            if checksum != len(found) - 1:
                raise ChecksumWrong(f"{len(found) - 1} records where {checksum} were sealed")
            return found, at
        record = data[at : at + length]
        if len(record) < length:
            raise Truncated(f"record {len(found)} is cut off at byte {len(data)}")
        if zlib.crc32(record) != checksum:
            raise ChecksumWrong(f"record {len(found)} at byte {at} does not match its checksum")
        found.append(record)
        at += length
