"""The write-ahead log of a storage node: numbered files (*segments*), shared by all its replication groups (shell).

Every segment begins with a *head* that holds each group's state: its promised ballot, its committed log sequence number
(LSN), and which entries it still needs. So an old segment can simply be deleted once none of its entries is needed. If
rarely written groups keep many old segments alive, only their entries are *moved*: copied into the next head.

The log handles three kinds of failure:

* A power loss may tear the bytes after the last fsync. Recovery truncates them.
* Bytes may be corrupted after their fsync. Each batch records how far the segment was durable (see ``segment``), so this
  is not mistaken for a torn tail. Recovery reports the groups that may have lost data as *lost*, and a new segment records
  that for the next recovery. The damaged segment is renamed to ``*.damaged`` for inspection.
* After a failed fsync the file's contents are unknown, and a second fsync that succeeds proves nothing ("fsyncgate":
  Rebello et al., "Can Applications Recover from fsync Failures?", USENIX ATC 2020). The batch goes into a new segment.
"""

import contextlib
import logging
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from cluster.storage.disk import Disk
from cluster.storage.records import GroupLog, WalRecord, replay
from cluster.storage.segment import SegmentContent, SegmentHead, encode_batch, encode_head, read_segment

logger = logging.getLogger("cluster")

FOLDER = "wal"
SEGMENT_BYTES = 4 * 1024 * 1024
MOVE_BYTES = 8 * 1024 * 1024
"""Entries are copied out of old segments when that saves more than this, and more than is copied."""


@dataclass(frozen=True, slots=True)
class Recovery:
    """The contents of a log: its sound ``records`` in the order of writing.

    ``lost``: groups that may have lost promises or entries to damage; ``all_lost``: the damage may affect any group.
    ``notes``: descriptions of the damage. ``absent``: there is no log at all.
    """

    records: tuple[WalRecord, ...] = ()
    lost: frozenset[str] = frozenset()
    all_lost: bool = False
    notes: tuple[str, ...] = ()
    absent: bool = False

    def lost_among(self, hosted: Iterable[str]) -> set[str]:
        """Return those of the hosted groups (and of the groups in the log) that may have lost something."""
        known = {*hosted, *(record.group for record in self.records)}
        # A node that hosts groups but has no log at all must assume that the log was lost.
        return known if self.all_lost or self.absent else set(self.lost)


@dataclass(slots=True)
class _Segment:
    """A segment's valid bytes (``size``), its head's bytes, and each group's last LSN and number of entries in it."""

    size: int
    head: int
    last: dict[str, int] = field(default_factory=dict)
    entries: dict[str, int] = field(default_factory=dict)

    def count_entries(self, records: Iterable[WalRecord]) -> None:
        for record in records:
            if record.entries:
                self.last[record.group] = max(self.last.get(record.group, 0), record.entries[-1].lsn)
                self.entries[record.group] = self.entries.get(record.group, 0) + len(record.entries)

    def needed(self, keep_after: Mapping[str, int]) -> bool:
        return any(group in keep_after and lsn > keep_after[group] for group, lsn in self.last.items())

    def bytes_of(self, group: str, after: int) -> float:
        """Estimate the bytes of the group's entries above the LSN ``after``, as if all entries had the same size."""
        count = min(self.entries.get(group, 0), max(0, self.last.get(group, 0) - after))
        return self.size * count / max(1, sum(self.entries.values()))


class _Move(NamedTuple):
    """A plan to copy the entries of ``groups`` into a new head, so that segments before ``oldest`` can be deleted.

    ``copied`` estimates the bytes to write, and ``saved`` the bytes by which the log shrinks in the end.
    """

    oldest: int
    groups: frozenset[str]
    copied: float
    saved: float


class Wal:
    """Appends to the newest segment. All methods block: call them from one thread."""

    def __init__(self, disk: Disk) -> None:
        self._disk = disk
        self._number = 0
        """The number of the newest segment, or 0 if there is none."""
        self._segments: dict[int, _Segment] = {}
        self._states: dict[str, GroupLog] = {}
        """Each group's state without its entries, for the next head."""
        self._damaged: list[str] = []
        self._needs_rewrite = False
        """True after recovery met damage or a disk error: the next head must hold every entry that is needed."""
        self._needs_new_segment = True
        self._unsealed = False
        """True if no later batch proves yet that the last records were durable (see :meth:`seal`)."""
        self._size_at_failed_move = 0
        """The log's size when a move last met a damaged segment. The next try waits until the log has doubled."""

    @property
    def size(self) -> int:
        """Bytes in all segments."""
        return sum([segment.size for segment in self._segments.values()])

    # --- reading --------------------------------------------------------------------------------------------------------

    def recover(self) -> Recovery:
        """Read the whole log, truncate a torn tail, and report any damage in the result instead of raising.

        Call this first, and then :meth:`settle`, once it is known which groups are lost.
        """
        reading = _Reading(self._disk)
        records = reading.read()
        self._damaged, self._segments = reading.damaged, reading.segments
        self._number = max(reading.segments, default=0)
        logs = replay(records)
        self._states = {group: _without_entries(log) for group, log in logs.items()}
        self._needs_rewrite = bool(reading.notes) or not self._make_sound(reading.torn)
        self._needs_new_segment = self._needs_rewrite or not reading.segments
        self._unsealed = True
        for note in reading.notes:
            logger.error("WAL: %s", note)
        lost = frozenset(reading.lost) | {group for group, log in logs.items() if log.lost}
        return Recovery(tuple(records), lost, reading.all_lost, tuple(reading.notes), not reading.segments)

    def _make_sound(self, torn: int) -> bool:
        """Cut off the ``torn`` bytes at the end of the newest segment, and fsync it. Return False on a disk error.

        The fsync is needed because a killed process may have left the records that we read only in the page cache.
        """
        if self._number not in self._segments:
            return True
        try:
            if torn:
                logger.warning("WAL: cut a torn tail of %d bytes off segment %d", torn, self._number)
                self._disk.truncate(_name(self._number), self._segments[self._number].size)
            self._disk.sync(_name(self._number))
        except OSError as error:
            logger.warning("WAL: %s; going on in a new segment", error)
            return False
        return True

    def settle(self, lost: Iterable[str]) -> None:
        """Record that these groups are lost until a later record clears the flag, and rename the damaged segments.

        After a disk error this is retried with the next batch. Until then, a recovery would find the damage again.
        """
        for group in lost:
            state = self._states.setdefault(group, GroupLog())
            self._needs_new_segment = self._needs_new_segment or not state.lost
            state.lost = True
        if self._needs_new_segment:
            with contextlib.suppress(OSError):
                self._begin_segment()

    # --- writing --------------------------------------------------------------------------------------------------------

    def append(self, records: Sequence[WalRecord]) -> float:
        """Make the records durable together, and return the fsync's seconds. After an OSError, retry them all."""
        if (
            self._needs_new_segment
            or self._segments[self._number].size >= self._segments[self._number].head + SEGMENT_BYTES
        ):
            self._begin_segment()
        seconds = self._write(records)
        self._segments[self._number].count_entries(records)
        for record in records:
            state = self._states.get(record.group) or self._states.setdefault(record.group, GroupLog())
            state.promised = max(state.promised, record.promised)
            state.committed = max(state.committed, record.committed)
            state.start = max(state.start, record.start or 0)
            state.lost = state.lost if record.lost is None else record.lost
        self._unsealed = True
        return seconds

    def seal(self) -> None:
        """Append an empty batch to an idle log, once, as proof that the last real batch was durable."""
        if self._unsealed and not self._needs_new_segment:
            self._write(())
            self._unsealed = False

    def _write(self, records: Sequence[WalRecord]) -> float:
        segment = self._segments[self._number]
        frame = encode_batch(self._number, segment.size, records, durable=segment.size)
        name = _name(self._number)
        try:
            self._disk.append(name, frame)
        except OSError:
            # Part of the frame may have been written. The segment stays in use only if that part can be cut off.
            self._needs_new_segment = True
            with contextlib.suppress(OSError):
                self._disk.truncate(name, segment.size)
                self._needs_new_segment = False
            raise
        try:
            seconds = self._disk.sync(name)
        except OSError:
            self._needs_new_segment = True
            raise
        segment.size += len(frame)
        return seconds

    # --- new segments and compaction ------------------------------------------------------------------------------------

    def _begin_segment(self, oldest: int | None = None) -> None:
        """Start a new segment, and remove those before ``oldest``, if given. A pending rewrite replaces them all."""
        if self._needs_rewrite:
            self._start(self._number + 1, self._head_records(_Reading(self._disk).read(), self._states))
        else:
            kept = min(self._segments, default=self._number + 1) if oldest is None else oldest
            self._start(kept, [_record(group, state) for group, state in self._states.items()])

    def _start(self, oldest: int, records: Sequence[WalRecord]) -> None:
        number = self._number + 1
        previous = self._segments[self._number].size if self._number in self._segments else 0
        frame = encode_head(number, SegmentHead(oldest, previous, tuple(records)))
        self._disk.replace(_name(number), frame)
        self._number = number
        self._needs_new_segment = False
        self._needs_rewrite = False
        self._unsealed = False
        self._segments[number] = _Segment(len(frame), len(frame))
        self._segments[number].count_entries(records)
        self._remove_before(oldest)

    def _remove_before(self, oldest: int) -> None:
        """Delete the segments before ``oldest``. Damaged ones are renamed and kept for inspection."""
        for number in [number for number in self._segments if number < oldest]:
            del self._segments[number]
        for name in self._disk.names(FOLDER):
            if name.endswith(".wal") and _number(name) < oldest:
                if name in self._damaged:
                    self._disk.rename(name, f"{name}.damaged")
                else:
                    self._disk.remove(name)
        self._damaged = []

    def _head_records(self, records: Iterable[WalRecord], groups: Collection[str]) -> list[WalRecord]:
        """Return a record of every group's state. Those of ``groups`` also hold all the entries that they need."""
        logs = replay(record for record in records if record.group in groups)
        summaries = []
        for group, state in self._states.items():
            if group not in groups:
                summaries.append(_record(group, state))
                continue
            log = logs.get(group, GroupLog())
            log.promised, log.committed = max(log.promised, state.promised), max(log.committed, state.committed)
            log.lost = state.lost
            summaries.append(log.summary(group, state.start))
        return summaries

    def compact(self, keep_after: Mapping[str, int]) -> None:
        """Keep only the groups in ``keep_after``, and their entries after that LSN. Delete the segments this frees."""
        for group in [group for group in self._states if group not in keep_after]:
            del self._states[group]
        for group, lsn in keep_after.items():
            if group in self._states:
                self._states[group].start = max(self._states[group].start, lsn)
        needed = [number for number, segment in sorted(self._segments.items()) if segment.needed(keep_after)]
        oldest = min((*needed, self._number + 1))
        if oldest > min(self._segments, default=oldest):
            self._begin_segment(oldest)
        move = max(self._moves(keep_after), key=lambda move: move.saved - move.copied)
        worth = move.saved > max(MOVE_BYTES, move.copied)
        if worth and not self._needs_rewrite and self.size > 2 * self._size_at_failed_move:
            self._carry_out(move)

    def _moves(self, keep_after: Mapping[str, int]) -> Iterable[_Move]:
        """Yield the possible moves: of the groups that need the oldest segment, then of the next ones too, and so on."""
        oldest_needed = {
            group: min(number for number, segment in self._segments.items() if segment.last.get(group, 0) > after)
            for group, after in keep_after.items()
            if any(segment.last.get(group, 0) > after for segment in self._segments.values())
        }
        for oldest in {*oldest_needed.values(), self._number + 1}:
            groups = frozenset(group for group, number in oldest_needed.items() if number < oldest)
            copied = sum(one.bytes_of(group, keep_after[group]) for one in self._segments.values() for group in groups)
            freed = sum(segment.size for number, segment in self._segments.items() if number < oldest)
            yield _Move(oldest, groups, copied, freed - copied)

    def _carry_out(self, move: _Move) -> None:
        records: list[WalRecord] = []
        for number, segment in sorted(self._segments.items()):
            # Read obsolete entries too: they may have replaced entries with higher LSNs in an earlier segment.
            if not move.groups.isdisjoint(segment.entries):
                content = read_segment(number, self._disk.read(_name(number))[: segment.size])
                if content.bad or not content.batches or content.batches[-1].end < segment.size:
                    # A move would drop the damaged entries and hide their loss. Leave the segment for the next recovery
                    # to report. Until then the replicas have those entries in memory.
                    logger.error("WAL: segment %d is damaged; nothing is moved out of it", number)
                    self._size_at_failed_move = self.size
                    return
                records += [record for batch in content.batches for record in batch.records]
        self._start(move.oldest, self._head_records(records, move.groups))


class _Reading:
    """One pass over all segments: what is sound, what is torn, what is damaged."""

    def __init__(self, disk: Disk) -> None:
        self._disk = disk
        self.segments: dict[int, _Segment] = {}
        self.damaged: list[str] = []
        self.notes: list[str] = []
        self.lost: set[str] = set()
        self.all_lost = False
        self.torn = 0
        """Bytes at the end of the newest segment that were never durable."""

    def read(self) -> list[WalRecord]:
        numbers = sorted(_number(name) for name in self._disk.names(FOLDER) if name.endswith(".wal"))
        found = {number: self._content(number) for number in numbers}
        heads = {number: content.head for number, (content, _) in found.items()}
        # The newest readable head says where the log begins. Older files are left from an interrupted removal.
        oldest = next((head.oldest for _, head in sorted(heads.items(), reverse=True) if head is not None), 0)
        records: list[WalRecord] = []
        for number in numbers:
            if number >= oldest:
                content, size = found[number]
                next_head = heads.get(number + 1)
                proved = None if next_head is None else next_head.previous_bytes
                records += self._valid_records(number, content, size, proved, numbers[-1])
        expected = range(oldest or numbers[0], numbers[-1] + 1) if numbers else ()
        if missing := set(expected) - set(numbers):
            self._damage(f"segments {sorted(missing)} have vanished", None)
        return records

    def _content(self, number: int) -> tuple[SegmentContent, int]:
        try:
            data = self._disk.read(_name(number))
        except OSError as error:
            self.notes.append(f"segment {number} cannot be read: {error}")
            data = b""
        return read_segment(number, data), len(data)

    def _valid_records(
        self, number: int, content: SegmentContent, size: int, proved: int | None, newest: int
    ) -> list[WalRecord]:
        """Return a segment's valid records, and note its damage.

        ``size`` is the file's length. ``proved`` is its valid length according to the next segment's head, or None if
        there is no such head to read. ``newest`` is the number of the log's last segment.
        """
        known_durable = max(content.evidence(), proved or 0)
        end = proved if proved is not None else size
        if number != newest and proved is None:
            known_durable = size  # the next head is unreadable, so treat any bad frame as damage
        if content.head is None:
            self._damage(f"segment {number} has no sound head", _groups_damaged_at(content, 0), number)
        for bad in content.bad:
            if bad.offset < known_durable and bad.offset > 0:
                self._damage(f"segment {number} is damaged at byte {bad.offset} of {size}", bad.groups, number)
            elif bad.offset > 0:
                end = min(end, bad.offset)  # a torn tail
        if size < known_durable:
            self._damage(f"segment {number} has {size} bytes of {known_durable}", None, number)
        batches = [batch for batch in content.batches if batch.end <= end]
        self.torn = size - end if number == newest else 0
        self.segments[number] = segment = _Segment(end, batches[0].end if batches else 0)
        records = [record for batch in batches for record in batch.records]
        segment.count_entries(records)
        return records

    def _damage(self, note: str, groups: Sequence[str] | None, number: int | None = None) -> None:
        """Record damage to ``groups`` in the segment ``number``. If ``groups`` is None, any group may be affected."""
        self.notes.append(note)
        if groups is None:
            self.all_lost = True
        else:
            self.lost.update(groups)
        if number is not None and _name(number) not in self.damaged:
            self.damaged.append(_name(number))


def _groups_damaged_at(content: SegmentContent, offset: int) -> Sequence[str] | None:
    return next((bad.groups for bad in content.bad if bad.offset == offset), None)


def _without_entries(log: GroupLog) -> GroupLog:
    return GroupLog(log.promised, log.committed, log.start, {}, log.lost)


def _record(group: str, state: GroupLog) -> WalRecord:
    return WalRecord(group, state.promised, state.committed, (), state.start, state.lost or None)


def _name(number: int) -> str:
    return f"{FOLDER}/{number:010d}.wal"


def _number(name: str) -> int:
    return int(name.removeprefix(f"{FOLDER}/").removesuffix(".wal"))
