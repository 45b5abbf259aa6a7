"""Add services, their URLs and ``notify`` entries to the text of ``fivenines.yaml``, keeping its comments and layout (pure).

``watch`` and ``import`` use this. Existing text is replaced only where a setting or a service's form changes. The
result is parsed again and must equal the old content plus the additions, so a file in an unsupported YAML style is
rejected instead of damaged.

Each edit parses the text into PyYAML's nodes, whose ``start_mark`` and ``end_mark`` give their offsets in the text, and
splices the new text in there. A collection has either flow style (``[a, b]`` or ``{key: value}``) or block style (one
entry on each line), and is extended in the style that it has.
"""

import re
import textwrap
from collections.abc import Mapping, Sequence
from typing import Any

import yaml

from fivenines_core.io.schema_shape import SchemaShape
from fivenines_core.io.yaml_tree import parse_document
from fivenines_core.io.yaml_values import values_of

Check = str | dict[str, str]
"""A URL, or a mapping with the URL and its settings."""
Services = Mapping[str, Sequence[Check]]
type ServiceSettings = Mapping[str, Mapping[str, Any]]
"""Settings such as ``within``, by service."""
type Notify = Sequence[Mapping[str, Any]]
_NEEDS_DOUBLE_QUOTES = re.compile("[\n\x85\u2028\u2029]|^[“„‘]")
"""A line break of any kind, or a typographic quote at the start, of which loading warns in an unquoted value."""
_NEEDS_QUOTES_IN_BRACKETS = re.compile(r"[\[\]{},?]")
"""Within brackets, these end an unquoted value. A URL has them in a variable, an IPv6 address or a query."""


class NotEditable(Exception):
    """The file cannot be extended safely."""


class _IndentingDumper(yaml.SafeDumper):
    """A YAML dumper that indents list items under their key, as in hand-written files."""

    def increase_indent(self, flow: bool = False, indentless: bool = False) -> None:  # noqa: ARG002 - PyYAML's
        return super().increase_indent(flow, indentless=False)

    def ignore_aliases(self, data: Any) -> bool:  # noqa: ARG002 - PyYAML's
        return True

    def represent_sequence(self, tag: str, sequence: Any, flow_style: bool | None = None) -> yaml.SequenceNode:
        """Write a list of statuses or single words on one line."""
        is_short = all(isinstance(item, int | str) and re.fullmatch(r"[\w-]+", str(item)) for item in sequence)
        return super().represent_sequence(tag, sequence, is_short or flow_style)

    def represent_scalar(self, tag: str, value: Any, style: str | None = None) -> yaml.ScalarNode:
        """Write text with line breaks on one line, with escapes, so that indenting it cannot change it."""
        if '"' in value or "\\" in value:  # selectors and patterns are quoted, as in the manual
            style = "'"
        if _NEEDS_DOUBLE_QUOTES.search(value):
            style = '"'
        return super().represent_scalar(tag, value, style)


class _PositionLoader(yaml.SafeLoader):
    """A YAML loader whose aliases have their own position, instead of that of their anchor."""

    def compose_node(self, parent: yaml.Node | None, index: yaml.Node | int | None) -> yaml.Node:
        event = self.peek_event()  # type: ignore[no-untyped-call]
        node = super().compose_node(parent, index)
        if isinstance(event, yaml.AliasEvent):
            marks: tuple[Any, Any] = (event.start_mark, event.end_mark)
            return yaml.ScalarNode("alias", event.anchor, *marks)
        return node


def add_to_config(text: str, services: Services, notify: Notify, settings: ServiceSettings | None = None) -> str:
    """Return ``text`` with the URLs, settings and new ``notify`` entries added, or raise :class:`NotEditable`."""
    settings = {name: values for name, values in (settings or {}).items() if values}
    try:
        before = values_of(parse_document(text, "the file"), SchemaShape())
        notify = [entry for entry in notify if entry not in (before.get("notify") or [])]
        expected, result = _expected_values(before, services, notify, settings), text
        for name, values in settings.items():
            for key, value in values.items():
                result = _set_service_key(result, name, key, value)
        for name, urls in services.items():
            for url in urls:
                result = _add_url(result, name, url)
        for entry in notify:
            result = _insert(result, ("notify",), [dict(entry)])
        after = values_of(parse_document(result, "the new file"), SchemaShape())
    except (yaml.YAMLError, AttributeError, TypeError, ValueError) as error:
        raise NotEditable(str(error)) from error
    if after != expected:
        raise NotEditable("its YAML is written in an unusual way")
    return result


def add_sections(text: str, sections: Mapping[str, Any]) -> str:
    """Return ``text`` with new keys or list entries in its top-level sections, or raise :class:`NotEditable`."""
    try:
        expected, result = values_of(parse_document(text, "the file"), SchemaShape()), text
        for name, addition in sections.items():
            old = expected.get(name)
            added = values_of(parse_document(_dump({name: addition}), "the additions"), SchemaShape())[name]
            expected[name] = [*(old or ()), *added] if isinstance(added, list) else (old or {}) | added
            result = _insert(result, (name,), addition)
        after = values_of(parse_document(result, "the new file"), SchemaShape())
    except (yaml.YAMLError, AttributeError, TypeError, ValueError) as error:
        raise NotEditable(str(error)) from error
    if after != expected:
        raise NotEditable("its YAML is written in an unusual way")
    return result


def _expected_values(
    before: dict[str, Any], services: Services, notify: Notify, settings: ServiceSettings
) -> dict[str, Any]:
    """Return the values that the edited file must have. ``before`` is not mutated: YAML aliases share objects.

    A service is written as one URL, as a list of checks, or as a mapping that has those under ``checks``.
    """
    expected = dict(before)
    if services or settings:
        expected["services"] = dict(before.get("services") or {})
    for name, values in settings.items():
        service = expected["services"].get(name) or {}
        expected["services"][name] = (service if isinstance(service, dict) else {"checks": service}) | dict(values)
    for name, urls in services.items():
        service = expected["services"].get(name) or []
        if isinstance(service, dict):
            expected["services"][name] = service | {"checks": [*_as_list(service.get("checks")), *urls]}
        else:
            expected["services"][name] = [*_as_list(service), *urls]
    if notify:
        expected["notify"] = [*(before.get("notify") or []), *map(dict, notify)]
    return expected


def _as_list(checks: Any) -> list[Any]:
    return [checks] if isinstance(checks, str) else list(checks or [])


def _set_service_key(text: str, name: str, key: str, value: Any) -> str:
    """Set one key of the service ``name``. A service written as a URL or a list becomes a mapping with ``checks``."""
    services = _find_node(yaml.compose(text, Loader=yaml.SafeLoader), ("services",))
    service = _find_node(services, (name,))
    newline = "\r\n" if "\r\n" in text else "\n"
    if old := _find_node(service, (key,)):  # the key exists, so only its value is replaced
        # A key without a value needs a blank after its colon.
        gap = " " if text[old.start_mark.index - 1] == ":" else ""
        return f"{text[: old.start_mark.index]}{gap}{_inline([value])}{text[old.end_mark.index :]}"
    if isinstance(service, yaml.SequenceNode) and not service.flow_style:
        # The new key and "checks:" go above the first dash, in its column. YAML allows a list at its key's indentation.
        start = service.start_mark.index
        lines = (*_dump({key: value}).splitlines(), "checks:", text[start:])
        return text[:start] + f"{newline}{' ' * service.start_mark.column}".join(lines)
    if isinstance(service, yaml.SequenceNode | yaml.ScalarNode) and service.value:
        # The service is one URL or a list in brackets. ``shop: URL`` first becomes ``shop: {checks: URL}``, and the
        # key is then inserted into that mapping.
        start, end = service.start_mark.index, service.end_mark.index
        checks = text[start:end] if isinstance(service, yaml.SequenceNode) else _inline([service.value])
        # A mapping of settings would not fit on the service's line, so ``checks:`` gets a line of its own instead.
        if isinstance(value, dict) and isinstance(services, yaml.MappingNode) and not services.flow_style:
            indent = " " * (services.start_mark.column + 2)
            text = f"{text[:start].rstrip()}{newline}{indent}checks: {checks}{text[end:]}"
        else:
            text = f"{text[:start]}{{checks: {checks}}}{text[end:]}"
    return _insert(text, ("services", name), {key: value})


def _add_url(text: str, name: str, url: Check) -> str:
    """Add one URL or check to the service ``name``, whether the file has it as a URL, a list or a mapping."""
    root = yaml.compose(text, Loader=yaml.SafeLoader)
    is_mapping = isinstance(_find_node(root, ("services", name)), yaml.MappingNode)
    path = ("services", name, "checks") if is_mapping else ("services", name)
    node = _find_node(root, path)
    if isinstance(node, yaml.ScalarNode) and node.value:  # a single URL
        start, end = node.start_mark.index, node.end_mark.index
        first = text[start:end]
        if not node.style and _NEEDS_QUOTES_IN_BRACKETS.search(node.value):
            first = _inline([node.value])
        return f"{text[:start]}[{first}, {_inline([url])}]{text[end:]}"
    return _insert(text, path, [url])


def _find_node(node: yaml.Node | None, path: Sequence[str]) -> yaml.Node | None:
    for name in path:
        pairs = node.value if isinstance(node, yaml.MappingNode) else ()
        node = next((value for key, value in pairs if key.value == name), None)
    return node


def _insert(text: str, path: tuple[str, ...], addition: dict[str, Any] | list[Any]) -> str:
    """Append ``addition`` to the YAML node at ``path``, creating any missing parent keys."""
    root = yaml.compose(text, Loader=_PositionLoader)
    node = _find_node(root, path)
    if node is None and path:
        return _insert(text, path[:-1], {path[-1]: addition})
    if isinstance(node, yaml.CollectionNode) and node.flow_style:
        inner = _inline(addition)
        at = _content_end(text, node.value[-1]) if node.value else node.start_mark.index + 1
        return f"{text[:at]}{', ' if node.value else ''}{inner}{text[at:]}"
    # In block style, the addition is indented to ``column``, and goes below the line that contains the offset ``at``.
    if node is root:  # both are None in an empty file
        column, at = (node.start_mark.column if node else 0), len(text)
    elif isinstance(node, yaml.CollectionNode):
        # A mapping with an anchor starts at the anchor, and not at its first key.
        first = node
        if isinstance(node, yaml.MappingNode):
            first, _value = node.value[0]
        column = first.start_mark.column
        at = _comments_end(text, _content_end(text, node), column)
    else:  # a key without a value
        assert node is not None
        at = node.end_mark.index
        line = text[text.rfind("\n", 0, at) + 1 : at]
        column = len(line) - len(line.lstrip()) + 2
    return _insert_lines(text, at, textwrap.indent(_dump(addition), " " * column), blank_line=node is root)


def _insert_lines(text: str, at: int, lines: str, *, blank_line: bool) -> str:
    """Insert ``lines`` below the line that contains offset ``at``, using the file's own line endings."""
    line_end = text.find("\n", at)
    below = len(text) if line_end == -1 else line_end + 1
    before = text[:below]
    gap = "\n" if before and not before.endswith("\n") else ""
    gap += "\n" if blank_line and before.strip() else ""
    new = gap + lines
    return before + (new.replace("\n", "\r\n") if "\r\n" in text else new) + text[below:]


def _content_end(text: str, node: yaml.Node | tuple[yaml.Node, yaml.Node]) -> int:
    """Return the offset where a node's content ends; PyYAML's end mark includes trailing space and comments."""
    last = node[1] if isinstance(node, tuple) else node  # an entry of a mapping is a pair of a key and a value
    if isinstance(last, yaml.CollectionNode) and not last.flow_style and last.value:
        return _content_end(text, last.value[-1])
    return len(text[: last.end_mark.index].rstrip())


def _comments_end(text: str, at: int, column: int) -> int:
    """Return the end of the comments below ``at`` that are indented beyond ``column``.

    They belong to the last entry, so a new entry goes below them. Otherwise a setting that is commented out would
    become part of the new entry when someone removes its #.
    """
    # The rest of the line, and then any number of such comments, each of which may follow blank lines.
    comments = re.compile(rf".*(?:\n(?:[ \t\r]*\n)* {{{column + 1},}}#.*)*").match(text, at)
    return comments.end() if comments else at


def _inline(entries: dict[str, Any] | list[Any]) -> str:
    """Return the entries on one line, without the brackets around them: ``a, b`` or ``key: value``."""
    return _dump(entries, flow=True)[1:-1]


def _dump(value: dict[str, Any] | list[Any], *, flow: bool = False) -> str:
    written = yaml.dump(
        value, Dumper=_IndentingDumper, default_flow_style=flow, sort_keys=False, width=1_000_000, allow_unicode=True
    )
    return written.strip() if flow else written
