"""In-memory files that, like real ones, may lose unsynced changes when the power fails (shell).

After a power-off, an unsynced write may be present, absent, or torn at any byte with garbage in the rest of its sector.
A later write may survive while an earlier one does not. Creating, renaming or removing a file may be lost unless the
directory was synced. Everything that was synced survives.
"""

import random
from collections.abc import Iterator
from dataclasses import dataclass, field

SECTOR_BYTES = 512
IN_ORDER_CHANCE = 0.7
GARBAGE_CHANCE = 0.3


@dataclass(slots=True)
class _UnsyncedWrite:
    """A write of ``data`` at ``offset``. If ``data`` is empty, it is a truncation of the file at ``offset``.

    To undo it, ``before`` holds the bytes that it replaced or cut off, and ``size`` the file's previous size.
    """

    offset: int
    data: bytes
    before: bytes
    size: int


@dataclass(slots=True)
class MemoryFile:
    """A file's current contents, and the changes made since its last sync."""

    data: bytearray = field(default_factory=bytearray)
    _unsynced: list[_UnsyncedWrite] = field(default_factory=list)

    def read(self, amount: int, offset: int) -> bytes:
        """Return up to ``amount`` bytes from ``offset``."""
        return bytes(memoryview(self.data)[offset : offset + amount])

    def write(self, data: bytes, offset: int) -> None:
        """Write at ``offset``; the change is not durable until the next sync."""
        size = len(self.data)
        if offset > size:
            self.data.extend(bytes(offset - size))
        self._unsynced.append(_UnsyncedWrite(offset, data, bytes(self.data[offset : offset + len(data)]), size))
        self.data[offset : offset + len(data)] = data

    def truncate(self, size: int) -> None:
        """Truncate to ``size`` bytes; the change is not durable until the next sync."""
        self._unsynced.append(_UnsyncedWrite(size, b"", bytes(self.data[size:]), len(self.data)))
        del self.data[size:]

    def sync(self) -> None:
        """Make all changes durable."""
        self._unsynced.clear()

    def after_power_off(self, rng: random.Random) -> MemoryFile:
        """Return the file as it is found after a power-off, with a random subset of its unsynced changes."""
        if not self._unsynced:
            return MemoryFile(bytearray(self.data))
        data = bytearray(self.data)
        # Undo every unsynced change, and then redo those that survive.
        for write in reversed(self._unsynced):
            data[write.offset : write.offset + len(write.data)] = write.before
            del data[write.size :]
        for write in self._surviving_writes(rng):
            if not write.data:
                del data[write.offset :]
                continue
            data.extend(bytes(max(0, write.offset - len(data))))
            data[write.offset : write.offset + len(write.data)] = write.data
        return MemoryFile(data)

    def _surviving_writes(self, rng: random.Random) -> Iterator[_UnsyncedWrite]:
        """Yield the writes that survive: usually a prefix whose last write is torn, sometimes an arbitrary subset."""
        in_order = rng.random() < IN_ORDER_CHANCE
        interrupted = rng.randint(0, len(self._unsynced))  # the number of the write during which the power failed
        for number, write in enumerate(self._unsynced):
            if in_order:
                is_intact = number < interrupted
                may_be_torn = number == interrupted
            else:
                is_intact = rng.random() < 0.5
                may_be_torn = True
            if is_intact:
                yield write
            elif may_be_torn and write.data:  # a truncation cannot be torn
                torn = _tear(write, rng)
                if torn.data:
                    yield torn


def _tear(write: _UnsyncedWrite, rng: random.Random) -> _UnsyncedWrite:
    """Return a possibly empty prefix of the write, sometimes followed by garbage up to the end of its sector."""
    length = rng.randint(0, len(write.data))
    data = write.data[:length]
    if data and rng.random() < GARBAGE_CHANCE:
        to_end_of_sector = -(write.offset + length) % SECTOR_BYTES
        data += rng.randbytes(min(to_end_of_sector, len(write.data) - length))
    return _UnsyncedWrite(write.offset, data, b"", write.size)


class MemoryDirectory:
    """The current and the durable mapping of names to files. Names may contain ``/``; one sync covers all folders."""

    def __init__(self) -> None:
        self.files: dict[str, MemoryFile] = {}
        self._durable: dict[str, MemoryFile] = {}

    def sync(self) -> None:
        """Make all current names durable."""
        self._durable = dict(self.files)

    def after_power_off(self, rng: random.Random) -> MemoryDirectory:
        """Return the directory as it is found after a power-off; each unsynced name change may or may not survive."""
        directory = MemoryDirectory()
        for name in sorted({*self.files, *self._durable}):
            now, before = self.files.get(name), self._durable.get(name)
            survivor = now if now is before else rng.choice((now, before))
            if survivor is not None:
                directory.files[name] = survivor.after_power_off(rng)
        directory.sync()
        return directory
