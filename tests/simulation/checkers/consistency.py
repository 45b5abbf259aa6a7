"""Check a client history: strong operations are linearizable, and eventual reads return only written values (pure)."""

from fivenines.practice.checkers.history import WRITES, History, Operation, OperationKind, OperationOutcome
from fivenines.practice.checkers.linearizable import check_linearizable
from fivenines.practice.checkers.verdict import RunVerdict

NOT_APPLIED = frozenset({OperationOutcome.FAILED, OperationOutcome.CONDITION_FALSE})


def check_history(history: History, slots: tuple[str, ...], verdict: RunVerdict, at: float) -> None:
    """Check a complete history and record violations in ``verdict``. ``slots`` are the sort keys in use."""
    for pk in sorted({operation.pk for operation in history.operations}):
        operations = operations_on(history, pk)
        if (problem := check_linearizable(operations, slots)) is not None:
            verdict.record_violation("linearizable", at, f"{pk} {problem}")
        _check_eventual_reads(operations, verdict, at)


def operations_on(history: History, pk: str) -> list[Operation]:
    """Return the operations on one partition key."""
    return [operation for operation in history.operations if operation.pk == pk]


def _check_eventual_reads(operations: list[Operation], verdict: RunVerdict, at: float) -> None:
    """Check that each eventual read returns a value, possibly stale, whose write began before the read returned."""
    written = {operation.value: operation for operation in operations if operation.kind in WRITES and operation.value}
    for read in operations:
        if read.kind is not OperationKind.EVENTUAL_READ or read.outcome is not OperationOutcome.OK:
            continue
        for sk, value in read.seen.items():
            if value is None:  # every item starts out absent, so a stale read may always miss it
                continue
            write = written.get(value)
            if write is None or not _may_return(read, sk, write):
                verdict.record_violation(
                    "only_what_was_written", at, f"{read} shows a value that was not written: {write}"
                )


def _may_return(read: Operation, sk: str, write: Operation) -> bool:
    return write.sk == sk and write.called_at <= read.returned_at and write.outcome not in NOT_APPLIED
