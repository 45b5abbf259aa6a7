"""A transaction's record: the one place that says whether it has committed (pure).

The record is stored under the request's idempotency *token*. An *attempt* is one try at the transaction. Only the
attempt that a pending record names can commit. Every other attempt counts as aborted, as does one with no record. So a
clock decides when to give up on an attempt, but only the record decides its outcome.

In these functions, ``age`` is the seconds since the current leader wrote the record, or since it became leader if it
inherited the record.
"""

from typing import Literal

import msgspec
from msgspec.structs import replace

from cluster.config.topology import key_hash
from cluster.contract.messages import Position
from cluster.contract.store import ErrorKind, KeyAttribute, StoreError, Table
from cluster.contract.transactions import Attempt, Vote
from cluster.storage.system_rows import system_place

KIND = b"R"
"""The key prefix of the internal rows that hold records."""
TABLE = Table(
    name="(transactions)",
    id="transactions",
    hash_key=KeyAttribute("token", "S"),
    range_key=None,
    partitions=(),
    created_at=0.0,
)
"""Holds all records. The API refuses its name, so no customer can read or delete it."""
ABANDONED_SECONDS = 4.0
"""An attempt that is pending for longer is presumed to have lost its coordinator, and may be aborted."""
TOKEN_SECONDS = 600.0
"""A token is valid for 10 minutes after its request has completed (API reference, TransactWriteItems)."""


class Record(msgspec.Struct, frozen=True, array_like=True):
    """The state of the latest attempt with one token."""

    attempt: Attempt
    fingerprint: bytes
    """A hash of the request, to detect a different request that reuses the token."""
    state: Literal["pending", "committed", "aborted"] = "pending"
    votes: tuple[Vote, ...] = ()
    """The prepared writes (intents) to apply. Empty unless the attempt has committed."""


def place_of(token: str) -> Position:
    """Return the position of a token's record."""
    return system_place(KIND, key_hash(token.encode()), token.encode())


def begin(record: Record | None, attempt: Attempt, fingerprint: bytes, age: float) -> Record:
    """Return a new pending record for the attempt, or the existing record if the transaction has committed.

    Raise :class:`StoreError` if the token belongs to a different request, or to an attempt that is still running.
    """
    if record is not None:
        if record.fingerprint != fingerprint:
            raise StoreError(ErrorKind.TOKEN_MISMATCH)
        if record.state == "committed":
            return record
        if record.state == "pending" and age < ABANDONED_SECONDS:
            raise StoreError(ErrorKind.IN_PROGRESS)
    return Record(attempt, fingerprint)


def decide(record: Record | None, attempt: Attempt, votes: tuple[Vote, ...] | None, age: float) -> Record | None:
    """Return the record after a proposal to commit or abort. A decision that was already made stays.

    Non-empty ``votes`` commit the attempt, and an empty tuple aborts it. None only asks for the outcome: a pending
    attempt is then aborted if it is abandoned, and otherwise :class:`StoreError` says that it is still in progress.
    """
    if record is None or record.attempt != attempt or record.state != "pending":
        return record
    if votes:
        return replace(record, state="committed", votes=votes)
    if votes is None and age < ABANDONED_SECONDS:
        raise StoreError(ErrorKind.IN_PROGRESS)
    return replace(record, state="aborted")


def outcome(record: Record | None, attempt: Attempt) -> tuple[Vote, ...]:
    """Return the votes with which a decided attempt committed, or an empty tuple if it aborted."""
    return record.votes if record is not None and record.attempt == attempt else ()
