"""Check that the split of a partition neither loses nor duplicates rows (pure).

In a split, the parent partition is first sealed, which means that it accepts no more writes. Its two children then open
for requests. Both events are marker rows in the partitions' replicated logs.
"""

from collections.abc import Callable

from cluster.contract.messages import Position
from cluster.control import lineage
from cluster.replication.messages import Entry
from cluster.storage import split_rows
from cluster.storage.records import changes_of
from fivenines.practice.checkers.verdict import RunVerdict


class SplitChecker:
    """Checks that the two children of a split open with exactly the rows of their sealed parent.

    It replays the committed log entries of each partition (``group``) into its own model of the rows, independent of
    any replica's storage.
    """

    def __init__(self, verdict: RunVerdict, now: Callable[[], float]) -> None:
        self._verdict, self._now = verdict, now
        self._lsn: dict[str, int] = {}
        self._rows: dict[str, dict[Position, bytes]] = {}
        self._rows_at_seal: dict[str, dict[Position, bytes]] = {}
        self._rows_at_open: dict[str, dict[Position, bytes]] = {}

    def apply_entry(self, group: str, entry: Entry) -> None:
        """Apply a log entry to the model, unless another replica has already applied it."""
        if entry.lsn <= self._lsn.get(group, 0):
            return
        self._lsn[group] = entry.lsn
        rows = self._rows.setdefault(group, {})
        marks = []
        for change in changes_of(entry.payload):
            position = (change.hash, change.partition_key, change.sort_key)
            if not split_rows.is_copied(position):
                # The only rows that a child does not inherit are the split's own, such as the markers.
                marks.append(change.body)
            elif change.body is None:
                rows.pop(position, None)
            else:
                rows[position] = change.body
        if split_rows.SEALED in marks and group not in self._rows_at_seal:
            self._rows_at_seal[group] = dict(rows)
        if group in self._rows_at_seal and self._rows_at_seal[group] != rows:
            self._record_violation(f"{group} changes a row at LSN {entry.lsn}, after its seal")
        if split_rows.OPEN in marks and group not in self._rows_at_open:
            self._rows_at_open[group] = dict(rows)
            self._check_child(group)

    def _check_child(self, child: str) -> None:
        """Check that a child's parent is sealed and, once both children are open, that they hold all its rows."""
        parent = lineage.parent_id(child)
        if parent is None or parent not in self._rows_at_seal:
            self._record_violation(f"{child} serves, but its parent is not sealed")
            return
        lower, upper = (self._rows_at_open.get(parent + half) for half in lineage.HALVES)
        if lower is None or upper is None:
            return
        actual = sorted(lower.items()) + sorted(upper.items())
        expected = sorted(self._rows_at_seal[parent].items())
        if actual != expected:
            wrong = sorted({*actual} ^ {*expected})
            self._record_violation(
                f"{parent} had {len(expected)} rows, its children have {len(actual)}; different: {wrong}"
            )

    def _record_violation(self, text: str) -> None:
        self._verdict.record_violation("split_keeps_rows", self._now(), text)
