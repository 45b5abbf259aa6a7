"""Check that the final value of an item in an eventually consistent global table obeys last-writer-wins (pure).

A global table is replicated to several regions, and each of them accepts writes. The check uses only what clients
observed, never the store's version numbers. Write B must win over write A in any of these cases:

* The response to B showed A's value as the previous value.
* Both went to the same region, and B began after A was acknowledged.
* B began more than the maximum clock skew after A was acknowledged.
"""

from collections.abc import Mapping, Sequence

from fivenines.practice.checkers.history import WRITES, Operation, OperationKind, OperationOutcome

TICKS_SECONDS = 0.001
"""Margin for hybrid timestamps, which run ahead of the clocks by a microsecond per write."""


def check_final_value(
    operations: Sequence[Operation], final: str | None, region_of: Mapping[str, str], skew_seconds: float
) -> tuple[str, str] | None:
    """Return the invariant that an item's ``final`` value violates and the evidence, or None.

    ``region_of`` maps each client to its region.
    """
    writes = [
        op for op in operations if op.kind in WRITES and op.outcome in (OperationOutcome.OK, OperationOutcome.UNKNOWN)
    ]
    acknowledged = [write for write in writes if write.outcome is OperationOutcome.OK]

    def beats(later: Operation, earlier: Operation) -> bool:
        if earlier.value is not None and later.seen.get(later.sk) == earlier.value:
            return True
        margin = 0.0 if region_of[later.client] == region_of[earlier.client] else skew_seconds + TICKS_SECONDS
        return earlier.outcome is OperationOutcome.OK and earlier.returned_at + margin < later.called_at

    final_value_writes = [write for write in writes if write.value == final]
    if not final_value_writes and final is not None:
        return "only_what_was_written", f"nobody wrote {final}"
    # Several deletes may each explain an absent item, and it is enough that one of them was not superseded. If the item
    # is absent and was never deleted, every acknowledged write supersedes that initial state.
    superseding_writes = [
        [write for write in acknowledged if beats(write, candidate)] for candidate in final_value_writes
    ] or [acknowledged]
    if not all(superseding_writes):
        return None
    lost = superseding_writes[-1][-1]  # any of them would do as evidence
    return (
        "delete_stays" if lost.kind is OperationKind.DELETE else "last_writer_wins",
        f"the item is {final} in spite of {lost}",
    )
