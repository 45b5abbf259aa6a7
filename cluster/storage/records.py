"""Encode the contents of the write-ahead log (WAL), and rebuild each replication group's log from them (pure).

A :class:`WalRecord` holds a group's Paxos state and new log entries. Each entry has a log sequence number (LSN) and a
payload: usually changes to items, sometimes a command from the scrubber, which compares and repairs replicas.
"""

import struct
import zlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field

import msgspec

from cluster.contract.messages import Position
from cluster.replication.membership import Config
from cluster.replication.messages import NO_BALLOT, Ballot, Entry, Recovered


class Change(msgspec.Struct, array_like=True, frozen=True, gc=False):
    """The payload of a log entry: an item's new image, or None when it is deleted. ``hash`` is its place on the ring.

    ``at``: the leader's UTC epoch seconds when it evaluated the write (0.0: not known).
    """

    hash: int
    partition_key: bytes
    sort_key: bytes
    body: bytes | None
    at: float = 0.0


class WalRecord(msgspec.Struct, array_like=True, frozen=True, gc=False):
    """A group's promised ballot, its committed LSN, and entries that replace those of the same or a higher LSN.

    Entries up to the LSN ``start`` are no longer needed. ``lost`` is True if disk damage may have cost this replica
    promises or entries, False once it has been repaired, and None to leave that flag unchanged.
    """

    group: str
    promised: Ballot
    committed: int
    entries: tuple[Entry, ...] = ()
    start: int | None = None
    lost: bool | None = None


NO_CONFIG = Config()


@dataclass(slots=True)
class GroupLog:
    """A group's state, rebuilt from the WAL. :class:`WalRecord` explains ``start`` and ``lost``."""

    promised: Ballot = NO_BALLOT
    committed: int = 0
    start: int = 0
    entries: dict[int, Entry] = field(default_factory=dict)
    lost: bool = False
    _last: int = field(default=0, init=False, repr=False, compare=False)
    """The LSN of the last entry that was replayed."""

    def replay(self, record: WalRecord) -> None:
        """Apply one record. Records must be replayed in the order in which they were written."""
        self.promised = max(self.promised, record.promised)
        self.committed = max(self.committed, record.committed)
        if record.lost is not None:
            self.lost = record.lost
        if record.start is not None and record.start > self.start:
            self.start = record.start
            self._keep(lambda lsn: lsn > self.start)
        if record.entries:
            first = record.entries[0].lsn
            # Most records only append, and need no search for entries to replace.
            if self._last >= first:
                self._keep(lambda lsn: lsn < first)
            self.entries.update((entry.lsn, entry) for entry in record.entries)
            self._last = record.entries[-1].lsn

    def _keep(self, wanted: Callable[[int], bool]) -> None:
        self.entries = {lsn: entry for lsn, entry in self.entries.items() if wanted(lsn)}

    def summary(self, group: str, after: int) -> WalRecord:
        """Return one record that stands for this log without its entries up to ``after``."""
        entries = tuple(entry for lsn, entry in sorted(self.entries.items()) if lsn > after)
        return WalRecord(group, self.promised, self.committed, entries, max(self.start, after), self.lost or None)

    def recovered(
        self, applied: int, config: Config = NO_CONFIG, *, ballot: Ballot = NO_BALLOT, after: int = 0
    ) -> Recovered:
        """Return the state for a restarted replica.

        The arguments come from its item table. ``applied`` is the LSN of the last applied entry, ``ballot`` is that
        entry's ballot, and ``config`` holds the members. ``after`` is the LSN of the last installed snapshot.

        An item table that has lost items is behind the start of the log. The replica still knows what it promised and
        accepted, so it continues from the log's start, and the table catches up from a snapshot (:meth:`misses`).
        """
        # Begin at the first stored entry that is neither applied nor discarded.
        first = max(applied, self.start) + 1
        if first not in self.entries:
            first = min((lsn for lsn in self.entries if lsn > first), default=first)
        # Add the applied entries back to the snapshot, because other replicas and the archive may need them. But our
        # copies may be stale: a leader can apply an entry that its followers have stored, and crash while its own disk
        # still holds an older proposal. So trust them only if the copy at ``applied`` has the applied ballot. The
        # earlier ones are then right too, because a replica stores a ballot's entries in order.
        held = self.entries.get(applied)
        if held is not None and held.ballot == ballot and first == applied + 1:
            while first - 1 > max(self.start, after) and first - 1 in self.entries:
                first -= 1
        entries: list[Entry] = []
        while (entry := self.entries.get(first + len(entries))) is not None:
            entries.append(entry)
        return Recovered(
            self.promised,
            self.committed,
            tuple(entries),
            first,
            max(applied, first - 1),
            config.members,
            config.lsn,
            # ``below`` is the ballot of the entry before ``first``. We know it only for the last applied entry.
            below=ballot if first == applied + 1 else NO_BALLOT,
        )

    def misses(self, applied: int) -> bool:
        """Return True if the item table, which has reached ``applied``, has lost data that this log cannot restore."""
        # Entries are discarded only once the table holds them, so a ``start`` beyond ``applied`` always means a loss.
        if applied + 1 in self.entries:
            return self.start > applied
        # The entry that the table needs next is absent, which is normal at the end of the log. It is a loss if later
        # entries follow the gap, or if the table has applied nothing although the group has committed entries.
        later = any(lsn > applied for lsn in self.entries)
        return self.start > applied or later or (applied == 0 and self.committed > 0)


_LENGTHS = struct.Struct(">QI")
_TIME, _CHANGE_WITH_TIME = struct.Struct(">d"), b"\x95"
"""An encoded :class:`Change` begins with 0x95, MessagePack's "array of five", and ends with its 8-byte time."""
_NO_TIME = _TIME.pack(0.0)
_WORD = 0xFFFF_FFFF_FFFF_FFFF
"""A mask for 64 bits: a corrupted LSN may have any value, even a negative one."""
_encoder = msgspec.msgpack.Encoder()
_changes = msgspec.msgpack.Decoder(Change)
_several = msgspec.msgpack.Decoder(tuple[Change, ...])
_places = msgspec.msgpack.Decoder(Position)
# A payload that begins with 0xC1, which MessagePack never uses, is a command and not a single Change. An unknown
# command fails to decode as a Change, on purpose: a replica that does not understand its log must stop.
SCRUB_MARKER = b"\xc1scrub"
_ERASE = b"\xc1erase"
_SEVERAL = b"\xc1several"
_TIMED = (_CHANGE_WITH_TIME, _SEVERAL)


def replay(records: Iterable[WalRecord]) -> dict[str, GroupLog]:
    """Return every group's state after ``records``."""
    logs: dict[str, GroupLog] = {}
    for record in records:
        logs.setdefault(record.group, GroupLog()).replay(record)
    return logs


def encode_change(change: Change) -> bytes:
    """Return the payload of a log entry; the same bytes for the same change."""
    return _encoder.encode(change)


def encode_changes(changes: Sequence[Change]) -> bytes:
    """Return the payload of an entry that makes all ``changes`` at once. They have distinct keys and the same time."""
    assert changes, "an entry ends with the time of its last change"
    return _encoder.encode(changes[0]) if len(changes) == 1 else _SEVERAL + _encoder.encode(changes)


def decode_change(payload: bytes) -> Change:
    """Return the change of a log entry's payload."""
    return _changes.decode(payload)


def times_of(entries: Iterable[Entry]) -> tuple[float, float] | None:
    """Return the earliest and latest time of the changes in ``entries``, or None if none has a time.

    Nothing is decoded: a change ends with its time, and non-negative floats sort as their bytes do.
    """
    times = [entry.payload[-_TIME.size :] for entry in entries if entry.payload.startswith(_TIMED)]
    known = [time for time in times if time != _NO_TIME]
    return (_TIME.unpack(min(known))[0], _TIME.unpack(max(known))[0]) if known else None


def changes_of(payload: bytes) -> tuple[Change, ...]:
    """Return an entry's changes to rows. A no-op entry, a scrub marker and an erasure have none."""
    if payload.startswith(_SEVERAL):
        return _several.decode(payload[len(_SEVERAL) :])
    return () if not payload or is_marker(payload) or payload.startswith(_ERASE) else (decode_change(payload),)


def is_marker(payload: bytes) -> bool:
    """Return True if the entry asks every replica for a digest of its items directly after it."""
    return payload == SCRUB_MARKER


def split_at_markers(entries: Sequence[Entry]) -> Iterator[Sequence[Entry]]:
    """Yield the entries in runs, split after each scrub marker."""
    if entries and SCRUB_MARKER not in [entry.payload for entry in entries]:
        yield entries  # nearly always
        return
    start = 0
    for index, entry in enumerate(entries, start=1):
        if is_marker(entry.payload) or index == len(entries):
            yield entries[start:index]
            start = index


def encode_erasure(place: Position) -> bytes:
    """Return the payload that removes a stray row: one at a position where the log cannot have written an item."""
    return _ERASE + _encoder.encode(place)


def effects_of(payload: bytes) -> tuple[Change, ...]:
    """Return an entry's effects on a table: its changes, or the removal of a row that was never written."""
    if payload[:1] == _CHANGE_WITH_TIME:
        return (_changes.decode(payload),)  # nearly always
    if not payload.startswith(_ERASE):
        return changes_of(payload)
    hash_, partition_key, sort_key = _places.decode(payload[len(_ERASE) :])
    return (Change(hash_, partition_key, sort_key, None),)


def item_checksum(partition_key: bytes, sort_key: bytes, body: bytes, lsn: int) -> int:
    """CRC-32 over key, image and the LSN that wrote it, kept beside each stored item."""
    return zlib.crc32(b"".join((_LENGTHS.pack(lsn & _WORD, len(partition_key)), partition_key, sort_key, body)))
