"""The history of client operations and their outcomes, which is the input of the consistency checkers (pure).

The terms are Jepsen's: an operation that timed out is *unknown*, not failed. It may have taken effect, may do so later,
or may never.
"""

from dataclasses import dataclass, field
from enum import StrEnum

UNRETURNED = float("inf")


class OperationKind(StrEnum):
    """The type of a client operation."""

    PUT = "put"
    PUT_IF = "put_if"
    """A put on condition that the item has the value that the client last saw."""
    DELETE = "delete"
    READ = "read"
    EVENTUAL_READ = "eventual_read"
    RANGE = "range"
    """A strong read of all items of one partition key."""


class OperationOutcome(StrEnum):
    """The outcome of an operation as far as the client knows. ``OPEN`` means that it has not returned yet."""

    OPEN = "open"
    OK = "ok"
    CONDITION_FALSE = "condition_false"
    """The condition failed, so nothing was written; ``seen`` holds the item's value at that time."""
    FAILED = "failed"
    """The operation certainly did not take effect."""
    UNKNOWN = "unknown"


WRITES = frozenset({OperationKind.PUT, OperationKind.PUT_IF, OperationKind.DELETE})


@dataclass(slots=True)
class Operation:
    """One client operation. Values are strings, each written only once in a history; None means "no such item".

    ``seen`` holds the values in the response by sort key; for a write, that is the previous value. Times are true
    (virtual) seconds, without clock drift.
    """

    number: int
    client: str
    kind: OperationKind
    pk: str
    sk: str
    called_at: float
    value: str | None = None
    expected: str | None = None
    returned_at: float = UNRETURNED
    outcome: OperationOutcome = OperationOutcome.OPEN
    seen: dict[str, str | None] = field(default_factory=dict)
    reason: str = ""

    def __str__(self) -> str:
        """Format the operation as one line of a history."""
        description = {
            OperationKind.PUT: f"{self.sk} := {self.value}",
            OperationKind.PUT_IF: f"{self.sk} := {self.value} if it is {self.expected}",
            OperationKind.DELETE: f"{self.sk} := nothing",
        }.get(self.kind, self.sk)
        seen = ", ".join(f"{sk}={value or 'nothing'}" for sk, value in sorted(self.seen.items()))
        times = f"{self.called_at:.4f} .. {self.returned_at:.4f}"
        return f"[{times}] {self.client} {self.kind} {self.pk}: {description} -> {self.outcome} {self.reason}{seen}"


@dataclass(slots=True)
class History:
    """All operations of a run in the order in which they were called."""

    operations: list[Operation] = field(default_factory=list)

    def begin(self, client: str, kind: OperationKind, *, pk: str, sk: str, at: float) -> Operation:
        """Record the start of an operation and return it; the caller fills in the outcome."""
        operation = Operation(len(self.operations), client, kind, pk, sk, at)
        self.operations.append(operation)
        return operation
