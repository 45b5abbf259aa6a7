"""Store a canary host's spool, its queue of unsent results, on disk so that it survives a crash (shell).

A host's folder holds:

* ``lock``, which keeps other canaries out.
* ``queue-N``, the append-only *segments* of the queue. Its entries are numbered consecutively.
* ``bound-BOOT``, one *slot* for each collector and process run (``BOOT`` is the run's id). A slot holds the batch that
  is being sent to that collector, and is written before the batch is sent.

Results pass through four calls. ``put`` appends them to the queue. ``take`` returns the oldest entries, but changes
nothing on disk. ``bind`` writes the batch that was made of them to its slot, and only then deletes the used segments.
``settle`` empties the slot once the batch needs no more sending.

A slot stores the batch and the queue's read position in one record, so a kill -9 between any two writes neither loses
nor duplicates results. Without ``fsync``, a power failure may lose or duplicate the last half minute. If a write fails,
it is reported as an internal problem, and results wait in memory, up to a limit.
"""

import contextlib
import fcntl
import logging
import os
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path
from typing import IO, NamedTuple

from canary.reporting.backlog import MAX_MEMORY_COST, SPOOL_FULL, BoundBatch, cost, summarize_dropped
from canary.reporting.counts import BatchContent
from canary.reporting.spool_frames import HEAD_BYTES, Slot, SpoolRecord, frames, length_of, pack, pack_slot, read_slot
from fivenines_core.io.durable_files import make_folder, replacing, sync_data, sync_folder
from fivenines_core.io.full_disk import unless_disk_full
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.io.open_files import OUT_OF_FILES_ERRORS
from fivenines_core.wire.codec import WireError, decode_batch
from fivenines_core.wire.internal_problems import InternalProblemKind

logger = logging.getLogger("canary")

SEGMENTS = 32
"""The size limit is divided into about this many files, so that a full spool drops only a small share at a time."""
SEGMENT_BYTES_MAX = 1024 * 1024
SEGMENT_BYTES_MIN = 4096
POSITION_SLOT = "bound-nothing"
"""The name of a slot without a batch, which only keeps the queue's read position after a restart."""


@dataclass(slots=True)
class _Segment:
    """One queue file. ``size`` is in bytes, and ``last_entry`` is the number of its newest entry."""

    number: int
    path: Path
    size: int = 0
    last_entry: int = 0
    read_offset: int = 0
    unread_count: int = 0


class _MemoryEntry(NamedTuple):
    """A queue entry that is not on disk. ``at`` is in UTC, and ``cost`` is its estimated size."""

    number: int
    at: float
    content: BatchContent
    cost: int


class _OpenSlot(NamedTuple):
    """The open file of one of this run's slots, and the latest record for it."""

    fd: int
    record: Slot


class DiskStorage:
    """The on-disk implementation of :class:`canary.reporting.backlog.SpoolStorage`.

    ``earlier`` holds the batches that earlier process runs were still sending, and ``last_at`` the time up to which
    those runs saved all results. Raises ``OSError`` if the folder is in use by another canary or not writable.
    """

    def __init__(self, folder: Path, *, max_bytes: int, fsync: bool = False) -> None:
        self._folder = folder
        self._max_bytes = max_bytes
        self._segment_bytes = max(SEGMENT_BYTES_MIN, min(SEGMENT_BYTES_MAX, max_bytes // SEGMENTS))
        self._is_durable = fsync
        self._sync: Callable[[int], None] = sync_data if fsync else lambda _: None
        self._sync_names: Callable[[Path], None] = sync_folder if fsync else lambda _: None
        if fsync:
            make_folder(folder, 0o700)
        self._lock = _lock(folder)
        self._segments: deque[_Segment] = deque()
        self._memory: deque[_MemoryEntry] = deque()
        self._memory_cost = 0
        self._slot_by_boot: dict[str, _OpenSlot] = {}
        self._tail_fd: int | None = None
        self._last_entry = self._last_segment = self._slot_serial = 0  # the highest numbers so far
        self._batched_upto = 0
        """The number of the last entry that is in a batch."""
        self._taken_upto = 0
        """The number of the last entry that ``take`` returned. ``bind`` then moves ``_batched_upto`` there."""
        self._put_at = 0.0
        """The UTC time of the latest ``put``."""
        self._saved_until = 0.0
        """The UTC time up to which the newest slot says that all results are saved."""
        self.last_at: float | None = None
        self.earlier: list[BoundBatch] = []
        self._recover()

    def __len__(self) -> int:
        return self._on_disk + len(self._memory)

    @property
    def _on_disk(self) -> int:
        return sum(segment.unread_count for segment in self._segments)

    @property
    def bytes_on_disk(self) -> int:
        """The total size of the queue's segments."""
        return sum(segment.size for segment in self._segments)

    def close(self) -> None:
        """Write the entries in memory to disk, and unlock the folder."""
        self._spill(self._put_at)
        for fd, _ in self._slot_by_boot.values():
            os.close(fd)
        self._slot_by_boot = {}
        self._close_tail()
        self._lock.close()

    # --- the queue --------------------------------------------------------------------------------------------------------

    def put(self, content: BatchContent, *, now: float, keep: bool) -> None:
        """Append an entry. ``keep`` means that it will not be sent at once, so it is written to disk now.

        Otherwise that write is skipped, since :meth:`bind` is about to save the entry in a slot. But if an older entry
        still waits in memory, sending has fallen behind, and all are written.
        """
        self._last_entry += 1
        self._put_at = now
        self._add_to_memory(self._last_entry, now, content)
        if keep or len(self._memory) > 1:
            self._spill(now)

    def _add_to_memory(self, number: int, at: float, content: BatchContent) -> None:
        entry = _MemoryEntry(number, at, content, cost(content))
        self._memory.append(entry)
        self._memory_cost += entry.cost

    def _pop_from_memory(self) -> _MemoryEntry:
        oldest = self._memory.popleft()
        self._memory_cost -= oldest.cost
        return oldest

    def take(self, max_cost: int) -> list[BatchContent]:
        """Remove and return the oldest entries, from disk first and then from memory."""
        contents: list[BatchContent] = []
        total = 0
        while (head := self._peek()) is not None:
            segment, frame = head
            content = _content(frame)
            size = cost(content)
            if contents and total + size > max_cost:
                return contents
            segment.read_offset += HEAD_BYTES + len(frame.payload)
            segment.unread_count -= 1
            self._taken_upto = frame.number
            contents.append(content)
            total += size
        while self._memory and not self._on_disk:
            if contents and total + self._memory[0].cost > max_cost:
                break
            entry = self._pop_from_memory()
            self._taken_upto = entry.number
            total += entry.cost
            contents.append(entry.content)
        return contents

    def _peek(self) -> tuple[_Segment, SpoolRecord] | None:
        """Return the oldest unread record on disk with its segment, or None if none can be read now.

        A segment that has been read stays on disk until :meth:`bind` deletes it, or a full spool drops it.
        """
        for segment in self._segments:
            if segment.read_offset >= segment.size:
                continue
            try:
                frame = _read(segment)
            except OSError:
                return None
            if frame is not None:
                return segment, frame
            logger.error("%s: %d records are damaged and lost", segment.path, segment.unread_count)
            segment.read_offset, segment.unread_count = segment.size, 0
        return None

    def _spill(self, now: float) -> None:
        """Write all entries in memory to disk. Any that cannot be written stay in memory, up to its limit."""
        while self._memory:
            oldest = self._memory[0]
            if not self._append(pack(oldest.number, oldest.at or now, oldest.content), oldest.number):
                break
            self._pop_from_memory()
        dropped = []
        while self._memory_cost > MAX_MEMORY_COST:
            dropped.append(self._pop_from_memory().content)
        if dropped:
            self._last_entry += 1
            self._add_to_memory(self._last_entry, now, summarize_dropped(dropped, SPOOL_FULL))
        with contextlib.suppress(OSError):  # out of files: the next entry tries again
            while self.bytes_on_disk > self._max_bytes and len(self._segments) > 1:
                self._drop_oldest(now)

    def _append(self, record: bytes, number: int) -> bool:
        try:
            tail = self._tail_for(len(record))
            _write_all(tail, record, self._segments[-1].size)
            self._sync(tail)
        except OSError as error:
            self._track_write_error(error)
            return False
        self._track_write_error(None)
        segment = self._segments[-1]
        segment.size += len(record)
        segment.last_entry = number
        segment.unread_count += 1
        return True

    def _tail_for(self, size: int) -> int:
        """Return the descriptor of the segment to append ``size`` bytes to, starting a new segment if necessary."""
        if self._tail_fd is not None and self._segments and self._segments[-1].size + size > self._segment_bytes:
            self._close_tail()
        if self._tail_fd is None or not self._segments:
            self._close_tail()
            number = 1 + (self._segments[-1].number if self._segments else self._last_segment)
            path = self._folder / f"queue-{number}"
            self._tail_fd = self._open(path, os.O_TRUNC)
            self._last_segment = number
            self._segments.append(_Segment(number, path))
        return self._tail_fd

    def _open(self, path: Path, flags: int = 0) -> int:
        """Open a file for writing. Fail if its directory entry cannot be synced, since its data could be lost."""
        fd = os.open(path, os.O_WRONLY | os.O_CREAT | flags, 0o600)
        try:
            self._sync_names(self._folder)
        except OSError:
            os.close(fd)
            raise
        return fd

    def _close_tail(self) -> None:
        if self._tail_fd is not None:
            os.close(self._tail_fd)
            self._tail_fd = None

    def _drop_oldest(self, now: float) -> None:
        """Drop the oldest segment, and append one record that names it and counts its results as unobserved."""
        segment = replace(self._segments[0])  # a copy, so that an error while reading leaves the queue unchanged
        unread = []
        while (frame := _read(segment)) is not None:
            segment.read_offset += HEAD_BYTES + len(frame.payload)
            unread.append(_content(frame))
        self._segments.popleft()
        lost = summarize_dropped(unread, SPOOL_FULL)
        if lost.unobserved:
            self._last_entry += 1
            if not self._append(pack(self._last_entry, now, lost, drops=segment.number), self._last_entry):
                self._add_to_memory(self._last_entry, now, lost)
        self._delete_segment(segment)

    def _delete_segment(self, segment: _Segment) -> None:
        with contextlib.suppress(OSError):
            segment.path.unlink()

    # --- the slots --------------------------------------------------------------------------------------------------------

    def bind(self, bound: BoundBatch, *, now: float, instead_of: str | None = None) -> None:
        """Write the batch to its slot, and delete the segments whose entries are now all in batches.

        The same record holds the queue's read position and the time up to which all results have been saved.
        If the batch was moved here from another collector, ``instead_of`` is the boot id of its old slot, which is
        emptied. The new record names the old one, so that a crash between the two writes does not send it twice.
        """
        del now  # a batch may be built long after its results
        self._batched_upto = max(self._batched_upto, self._taken_upto)
        old_boot = instead_of
        old_slot = self._slot_by_boot.get(old_boot) if old_boot else None
        self._slot_serial += 1
        # A crash would lose the entries in memory, so the time up to which all is saved advances only without them.
        if not self._memory:
            self._saved_until = self._put_at
        slot = Slot(
            stream=bound.stream,
            serial=self._slot_serial,
            upto=self._batched_upto,
            at=self._saved_until,
            body=bound.body,
            instead_of=old_slot.record.serial if old_slot else 0,  # serials start at 1, so 0 names no record
        )
        self._write_slot(bound.batch.boot, slot)
        if old_slot and old_boot:
            self._write_slot(old_boot, self._emptied(old_slot.record, saved_until=self._saved_until))
        while self._segments and self._segments[0].last_entry <= self._batched_upto:
            if len(self._segments) == 1:
                self._close_tail()
            self._delete_segment(self._segments.popleft())

    def settle(self, bound: BoundBatch) -> None:
        """Empty the batch's slot, or delete the slot if it is from an earlier process run."""
        boot = bound.batch.boot
        known = self._slot_by_boot.get(boot)
        if known is None:
            with contextlib.suppress(OSError):
                (self._folder / f"bound-{boot}").unlink()
                self._sync_names(self._folder)
            return
        self._write_slot(boot, self._emptied(known.record, saved_until=known.record.at))

    def _emptied(self, slot: Slot, *, saved_until: float) -> Slot:
        """Return a slot's record without its batch, and with the queue's present read position."""
        return Slot(stream=slot.stream, serial=slot.serial, upto=self._batched_upto, at=saved_until, body=b"")

    def _write_slot(self, boot: str, slot: Slot) -> None:
        try:
            known = self._slot_by_boot.get(boot)
            fd = known.fd if known else self._open(self._folder / f"bound-{boot}")
            self._slot_by_boot[boot] = _OpenSlot(fd, slot)
            _write_all(fd, pack_slot(slot), 0)
            self._sync(fd)
        except OSError as error:
            self._track_write_error(error)
        else:
            self._track_write_error(None)

    def _track_write_error(self, error: OSError | None) -> None:
        component = f"canary {self._folder.name}"
        if error is None:
            INTERNAL_PROBLEMS.clear(InternalProblemKind.CANNOT_STORE, component)
        elif error.errno not in OUT_OF_FILES_ERRORS:
            detail = f"{self._folder} cannot be written, so results wait in memory only: {error.strerror}"
            INTERNAL_PROBLEMS.report(InternalProblemKind.CANNOT_STORE, component, detail)

    # --- recovery after a restart ---

    def _recover(self) -> None:
        """Restore the queue's read position and the unacknowledged batches from the files of earlier runs."""
        slots = {path: read_slot(path.read_bytes()) for path in self._folder.glob("bound-*")}
        intact = {path: slot for path, slot in slots.items() if slot is not None}
        self._batched_upto = self._taken_upto = max((slot.upto for slot in intact.values()), default=0)
        self._slot_serial = max((slot.serial for slot in intact.values()), default=0)
        times = [slot.at for slot in intact.values()]
        replaced_serials = {slot.instead_of for slot in intact.values() if slot.instead_of}
        for path in sorted(intact, key=lambda path: intact[path].serial):
            if intact[path].serial in replaced_serials:  # its batch was moved, and a crash came before it was emptied
                continue
            bound = _bound(intact[path])
            # ``settle`` finds a slot by its batch's boot id, and so could never delete a file with another name.
            if bound is not None and path.name == f"bound-{bound.batch.boot}":
                self.earlier.append(bound)
        times += self._read_segments()
        self._last_entry = max(self._last_entry, self._batched_upto)
        self.last_at = max(times, default=None)
        self._put_at = self._saved_until = self.last_at or 0.0
        with unless_disk_full("the spool's position"):  # on a full disk, the old slots stay and hold the position
            self._start_slots([path for path, slot in slots.items() if slot is None or not slot.body])

    def _start_slots(self, done: list[Path]) -> None:
        """Save the queue's read position in a slot of its own, then delete the finished slots that held it."""
        if self.last_at is not None:
            position = Slot(stream="", serial=self._slot_serial, upto=self._batched_upto, at=self.last_at, body=b"")
            with replacing(self._folder / POSITION_SLOT, durable=self._is_durable) as file:
                _write_all(file.fileno(), pack_slot(position), 0)
        for path in done:
            if path.name != POSITION_SLOT:
                path.unlink()

    def _read_segments(self) -> list[float]:
        """Load the segments that have unread records, delete the others, and return the times of all records."""
        paths = {int(path.name.removeprefix("queue-")): path for path in self._folder.glob("queue-*")}
        contents = {number: list(frames(path.read_bytes())) for number, path in paths.items()}
        self._last_segment = max(paths, default=0)
        # A full spool records which segment it drops before it deletes the file, so a crash may have left that behind.
        dropped_segments = {frame.drops for records in contents.values() for _, frame in records}
        times: list[float] = []
        for number in sorted(paths):
            records = contents[number]
            segment = _Segment(number, paths[number])
            times += [frame.at for _, frame in records]
            waiting = [(end, frame) for end, frame in records if frame.number > self._batched_upto]
            if number in dropped_segments or not waiting:
                self._delete_segment(segment)
                continue
            first_end, first = waiting[0]
            last_end, last = records[-1]
            segment.read_offset = first_end - HEAD_BYTES - len(first.payload)
            segment.size = last_end  # a torn record after it is ignored
            segment.last_entry = last.number
            segment.unread_count = len(waiting)
            self._last_entry = max(self._last_entry, segment.last_entry)
            self._segments.append(segment)
        return times


def _lock(folder: Path) -> IO[str]:
    folder.mkdir(parents=True, exist_ok=True, mode=0o700)
    lock_file = (folder / "lock").open("w")
    try:
        fcntl.flock(lock_file, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:
        lock_file.close()
        raise OSError(
            error.errno, "in use by another canary: stop it or choose another spool.dir", str(folder)
        ) from error
    return lock_file


def _write_all(fd: int, data: bytes, offset: int) -> None:
    view = memoryview(data)
    while view:
        done = os.pwrite(fd, view, offset)
        view, offset = view[done:], offset + done


def _read(segment: _Segment) -> SpoolRecord | None:
    """Return the segment's next unread record, or None at its end or if damaged. Raises OSError if out of files."""
    if segment.read_offset >= segment.size:
        return None
    try:
        with segment.path.open("rb", buffering=0) as file:
            head = os.pread(file.fileno(), HEAD_BYTES, segment.read_offset)
            data = head + os.pread(file.fileno(), max(0, length_of(head)), segment.read_offset + HEAD_BYTES)
    except OSError as error:
        if error.errno in OUT_OF_FILES_ERRORS:
            raise
        return None
    return next((frame for _, frame in frames(data)), None)


def _content(frame: SpoolRecord) -> BatchContent:
    try:
        return frame.content
    except ValueError:
        return BatchContent()


def _bound(slot: Slot) -> BoundBatch | None:
    if not slot.body:
        return None
    try:
        return BoundBatch(slot.stream, decode_batch(slot.body), slot.body)
    except WireError:
        return None
