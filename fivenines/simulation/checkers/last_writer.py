"""Check that the final value of an item in an eventually consistent global table obeys last-writer-wins (pure).

The check uses only what clients observed, never the store's version numbers. A write that began after another was
acknowledged must win if both went to the same region, if it saw the other's value, or if they are further apart than
the maximum clock skew.
"""

from collections.abc import Mapping, Sequence

from fivenines.simulation.checkers.history import WRITES, Operation, OperationKind, OperationOutcome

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

    authors = [write for write in writes if write.value == final]
    if not authors and final is not None:
        return "only_what_was_written", f"nobody wrote {final}"
    winners = [[write for write in acknowledged if beats(write, author)] for author in authors] or [acknowledged]
    if not all(winners):
        return None
    lost = winners[-1][-1]
    return (
        "delete_stays" if lost.kind is OperationKind.DELETE else "last_writer_wins",
        f"the item is {final} in spite of {lost}",
    )
