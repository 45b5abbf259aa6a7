"""Fill ``${NAME}`` and ``${NAME:-default}`` in the values of a parsed configuration file (pure).

This happens after parsing, so a variable's value can never change the file's structure. ``$${`` stands for ``${``.
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any
from urllib.parse import quote

from fivenines_core.io.schema_shape import SchemaShape
from fivenines_core.io.yaml_node import KeyPath, Node
from fivenines_core.model.nested_values import map_texts
from fivenines_core.model.settings import Holds, Unset

REFERENCE = re.compile(r"\$\$\{|\$\{(?P<name>[A-Za-z_]\w*)(?::-(?P<default>[^{}]*))?\}|\$\{", re.ASCII)
"""Matches the escape ``$${``, a whole reference, or a stray ``${``. Only a whole reference has a ``name``."""
# In ``https://me:${PASSWORD}@host/``, the first two match the text on either side of the variable. The third matches
# what precedes the variable in ``https://host/?a=1&key=${KEY}``.
_BEFORE_PASSWORD = re.compile(r"\w+://[^/?#@]*")
_AFTER_PASSWORD = re.compile(r"[^/?#]*@")
_BEFORE_PARAMETER = re.compile(r"(?:\w+://|/)[^\s?]*\?(?:\S*&)?[^\s=&]+=")


@dataclass(frozen=True, slots=True)
class Use:
    """One use of a variable, in the scalar ``node`` at the keys ``path``.

    ``shape`` is what the schema allows there. ``value`` is the text that was filled in, and ``before`` is the part of
    the scalar that precedes it.
    """

    name: str
    path: KeyPath
    node: Node
    shape: SchemaShape
    value: str = ""
    before: str = ""

    def message(self, text: str) -> str:
        """Return ``text`` after the file, line and key."""
        return self.node.message(self.path, text)


@dataclass(slots=True)
class Variables:
    """The variables that a file uses: those that were ``filled`` from the environment, and those that are ``unset``."""

    filled: list[Use] = field(default_factory=list)
    unset: list[Use] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)


def fill_variables(
    tree: Node,
    shape: SchemaShape,
    environ: Mapping[str, str],
    stand_in: Callable[[Use], str] = lambda use: f"${{{use.name}}}",
) -> tuple[Node, Variables]:
    """Return a copy of ``tree`` with the variables filled in. ``stand_in`` gives the text for one that is unset."""
    variables = Variables()

    def fill(node: Node, path: KeyPath) -> Node:
        if isinstance(node.value, dict):
            return replace(node, value={key: fill(child, (*path, key)) for key, child in node.value.items()})
        if isinstance(node.value, list):
            return replace(node, value=[fill(child, (*path, index)) for index, child in enumerate(node.value)])
        if "$" not in node.value:
            return node
        return _fill_text(node, path, shape.at(path), environ, stand_in, variables=variables)

    return fill(tree, ()), variables


def _fill_text(
    node: Node,
    path: KeyPath,
    shape: SchemaShape,
    environ: Mapping[str, str],
    stand_in: Callable[[Use], str],
    *,
    variables: Variables,
) -> Node:
    written = node.text()
    text, position = "", 0  # the result so far, and how much of ``written`` it stands for
    filled = {}
    for match in REFERENCE.finditer(written):
        text += written[position : match.start()]
        name, position = match["name"], match.end()
        if name is None:
            # This is the escape $${, or a ${ that begins no valid reference.
            text += "${"
        elif match["default"] is not None and not environ.get(name):
            text += match["default"]
        elif name in environ:
            value = _escape_in_url(environ[name], text, written[position:])
            variables.filled.append(Use(name, path, node, shape, value=value, before=text))
            filled[name] = value
            text += value
        elif Unset.STAYS in shape.marks:
            text += match[0]
        else:
            variables.unset.append(use := Use(name, path, node, shape))
            text += stand_in(use)
    variables.warnings += [node.message(path, warning) for warning in _warnings(written, shape, environ)]
    result = replace(node, value=text + written[position:], filled=filled if "${" in written else None)
    # A variable that is empty or says "null" gives a text, not YAML's null, so treat the scalar as quoted.
    return replace(result, plain=False) if filled and result.is_null else result


def _escape_in_url(value: str, before: str, after: str) -> str:
    """Percent-encode what would end or change the value, if it is the password or a parameter of a URL."""
    if _BEFORE_PASSWORD.fullmatch(before) and _AFTER_PASSWORD.match(after):
        return quote(value, safe="%:")
    if _BEFORE_PARAMETER.fullmatch(before):
        return re.sub("[#&+]", lambda char: quote(char[0]), value)
    return value


def _warnings(written: str, shape: SchemaShape, environ: Mapping[str, str]) -> list[str]:
    warnings, is_command = [], Holds.COMMAND in shape.marks  # a shell has its own uses for $
    for match in REFERENCE.finditer(written):
        name = match["name"]
        if match[0] == "${" and not (is_command or Unset.STAYS in shape.marks):
            warnings.append("this ${ stays as written; write ${NAME} or ${NAME:-default} for a variable, or else $${")
        elif name is None or match["default"] is not None:
            continue
        elif name not in environ and Unset.STAYS in shape.marks:
            warnings.append(f"{name} is not set, so {match[0]} stays as written; set it, or write ${match[0]}")
        elif environ.get(name) == "":
            warnings.append(f"{name} is set but empty; if that is meant, write ${{{name}:-}}")
    # Warn about $NAME without braces. In the middle of a word, it counts only if such a variable is set.
    for match in re.finditer(r"(\w)?(?<!\$)\$([A-Z][A-Z0-9_]{2,})\b", written):
        letter_before, word = match.groups()
        if not is_command and (word in environ or not letter_before):
            # Repeat the name only if it looks like a variable's. Otherwise it may be part of a password.
            name = word if word in environ or "_" in word else "NAME"
            warnings.append(f"${name} stays as written; for the variable, write ${{{name}}}")
    return warnings


def escape_variables(value: Any) -> Any:
    """Return JSON values in which nothing will be taken for a variable when they are loaded."""
    return map_texts(value, lambda text: text.replace("${", "$${"))
