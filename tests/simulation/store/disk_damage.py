"""Damage what a simulated disk has stored, behind its node's back."""

from fivenines.practice.simulated_store.disk import SimulatedDisk
from fivenines.practice.simulated_store.memory_files import MemoryDirectory


def wipe(disk: SimulatedDisk) -> None:
    """Replace the disk with an empty one."""
    disk._directory = MemoryDirectory()


def corrupt(disk: SimulatedDisk, name: str, offset: int, mask: int = 0xFF) -> None:
    """Flip the bits of ``mask`` in one byte of a file."""
    disk._directory.files[name].data[offset] ^= mask


def flip_random_bit(disk: SimulatedDisk) -> tuple[str, int] | None:
    """Flip a random bit in a file that is in use; return the file and offset, or None if there is no data."""
    names = sorted(name for name, file in disk._directory.files.items() if file.data and ".damaged" not in name)
    if not names:
        return None
    name = disk._rng.choice(names)
    offset = disk._rng.randrange(len(disk._directory.files[name].data))
    corrupt(disk, name, offset, 1 << disk._rng.randrange(8))
    return name, offset
