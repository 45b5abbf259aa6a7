"""The linearizability checker, compared with a brute-force search."""

import itertools

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from fivenines.practice.checkers.history import UNRETURNED, WRITES, Operation, OperationKind, OperationOutcome
from fivenines.practice.checkers.linearizable import check_linearizable

SLOTS = ("a", "b")


def operation(
    number, kind, called, returned, *, sk="a", value=None, expected=None, seen=None, outcome=OperationOutcome.OK
):
    """An operation of a history."""
    at = UNRETURNED if outcome is OperationOutcome.UNKNOWN else returned
    return Operation(number, "c", kind, "k", sk, called, value, expected, at, outcome, seen or {})


def possible(operations):
    """Whether some order of these operations, each within its time, explains all answers: every subset, every order."""
    unknown = [o for o in operations if o.outcome is OperationOutcome.UNKNOWN and o.kind in WRITES]
    known = [o for o in operations if o.outcome in (OperationOutcome.OK, OperationOutcome.CONDITION_FALSE)]
    for count in range(len(unknown) + 1):
        for made in itertools.combinations(unknown, count):
            if any(_explains(order) for order in itertools.permutations([*known, *made])):
                return True
    return False


def _explains(order):
    for i, earlier in enumerate(order):
        if any(later.returned_at < earlier.called_at for later in order[i + 1 :]):
            return False
    state = dict.fromkeys(SLOTS)
    for one in order:
        if any(state[sk] != value for sk, value in one.seen.items()):
            return False
        written = one.kind in WRITES and one.outcome is not OperationOutcome.CONDITION_FALSE
        if written and one.kind is OperationKind.PUT_IF and state[one.sk] != one.expected:
            return False
        if written:
            state[one.sk] = one.value
    return True


@st.composite
def histories(draw):
    """Short histories of overlapping operations, some of them impossible."""
    found = []
    values = [None, *(f"v{number}" for number in range(6))]
    for number in range(draw(st.integers(1, 6))):
        kind = draw(
            st.sampled_from(
                [OperationKind.PUT, OperationKind.PUT_IF, OperationKind.DELETE, OperationKind.READ, OperationKind.RANGE]
            )
        )
        called = draw(st.integers(0, 8))
        sk = draw(st.sampled_from(SLOTS))
        outcome = (
            draw(st.sampled_from([OperationOutcome.OK, OperationOutcome.OK, OperationOutcome.UNKNOWN]))
            if kind in WRITES
            else OperationOutcome.OK
        )
        seen = {}
        if outcome is OperationOutcome.OK:
            shown = SLOTS if kind is OperationKind.RANGE else (sk,)
            seen = {slot: draw(st.sampled_from(values)) for slot in shown}
        found.append(
            operation(
                number,
                kind,
                called,
                called + draw(st.integers(0, 4)),
                sk=sk,
                value=f"v{number}" if kind in (OperationKind.PUT, OperationKind.PUT_IF) else None,
                expected=draw(st.sampled_from(values)) if kind is OperationKind.PUT_IF else None,
                seen=seen,
                outcome=outcome,
            )
        )
    return found


@pytest.mark.slow
@settings(max_examples=400, deadline=None)
@given(histories())
def test_the_checker_agrees_with_brute_force(history):
    assert (check_linearizable(history, SLOTS) is None) == possible(history)


@pytest.mark.parametrize("lost", [False, True])
def test_an_acknowledged_write_must_be_read(lost):
    """A read after an acknowledged write shows it; one that does not is explained by its history."""
    history = [
        operation(0, OperationKind.PUT, 0, 1, value="v0", seen={"a": None}),
        operation(1, OperationKind.READ, 2, 3, seen={"a": None if lost else "v0"}),
    ]
    problem = check_linearizable(history, SLOTS)
    assert (problem is not None) == lost
    if problem:
        assert "a=v0" in problem
        assert "read k" in problem


def test_a_write_of_unknown_outcome_may_appear_late_but_not_disappear():
    """It may be seen by the second read and not by the first; never by the first and not by the second."""
    write = operation(0, OperationKind.PUT, 0, 1, value="v0", outcome=OperationOutcome.UNKNOWN)

    def seen(first, second):
        return [
            write,
            operation(1, OperationKind.READ, 2, 3, seen={"a": first}),
            operation(2, OperationKind.READ, 4, 5, seen={"a": second}),
        ]

    assert check_linearizable(seen(None, "v0"), SLOTS) is None
    assert check_linearizable(seen("v0", None), SLOTS) is not None


def test_a_refused_write_must_not_be_seen():
    """A value whose write was certainly not made cannot be read."""
    history = [
        operation(0, OperationKind.PUT, 0, 1, value="v0", outcome=OperationOutcome.FAILED),
        operation(1, OperationKind.READ, 2, 3, seen={"a": "v0"}),
    ]
    assert check_linearizable(history, SLOTS) is not None


def test_a_range_is_one_instant():
    """Two items that were never there together are not shown together."""
    history = [
        operation(0, OperationKind.PUT, 0, 1, sk="a", value="v0", seen={"a": None}),
        operation(1, OperationKind.DELETE, 2, 3, sk="a", seen={"a": "v0"}),
        operation(2, OperationKind.PUT, 4, 5, sk="b", value="v2", seen={"b": None}),
        operation(3, OperationKind.RANGE, 0, 9, seen={"a": "v0", "b": "v2"}),
    ]
    assert check_linearizable(history, SLOTS) is not None


def test_long_histories_are_quick():
    """Hundreds of overlapping operations of four clients are checked in milliseconds."""
    history, state = [], None
    for number in range(600):
        at = number * 1.0
        if number % 3:
            history.append(operation(number, OperationKind.READ, at - 2.5, at + 2.5, seen={"a": state}))
        else:
            history.append(
                operation(number, OperationKind.PUT, at - 2.5, at + 2.5, value=f"v{number}", seen={"a": state})
            )
            state = f"v{number}"
    assert check_linearizable(history, SLOTS) is None
