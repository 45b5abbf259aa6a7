"""Serialise the bulk counters' state, so that a restart need not replay the whole write-ahead log (pure).

A checkpoint consists of two files, each ending with its CRC32. The *names* file holds the dictionary of all series, and
is rewritten only when the dictionary has grown. The *state* file holds the senders and the counts of the five-minute
intervals that are still in memory, because they have not yet been *sealed* (written to a Parquet file).
"""

import zlib
from dataclasses import dataclass
from typing import Any

import msgspec
import numpy as np
from numpy.typing import NDArray

from collector.dynamodb.bulk.admission import Admission, AdmissionLimits
from collector.dynamodb.bulk.counts import IntervalCounts
from collector.dynamodb.bulk.senders import TrackedSender

VERSION = 1
_SEPARATOR = "\n"  # printable text never contains it


class NamesFile(msgspec.Struct, frozen=True, kw_only=True):
    """The stored form of a :class:`collector.dynamodb.bulk.dictionary.SeriesDictionary`.

    ``tables`` has one table name per line. ``shapes`` lists the distinct combinations of all other dimensions. ``keys``
    has one 64-bit integer per series, in id order, which combines a table index and a shape index.
    """

    tables: str
    shapes: list[tuple[str | None, ...]]
    keys: bytes


class SenderState(msgspec.Struct, frozen=True, kw_only=True):
    """The stored form of a :class:`collector.dynamodb.bulk.senders.TrackedSender`, whose docstring explains the fields."""

    host: str
    boot: str
    zone: str
    seen: tuple[tuple[int, int], ...]
    last_at: float
    dropped: int
    ids: bytes


class StateFile(msgspec.Struct, frozen=True, kw_only=True):
    """The stored senders and open intervals.

    ``segment`` is the first log segment not covered, ``names`` the name of the names file. ``tallies`` holds int64
    counts by interval start and by outcome or latency bucket.
    """

    version: int
    segment: int
    names: str
    cursor: int
    received_at: float
    senders: list[SenderState]
    tallies: dict[int, dict[str, bytes]]


@dataclass(frozen=True, slots=True)
class Snapshot:
    """A copy of the state at one moment, so that ingestion can continue while it is written."""

    tables: list[str]
    shapes: list[tuple[str | None, ...]]
    keys: NDArray[np.uint64]
    cursor: int
    received_at: float
    senders: list[TrackedSender]
    open_intervals: dict[int, IntervalCounts]

    @property
    def names(self) -> str:
        """The name of this snapshot's names file. The dictionary only grows, so its sizes identify its contents."""
        return f"names-{len(self.keys)}-{len(self.tables)}-{len(self.shapes)}.bin"


def take_snapshot(admission: Admission) -> Snapshot:
    """Copy the current state of ``admission``."""
    dictionary, senders = admission.dictionary, admission.senders.by_name.values()
    return Snapshot(
        tables=dictionary.tables.values.copy(),
        shapes=dictionary.shapes.values.copy(),
        keys=dictionary.keys(0, len(dictionary)).copy(),
        cursor=admission.cursor,
        received_at=admission.received_at,
        senders=[TrackedSender(s.host, s.boot, s.zone, s.seen, s.last_at, s.dropped, s.ids.copy()) for s in senders],
        open_intervals={start: counts.copy() for start, counts in admission.open_intervals.items()},
    )


def encode_names_file(state: Snapshot) -> list[bytes]:
    """Encode the names file as a list of byte chunks."""
    keys = state.keys.astype("<u8", copy=False).tobytes()
    return _encode_with_checksum(NamesFile(tables=_SEPARATOR.join(state.tables), shapes=state.shapes, keys=keys))


def encode_state_file(state: Snapshot, segment: int) -> list[bytes]:
    """Encode the state file as a list of byte chunks."""
    senders = [
        SenderState(
            host=s.host, boot=s.boot, zone=s.zone, seen=s.seen, last_at=s.last_at, dropped=s.dropped,
            ids=s.ids.astype("<u4", copy=False).tobytes(),
        )
        for s in state.senders
    ]  # fmt: skip
    tallies = {
        start: {place: _encode_trimmed(column) for place, column in counts.columns.items()}
        for start, counts in state.open_intervals.items()
    }
    return _encode_with_checksum(
        StateFile(
            version=VERSION, segment=segment, names=state.names, cursor=state.cursor, received_at=state.received_at,
            senders=senders, tallies=tallies,
        )
    )  # fmt: skip


def _encode_trimmed(column: NDArray[np.int64]) -> bytes:
    used = np.flatnonzero(column)
    return column[: int(used[-1]) + 1 if len(used) else 0].astype("<i8", copy=False).tobytes()


def read_state(data: bytes) -> StateFile:
    """Decode a state file; raises ValueError if it is damaged."""
    state = _decode_with_checksum(data, StateFile)
    if state.version != VERSION:
        raise ValueError(f"it has version {state.version}, but this release reads version {VERSION}")
    return state


def restore(state: StateFile, names: bytes, limits: AdmissionLimits, through: dict[int, int]) -> Admission:
    """Rebuild the in-memory state from a checkpoint; raises ValueError if ``names`` is damaged.

    ``through`` gives, for each interval, the cursor (log entry number) of the last entry in the interval's sealed file.
    Counts that are already in a sealed file are left out.
    """
    admission = Admission(limits)
    stored = _decode_with_checksum(names, NamesFile)
    admission.dictionary.tables.intern(stored.tables.split(_SEPARATOR) if stored.tables else [])
    admission.dictionary.shapes.intern(stored.shapes)
    admission.dictionary.register(np.frombuffer(stored.keys, "<u8").astype(np.uint64))
    for s in state.senders:
        ids = np.frombuffer(s.ids, "<u4").astype(np.uint32)
        admission.senders.restore(TrackedSender(s.host, s.boot, s.zone, s.seen, s.last_at, s.dropped, ids))
    admission.cursor, admission.received_at, admission.through = state.cursor, state.received_at, dict(through)
    for start, columns in state.tallies.items():
        # An interval that was sealed after this checkpoint has all of the checkpoint's counts in its file.
        if through.get(start, -1) < state.cursor:
            admission.open_intervals[start] = IntervalCounts(
                {place: np.frombuffer(column, "<i8").astype(np.int64) for place, column in columns.items()}
            )
    return admission


def _encode_with_checksum(value: Any) -> list[bytes]:
    body = msgspec.msgpack.encode(value)
    return [body, zlib.crc32(body).to_bytes(4, "little")]


def _decode_with_checksum[T](data: bytes, kind: type[T]) -> T:
    body = memoryview(data)[:-4]
    if len(data) < 4 or zlib.crc32(body) != int.from_bytes(data[-4:], "little"):
        raise ValueError("its checksum is wrong")
    return msgspec.msgpack.decode(body, type=kind)
