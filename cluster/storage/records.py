"""The stored forms of WAL records and item changes, and the log that is read back from them (pure)."""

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
    """A group's promise, how far it is committed, and entries that replace those of the same or a higher LSN.

    ``start``: entries up to this LSN are not needed any more. ``lost``: from now on the group counts as one that may have
    lost promises or entries to a damaged disk (True), or as sound again (False); None says nothing about it.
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
    """A group's state as its WAL tells it. ``start``: entries up to this LSN are not kept; ``lost``: see :class:`WalRecord`."""

    promised: Ballot = NO_BALLOT
    committed: int = 0
    start: int = 0
    entries: dict[int, Entry] = field(default_factory=dict)
    lost: bool = False
    _last: int = field(default=0, init=False, repr=False, compare=False)

    def replay(self, record: WalRecord) -> None:
        """Take one record, in the order of writing."""
        self.promised = max(self.promised, record.promised)
        self.committed = max(self.committed, record.committed)
        if record.lost is not None:
            self.lost = record.lost
        if record.start is not None and record.start > self.start:
            self.start = record.start
            self._keep(lambda lsn: lsn > self.start)
        if record.entries:
            first = record.entries[0].lsn
            # Nearly always the log only goes on: then nothing is looked through.
            if self._last >= first:
                self._keep(lambda lsn: lsn < first)
            self.entries.update((entry.lsn, entry) for entry in record.entries)
            self._last = record.entries[-1].lsn

    def _keep(self, wanted: Callable[[int], bool]) -> None:
        self.entries = {lsn: entry for lsn, entry in self.entries.items() if wanted(lsn)}

    def summary(self, group: str, after: int) -> WalRecord:
        """One record that stands for this log without its entries up to ``after``."""
        entries = tuple(entry for lsn, entry in sorted(self.entries.items()) if lsn > after)
        return WalRecord(group, self.promised, self.committed, entries, max(self.start, after), self.lost or None)

    def recovered(
        self, applied: int, config: Config = NO_CONFIG, *, ballot: Ballot = NO_BALLOT, after: int = 0
    ) -> Recovered:
        """Return the state for a restarted replica. ``applied``, ``ballot`` and ``config`` come from its item table.

        A table that has lost items is behind the log's beginning: the replica goes on from there (it has not forgotten what it
        promised and stored), and the table follows by a snapshot (:meth:`misses`).

        Entries that are applied are given too, down to ``after`` (the LSN of the last snapshot that was installed), when they are sure
        to be the chosen ones: others may have to learn them from here, and the archive. A leader may have applied what others stored
        before its own disk had it; an entry with the ballot of the one that was applied shows that the disk had it, and with it
        everything below (an acceptor stores a ballot's entries in order; docs/internals/architecture.md, "Recovery").
        """
        first = max(applied, self.start) + 1
        if first not in self.entries:
            first = min((lsn for lsn in self.entries if lsn > first), default=first)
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
            below=ballot if first == applied + 1 else NO_BALLOT,
        )

    def misses(self, applied: int) -> bool:
        """Return True if entries after ``applied`` are gone that the item table once held, which means that it lost data."""
        if applied + 1 in self.entries:
            return self.start > applied
        later = any(lsn > applied for lsn in self.entries)
        return self.start > applied or later or (applied == 0 and self.committed > 0)


_LENGTHS = struct.Struct(">QI")
_TIME, _CHANGE_WITH_TIME = struct.Struct(">d"), b"\x95"
"""A :class:`Change` in MessagePack is an array of five, of which the last is eight bytes after their mark."""
_NO_TIME = _TIME.pack(0.0)
_WORD = 0xFFFF_FFFF_FFFF_FFFF
"""A stored LSN may be anything once its bits have rotted."""
_encoder = msgspec.msgpack.Encoder()
_changes = msgspec.msgpack.Decoder(Change)
_several = msgspec.msgpack.Decoder(tuple[Change, ...])
_places = msgspec.msgpack.Decoder(Position)
# A payload that begins with 0xC1, which MessagePack never uses, is no Change but an order to the tables. One that is not known is
# decoded like a change, and so refused: a replica that does not understand its log must not go on.
SCRUB_MARKER = b"\xc1scrub"
_ERASE = b"\xc1erase"
_SEVERAL = b"\xc1several"
_TIMED = (_CHANGE_WITH_TIME, _SEVERAL)


def replay(records: Iterable[WalRecord]) -> dict[str, GroupLog]:
    """Every group's state after ``records``."""
    logs: dict[str, GroupLog] = {}
    for record in records:
        logs.setdefault(record.group, GroupLog()).replay(record)
    return logs


def encode_change(change: Change) -> bytes:
    """The payload of a log entry; the same bytes for the same change."""
    return _encoder.encode(change)


def encode_changes(changes: Sequence[Change]) -> bytes:
    """The payload of a log entry that makes all of ``changes`` at once. They have different places and the same time."""
    assert changes, "an entry ends with the time of its last change"
    return _encoder.encode(changes[0]) if len(changes) == 1 else _SEVERAL + _encoder.encode(changes)


def decode_change(payload: bytes) -> Change:
    """The change of a log entry's payload."""
    return _changes.decode(payload)


def times_of(entries: Iterable[Entry]) -> tuple[float, float] | None:
    """The earliest and the latest time at which changes among ``entries`` were made; None when there is none that says so.

    Nothing is decoded: the time is what a change ends with, and numbers that are not negative are ordered as their bytes are.
    """
    times = [entry.payload[-_TIME.size :] for entry in entries if entry.payload.startswith(_TIMED)]
    known = [time for time in times if time != _NO_TIME]
    return (_TIME.unpack(min(known))[0], _TIME.unpack(max(known))[0]) if known else None


def changes_of(payload: bytes) -> tuple[Change, ...]:
    """Return an entry's changes to rows. A filled hole and a command to the tables have none."""
    if payload.startswith(_SEVERAL):
        return _several.decode(payload[len(_SEVERAL) :])
    return () if not payload or is_marker(payload) or payload.startswith(_ERASE) else (decode_change(payload),)


def is_marker(payload: bytes) -> bool:
    """Return True if the entry asks every replica for a digest of its items directly after it."""
    return payload == SCRUB_MARKER


def split_at_markers(entries: Sequence[Entry]) -> Iterator[Sequence[Entry]]:
    """The entries in pieces of which each ends with a marker, but perhaps the last."""
    if entries and SCRUB_MARKER not in [entry.payload for entry in entries]:
        yield entries  # nearly always
        return
    start = 0
    for index, entry in enumerate(entries, start=1):
        if is_marker(entry.payload) or index == len(entries):
            yield entries[start:index]
            start = index


def encode_erasure(place: Position) -> bytes:
    """The payload that removes a stored row from a place where no item can be, so that the log never had one there."""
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
