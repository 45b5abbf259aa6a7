"""A transaction's record: the one place that says whether it has committed (pure).

Only the attempt that a pending record names can commit. Every other attempt is aborted, also when there is no record. So time decides
when an attempt is given up, but never what its outcome is. ``age``: seconds since the leader wrote the record or took office.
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
"""An attempt that is pending for longer has lost its coordinator."""
TOKEN_SECONDS = 600.0
"""A token is valid for 10 minutes after its request has completed (API reference, TransactWriteItems)."""


class Record(msgspec.Struct, frozen=True, array_like=True):
    """``fingerprint``: of the request. ``votes``: the intents that are to be applied, which are none unless it has committed."""

    attempt: Attempt
    fingerprint: bytes
    state: Literal["pending", "committed", "aborted"] = "pending"
    votes: tuple[Vote, ...] = ()


def place_of(token: str) -> Position:
    """Return the position of a token's record."""
    return system_place(KIND, key_hash(token.encode()), token.encode())


def begin(record: Record | None, attempt: Attempt, fingerprint: bytes, age: float) -> Record:
    """The record after a request has arrived; raises :class:`StoreError` when its token is in use."""
    if record is not None:
        if record.fingerprint != fingerprint:
            raise StoreError(ErrorKind.TOKEN_MISMATCH)
        if record.state == "committed":
            return record
        if record.state == "pending" and age < ABANDONED_SECONDS:
            raise StoreError(ErrorKind.IN_PROGRESS)
    return Record(attempt, fingerprint)


def decide(record: Record | None, attempt: Attempt, votes: tuple[Vote, ...] | None, age: float) -> Record | None:
    """The record after a proposal to commit (``votes``), to abort (no votes) or to abort if it is abandoned (None)."""
    if record is None or record.attempt != attempt or record.state != "pending":
        return record
    if votes:
        return replace(record, state="committed", votes=votes)
    if votes is None and age < ABANDONED_SECONDS:
        raise StoreError(ErrorKind.IN_PROGRESS)
    return replace(record, state="aborted")


def outcome(record: Record | None, attempt: Attempt) -> tuple[Vote, ...]:
    """The votes with which a decided attempt has committed; none when it is aborted."""
    return record.votes if record is not None and record.attempt == attempt else ()
