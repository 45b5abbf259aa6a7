"""Encode, decode and check *segments*: consecutive committed log entries of one replication group (pure).

Entries are numbered by log sequence number (LSN). Encoding and decoding both check that none is missing or belongs to
another partition, and decoding verifies every checksum.

A *manifest* describes a segment. It is computed from the segment alone, so any replica can write it if the one that
archived the segment crashed first.
"""

import hashlib
from collections.abc import Iterable, Sequence

import msgspec

from cluster.archive import framing
from cluster.archive.damage import ChecksumWrong, Damage, ForeignEntry, ForeignGroup, Gap, ManifestWrong, Mismatch
from cluster.config.topology import RING_END
from cluster.replication.membership import Members
from cluster.replication.messages import Entry
from cluster.storage import records
from cluster.storage.records import Change
from cluster.storage.system_rows import position_of

FORMAT = 1
MAX_SEGMENT_ENTRIES = 10_000
"""The most entries in a segment. It bounds how far back the segment that holds an LSN can begin."""


class Place(msgspec.Struct, frozen=True, kw_only=True):
    """The partition that entries belong to. It covers ``[start, end)`` of the table's hash ring."""

    table: str
    partition: str
    group: str
    start: int
    end: int

    def holds(self, position: int) -> bool:
        """Return True if a position of the ring belongs to the partition. The last partition includes its end."""
        return self.start <= position < self.end or position == self.end == RING_END


class Segment(msgspec.Struct, frozen=True, kw_only=True):
    """Entries ``first`` … ``last`` of a group."""

    place: Place
    entries: tuple[Entry, ...]

    @property
    def first(self) -> int:
        """The lowest LSN."""
        return self.entries[0].lsn

    @property
    def last(self) -> int:
        """The highest LSN."""
        return self.entries[-1].lsn


class Manifest(msgspec.Struct, frozen=True, kw_only=True):
    """A description of a segment or snapshot.

    ``kind`` is ``wal`` (write-ahead log) for a segment, or ``snapshot``. ``first`` and ``last`` are LSNs, ``count`` is
    the number of entries or rows, and ``size`` is in bytes.

    ``first_at`` and ``last_at`` are the UTC seconds of its earliest and latest change, if any. For a snapshot,
    ``last_at`` is the latest change up to its LSN. ``members`` comes from the last membership change in the segment.
    """

    format: int = FORMAT
    kind: str
    table: str
    partition: str
    group: str
    start: int
    end: int
    first: int
    last: int
    first_at: float | None = None
    last_at: float | None = None
    count: int
    size: int
    sha256: str
    members: Members | None = None

    @property
    def place(self) -> Place:
        """The partition."""
        return Place(table=self.table, partition=self.partition, group=self.group, start=self.start, end=self.end)


class _Header(msgspec.Struct, frozen=True, kw_only=True):
    format: int
    kind: str
    place: Place
    first: int
    last: int


_encode = msgspec.msgpack.Encoder().encode
_header = msgspec.msgpack.Decoder(_Header)
_entry = msgspec.msgpack.Decoder(Entry)
_manifest = msgspec.json.Decoder(Manifest)


def changed_at(entry: Entry) -> float | None:
    """Return the time of the entry's change, in UTC seconds by the leader's clock, or None if it has none."""
    changes = records.changes_of(entry.payload)
    if not changes:
        return None
    return changes[-1].at or None  # 0.0 means that the time is unknown


def check(place: Place, entries: Sequence[Entry]) -> None:
    """Raise :class:`Gap` or :class:`ForeignEntry` unless these are consecutive entries of ``place``."""
    if not entries:
        raise Gap("no entries")
    for expected, entry in enumerate(entries, start=entries[0].lsn):
        if entry.lsn != expected:
            raise Gap(f"LSN {expected} is missing; {entry.lsn} follows", lsn=expected)
        for change in _changes(entry):
            if not _belongs(place, change):
                raise ForeignEntry(f"an item at {change.hash} of the ring is not of {place.group}", lsn=entry.lsn)


def _changes(entry: Entry) -> tuple[Change, ...]:
    try:
        return records.changes_of(entry.payload)
    except msgspec.MsgspecError as error:
        raise ForeignEntry(f"not an entry of the store: {error}", lsn=entry.lsn) from error


def _belongs(place: Place, change: Change) -> bool:
    return place.holds(change.hash) and change.hash == position_of(change.partition_key, change.sort_key)


def encode(place: Place, entries: Sequence[Entry]) -> bytes:
    """Encode ``entries`` as a segment. Raises the same errors as :func:`check`."""
    check(place, entries)
    return _sealed(place, entries)


def span_of(data: bytes) -> tuple[int, int]:
    """Return the first and last LSN in an object's header, unchecked, or (0, 0) if it is not a segment."""
    try:
        header = _header.decode(framing.header_of(data))
    except msgspec.MsgspecError:
        return 0, 0
    return header.first, header.last


def is_made_of(data: bytes, place: Place, entries: Sequence[Entry]) -> bool:
    """Return True if ``data`` equals the encoding of these local entries, in which case it need not be decoded.

    False does not prove a mismatch: replicas may hold the same entries with different ballots (leaders' terms).
    """
    return bool(entries) and _sealed(place, entries) == data


def _sealed(place: Place, entries: Sequence[Entry]) -> bytes:
    header = _Header(format=FORMAT, kind="wal", place=place, first=entries[0].lsn, last=entries[-1].lsn)
    return framing.seal(_encode(header), map(_encode, entries))


def decode(data: bytes, *, group: str, key: str | None = None) -> Segment:
    """Decode and check a segment, which must belong to ``group``. Raises :class:`Damage` that names ``key``."""
    try:
        return _decode(data, group)
    except Damage as damage:
        damage.key = damage.key or key
        raise


def _decode(data: bytes, group: str) -> Segment:
    raw, records = framing.unseal(data)
    try:
        header = _header.decode(raw)
        entries = tuple(map(_entry.decode, records))
    except msgspec.MsgspecError as error:
        raise ChecksumWrong(f"the checksums match, but it is not a segment: {error}") from error
    if header.format != FORMAT or header.kind != "wal":
        raise ChecksumWrong(f"a {header.kind} of format {header.format}, not a segment of format {FORMAT}")
    if header.place.group != group:
        raise ForeignGroup(f"it belongs to {header.place.group}", lsn=header.first)
    check(header.place, entries)
    if (entries[0].lsn, entries[-1].lsn) != (header.first, header.last):
        raise Gap(f"its header declares LSN {header.first} to {header.last}", lsn=entries[-1].lsn)
    return Segment(place=header.place, entries=entries)


def manifest(segment: Segment, data: bytes) -> Manifest:
    """Return the manifest for ``data``, which holds ``segment``."""
    earliest, latest = records.times_of(segment.entries) or (None, None)
    members = [entry.members for entry in segment.entries if entry.members is not None]
    return Manifest(
        kind="wal",
        **msgspec.structs.asdict(segment.place),
        first=segment.first,
        last=segment.last,
        first_at=earliest,
        last_at=latest,
        count=len(segment.entries),
        size=len(data),
        sha256=hashlib.sha256(data).hexdigest(),
        members=members[-1] if members else None,
    )


def encode_manifest(manifest: Manifest) -> bytes:
    """Encode a manifest as readable JSON. Equal manifests give equal bytes."""
    return msgspec.json.format(msgspec.json.encode(manifest), indent=2)


def decode_manifest(data: bytes, *, key: str) -> Manifest:
    """Decode the manifest in ``data``; raises :class:`ManifestWrong` that names ``key``."""
    try:
        return _manifest.decode(data)
    except msgspec.MsgspecError as error:
        raise ManifestWrong(f"not a manifest: {error}", key=key) from error


def compare(segment: Segment, local: Iterable[Entry], *, key: str) -> int:
    """Return the number of ``local`` entries compared; raise :class:`Mismatch` at the first that differs from the archive.

    Ballots are not compared: after a change of leader, two replicas may hold a committed entry with different ballots.
    Its payload and members must be the same everywhere, or the replicas have diverged.
    """
    compared = 0
    for entry in local:
        if not segment.first <= entry.lsn <= segment.last:
            continue
        archived = segment.entries[entry.lsn - segment.first]
        if (archived.payload, archived.members) != (entry.payload, entry.members):
            raise Mismatch("this replica's log has another entry than the archive", key=key, lsn=entry.lsn)
        compared += 1
    return compared
