"""The system rows that record how far a split has come. They lie at a partition's first position, and are never copied (pure)."""

from cluster.contract.messages import Position
from cluster.storage.system_rows import system_place

KIND = b"S"
PROGRESS = b"progress"
"""In a child: how much it has copied."""
OPEN = b"open"
"""In a child: it has all rows of its sealed parent, and serves."""
SEALED = b"sealed"
"""In a parent: its rows are final."""


def place(start: int, name: bytes) -> Position:
    """The place of one of them in the partition that begins at ``start``."""
    return system_place(KIND, start, name)


def is_copied(row: Position) -> bool:
    """Return True if a row is copied from parent to child. All are, except for these."""
    return bool(row[1]) or not row[2].startswith(KIND)
