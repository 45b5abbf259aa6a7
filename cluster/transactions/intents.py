"""An intent: a prepared write, which locks its item until the transaction's outcome is known (pure).

In the first phase of two-phase commit, the item's leader evaluates the action and stores an intent with a *stamp*, the
unique id of that prepare. The transaction's record (:mod:`cluster.transactions.records`) then commits with the stamps
of the intents that are to be applied.
"""

from collections.abc import Collection
from typing import NamedTuple

import msgspec

from cluster.contract.store import ConditionFailed, Evaluate, InvalidWrite, Table, WriteRequest
from cluster.contract.transactions import CONDITION_CHECK, NO_REASON, Attempt, Reason
from cluster.model.capacity import item_bytes

KIND = b"I"
"""The key prefix of the internal rows that hold intents."""
OVERDUE_SECONDS = 1.0
"""The age at which an intent is overdue, and its leader looks up the transaction's outcome.

A request that an overdue intent blocks counts as a failure of the store, not as a conflict.
"""
MAX_STORED_BYTES = 6 * 1024 * 1024
"""The limit on a transaction's encoded items in one partition. They must fit in one log entry and one message."""


class Intent(msgspec.Struct, frozen=True, array_like=True):
    """A prepared action on one item, as it is stored."""

    attempt: Attempt
    stamp: str
    writes: bool
    """False for a ConditionCheck, which only locks the item."""
    image: bytes | None
    """If the action writes: the encoded item after the commit, or None to delete it."""


class Evaluated(NamedTuple):
    """The effect that an action would have.

    ``reason`` says why it cancels the transaction, or is ``NO_REASON``. ``size`` is the larger of the item's sizes
    before and after, as DynamoDB counts bytes. ``image`` is as in :class:`Intent`.
    """

    reason: Reason
    size: int = 0
    image: bytes | None = None


def evaluate_action(evaluate: Evaluate, request: WriteRequest, table: Table, stored: bytes | None) -> Evaluated:
    """Evaluate one action against the stored item, without changing it."""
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

    A prepare that arrives again after the commit leaves an intent with a new stamp. That stamp is not among
    ``committed``, so the write does not happen twice.
    """
    return intent.writes and intent.stamp in committed
