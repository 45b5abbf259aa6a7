"""Compute a request's cost in capacity units, and charge it to the router's token buckets, its *allowances* (pure)."""

from collections.abc import Sequence

import msgspec

from cluster.admission.allowance import Allowance
from cluster.contract.admission import Access, Cause
from cluster.contract.store import Index, Item, Table
from cluster.indexes.entries import index_write_units
from cluster.model.capacity import item_bytes
from cluster.replica.buckets import read_units, write_units

_encode = msgspec.msgpack.Encoder().encode


class Meter:
    """Charges one kind of request: the reads of a table or of its global ``index``, or a table's writes.

    ``allowances`` are keyed by index name, with "" for the table itself.
    """

    def __init__(self, table: Table, access: Access, index: str, allowances: dict[str, Allowance]) -> None:
        self.table, self.access, self.index, self.allowances = table, access, index, allowances
        self.exact = any(each.limit.cause is not Cause.ACCOUNT for each in allowances.values())
        """True if the customer set a limit, which must be charged exactly as ConsumedCapacity says.

        For other limits the encoded size is close enough, and faster.
        """

    def take(self, units: float, index: Index | None = None) -> None:
        """Charge units to this meter's own allowance, or to that of ``index``. A local index spends its table's units."""
        if allowance := self.allowances.get(self.index if index is None or index.local else index.name):
            allowance.take(units)

    def read(self, items: Sequence[Item], *, strong: bool, times: int = 1) -> None:
        """Charge items that were read together by their total size. ``times`` is 2 in a transaction."""
        if self.allowances:
            self.take(times * read_units(self._size(items), strong=strong))

    def wrote(self, old: Item | None, new: Item | None, *, times: int = 1) -> None:
        """Charge a write ``times`` times (2 in a transaction). An exact meter also charges its index entries, once."""
        if self.allowances:
            old_size = self._size([old]) if old else 0
            new_size = self._size([new]) if new else 0
            self.take(times * write_units(max(old_size, new_size)))
        if self.exact:
            for index in self.table.indexes:
                self.take(index_write_units(self.table, index, old, new), index)

    def _size(self, items: Sequence[Item]) -> int:
        return sum(map(item_bytes, items)) if self.exact else len(_encode(items))
