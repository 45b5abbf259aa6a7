"""Serve reads from a replica's secondary indexes, but only from those that are completely built (shell)."""

from cluster.contract.messages import Body, IndexesAre, ReadIndex, Refused
from cluster.contract.store import ErrorKind
from cluster.storage.table import ItemTable


def read_index(items: ItemTable, request: ReadIndex) -> tuple[Body, int]:
    """Return the response to a read of an index, and the number of bytes to charge for."""
    for build in items.complete_indexes(request.group):
        if build.index.id == request.index:
            answer = items.indexes.read(build, request.wanted, request.max_bytes)
            return answer, sum(row.size for row in answer.rows)
    return Refused(ErrorKind.UNAVAILABLE, "the replica has not built the index"), 0


def index_sizes(items: ItemTable, group: str) -> IndexesAre:
    """Return the size of each complete index, in response to :class:`WhatIndexes`."""
    return IndexesAre({build.index.id: items.indexes.size(build) for build in items.complete_indexes(group)})
