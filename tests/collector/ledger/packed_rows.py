"""The ledger's packed tables, from and to rows by key."""

from collections.abc import Mapping

from collector.ledger.columns import RowKey, pack_table, rows_to_table, table_to_rows, unpack_table
from fivenines_core.wire.counts import CountVector


def pack(rows: Mapping[RowKey, CountVector]) -> bytes:
    """Return ``rows``, sorted by key, as compressed columns. Equal rows give equal bytes."""
    return pack_table(rows_to_table(rows))


def unpack(body: bytes) -> dict[RowKey, CountVector]:
    """Decompress a packed table into rows by key; raises ValueError if ``body`` is damaged."""
    return table_to_rows(unpack_table(body))
