"""An intent: a prepared write, which locks its item until the transaction's outcome is known (pure)."""

from collections.abc import Collection
from typing import NamedTuple

import msgspec

from cluster.contract.store import ConditionFailed, Evaluate, InvalidWrite, Table, WriteRequest
from cluster.contract.transactions import CONDITION_CHECK, NO_REASON, Attempt, Reason
from cluster.model.capacity import item_bytes

KIND = b"I"
OVERDUE_SECONDS = 1.0
"""A leader asks for the outcome of an older intent. A request that meets one fails by the store's fault, not by a conflict."""
MAX_STORED_BYTES = 6 * 1024 * 1024
"""Of one partition's items in a transaction, as they are encoded: they have to fit in one log entry and one message."""


class Intent(msgspec.Struct, frozen=True, array_like=True):
    """``image``: the item after the commit (None: deleted), if the action ``writes``."""

    attempt: Attempt
    stamp: str
    writes: bool
    image: bytes | None


class Evaluated(NamedTuple):
    """The effect that an action would have.

    ``size`` is the larger of the item before and after, in DynamoDB's bytes.
    """

    reason: Reason
    size: int = 0
    image: bytes | None = None


def evaluate_action(evaluate: Evaluate, request: WriteRequest, table: Table, stored: bytes | None) -> Evaluated:
    """One action on the item as it is stored."""
    old = None if stored is None else msgspec.msgpack.decode(stored)
    size = item_bytes(old or {})
    try:
        new = evaluate(request, table, old).new
    except ConditionFailed as failed:
        return Evaluated(Reason("ConditionalCheckFailed", str(failed), stored), size)
    except InvalidWrite as invalid:
        return Evaluated(Reason("ValidationError", str(invalid)), size)
    if new is None or request.operation == CONDITION_CHECK:
        return Evaluated(NO_REASON, size)
    return Evaluated(NO_REASON, max(size, item_bytes(new)), msgspec.msgpack.encode(new))


def applies(intent: Intent, committed: Collection[str]) -> bool:
    """Return True if the intent changes its item, given the stamps that its attempt committed with.

    A prepare that arrives again after the commit leaves an intent with a new stamp, so no write happens twice.
    """
    return intent.writes and intent.stamp in committed
