"""Check the operation history of a power-off drill for lost writes and impossible reads (pure).

Every acknowledged write must survive, every value read must have been written, and the history of each key must be
linearizable.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from itertools import pairwise

from fivenines.practice.checkers.history import WRITES, Operation, OperationKind, OperationOutcome
from fivenines.practice.checkers.linearizable import check_linearizable
from fivenines_core.model.grouping import group_by

SORT_KEY = "item"
"""The sort key of every item that the drill writes."""


@dataclass(frozen=True, slots=True, kw_only=True)
class LostWrite:
    """An acknowledged write that a later strong read did not return, although no newer write replaced it.

    ``value`` is None for a delete. ``read`` is the value that the read returned instead.
    """

    key: str
    value: str | None
    acknowledged_at: float
    read: str | None
    read_at: float


@dataclass(frozen=True, slots=True, kw_only=True)
class Durability:
    """The findings of a power-off drill. Timestamps are UTC epoch seconds, durations are seconds.

    A write is indeterminate if the client does not know whether it was applied. ``never_written`` describes reads that
    returned a value which no write explains. ``scrub`` is the result of the store's own comparison of its replicas.
    ``longest_gap_seconds`` is each partition's longest time without a successful write.

    A replication group (the replicas of one partition) is "whole" when it has all its replicas and one leader.
    ``whole_after_seconds`` counts from the last power-off, and is None if some group did not recover in time.
    """

    power_offs: int
    operations: int
    writes_acknowledged: int
    writes_indeterminate: int
    writes_refused: int
    keys_read_back: int
    keys_not_read_back: list[str] = field(default_factory=list)
    lost: list[LostWrite] = field(default_factory=list)
    never_written: list[str] = field(default_factory=list)
    unlinearizable: dict[str, str] = field(default_factory=dict)
    replicas_differ: list[str] = field(default_factory=list)
    scrub: str = "not run"
    longest_gap_seconds: dict[str, float] = field(default_factory=dict)
    groups_not_whole: dict[str, str] = field(default_factory=dict)
    whole_after_seconds: float | None = None

    def problems(self, *, durable: bool, whole: bool) -> list[str]:
        """Return a message for each failed check; ``durable`` and ``whole`` select the checks to apply."""
        messages = []
        if self.power_offs == 0:
            messages.append("no power-off fitted into the time; let it last longer")
        if self.writes_acknowledged == 0:
            messages.append("no write was acknowledged, so nothing is proved")
        if durable:
            messages += _summarize(
                len(self.lost), "acknowledged write(s) lost", (_describe_lost_write(write) for write in self.lost)
            )
            messages += _summarize(len(self.never_written), "value(s) read that nobody wrote", self.never_written)
            messages += _summarize(len(self.unlinearizable), "key(s) not linearizable", self.unlinearizable)
            messages += _summarize(len(self.replicas_differ), "key(s) differ between replicas", self.replicas_differ)
            messages += _summarize(
                len(self.keys_not_read_back), "key(s) could not be read back", self.keys_not_read_back
            )
            if self.scrub != "clean":
                messages.append(f"scrub: {self.scrub}")
        if whole:
            groups = (f"{group} ({why})" for group, why in self.groups_not_whole.items())
            messages += _summarize(len(self.groups_not_whole), "group(s) not whole", groups)
        return messages


def _summarize(count: int, label: str, examples: Iterable[str]) -> list[str]:
    """Return one message with the count and up to three examples, or no message if the count is zero."""
    if not count:
        return []
    shown = ", ".join(list(examples)[:3])
    ellipsis = " …" if count > 3 else ""
    return [f"{count} {label}: {shown}{ellipsis}"]


def _describe_lost_write(lost: LostWrite) -> str:
    return f"{lost.key} = {lost.value or '(deleted)'}, read {lost.read or 'nothing'}"


def group_by_key(history: Iterable[Operation]) -> dict[str, list[Operation]]:
    """Group operations by partition key, each group sorted by call time."""
    keys = group_by(history, lambda operation: operation.pk)
    return {key: sorted(keys[key], key=lambda operation: operation.called_at) for key in sorted(keys)}


def find_lost_writes(operations: Iterable[Operation], epoch: float) -> list[LostWrite]:
    """Check one key's last strong read for a lost write; return a list of at most one, the latest lost write.

    Suppose that the read returned the value of write A. An acknowledged write B is lost if B started after A had
    returned and finished before the read began, because the read should then have returned B's value. Earlier reads are
    left to the linearizability check. ``epoch`` is the offset from the history's clock to UTC.
    """
    history = list(operations)
    reads = [read for read in history if read.kind is OperationKind.READ and read.outcome is OperationOutcome.OK]
    if not reads:
        return []
    last_read = max(reads, key=lambda read: read.called_at)
    read_value = last_read.seen[SORT_KEY]
    writes = [operation for operation in history if operation.kind in WRITES]
    acknowledged = [
        write for write in writes if write.outcome is OperationOutcome.OK and write.returned_at < last_read.called_at
    ]
    # The candidates for write A. One with an unknown outcome may have been applied at any later time.
    sources = [write for write in writes if write.value == read_value and write.outcome in _POSSIBLY_APPLIED]
    sources_ended_at = max(
        (write.returned_at if write.outcome is OperationOutcome.OK else float("inf") for write in sources), default=0.0
    )
    # If no delete explains a missing item, the read saw the state from before the first write.
    is_initial_state = read_value is None and not sources
    # A value that no write explains is not reported here, but by find_unwritten_values.
    lost = [
        write
        for write in acknowledged
        if write.value != read_value and (is_initial_state or (sources and write.called_at > sources_ended_at))
    ]
    if not lost:
        return []
    lost.sort(key=lambda write: write.returned_at)
    latest = lost[-1]
    return [
        LostWrite(
            key=latest.pk,
            value=latest.value,
            acknowledged_at=epoch + latest.returned_at,
            read=read_value,
            read_at=epoch + last_read.called_at,
        )
    ]


_POSSIBLY_APPLIED = frozenset({OperationOutcome.OK, OperationOutcome.UNKNOWN, OperationOutcome.OPEN})


def find_unwritten_values(operations: Iterable[Operation]) -> list[str]:
    """Describe each response for one key whose value was never written, not yet written, or rejected."""
    history = list(operations)
    writes_by_value = {
        operation.value: operation for operation in history if operation.kind in WRITES and operation.value is not None
    }
    problems = []
    for operation in history:
        for value in operation.seen.values():
            if value is None:
                continue
            write = writes_by_value.get(value)
            # A failed write explains no value, except in its own response.
            if (
                write is not None
                and write.called_at <= operation.returned_at
                and (write.outcome in _POSSIBLY_APPLIED or write is operation)
            ):
                continue
            reason = "never written" if write is None else f"written by {write}"
            problems.append(f"{operation.pk} showed {value} to a {operation.kind} ({reason})")
    return problems


def find_unlinearizable_keys(keys: Mapping[str, list[Operation]]) -> dict[str, str]:
    """Map each key whose history is not linearizable to the point at which the search for an order got stuck."""
    explanations = {key: check_linearizable(operations, (SORT_KEY,)) for key, operations in keys.items()}
    return {key: problem for key, problem in explanations.items() if problem is not None}


def longest_gaps(
    successes: Iterable[tuple[str, float]], partitions: Iterable[str], began: float, ended: float
) -> dict[str, float]:
    """Return the longest time without a successful write for each partition.

    ``successes`` holds the partition and the time of the response for each successful write.
    """
    times: dict[str, list[float]] = {partition: [began] for partition in partitions}
    for partition, at in successes:
        times.setdefault(partition, [began]).append(at)
    gaps = {}
    for partition, success_times in sorted(times.items()):
        ordered = [*sorted(success_times), ended]
        gaps[partition] = round(max(after - before for before, after in pairwise(ordered)), 3)
    return gaps
