"""Check that strong operations are linearizable: each took effect at one instant between call and return (pure).

The checker searches for an order of the operations that explains every response and respects real time. For example, if
a put of "b" has replaced "a" and returned, a read that starts afterwards and returns "a" fits into no order.

Each partition key is checked separately, as a map from sort key (called a *slot*) to value (Herlihy & Wing,
"Linearizability", 1990). The search is exact. It is Wing & Gong's, with Lowe's memoization ("Testing for
linearizability", 2017). Three things make it fast:

* Every written value is unique. A write of unknown outcome can be left out if nobody read its value. If somebody did,
  the write must have taken effect by the time that the first such read returned.
* A read that matches the current state can always be applied at once, without branching.
* A write's response contains the previous value, which leaves only one possible order for most writes.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

from fivenines.practice.checkers.history import UNRETURNED, WRITES, Operation, OperationKind, OperationOutcome

type State = tuple[str | None, ...]
"""The values of a partition key's slots."""
NO_SLOT = -1


@dataclass(frozen=True, slots=True)
class SearchStep:
    """An operation as the search models it: it ``needs`` slots to hold given values, then puts ``value`` in ``slot``.

    ``slot`` is ``NO_SLOT`` for a read. An ``optional`` step may never have happened. ``of`` is the original operation.
    """

    called_at: float
    returned_at: float
    needs: tuple[tuple[int, str | None], ...]
    slot: int = NO_SLOT
    value: str | None = None
    optional: bool = False
    of: Operation | None = None

    def fits(self, state: State) -> bool:
        """Return whether the step can take effect in ``state``."""
        return all(state[slot] == value for slot, value in self.needs)

    def apply(self, state: State) -> State:
        """Return the state after the step has taken effect."""
        if self.slot == NO_SLOT:
            return state
        return (*state[: self.slot], self.value, *state[self.slot + 1 :])


def check_linearizable(operations: Iterable[Operation], slots: tuple[str, ...]) -> str | None:
    """Return None if the operations on one partition key are linearizable, or else an explanation.

    ``slots`` are its sort keys, all of which are initially absent.
    """
    steps = _resolve_unknown_writes(
        [step for operation in operations if (step := _to_step(operation, slots)) is not None]
    )
    stuck = _search(steps, tuple(None for _ in slots))
    if stuck is None:
        return None
    state, candidates = stuck
    items = ", ".join(f"{slot}={value or 'nothing'}" for slot, value in zip(slots, state, strict=True))
    lines = "\n".join(f"  {steps[i].of}" for i in candidates)
    return f"not linearizable: in the longest order that fits, the items are {items}, and none of these can come next:\n{lines}"


def _to_step(operation: Operation, slots: tuple[str, ...]) -> SearchStep | None:
    """Convert an operation to a step; return None if it failed, or is an eventual read or a read without a response."""
    unknown = operation.outcome in (OperationOutcome.UNKNOWN, OperationOutcome.OPEN)
    if operation.outcome is OperationOutcome.FAILED or operation.kind is OperationKind.EVENTUAL_READ:
        return None
    needs = tuple((slots.index(sk), value) for sk, value in sorted(operation.seen.items()))
    if operation.kind not in WRITES or operation.outcome is OperationOutcome.CONDITION_FALSE:
        # A write whose condition was false changed nothing, so it counts as a read of the value that it saw.
        return None if unknown else SearchStep(operation.called_at, operation.returned_at, needs, of=operation)
    slot = slots.index(operation.sk)
    if operation.kind is OperationKind.PUT_IF:
        # If the response shows a different value than the condition required, no state can ever match.
        needs = (*needs, (slot, operation.expected))
    returned_at = UNRETURNED if unknown else operation.returned_at
    return SearchStep(
        operation.called_at, returned_at, needs, slot=slot, value=operation.value, optional=unknown, of=operation
    )


def _resolve_unknown_writes(steps: list[SearchStep]) -> list[SearchStep]:
    """Resolve writes of unknown outcome by whether their value was seen, and sort the steps by call time.

    If a step that certainly happened needs the value of such a put, then the put happened too, at the latest when that
    step returned. It becomes a required step with that time of return.
    """
    # For each value, the earliest return of a step that certainly happened and needs it.
    seen_at: dict[str, float] = {}
    for step in steps:
        for _, value in step.needs:
            if value is not None and not step.optional:
                seen_at[value] = min(seen_at.get(value, UNRETURNED), step.returned_at)
    resolved = []
    # An optional write that is proved to have happened may in turn prove that another one did.
    pending = [step for step in steps if step.optional and step.value is not None]
    while proved := [step for step in pending if step.value in seen_at]:
        for step in proved:
            pending.remove(step)
            until = seen_at[step.value or ""]
            resolved.append(replace(step, optional=False, returned_at=until))
            for _, value in step.needs:
                if value is not None:
                    seen_at[value] = min(seen_at.get(value, UNRETURNED), until)
    # The puts that nobody saw are left out. A delete has no unique value that could prove it, so it stays optional.
    resolved += [step for step in steps if not step.optional or step.value is None]
    return sorted(resolved, key=lambda step: (step.called_at, step.returned_at))


def _search(steps: list[SearchStep], state: State) -> tuple[State, list[int]] | None:
    """Return None if a valid order exists, or else the state and candidates at which the longest attempt got stuck.

    The search is depth-first. ``done`` is a bit mask of the applied steps, ``first`` the index of the first step not
    yet applied, and ``candidates`` the indexes of the steps that may come next.
    """
    visited: set[tuple[int, State]] = set()
    stack = [(0, 0, state)]
    most_applied = -1
    stuck = (state, list[int]())
    while stack:
        done, first, state = stack.pop()
        done, first, candidates = _apply_reads(steps, done, first, state)
        # An optional step never returned, so it holds no later step back. If all candidates are optional, every
        # required step has therefore been applied.
        if all(steps[i].optional for i in candidates):
            return None
        if (done, state) in visited:
            continue
        visited.add((done, state))
        if done.bit_count() > most_applied:
            most_applied = done.bit_count()
            stuck = (state, candidates)
        writes = _candidate_writes(steps, candidates, state)
        stack.extend((done | 1 << i, first, steps[i].apply(state)) for i in reversed(writes))
    return stuck


def _candidate_writes(steps: list[SearchStep], candidates: list[int], state: State) -> list[int]:
    """Return the writes that may come next.

    Deletes of unknown outcome are interchangeable, so only the first is tried for each slot that holds a value.
    """
    writes: list[int] = []
    deleted: set[int] = set()
    for i in candidates:
        step = steps[i]
        if step.slot == NO_SLOT or not step.fits(state):
            continue
        if step.optional and step.value is None:
            if step.slot in deleted or state[step.slot] is None:
                continue
            deleted.add(step.slot)
        writes.append(i)
    return writes


def _apply_reads(steps: list[SearchStep], done: int, first: int, state: State) -> tuple[int, int, list[int]]:
    """Apply every read that may come next and matches the state.

    Return the bit mask of applied steps, the index of the first step not yet applied, and the steps that may come next.
    Bit ``i`` of ``done`` is set once ``steps[i]`` has been applied.
    """
    while True:
        candidates: list[int] = []
        earliest_return = UNRETURNED  # among the candidates so far
        applied = False
        while first < len(steps) and done >> first & 1:
            first += 1
        for i in range(first, len(steps)):
            if done >> i & 1:
                continue
            step = steps[i]
            if step.called_at > earliest_return:  # a candidate returned before this step began, so it must come first
                break
            if step.slot == NO_SLOT and step.fits(state):
                done |= 1 << i
                applied = True
                break
            candidates.append(i)
            earliest_return = min(earliest_return, step.returned_at)
        if not applied:
            return done, first, candidates
