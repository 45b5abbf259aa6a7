"""Document paths (``a.b[0].#c``) and the names and values that a request binds to placeholders (pure)."""

from itertools import pairwise

import msgspec

from cluster.api.expressions.values import Value
from cluster.contract.store import Item
from cluster.model.errors import Invalid

Steps = tuple[str | int, ...]
"""The attribute names and list positions of a path: ``a.b[0]`` is ``("a", "b", 0)``."""


class Scope(msgspec.Struct, frozen=True):
    """The meanings of ``#name`` and ``:value`` in one request."""

    names: dict[str, str]
    values: dict[str, Value]


EMPTY_SCOPE = Scope({}, {})


class Path(msgspec.Struct, frozen=True):
    """A path as written; a step that begins with ``#`` is a placeholder."""

    steps: Steps

    def resolved(self, scope: Scope) -> Steps:
        """Return its steps with the placeholders replaced."""
        return tuple(scope.names[step] if type(step) is str and step[0] == "#" else step for step in self.steps)

    def read(self, item: Item, scope: Scope) -> Value | None:
        """Return the value at this path, or None."""
        # Resolve the first step alone, which saves building a tuple for a top-level attribute.
        first = self.steps[0]
        assert type(first) is str
        if first[0] == "#":
            first = scope.names[first]
        value: Value | None = item.get(first)
        if value is None or len(self.steps) == 1:
            return value
        return descend(value, self.resolved(scope)[1:])


def descend(value: Value, steps: Steps) -> Value | None:
    """Return the value at ``steps`` below ``value``, or None."""
    found: Value | None = value
    for step in steps:
        if found is None:
            return None
        if type(step) is int:
            members = found.get("L")
            found = members[step] if isinstance(members, list) and step < len(members) else None
        else:
            fields = found.get("M")
            found = fields.get(step) if isinstance(fields, dict) else None
    return found


def shown(steps: Steps) -> str:
    """Return a path as DynamoDB's messages show it: ``[a, [0], b]``."""
    return "[" + ", ".join(f"[{step}]" if isinstance(step, int) else step for step in steps) + "]"


def refuse_overlaps(kind: str, paths: list[Steps]) -> None:
    """Raise Invalid if one path equals or contains another, or two use the same value as a list and as a map.

    ``kind`` names the expression in the error. After sorting, it is enough to compare neighbours rather than all pairs.
    """
    # The key sorts names before list positions, and never compares a string with an integer.
    ordered = sorted(
        paths, key=lambda steps: [(1, step, "") if isinstance(step, int) else (0, 0, step) for step in steps]
    )
    for first, second in pairwise(ordered):
        problem = "overlap" if second[: len(first)] == first else _conflict(first, second)
        if problem:
            raise Invalid(
                f"Invalid {kind}: Two document paths {problem} with each other; must remove or rewrite one of these "
                f"paths; path one: {shown(first)}, path two: {shown(second)}"
            )


def _conflict(first: Steps, second: Steps) -> str:
    """Return "conflict" if, where the paths diverge, one has a list position and the other a name; or else ""."""
    for one, other in zip(first, second, strict=False):
        if one != other:
            return "conflict" if isinstance(one, int) != isinstance(other, int) else ""
    return ""
