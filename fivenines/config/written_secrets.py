"""Find a credential that is written in a check's settings, instead of being named as a variable or a file (shell).

A check with such a credential is not sent to joined locations. The settings are walked together with their schema
(``shape``), whose ``marks`` say what each setting holds: a secret, headers, a body, a command and so on. Each of these
has its own heuristic, which looks for a telling name such as ``password``, or for a value that looks like a random key.
"""

import json
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from canary.kinds.short_checks import WrittenCheck
from canary.web.templates import PLACEHOLDER
from fivenines_core.io.schema_shape import SchemaShape, shape_of
from fivenines_core.io.variables import REFERENCE
from fivenines_core.model.masking import SECRET_NAME
from fivenines_core.model.settings import Holds
from fivenines_core.model.tokens import token_spans

_NAMED = "\ue000"
"""A private-use character that replaces ``${VARIABLE}`` or a journey's ``{{placeholder}}``, which only name a value."""
_SECRET_FIELD = re.compile(
    r"(?i)(pass(w(or)?d|phrase)?|pwd|secret|token|credentials?|authorization|cookie|[a-z][_-]?key)$"
)
"""Stricter than ``SECRET_NAME``, because a body or a command has many ordinary fields such as ``key``."""
# Harmless words that contain "key", "auth", "sig" or "pass". They are removed from a name before it is tested.
_ORDINARY_NAME = re.compile(
    r"(?i)keyword|author(?!i[sz])|design|assign|signal|passenger|(idempotency|partition|sort|cache)[_-]?key"
)
_FLAG = re.compile(r"(?i)[01]?|true|false|yes|no|on|off|none")
# A whole URL, or a text that begins with a path or with a variable (\ue000 is ``_NAMED``).
_URL = re.compile(
    r"(?:\w+://(?:(?P<login>[^/?#\s]*)@)?[^/?#\s]*|^(?=[/\ue000]))(?P<path>[^?#\s]*)(?:\?(?P<query>\S*))?"
)
_UUID = re.compile(r"[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}")
_HEX = re.compile(r"[0-9a-fA-F-]+")
_ASSIGNMENT = re.compile(r"""([\w-]+)["']?\s*[=:]\s*["']?(?:(?i:bearer|basic|token)\s+)?([^\s&;,"']+)""")
"""The name and the value in ``token=abc``, ``"token": "abc"`` or ``Authorization: Bearer abc``."""
_OPTION = re.compile(r"""(?<!\S)(--?[\w-]+)\s+["']?([^\s"'-][^\s"']*)""")
"""The name and the value in ``--token abc``."""
_LOGIN_OPTION = re.compile(r"""(?<!\S)(?:-u|--user)[ =]?["']?[^\s:]+:([^\s"']+)""")
"""The password in curl's ``-u ann:abc``."""
_PASSWORD_OPTION = re.compile(
    r"""\b(?:(?:mysql\w*|mariadb[\w-]*)\b[^|;&]*?\s-p|(?:redis|valkey)-cli\b[^|;&]*?\s-a\s+"""
    r"""|(?:sshpass|mongo(?:sh)?)\b[^|;&]*?\s-p\s*)["']?([^\s"']+)"""
)
"""The one-letter options that take a password in common clients."""
_XML_FIELD = re.compile(r"<(?:\w+:)?([\w-]+)(?:\s[^<>]*)?>([^<>]+)</")
# A login in a line-based protocol, such as Redis's AUTH, POP3's PASS or IMAP's LOGIN. The group is the password.
_LOGIN_LINE = re.compile(r"(?im)^(?:AUTH|PASS|\w+ LOGIN) +(?:\S+ +)?(?!(?:TLS|SSL|LOGIN|PLAIN)\s*$)(\S+)\s*$")


def written_secret(settings: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the keys that lead to the first credential in a check's full or shorthand settings, or () if none."""
    return next(_in_settings(settings, shape_of(WrittenCheck), ()), ())


def _in_settings(value: Any, shape: SchemaShape, path: tuple[str, ...]) -> Iterator[tuple[str, ...]]:
    if Holds.EXPECTATION in shape.marks or shape.is_public:
        return
    if Holds.PARAMETERS in shape.marks and isinstance(value, dict):
        yield from ((*path, name) for name, text in value.items() if _is_secret_parameter(name, _text(text)))
    elif Holds.FIELDS in shape.marks:
        if _has_secret_field(value, ""):
            yield path
    elif Holds.COMMAND in shape.marks:
        if _has_secret_argument(" ".join(value) if isinstance(value, list) else value):
            yield path
    elif isinstance(value, dict):
        for name, entry in value.items():
            yield from _in_settings(entry, shape.child(name), (*path, name))
    elif isinstance(value, list):
        for entry in value:
            yield from _in_settings(entry, shape.child(0), path)
    elif isinstance(value, str) and _is_secret_setting(shape, value):
        yield path


def _is_secret_setting(shape: SchemaShape, written: str) -> bool:
    text = _text(written)
    if Holds.SECRET in shape.marks:
        return _NAMED not in text and text not in ("", "null", "~")
    if Holds.BODY in shape.marks:
        return _has_secret_field(written, "") or any(map(_is_literal, _LOGIN_LINE.findall(text)))
    return _has_secret_url(text)


def _text(value: object) -> str:
    """Return the text without what the canary fills in. A variable's default is written in the file, so it stays."""
    # ${TOKEN} becomes ``_NAMED``, ${TOKEN:-abc} becomes abc, and the escape $${ becomes ${.
    text = REFERENCE.sub(lambda match: match["default"] or (_NAMED if match["name"] else "${"), str(value))
    return PLACEHOLDER.sub(_NAMED, text)


def _is_literal(text: str) -> bool:
    """Return whether a value could be a written secret: it has no variable, and is not empty or a mere yes or no."""
    return _NAMED not in text and not _FLAG.fullmatch(text)


def _has_token(text: str, identifier: re.Pattern[str]) -> bool:
    """Return True if the text has something that looks like a random key.

    UUIDs never count, nor does what matches ``identifier``, such as the hexadecimal id of a record in a URL's path.
    """
    text = _UUID.sub("", text)
    return any(not identifier.fullmatch(text[start:end]) for start, end in token_spans(text))


def _is_secret_parameter(name: str, text: str) -> bool:
    """Return whether a header or a query parameter holds a credential, judging by its name and its value."""
    if _has_secret_url(text):
        return True
    if not SECRET_NAME.search(_ORDINARY_NAME.sub("", name)):
        return _has_token(text, _UUID) and name.lower() not in ("user-agent", "accept", "content-type", "host")
    # One cookie may come from a variable while another in the same header is written out.
    cookies = (cookie.partition("=") for cookie in text.split(";") if "=" in cookie)
    return _is_literal(text) or any(SECRET_NAME.search(key) and _is_literal(value) for key, _, value in cookies)


def _has_secret_url(text: str) -> bool:
    for url in _URL.finditer(text):
        user, _, password = (url["login"] or "").partition(":")
        if (password and _NAMED not in password) or _has_token(user, _UUID) or _has_token(url["path"], _HEX):
            return True
        parameters = (parameter.partition("=") for parameter in (url["query"] or "").split("&") if parameter)
        if any(_is_secret_parameter(name, value) for name, _, value in parameters):
            return True
    return False


def _is_secret_field(name: str, text: str) -> bool:
    return bool(_SECRET_FIELD.search(_ORDINARY_NAME.sub("", name))) and _is_literal(text)


def _has_secret_field(value: Any, name: str) -> bool:
    """Search a JSON document, a form, or the text of either. ``name`` is the key of ``value``, or "" at the top."""
    if isinstance(value, dict):
        return any(_has_secret_field(entry, key) for key, entry in value.items())
    if isinstance(value, list):
        return any(_has_secret_field(entry, name) for entry in value)
    if isinstance(value, str) and value.lstrip().startswith(("{", "[")):
        with suppress(ValueError, RecursionError):
            return _has_secret_field(json.loads(value), name)
    text = "" if value is None else _text(value)
    fields = [(name, text), *_ASSIGNMENT.findall(text), *_XML_FIELD.findall(text)]
    return any(_is_secret_field(*field) for field in fields) or _has_secret_url(text)


def _has_secret_argument(line: str) -> bool:
    text = re.sub(r"\$\{?\w+\}?|\$\([^)]*\)", _NAMED, _text(line))  # the shell fills these in
    fields = [*_ASSIGNMENT.findall(text), *_OPTION.findall(text)]
    has_login = any(map(_is_literal, [*_LOGIN_OPTION.findall(text), *_PASSWORD_OPTION.findall(text)]))
    # The leading blank keeps a command such as /usr/bin/check from being read as the path of a URL.
    return has_login or any(_is_secret_field(*field) for field in fields) or _has_secret_url(f" {text}")
