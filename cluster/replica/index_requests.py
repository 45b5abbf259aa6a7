"""A replica answers from its secondary indexes, but only from complete ones (shell)."""

from cluster.contract.messages import Body, IndexesAre, ReadIndex, Refused
from cluster.contract.store import ErrorKind
from cluster.storage.table import ItemTable


def read_index(items: ItemTable, question: ReadIndex) -> tuple[Body, int]:
    """The answer, and the bytes that it costs."""
    for build in items.complete_indexes(question.group):
        if build.index.id == question.index:
            answer = items.indexes.read(build, question.wanted, question.max_bytes)
            return answer, sum(row.size for row in answer.rows)
    return Refused(ErrorKind.UNAVAILABLE, "the replica has not built the index"), 0


def index_sizes(items: ItemTable, group: str) -> IndexesAre:
    """The answer to :class:`WhatIndexes`."""
    return IndexesAre({build.index.id: items.indexes.size(build) for build in items.complete_indexes(group)})
