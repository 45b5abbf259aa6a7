"""The system rows that record the progress of a partition split (pure).

In a split, the child partitions copy the rows of their parent, which is finally *sealed* against writes. System rows
hold the store's own state among the items. Those of a split lie at the partition's first hash position. They describe
only that partition, so its children do not copy them.
"""

from cluster.contract.messages import Position
from cluster.storage.system_rows import system_place

KIND = b"S"
"""The first byte of these rows' sort keys. The three constants below are the rows' names."""
PROGRESS = b"progress"
"""In a child: how much it has copied."""
OPEN = b"open"
"""In a child: it has all rows of its sealed parent, and serves."""
SEALED = b"sealed"
"""In a parent: its rows are final."""


def place(start: int, name: bytes) -> Position:
    """Return the position of the row ``name`` in the partition whose hash range begins at ``start``."""
    return system_place(KIND, start, name)


def is_copied(row: Position) -> bool:
    """Return True if a row is copied from parent to child. All are, except for the split's own system rows."""
    _, partition_key, sort_key = row
    return bool(partition_key) or not sort_key.startswith(KIND)
