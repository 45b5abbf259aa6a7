"""Read the YAML of other tools, wherever it is nested, and keep track of the keys that were read (pure)."""

import base64
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Protocol

from fivenines.importing.texts import VARIABLE
from fivenines_core.io.encodings import FileError
from fivenines_core.io.quantities import parse_duration
from fivenines_core.io.yaml_node import Node
from fivenines_core.io.yaml_tree import parse_documents

SOURCE_KEYS = re.compile(r"""(?m)^[ \t{-]*["']?(endpoints|conditions|maintenance|external-endpoints|suites|alerting|sites|modules|job_name|alert|targets)["']?:|^(ui|connectivity|security|announcements):|^kind: (ConfigMap|ScrapeConfig|PodMonitor)""")  # fmt: skip
"""Matches text that may configure one of the tools, even if it is not valid YAML."""
_TRUE, _FALSE = ("true", "yes", "on", "y"), ("false", "no", "off", "n")
_OPEN, _CLOSE, _BINARY = "\ue000", "\ue001", "\ue002"
"""Private-use characters that replace what the YAML parser refuses: the braces of ``${NAME}``, and ``!!binary``."""


class Files(Protocol):
    """The files that a source refers to. Their paths are often those inside a container."""

    def find(self, pattern: str, near: str) -> list[str]:
        """Return the files on this machine that a path or glob, written in the file ``near``, stands for."""

    def read(self, file: str) -> str:
        """Return the text of a file. Raises ``ValueError``."""


def parse_source(text: str, file: str) -> list[Node]:
    """Parse the YAML documents in ``text``, even a template such as ``{url: ${URL}}``.

    That is valid YAML only once the variable is filled in, so its braces are hidden from the parser on a second try.
    A tag ``!!binary`` is replaced by the character ``_BINARY`` before its base64 text, for :meth:`Section.binary`.
    """
    text = re.sub(r"""!!binary +["']?([A-Za-z0-9+/=]+)["']?""", rf"{_BINARY}\1", text)
    try:
        return parse_documents(text, file)
    except FileError:
        hidden = re.sub(r"\$\{([^{}\n]*)\}", rf"${_OPEN}\1{_CLOSE}", text)
        braces = str.maketrans(_OPEN + _CLOSE, "{}")
        return [map_texts(node, lambda value: value.translate(braces)) for node in parse_documents(hidden, file)]


def map_texts(node: Node, convert: Callable[[str], str]) -> Node:
    """Return a copy of the tree with each scalar converted."""
    if isinstance(node.value, dict):
        return replace(node, value={key: map_texts(child, convert) for key, child in node.value.items()})
    if isinstance(node.value, list):
        return replace(node, value=[map_texts(child, convert) for child in node.value])
    return replace(node, value=convert(node.value))


def mappings(nodes: Iterable[Node], problems: list[str]) -> Iterator[Node]:
    """Yield every mapping at any depth, also those in a text that holds a file, as in a ConfigMap."""
    for node in nodes:
        if isinstance(node.value, dict):
            yield node
            yield from mappings(node.value.values(), problems)
        elif isinstance(node.value, list):
            yield from mappings(node.value, problems)
        elif "\n" in node.value and SOURCE_KEYS.search(node.value):
            try:
                embedded = parse_source("\n" * node.line + node.value, node.file)  # keeps the file's line numbers
            except FileError as error:
                problems.append(str(error))
            else:
                yield from mappings((inner for inner in embedded if not isinstance(inner.value, str)), problems)


def children(node: Node, key: str) -> list[Node]:
    """Return the entries of the list or the values of the mapping at ``key``, or nothing if it is neither."""
    child = node.get(key) if isinstance(node.value, dict) else None
    if child is None or isinstance(child.value, str):
        return []
    return list(child.value.values()) if isinstance(child.value, dict) else child.value


def has_key(node: Node, *keys: str) -> bool:
    """Return True if ``node`` is a mapping with one of ``keys``."""
    return isinstance(node.value, dict) and any(key in node.value for key in keys)


def origin(node: Node) -> str:
    """Return ``file:line``."""
    return f"{node.file}:{node.line}"


class Section:
    """A mapping of the source. It remembers which keys were read, so that no setting is dropped unnoticed.

    A value of the wrong type raises ``ValueError``. Where a number, duration or flag is a variable, its value is taken
    from ``environ``; without one, the default applies and :meth:`leftovers` reports it.
    """

    def __init__(self, node: Node, environ: Mapping[str, str], path: str = "") -> None:
        """Wrap ``node``, which is found at the dotted ``path``."""
        if not node.is_null and not isinstance(node.value, dict):
            raise ValueError(f"{path.rstrip('.') or 'the entry'} must be a mapping of keys and values")
        self.node = replace(node, value={}) if node.is_null else node
        self._environ, self._path = environ, path
        self._read: set[str] = set()
        self._unset: list[str] = []
        self._below: dict[str, list[Section]] = {}

    def __contains__(self, key: str) -> bool:
        """Return True if ``key`` has a value. This does not count as reading it."""
        return self.node.get(key) is not None

    def ignore(self, *keys: str) -> None:
        """Mark keys that have no effect on the check."""
        self._read.update(keys)

    def skip(self, *keys: str) -> list[str]:
        """Mark keys that only affect how a check is presented, and return a note on each one that has a value."""
        self.ignore(*keys)
        return [f"{self._path}{key} is not imported" for key in keys if key in self]

    def text(self, key: str, default: str = "") -> str:
        """Return a single value as it is written."""
        return default if (node := self._take(key)) is None else self._scalar(node, key)

    def binary(self, key: str) -> bytes | None:
        """Return a value that is tagged ``!!binary``, or None for any other."""
        node = self._take(key)
        if node is None or not isinstance(node.value, str) or not node.value.startswith(_BINARY):
            return None
        return base64.b64decode(node.value[1:])

    def texts(self, key: str) -> list[str]:
        """Return a list of single values."""
        return [] if (node := self._take(key)) is None else [self._scalar(item, key) for item in node.as_list()]

    def pairs(self, key: str) -> dict[str, str]:
        """Return a mapping of single values, such as headers."""
        section = self.section(key)
        return {name: section.text(name) for name in section.node.mapping()}

    def flag(self, key: str, *, default: bool = False) -> bool:
        """Return true or false."""
        text = self._filled(key).lower()
        if text and text not in _TRUE + _FALSE:
            raise ValueError(f"{self._path}{key} must be true or false")
        return text in _TRUE if text else default

    def number(self, key: str, default: int = 0) -> int:
        """Return a whole number."""
        text = self._filled(key)
        if text and not re.fullmatch(r"-?[0-9]{1,12}", text):
            raise ValueError(f"{self._path}{key} must be a whole number")
        return int(text) if text else default

    def seconds(self, key: str, default: float = 0) -> float:
        """Return a duration; zero means the default."""
        text = self._filled(key)
        if text in ("", "0"):
            return default
        with suppress(ValueError):
            if text[-1].isalpha():
                return parse_duration(text) or default
        raise ValueError(f"{self._path}{key} must be a duration with a unit, such as 30s")

    def section(self, key: str) -> Section:
        """Return the mapping at ``key``, which is empty if the key is missing."""
        if key not in self._below:
            node = self._take(key) or replace(self.node, value={})
            self._below[key] = [Section(node, self._environ, f"{self._path}{key}.")]
        return self._below[key][0]

    def sections(self, key: str) -> Sequence[Section]:
        """Return the mappings in the list at ``key``."""
        if key not in self._below:
            items = node.as_list() if (node := self._take(key)) else []
            self._below[key] = [Section(item, self._environ, f"{self._path}{key}.") for item in items]
        return self._below[key]

    def wrap(self, node: Node) -> Section:
        """Return a separate section for ``node``, with the same variables."""
        return Section(node, self._environ)

    def leftovers(self) -> list[str]:
        """Return a remark on each key that was not read, and on each variable that had no value."""
        unread = [key for key in self.node.mapping() if key not in self._read and key in self]
        return [
            *(f"{self._path}{key} is not imported" for key in unread),
            *self._unset,
            *(remark for sections in self._below.values() for section in sections for remark in section.leftovers()),
        ]

    def _take(self, key: str) -> Node | None:
        self._read.add(key)
        return self.node.get(key)

    def _scalar(self, node: Node, key: str) -> str:
        if not isinstance(node.value, str):
            raise ValueError(f"{self._path}{key} must be a single value")  # noqa: TRY004 -- a fault of the file
        if node.value.startswith(_BINARY):
            raise ValueError(f"{self._path}{key} holds binary data, which fivenines does not accept there")
        return node.value

    def _filled(self, key: str) -> str:
        """Return the text with its variables filled in. If one has no value, note that and return an empty text."""
        text = self.text(key)
        if unset := [name for name, default in VARIABLE.findall(text) if name not in self._environ and not default]:
            self._unset.append(f"{self._path}{key} has its default, because {unset[0]} was not set during the import")
            return ""
        return VARIABLE.sub(lambda match: self._environ.get(match[1]) or match[2] or "", text).strip()


def local_file(files: Files, section: Section, key: str) -> str:
    """Return the path on this machine of the file that ``key`` names. Raises ``ValueError`` if there is none."""
    path = section.text(key)
    if not (found := files.find(path, section.node.file)):
        raise ValueError(f"its {key} {path} is not here; copy it beside {section.node.file} and import again")
    return found[0]
