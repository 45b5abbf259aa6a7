"""Parse a ProjectionExpression, and select the parts of an item that it names (pure).

A path is a tuple of steps: ``a.b[0]`` is ``("a", "b", 0)``. In DynamoDB's JSON, "M" marks a map and "L" a list.
"""

from typing import Any

from cluster.api.expressions.parser import Parser
from cluster.api.expressions.paths import Path, Steps, descend
from cluster.api.expressions.values import Value
from cluster.contract.store import Item


class ProjectionParser(Parser):
    """Reads a ProjectionExpression."""

    def parse(self) -> tuple[Path, ...]:
        """Parse the comma-separated paths."""
        paths = [self.path()]
        while self.accept(","):
            paths.append(self.path())
        self.finish()
        return tuple(paths)


def project(item: Item, paths: list[Steps]) -> Item:
    """Return only the parts at ``paths``. Nesting is kept, and the chosen members of a list close up in order."""
    chosen: Item = {}
    nested_paths: dict[str, list[Steps]] = {}
    for steps in paths:
        top = steps[0]
        value = item.get(top)  # type: ignore[arg-type]  # a path begins with a name
        if value is None:
            continue
        if len(steps) == 1:
            chosen[top] = value  # type: ignore[index]
        elif descend(value, steps[1:]) is not None:
            nested_paths.setdefault(top, []).append(steps[1:])  # type: ignore[arg-type]
    for name, inner in nested_paths.items():
        chosen[name] = _project_container(item[name], inner)
    return chosen


def _project_container(value: Value, paths: list[Steps]) -> Value:
    """Return the parts of a map or list at ``paths``, all of which exist."""
    groups: dict[str | int, list[Steps]] = {}
    for steps in paths:
        groups.setdefault(steps[0], []).append(steps[1:])
    inner: Any = value.get("M", value.get("L"))
    parts = {step: _project_value(inner[step], rest) for step, rest in groups.items()}
    if "M" in value:
        return {"M": parts}
    return {"L": [parts[position] for position in sorted(parts)]}


def _project_value(value: Value, rest: list[Steps]) -> Value:
    """Return the whole value if a path ends here, or else the parts that the remaining steps select."""
    return value if any(not steps for steps in rest) else _project_container(value, rest)
