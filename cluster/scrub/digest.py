"""Compute the digest of a replication group's rows, and the fingerprints (*prints*) of single rows (pure).

The digest has one hash for each *bucket*, a range of the ring of key hashes. Rows are hashed as they are stored, so a
damaged row changes its bucket's hash. Damaged rows are also counted.
"""

import hashlib
import struct
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any

from cluster.contract.messages import Bucket, DigestIs, Position, Print, Row
from cluster.storage.records import item_checksum
from cluster.storage.system_rows import position_of

BUCKET_SHIFT = 56
"""The top eight bits of a key's hash are its bucket, so the whole ring has 256 buckets."""
_DIGEST_BYTES = 16
# The LSN and the checksum are packed as signed 64-bit integers, because a damaged row may hold any SQLite integer.
_HEAD = struct.Struct(">QIIqqI")


def bucket_of(position: int) -> int:
    """Return the bucket of a key hash."""
    return position >> BUCKET_SHIFT


def before(bucket: int) -> Position | None:
    """Return the position after which a scan of the bucket begins, or None for the first bucket."""
    return (bucket << BUCKET_SHIFT, b"", b"") if bucket else None


def is_sound(row: Row) -> bool:
    """Return True if a row matches its checksum, and is stored under the hash that its key should have."""
    expected = item_checksum(row.partition_key, row.sort_key, row.body, row.lsn)
    return expected == row.checksum and position_of(row.partition_key, row.sort_key) == row.hash


def print_of(row: Row) -> Print:
    """Return a row's fingerprint: the row without its body, and whether it is intact."""
    return Print(row.hash, row.partition_key, row.sort_key, row.lsn, row.checksum, is_sound(row))


def _encoded(row: Row) -> Iterator[bytes]:
    pk, sk, body = row.partition_key, row.sort_key, row.body
    yield _HEAD.pack(row.hash, len(pk), len(sk), row.lsn, row.checksum, len(body))
    yield from (pk, sk, body)


@dataclass(slots=True)
class _OpenBucket:
    number: int
    hasher: Any
    rows: int = 0
    damaged: int = 0


class Digester:
    """Computes a digest from rows, which must arrive in hash order."""

    def __init__(self) -> None:
        self._open: _OpenBucket | None = None
        self._done: list[Bucket] = []

    def take(self, rows: Iterable[Row]) -> None:
        """Add the next rows."""
        for row in rows:
            number = bucket_of(row.hash)
            if self._open is None or self._open.number != number:
                self._close()
                self._open = _OpenBucket(number, hashlib.blake2b(digest_size=_DIGEST_BYTES))
            self._open.hasher.update(b"".join(_encoded(row)))
            self._open.rows += 1
            self._open.damaged += not is_sound(row)

    def _close(self) -> None:
        if self._open is not None:
            bucket = self._open
            self._done.append(Bucket(bucket.number, bucket.hasher.digest(), bucket.rows, bucket.damaged))
            self._open = None

    def digest(self, lsn: int) -> DigestIs:
        """Return the digest of all added rows, labelled with the log sequence number at which they were read."""
        self._close()
        return DigestIs(lsn, tuple(self._done))
