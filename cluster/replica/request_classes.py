"""Classify a storage node's requests and responses by operation class and outcome, for its metrics (pure)."""

from cluster.config.topology import key_hash
from cluster.contract.messages import (
    BeginTransaction,
    Body,
    Cancelled,
    ConditionFalse,
    DecideTransaction,
    FinishIntents,
    GlobalSteps,
    ItemRequest,
    Overwrite,
    PrepareIntents,
    ReadItem,
    ReadRange,
    ReadTogether,
    Refused,
    TransactionRequest,
    WriteInvalid,
    WriteItem,
)
from cluster.contract.store import ErrorKind
from cluster.contract.transactions import THROTTLED

UNCOUNTED = BeginTransaction | DecideTransaction | FinishIntents | GlobalSteps
"""The internal requests of transactions and global tables, which the metrics leave out."""
WRITING = WriteItem | Overwrite | PrepareIntents | UNCOUNTED
"""The requests that may write to the log."""


def operation_of(body: ItemRequest) -> str:
    """Return ``write``, ``strong_read``, ``eventual_read``, ``transaction`` or ``query``."""
    if isinstance(body, WriteItem | Overwrite):
        return "write"
    if isinstance(body, ReadItem):
        return "strong_read" if body.strong else "eventual_read"
    return "transaction" if isinstance(body, TransactionRequest) else "query"


def positions_of(body: ItemRequest) -> list[int]:
    """Return the hashes of a request's partition keys, which are used to choose where to split a hot partition.

    A scan or a read of an index has none, because a split would not relieve that load.
    """
    if isinstance(body, ReadItem | WriteItem | Overwrite):
        return [key_hash(body.key.partition_key)]
    if isinstance(body, ReadTogether):
        return [key_hash(key.partition_key) for key in body.keys]
    if isinstance(body, PrepareIntents):
        return [key_hash(key.partition_key) for key, _ in body.actions]
    return [key_hash(body.partition_key)] if isinstance(body, ReadRange) else []


_FAULT_OF = {
    ErrorKind.THROTTLED: "throttled",
    ErrorKind.CONFLICT: "customer_fault",
    ErrorKind.REPLICATED_CONFLICT: "customer_fault",
    ErrorKind.UNSUPPORTED: "customer_fault",
    ErrorKind.IN_PROGRESS: "customer_fault",
    ErrorKind.TABLE_EXISTS: "customer_fault",
    ErrorKind.NO_SUCH_TABLE: "customer_fault",
}


def outcome_of(answer: Body) -> str:
    """Return ``success``, ``throttled``, ``customer_fault`` or ``server_fault``."""
    if isinstance(answer, Refused):
        return _FAULT_OF.get(answer.kind, "server_fault")
    if isinstance(answer, Cancelled):
        return "throttled" if THROTTLED in answer.reasons else "customer_fault"
    return "customer_fault" if isinstance(answer, ConditionFalse | WriteInvalid) else "success"
