"""A parsed YAML value with its file and line (pure).

It is apart from the parser, which a joined canary does not need.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

from fivenines_core.io.encodings import FileError

KeyPath = tuple[str | int, ...]
"""The keys and list positions that lead to a value."""


@dataclass(slots=True)
class Node:
    """A YAML mapping, list or scalar with its file and line.

    ``plain`` marks an unquoted scalar, which may also be a number. ``size`` and ``depth`` measure the subtree, to limit
    alias expansion. ``filled`` has the variables whose values were put into a scalar.
    """

    file: str
    line: int
    value: dict[str, Node] | list[Node] | str
    plain: bool = False
    key_lines: dict[str, int] = field(default_factory=dict)
    size: int = 1
    depth: int = 1
    filled: dict[str, str] | None = None
    unfolded: str | None = None
    """An unquoted scalar of several lines with its line breaks, which YAML replaces by blanks in ``value``."""

    def message(self, path: KeyPath, text: str) -> str:
        """Return ``file:line: key: text`` for this node, which lies at ``path``."""
        return f"{self.file}:{self.line}: {'.'.join(map(str, path))}: {text}"

    def error(self, problem: str, remedy: str) -> FileError:
        """Return a :class:`FileError` at this node's line, for the caller to raise."""
        return FileError(self.file, self.line, f"{problem}; {remedy}")

    @property
    def is_null(self) -> bool:
        """True for an empty value or an unquoted ``null`` or ``~``."""
        return self.plain and self.value in ("", "~", "null", "Null", "NULL")

    def mapping(self) -> dict[str, Node]:
        """Return the keys and values. Raises :class:`FileError` if this is not a mapping."""
        if not isinstance(self.value, dict):
            raise self.error("a mapping is needed here", "write key: value")
        return self.value

    def items(self) -> list[Node]:
        """Return the entries. Raises :class:`FileError` if this is not a list."""
        if not isinstance(self.value, list):
            raise self.error("a list is needed here", "begin each entry with a dash")
        return self.value

    def text(self) -> str:
        """Return the text as written. Raises :class:`FileError` if this is not a scalar."""
        if not isinstance(self.value, str):
            raise self.error("a single value is needed here", "write one word or number, or put it in quotes")
        return self.value

    def as_list(self) -> list[Node]:
        """Return a list's entries, or any other node as a list of one."""
        return self.value if isinstance(self.value, list) else [self]

    def get(self, key: str, *below: str) -> Node | None:
        """Return the node at this path of keys, or None if it is missing or null."""
        child = self.mapping().get(key)
        if child is None or child.is_null:
            return None
        return child.get(*below) if below else child

    def as_written(self) -> Any:
        """Return the subtree as dictionaries, lists and texts. Numbers stay texts too."""
        if isinstance(self.value, dict):
            return {key: child.as_written() for key, child in self.value.items()}
        return [child.as_written() for child in self.value] if isinstance(self.value, list) else self.value

    def leaves(self, *at: str | int) -> Iterator[tuple[KeyPath, Node]]:
        """Yield every scalar under this node with the path of keys that leads to it."""
        if isinstance(self.value, str):
            yield at, self
        else:
            for key, child in self.value.items() if isinstance(self.value, dict) else enumerate(self.value):
                yield from child.leaves(*at, key)
