"""Encode and decode *snapshots*: a replication group's rows as of one log sequence number, or LSN (pure).

A rebuild starts from a snapshot, so that it need not replay the whole log.
"""

import hashlib
from collections.abc import Sequence

import msgspec

from cluster.archive import framing
from cluster.archive.damage import ChecksumWrong, Damage, ForeignEntry, ForeignGroup
from cluster.archive.segment import FORMAT, Manifest, Place
from cluster.contract.messages import Row
from cluster.storage.records import item_checksum


class Snapshot(msgspec.Struct, frozen=True, kw_only=True):
    """A partition's rows as of ``lsn``, in hash order. ``at`` is the latest change in UTC seconds, or 0.0 if unknown."""

    place: Place
    lsn: int
    at: float
    rows: tuple[Row, ...]


class _Header(msgspec.Struct, frozen=True, kw_only=True):
    format: int
    kind: str
    place: Place
    lsn: int
    at: float


_encode = msgspec.msgpack.Encoder().encode
_header = msgspec.msgpack.Decoder(_Header)
_row = msgspec.msgpack.Decoder(Row)


def encode(snapshot: Snapshot) -> bytes:
    """Encode a snapshot. Raises :class:`Damage` if a row is damaged or belongs to another partition."""
    _check(snapshot.place, snapshot.rows)
    header = _Header(format=FORMAT, kind="snapshot", place=snapshot.place, lsn=snapshot.lsn, at=snapshot.at)
    return framing.seal(_encode(header), map(_encode, snapshot.rows))


def decode(data: bytes, *, group: str, key: str | None = None) -> Snapshot:
    """Decode and check a snapshot. Raises :class:`Damage` that names ``key``, the object's name in the archive."""
    try:
        return _decode(data, group)
    except Damage as damage:
        damage.key = damage.key or key
        raise


def _decode(data: bytes, group: str) -> Snapshot:
    raw, records = framing.unseal(data)
    try:
        header = _header.decode(raw)
        rows = tuple(map(_row.decode, records))
    except msgspec.MsgspecError as error:
        raise ChecksumWrong(f"the checksums match, but it is not a snapshot: {error}") from error
    if header.format != FORMAT or header.kind != "snapshot":
        raise ChecksumWrong(f"a {header.kind} of format {header.format}, not a snapshot of format {FORMAT}")
    if header.place.group != group:
        raise ForeignGroup(f"it belongs to {header.place.group}", lsn=header.lsn)
    _check(header.place, rows)
    return Snapshot(place=header.place, lsn=header.lsn, at=header.at, rows=rows)


def _check(place: Place, rows: Sequence[Row]) -> None:
    for row in rows:
        if not place.holds(row.hash):
            raise ForeignEntry(f"a row at {row.hash} of the ring is not of {place.group}", lsn=row.lsn)
        if item_checksum(row.partition_key, row.sort_key, row.body, row.lsn) != row.checksum:
            raise ChecksumWrong("a row does not match its checksum", lsn=row.lsn)


def manifest(snapshot: Snapshot, data: bytes) -> Manifest:
    """Return the manifest for ``data``, which holds ``snapshot``."""
    return Manifest(
        kind="snapshot",
        **msgspec.structs.asdict(snapshot.place),
        first=snapshot.lsn,
        last=snapshot.lsn,
        last_at=snapshot.at,
        count=len(snapshot.rows),
        size=len(data),
        sha256=hashlib.sha256(data).hexdigest(),
    )
