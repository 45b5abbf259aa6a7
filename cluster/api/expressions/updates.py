"""Apply an update to an item: SET, REMOVE, ADD, DELETE (pure).

Every right-hand side is computed from the item as it was; then the changes are made to a copy.
"""

from copy import deepcopy
from itertools import pairwise
from typing import Any, Protocol

import msgspec

from cluster.api.expressions.conditions import Misuse, type_name
from cluster.api.expressions.paths import Path, Scope, Steps
from cluster.api.expressions.values import Value
from cluster.contract.store import Item
from cluster.model import numbers
from cluster.model.errors import Invalid

WRONG_TYPE = "An operand in the update expression has an incorrect data type"
NO_SUCH_ATTRIBUTE = "The provided expression refers to an attribute that does not exist in the item"
WRONG_PATH = "The document path provided in the update expression is invalid for update"
_SETS = ("SS", "NS", "BS")


class Term(Protocol):
    """A right-hand side."""

    def value(self, item: Item, scope: Scope, /) -> Value:
        """Return its value; raise Invalid when an operand is absent or of the wrong type."""
        ...

    def known_type(self, scope: Scope, /) -> str | None:
        """Return its type, or None if that depends on the item. Raise Misuse for an operand of the wrong type."""
        ...


class PathTerm(msgspec.Struct, frozen=True):
    """The value at a path, which must exist."""

    path: Path

    def value(self, item: Item, scope: Scope) -> Value:
        """Return the value at the path."""
        found = self.path.read(item, scope)
        if found is None:
            raise Invalid(NO_SUCH_ATTRIBUTE)
        return found

    def known_type(self, _scope: Scope, /) -> str | None:
        """Return None, because the type depends on the item."""
        return None


class ValueTerm(msgspec.Struct, frozen=True):
    """A ``:value``."""

    name: str

    def value(self, _item: Item, scope: Scope, /) -> Value:
        """Return the value that the request gives."""
        return scope.values[self.name]

    def known_type(self, scope: Scope) -> str | None:
        """Return its type."""
        return type_name(scope.values[self.name])


class IfNotExists(msgspec.Struct, frozen=True):
    """``if_not_exists(path, otherwise)``."""

    path: Path
    otherwise: Term

    def value(self, item: Item, scope: Scope) -> Value:
        """Return the value at the path if there is one, or else that of ``otherwise``."""
        found = self.path.read(item, scope)
        return self.otherwise.value(item, scope) if found is None else found

    def known_type(self, scope: Scope) -> str | None:
        """Validate ``otherwise``, and return None, because the type depends on the item."""
        self.otherwise.known_type(scope)
        return None


class ListAppend(msgspec.Struct, frozen=True):
    """``list_append(first, second)``."""

    first: Term
    second: Term

    def value(self, item: Item, scope: Scope) -> Value:
        """Return both lists, one after the other."""
        first, second = self.first.value(item, scope), self.second.value(item, scope)
        if "L" not in first or "L" not in second:
            raise Invalid(WRONG_TYPE)
        return {"L": first["L"] + second["L"]}

    def known_type(self, scope: Scope) -> str | None:
        """Return "L"; raise Misuse if an operand is known not to be a list."""
        for term in (self.first, self.second):
            kind = term.known_type(scope)
            if kind not in (None, "L"):
                raise Misuse(
                    "Incorrect operand type for operator or function; "
                    f"operator or function: list_append, operand type: {kind}"
                )
        return "L"


class Arithmetic(msgspec.Struct, frozen=True):
    """``left + right`` or ``left - right``."""

    operator: str
    left: Term
    right: Term

    def value(self, item: Item, scope: Scope) -> Value:
        """Return the sum or difference of two numbers."""
        left, right = self.left.value(item, scope), self.right.value(item, scope)
        if "N" not in left or "N" not in right:
            raise Invalid(WRONG_TYPE)
        compute = numbers.add if self.operator == "+" else numbers.subtract
        return {"N": compute(left["N"], right["N"])}

    def known_type(self, scope: Scope) -> str | None:
        """Return "N"; raise Misuse if an operand is known not to be a number."""
        for term in (self.left, self.right):
            kind = term.known_type(scope)
            if kind not in (None, "N"):
                raise Misuse(
                    "Incorrect operand type for operator or function; "
                    f"operator or function: {self.operator}, operand type: {kind}"
                )
        return "N"


class Assignment(msgspec.Struct, frozen=True):
    """``SET path = term``."""

    path: Path
    term: Term


class SetChange(msgspec.Struct, frozen=True):
    """``ADD path :value`` on a set or a number, or ``DELETE path :value`` on a set. ``value`` is the placeholder."""

    path: Path
    value: str
    add: bool

    def check(self, scope: Scope) -> None:
        """Require a number or a set for ADD, and a set for DELETE."""
        kind = type_name(scope.values[self.value])
        if kind not in _SETS and not (self.add and kind == "N"):
            operator = "ADD" if self.add else "DELETE"
            raise Misuse(
                f"Incorrect operand type for operator or function; operator: {operator}, operand type: {kind}, "
                f"typeSet: ALLOWED_FOR_{operator}_OPERAND"
            )

    def result(self, item: Item, scope: Scope) -> Value | None:
        """Return the attribute's new value, or None if it is absent afterwards."""
        old, given = self.path.read(item, scope), scope.values[self.value]
        ((kind, members),) = given.items()
        if old is None:
            return dict(given) if self.add else None
        if kind not in old:
            raise Invalid(WRONG_TYPE)
        if kind == "N":
            return {"N": numbers.add(old["N"], str(members))}
        existing, change = old[kind], set(members)
        kept = [member for member in existing if self.add or member not in change]
        if self.add:
            present = set(existing)
            kept += [member for member in members if member not in present]
        # DynamoDB has no empty sets, so deleting the last member removes the attribute.
        return {kind: kept} if kept else None


class Update(msgspec.Struct, frozen=True):
    """A parsed UpdateExpression."""

    assignments: tuple[Assignment, ...] = ()
    removals: tuple[Path, ...] = ()
    changes: tuple[SetChange, ...] = ()

    @property
    def only_removes(self) -> bool:
        """True if the update has only REMOVE and DELETE."""
        return not self.assignments and not any(change.add for change in self.changes)

    def paths(self, scope: Scope) -> list[Steps]:
        """Return every path that is written."""
        written = (
            [assignment.path for assignment in self.assignments]
            + list(self.removals)
            + [change.path for change in self.changes]
        )
        return [path.resolved(scope) for path in written]

    def check(self, scope: Scope) -> None:
        """Raise Misuse when an operand that the request gives has the wrong type."""
        for assignment in self.assignments:
            assignment.term.known_type(scope)
        for change in self.changes:
            change.check(scope)

    def apply(self, item: Item, scope: Scope) -> Item:
        """Return an updated copy of the item, or raise Invalid."""
        writes = [
            (assignment.path.resolved(scope), assignment.term.value(item, scope)) for assignment in self.assignments
        ]
        removals = [path.resolved(scope) for path in self.removals]
        for change in self.changes:
            steps, result = change.path.resolved(scope), change.result(item, scope)
            if result is not None:
                writes.append((steps, result))
            elif change.path.read(item, scope) is not None:
                removals.append(steps)
        return _changed_copy(item, writes, removals)


def _changed_copy(item: Item, writes: list[tuple[Steps, Value]], removals: list[Steps]) -> Item:
    new = dict(item)
    # Deep-copy only the attributes that change below the top level.
    paths = [*(steps for steps, _ in writes), *removals]
    for top in {steps[0] for steps in paths if len(steps) > 1}:
        if top in new:
            new[top] = deepcopy(new[top])
    # List positions refer to the list before the update. Writes go in ascending order, because one beyond the end
    # appends. Removals go in descending order, so that none shifts the position of the next.
    # "DynamoDB evaluates every action against the item's attribute values as they were before the update"
    # (https://docs.aws.amazon.com/amazondynamodb/latest/developerguide/Expressions.UpdateExpressions.html).
    for steps, value in sorted(writes, key=lambda change: _sort_key(change[0])):
        _put(new, steps, value)
    for steps in sorted(removals, key=_sort_key, reverse=True):
        _remove(new, steps, _container(item, steps))
    return new


def _sort_key(steps: Steps) -> list[tuple[int, int, str]]:
    """Return a key that sorts paths without comparing a name with a list position."""
    return [(1, step, "") if isinstance(step, int) else (0, 0, step) for step in steps]


def _container(item: Item, steps: Steps) -> dict[str, Any] | list[Any] | None:
    """Return the container of the path's last step: a map's fields or a list's members. None if it is missing."""
    container: Any = item
    for step, following in pairwise(steps):
        is_position = isinstance(step, int)
        # A name needs a map, and a position needs a list that is long enough.
        if isinstance(container, list) is not is_position or (is_position and step >= len(container)):  # type: ignore[operator]
            return None
        value = container[step] if is_position else container.get(step)
        container = None if value is None else value.get("L" if isinstance(following, int) else "M")
        if container is None:
            return None
    return container  # type: ignore[no-any-return]


def _put(item: Item, steps: Steps, value: Value) -> None:
    container, last = _container(item, steps), steps[-1]
    if isinstance(container, list) and isinstance(last, int):
        container[last : last + 1] = [value]  # as a slice, a position beyond the end appends
    elif isinstance(container, dict) and isinstance(last, str):
        container[last] = value
    else:
        raise Invalid(WRONG_PATH)


def _remove(item: Item, steps: Steps, before: dict[str, Any] | list[Any] | None) -> None:
    """Remove the value at ``steps``. ``before`` is its container as it was before the update."""
    container, last = _container(item, steps), steps[-1]
    if isinstance(container, list) and isinstance(before, list) and isinstance(last, int):
        # A member that this same update appended is not removed.
        del container[last : min(last + 1, len(before))]
    elif isinstance(container, dict) and isinstance(before, dict) and isinstance(last, str):
        container.pop(last, None)
    else:
        raise Invalid(WRONG_PATH)
