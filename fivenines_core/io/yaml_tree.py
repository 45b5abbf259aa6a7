"""Parse YAML into a tree of strings with line numbers. Every YAML file is read through this module (pure).

Only PyYAML's parser is used. Its own tree would keep the last of two duplicate keys, turn ``10:00`` into 600, and
expand aliases without a limit.
"""

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import Any

import yaml

from fivenines_core.io.encodings import FileError
from fivenines_core.io.yaml_node import Node

MAX_DEPTH = 64
_FAST_LOADER = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
_UNICODE_SPACE = re.compile("[\xa0\u2000-\u200a\u202f\u3000]")
_TEXT_TAGS = {"!", "str", "timestamp"}
_OTHER_TAGS = {"int", "float", "bool", "null", "map", "seq"}


def parse_documents(text: str, file: str) -> list[Node]:
    """Parse ``text`` and return its non-empty documents. Raises :class:`FileError`."""
    # Remove byte order marks, which concatenated files have in the middle too, and the DOS end-of-file mark.
    text = re.sub(r"(?m)^\ufeff", "", text).rstrip("\x1a")
    if control := yaml.reader.Reader.NON_PRINTABLE.search(text):
        line = text.count("\n", 0, control.start()) + 1
        raise FileError(file, line, f"not YAML: the control character U+{ord(control[0]):04X}; remove it")
    try:
        text = _normalize_spaces(text)
        return _Composer(text, file, _FAST_LOADER).documents()
    except yaml.MarkedYAMLError as error:
        if isinstance(error, yaml.scanner.ScannerError):  # only the slow parser accepts JSON's escapes for emoji
            with suppress(yaml.YAMLError, ValueError, OverflowError):
                return _Composer(text, file, yaml.SafeLoader).documents()
        raise _syntax_error(error, text, file) from None


def parse_document(text: str, file: str) -> Node:
    """Parse ``text`` as a single mapping; an empty file gives an empty one. Raises :class:`FileError`."""
    first, *others = parse_documents(text, file) or [Node(file, 1, {})]
    if others:
        raise others[0].error("a second document begins here", "remove the --- above it")
    if not isinstance(first.value, dict):
        raise first.error("the file must hold keys and values", "write a mapping, key: value")
    return first


def _normalize_spaces(text: str) -> str:
    """Replace Unicode spaces, which come with examples copied from web pages, by plain ones, except within values."""
    if not _UNICODE_SPACE.search(text):
        return text
    text = re.sub(r"(?m)^\s+", lambda indent: _UNICODE_SPACE.sub(" ", indent[0]), text)
    # Replace them all so that the text can be scanned, then put the original text of each scalar back.
    plain = list(_UNICODE_SPACE.sub(" ", text))
    for token in yaml.scan("".join(plain), _FAST_LOADER):
        if isinstance(token, yaml.ScalarToken):
            assert token.start_mark is not None  # the scanner gives every token its position
            assert token.end_mark is not None
            span = slice(token.start_mark.index, token.end_mark.index)
            plain[span] = text[span]
    return "".join(plain)


def _syntax_error(error: yaml.MarkedYAMLError, text: str, file: str) -> FileError:
    """Build an error with advice on the fix. It does not quote the line, which may hold a password."""
    line = error.problem_mark.line + 1 if error.problem_mark else 1
    begun = error.context_mark.line + 1 if error.context_mark else line
    written = "".join(text.splitlines()[line - 1 : line])
    if written.startswith("```"):
        return FileError(file, line, "not YAML: a Markdown fence; remove the lines with ```")
    if re.match(r"[ -]*\t", written):
        return FileError(file, line, "not YAML: a tab indents this line; use spaces")
    remedy = "check the syntax: indentation, brackets, and quotes around a value with : # * @ % , [ or {"
    if "escape" in str(error.problem) or "hex" in str(error.problem):
        remedy = "put a value with backslashes in single quotes"
    elif re.search(r"""[:-] +(["'])[^"']*\1 *[^\s#,:}\]]""", written):  # as in title: "Shop" checkout
        remedy = "text follows a closing quote, so put the whole value in quotes of the other kind"
    elif re.search(r"[:-] +>=? *\d", written):
        remedy = (
            "a value cannot begin with > unless it is in quotes; "
            "in an SLA, write 'over' or 'at least', and for another limit, write the number alone"
        )
    elif "${" in written:
        remedy = "within […] or {…}, put a value with ${NAME} in quotes"
    within = f" in what begins on line {begun}" if begun != line else ""
    return FileError(file, line, f"not YAML: {error.problem}{within}; {remedy}")


class _Composer:
    """Builds :class:`Node` trees from the parser's events.

    All methods draw from one iterator. ``_node`` consumes the events of a node's children too, so ``documents`` sees
    only those of the roots. The children of a mapping are its keys and values in turn.
    """

    def __init__(self, text: str, file: str, parser: Any) -> None:
        self._events: Iterator[Any] = yaml.parse(text, parser)
        self._lines = text.splitlines()
        self._file = file
        self._anchors: dict[str, Node] = {}
        # The total size that aliases may add. Without a limit, nested aliases can expand a small file exponentially.
        self._alias_budget = 100_000 + len(text)

    def documents(self) -> list[Node]:
        roots = (self._node(event, 0) for event in self._events if isinstance(event, yaml.NodeEvent))
        return [node for node in roots if not node.is_null]

    def _node(self, event: Any, depth: int) -> Node:
        node = Node(self._file, event.start_mark.line + 1, "")
        if isinstance(event, yaml.AliasEvent):
            return self._resolve_alias(node, str(event.anchor), depth)
        if depth > MAX_DEPTH:
            raise node.error(f"nested more than {MAX_DEPTH} levels deep", "check the brackets")
        tag = (event.tag or "").removeprefix("tag:yaml.org,2002:")
        if tag and tag not in _TEXT_TAGS | _OTHER_TAGS:
            raise node.error("not YAML that fivenines reads: a tag", "put a value that begins with ! in quotes")
        if isinstance(event, yaml.ScalarEvent):
            # For the alias budget, each 100 characters count as one more node.
            node.value, node.size = event.value, 1 + len(event.value) // 100
            # A plain scalar may later be read as a number or a flag. Its tag decides that, or else the lack of quotes.
            node.plain = (tag in _OTHER_TAGS) if tag else not event.style
            node.unfolded = self._unfold(event)
            if node.plain and re.fullmatch("[“„‘].*[”“’]", event.value):
                raise node.error("typographic quotes", 'write straight ones: "…"')
        else:
            children = []
            while not isinstance(below := next(self._events), yaml.CollectionEndEvent):
                children.append(self._node(below, depth + 1))
            node.size += sum(child.size for child in children)
            node.depth += max((child.depth for child in children), default=0)
            node.value = children
            if isinstance(event, yaml.MappingStartEvent):
                node.value, node.key_lines = _build_mapping(children)
        if event.anchor:
            self._anchors[event.anchor] = node
        return node

    def _unfold(self, event: Any) -> str | None:
        """Return an unquoted scalar of several lines with its line breaks, and without its anchor or tag."""
        if event.style or event.end_mark.line == event.start_mark.line:
            return None
        lines = self._lines[event.start_mark.line : event.end_mark.line + 1]
        lines[-1] = lines[-1][: event.end_mark.column]
        lines[0] = lines[0][event.start_mark.column :]
        written = "\n".join(line.strip() for line in lines)
        # The event's text begins with any "&anchor" or "!tag", and with the comments between those and the value.
        return re.sub(r"^([&!]\S*\s*|#.*\s*)+", "", written)

    def _resolve_alias(self, alias: Node, anchor: str, depth: int) -> Node:
        node = self._anchors.get(anchor)
        if node is None:
            raise alias.error("an alias without an anchor above it", "put a value that begins with * in quotes")
        self._alias_budget -= node.size
        if self._alias_budget < 0 or depth + node.depth > MAX_DEPTH:
            raise alias.error("the aliases make this file too large", "use fewer aliases within anchors")
        return node


def _build_mapping(children: list[Node]) -> tuple[dict[str, Node], dict[str, int]]:
    """Return a mapping's values and line numbers by key, applying ``<<`` merges.

    The mapping's own keys win over merged ones, and earlier merged mappings over later ones (yaml.org/type/merge.html).
    """
    values: dict[str, Node] = {}
    lines: dict[str, int] = {}
    merged: list[Node] = []
    for key, value in zip(children[::2], children[1::2], strict=True):
        name = key.text()
        if name in lines:
            raise key.error(
                f"'{name}' is written twice, on line {lines[name]} and line {key.line}",
                "join the two, or in a list put a dash before each entry",
            )
        if name == "<<" and key.plain:
            merged = value.as_list() + merged
        else:
            values[name], lines[name] = value, key.line
    for other in merged:
        values, lines = other.mapping() | values, other.key_lines | lines
    return values, lines
