"""Find values that are well-formed but probably not what was meant (pure).

A "leaf" is a single value in the file. It is ``plain`` if it has no quotes, and ``filled`` if a variable was filled
into it. A setting's ``marks`` come from the schema, and say what kind of value it holds.
"""

import re
from collections.abc import Iterator
from http import HTTPStatus

from canary.web.conditions import TYPOGRAPHIC_QUOTES
from canary.web.shorthand import is_quoted_status
from cfa.config import CfaConfig
from fivenines.config.kind_doubts import kind_doubts
from fivenines_core.io.schema_shape import SchemaShape
from fivenines_core.io.validation_errors import locate, written_key
from fivenines_core.io.yaml_node import KeyPath, Node
from fivenines_core.model.input_kinds import LIST_MARKS, ListOf
from fivenines_core.model.name_lists import split_words
from fivenines_core.model.settings import Holds

_STATUS_LIST = re.compile(r"[1-5](\d\d|xx)(\s*(,|\bor\b|\|)\s*[1-5](\d\d|xx))+")
_TWO_URLS = re.compile(r"\s*\w+://\S+\s+(?:[-*]\s*)?\w+://")
_STATUS_LINE = re.compile(r"(?i)(?:HTTP(?:/[\d.]+)? |status:? )?([1-5]\d\d)[ (-]*([a-z -]*)\)?")
_STATUS_PHRASES = {str(status.value): status.phrase.lower() for status in HTTPStatus}
_VARIABLE_AS_HOST = re.compile(r"https?://[\w.-]*\$[^{@][^@]*")
# In https://ann:12/ab@shop.example, the slash in the password makes "ann:12" read as the host and port.
_POSSIBLE_LOGIN = re.compile(r"https?://(?!localhost:)[A-Za-z][\w.-]*:\d*[/?#][^=@]*[^/=@]@[A-Za-z]")
_DOCUMENTS = frozenset({Holds.FIELDS, Holds.EXPECTATION})
"""The marks of settings under which users may write keys of their own: a JSON body, an expected document and so on."""
_FREE_TEXT = _DOCUMENTS | {Holds.PARAMETERS, Holds.BODY, Holds.SECRET_URL}
"""The marks of settings that may hold any text, so that what looks like a mistyped URL may well be meant."""


def mistakes(tree: Node, shape: SchemaShape) -> Iterator[str]:
    """Yield an error for each value that would be misread, and for a secret in the file."""
    for path, leaf in tree.leaves():
        setting = shape.at(path)
        entries = split_words(leaf.text()) if ListOf.WORDS in setting.marks else [leaf.text()]
        if any(map(_TWO_URLS.match, entries)) and not setting.marks & _FREE_TEXT:
            is_list = "array" in setting.types or isinstance(path[-1], int)
            before_each = "a dash" if is_list else f"a dash and '{path[-1]}:'"
            yield leaf.message(path, f"several URLs in one value; write a list, with {before_each} before each URL")
        if setting.marks & LIST_MARKS and leaf.plain and re.match(r"[-*•]\w", leaf.text()):
            yield leaf.message(path, "in a list, write a dash and a blank before each entry")
        if _VARIABLE_AS_HOST.fullmatch(leaf.text()) and not setting.marks & _FREE_TEXT:
            yield leaf.message(path, "a host name has no $; for a variable, write ${NAME}")
        if leaf.plain and not leaf.text() and leaf.filled is None and shape.at(path[:-1]).marks & _DOCUMENTS:
            yield leaf.message(
                path[:-1],  # the key may be the end of a password
                "a key has no value; write a blank after each colon, quotes around a value with a comma, or null",
            )
        if Holds.SECRET_URL in setting.marks and not setting.is_public and "://" in leaf.text() and leaf.filled is None:
            yield leaf.message(
                path, "this address is a secret: write it to a file of its own and name that, or write ${NAME}"
            )


def doubts(tree: Node, shape: SchemaShape, cfa: CfaConfig) -> Iterator[str]:
    """Yield a warning for each doubtful value. ``cfa`` has the inventory."""
    for path, leaf in tree.leaves():
        is_free = bool(shape.at(path).marks & _FREE_TEXT)
        if path[-1] == "notify" and leaf.is_null and not is_free:
            yield leaf.message(path, "it is empty, so it notifies nobody; add a destination, or remove it")
        if path[0] in ("services", "defaults") and not is_free and (doubt := _url_doubt(leaf.text())):
            yield leaf.message(path, doubt)
        if doubt := _setting_doubt(tree, path, leaf):
            yield leaf.message(path, doubt)
        for doubt in kind_doubts(leaf, shape.at(path)):
            yield leaf.message(path, doubt)
    yield from _unreachable_latency_limits(tree, cfa)


def _setting_doubt(tree: Node, path: KeyPath, leaf: Node) -> str | None:
    """Return a warning about a check's ``expect``, ``require``, ``json`` or the like, or None."""
    text = leaf.text()
    setting = next(key for key in reversed(path) if isinstance(key, str))  # the last key that is no index into a list
    has_wrong_quotes = (leaf.plain and text.startswith(TYPOGRAPHIC_QUOTES)) or re.search(r"[“„]\w+[”“]\s*:", text)
    pattern = text.partition(" matches ")[2] if setting == "require" else text
    if setting in ("require", "lacks_pattern") and re.fullmatch(r"/[^/]+/[gimsu]*", pattern):  # JavaScript's /error/i
        return "the slashes are part of this pattern; remove them, or write [/] if the text has them"
    if setting in ("expect", "expect_body", "lacks") and has_wrong_quotes:
        return 'the typographic quotes are part of this text; write straight ones: "…"'
    if setting == "json" and leaf.plain and re.match(r"\w+[:=](?!//)", text):
        return "this is sent as one text; for keys and values, write a colon and a blank after each key"
    below_service = path[2:]  # a service may itself be called "expect"
    if setting == "expect" and "expect" in below_service[-2:]:  # the last key may be an index into a list
        return _status_doubt(tree, path, leaf)
    return None


def _status_doubt(tree: Node, path: KeyPath, leaf: Node) -> str | None:
    """Warn if ``expect``, which takes a status or a text of the body, is read as the one and meant as the other."""
    text = leaf.text()
    if not (leaf.plain or leaf.filled) and is_quoted_status(text) and _lacks_http_status(tree, path):
        return "this is read as a status; remove the quotes, or for a text write expect_body"
    is_misread_line = _is_status_line(text) and _lacks_http_status(tree, path)
    if is_misread_line or (leaf.plain and _STATUS_LIST.fullmatch(text)):
        statuses = ", ".join(re.findall(r"[1-5][0-9x]{2}", text))
        return f"this is read as a text of the body; for statuses write status: [{statuses}]"
    return None


def _is_status_line(text: str) -> bool:
    """Return whether a text is a status with words around it, such as ``200 OK`` or ``HTTP/1.1 200``."""
    line = _STATUS_LINE.fullmatch(text)
    if line is None or text.isdigit():
        return False
    status, phrase = line.groups()
    return phrase.lower() in ("", _STATUS_PHRASES.get(status))


def _lacks_http_status(tree: Node, path: KeyPath) -> bool:
    """Return whether the ``expect`` at ``path`` belongs to an HTTP check that has no setting for the status."""
    expect_path = path if path[-1] == "expect" else path[:-1]  # without the index into a list
    _, check_node, _ = locate(expect_path[:-1], tree)
    check = check_node.mapping()
    url = written_key("url", check)
    is_http = url is not None and str(check[url].value).startswith(("http", "/"))
    return is_http and check.keys().isdisjoint(("status", "expect_status"))


def _url_doubt(text: str) -> str | None:
    if re.fullmatch(r"\w+://\S+\s+", text):
        return "this URL ends with a blank, which is sent as part of it; remove it, or write %20"
    if _POSSIBLE_LOGIN.match(text):
        return "this @ is read as part of the path; write it as %40, or for a login use username and password_file"
    return None


def _unreachable_latency_limits(tree: Node, cfa: CfaConfig) -> Iterator[str]:
    for name, objective in cfa.objectives.slow.items():
        service, limit = cfa.inventory.services.get(name), objective.limit_ms / 1000
        checks = [check for check in service.checks.values() if check.timeout_seconds <= limit] if service else []
        if not checks:
            continue
        shorthand_path = ("services", name, "slow")
        path, node, _ = locate(shorthand_path, tree)
        timeout_key = "within"
        # ``locate`` stops at the last key that exists, so a shorter path means that the limit is not in ``services``.
        if len(path) < len(shorthand_path):
            path, node, _ = locate(("cfa", "objectives", "slow", name), tree)
            timeout_key = "deadline_seconds"
        yield node.message(
            path,
            f"{checks[0].id} can never be slow, because it fails after {checks[0].timeout_seconds:g} s; "
            f"set {timeout_key} above {limit:g} s, or lower this limit",
        )
