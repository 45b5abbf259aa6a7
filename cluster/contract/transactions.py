"""The types that the API, request routers and storage nodes share for transactions (pure).

A transaction uses two-phase commit. Each action is first prepared as an *intent*, a pending write that locks its item.
A *stamp* is a unique id, and the *token* is the client's idempotency token.
"""

from collections.abc import Sequence

import msgspec

CONDITION_CHECK = "ConditionCheck"
"""The operation of a write that only tests its condition."""
MAX_BYTES = 4 * 1024 * 1024
"""The limit on the total size of the items of a transaction (API reference, TransactWriteItems and TransactGetItems)."""
TOO_LARGE = "Transaction request cannot be larger than 4 MB"


class Attempt(msgspec.Struct, frozen=True, array_like=True):
    """One try at the transaction with this token. ``stamp`` tells it from every other try."""

    token: str
    stamp: str


class Vote(msgspec.Struct, frozen=True, array_like=True):
    """The record of a prepared action.

    The table and ``position``, the hash of the item's partition key, locate its intent. ``stamp`` identifies the
    prepare that made the intent, and ``size`` is the item's size in bytes.
    """

    table: str
    table_id: str
    position: int
    stamp: str
    size: int = 0


class Reason(msgspec.Struct, frozen=True, array_like=True):
    """An action's reason to cancel its transaction, with DynamoDB's code.

    ``item`` is the stored item if a condition failed.
    """

    code: str
    message: str = ""
    item: bytes | None = None


NO_REASON = Reason("None")  # DynamoDB's code for an action that did not cause the cancellation
CONFLICT = Reason("TransactionConflict", "Transaction is ongoing for the item")
THROTTLED = Reason("ThrottlingError", "Throughput exceeds the current capacity of your table or index")


class TransactionCancelled(Exception):
    """Nothing was changed. There is one reason for each action, in the request's order."""

    def __init__(self, reasons: Sequence[Reason]) -> None:
        super().__init__(", ".join(reason.code for reason in reasons))
        self.reasons = reasons
