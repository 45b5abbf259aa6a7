"""Cache of Parquet footers (row group metadata), because rereading them would dominate a history query (shell)."""

import threading
from collections import OrderedDict
from collections.abc import Mapping
from typing import Any

import pyarrow.parquet as pq

BYTES_MAX = 256 * 1024 * 1024
"""The memory limit of all cached footers; 30 days of a thousand resources need about 60 MB."""
MEMORY_FACTOR = 9
"""The ratio of a footer's size in memory to its size in the file (measured with pyarrow 21)."""


class Footer:
    """A Parquet file's metadata, with the minimum and maximum of each column in each row group."""

    def __init__(self, metadata: Any) -> None:
        self.metadata = metadata
        self.bytes = metadata.serialized_size * MEMORY_FACTOR
        self._column_indices = {metadata.schema.column(index).name: index for index in range(metadata.num_columns)}
        self._ranges: dict[str, list[tuple[str, str] | None]] = {}

    def find_row_groups(self, where: Mapping[str, str]) -> list[int]:
        """Return the row groups that may hold rows with these values."""
        candidates = list(range(self.metadata.num_row_groups))
        for name, value in where.items():
            ranges = self.ranges(name)
            candidates = [g for g in candidates if (bounds := ranges[g]) is None or bounds[0] <= value <= bounds[1]]
        return candidates

    def ranges(self, name: str) -> list[tuple[str, str] | None]:
        """Return a column's minimum and maximum in each row group; None where the file has no statistics."""
        if name not in self._ranges:
            index = self._column_indices[name]
            statistics = [
                self.metadata.row_group(g).column(index).statistics for g in range(self.metadata.num_row_groups)
            ]
            self._ranges[name] = [
                (stats.min, stats.max) if stats is not None and stats.has_min_max else None for stats in statistics
            ]
        return self._ranges[name]


class FooterCache:
    """Thread-safe LRU cache of footers by path. The files never change, so entries never go stale."""

    def __init__(self, bytes_max: int = BYTES_MAX) -> None:
        self._bytes_max = bytes_max
        self._lock = threading.Lock()
        self._footers: OrderedDict[str, Footer] = OrderedDict()
        self.bytes = 0

    def __len__(self) -> int:
        return len(self._footers)

    def __contains__(self, path: str) -> bool:
        return path in self._footers

    def get(self, path: str, source: Any) -> Footer:
        """Return the footer of the file at ``path``, reading it from the open ``source`` if it is not cached."""
        with self._lock:
            if path in self._footers:
                self._footers.move_to_end(path)
                return self._footers[path]
        footer = Footer(pq.read_metadata(source))
        with self._lock:
            if path not in self._footers:
                self._footers[path] = footer
                self.bytes += footer.bytes
            while self.bytes > self._bytes_max and len(self._footers) > 1:
                self.bytes -= self._footers.popitem(last=False)[1].bytes
        return footer
