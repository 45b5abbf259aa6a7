"""What a model refuses in a file, in plain words: ``file:line: key: remedy``, never with a password (pure; a contract module)."""

import difflib
import re
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from typing import Any

from fivenines_core.io.yaml_tree import Node
from fivenines_core.io.yaml_values import Shape

SHOWN_MOST = 20
_WORDS = {
    "missing": "this key is missing",
    "union_tag_not_found": "the key {discriminator} is missing",
    "union_tag_invalid": "{discriminator} is one of {expected_tags}, not {tag}",
    "literal_error": "write {expected}, not {given}",
    "enum": "write {expected}, not {given}",
    "greater_than": "write more than {gt}, not {given}",
    "greater_than_equal": "write at least {ge}, not {given}",
    "less_than": "write less than {lt}, not {given}",
    "less_than_equal": "write at most {le}, not {given}",
    "too_short": "name at least {min_length}",
    "too_long": "name at most {max_length}, not {actual_length}",
    "string_too_short": "it must not be empty",
    "string_too_long": "write at most {max_length} characters",
    "string_type": "write one text, not {given}",
    "value_error": "{error}",
    "path": "write one path, not {given}",
    "int": "write a whole number in digits alone, not {given}",
    "float": "write a number such as 2 or 0.5, not {given}",
    "bool": "write true or false, not {given}",
    "tuple": "write a list: [first, second], or a dash before each entry",
    "dict": "write keys and values here, with a blank after each colon",
    "model": "write keys and values here, with a blank after each colon",
}
"""By pydantic's type of error, or by its first word."""
_PATTERNS = {
    r"^([01]\d|2[0-3]):[0-5]\d$": "write a time of day such as 09:30 or 18:00",
    "^[^/]+$": "write a name without /",
}
_OTHER_TOOLS = {
    "timeout": ("within", "deadline_seconds"),
    "interval": ("every", "cadence_seconds"),
    "status": ("expect_status",),
}
"""What other monitors call our keys."""
_LOGIN = re.compile(
    r"(?<=://)\S+@|(?<![^\s'\"])(?!mailto:)[^\s:/'\"]+:(?!//)\S+@|(?<=://)[^\s/:]+:(?!\d|PORT)[^@;]{1,99}@"
)
_QUERY = re.compile(r"\?[\w-]+=[^\s'\"]+")


def without_secrets(message: str) -> str:
    """The message without the login and the query of any address in it."""
    message = re.sub(r"\S{500,}", "…", message)  # nobody reads such a word, and _LOGIN is slow on it
    return _QUERY.sub("?…", _LOGIN.sub("…@", message))


def listed(lines: Iterable[str]) -> str:
    """The first mistakes, and how many more there are."""
    found = list(dict.fromkeys(lines))
    more = [f"… and {len(found) - SHOWN_MOST} more"] if len(found) > SHOWN_MOST else []
    return "\n".join([*map(without_secrets, found[:SHOWN_MOST]), *more])


def explained(errors: Sequence[Mapping[str, Any]], tree: Node, shape: Shape) -> str:
    """One line for each of pydantic's ``errors`` about the values of ``tree``."""
    above = {error["loc"][:length] for error in errors for length in range(len(error["loc"]))}
    own = (one for one in errors if one["type"] != "too_short" or one["loc"] not in above)  # short by its wrong entries
    return listed(_line(error, tree, shape) for error in own)


def _line(error: Mapping[str, Any], node: Node, shape: Shape) -> str:
    """A location also has parts that are in no file, such as the kind that a value was taken for."""
    line, parent, keys = node.line, shape, []
    for part in error["loc"]:
        if isinstance(node.value, dict) and part in node.value:
            line, node = node.key_lines[part], node.value[part]
        elif isinstance(node.value, list) and isinstance(part, int) and part < len(node.value):
            line, node = node.value[part].line, node.value[part]
        else:
            continue
        parent, shape = shape, shape.below(part)
        keys.append(part)
    if error["type"] == "missing":
        keys.append(error["loc"][-1])
    if error["type"] == "extra_forbidden":
        words = f"no such key{_hint(str(error['loc'][-1]), parent.keys_of(error['loc']))}"
    else:
        words = _words(error, shape)
    return ": ".join(filter(None, (f"{node.file}:{line}", ".".join(map(str, keys or error["loc"])), words)))


def _words(error: Mapping[str, Any], shape: Shape) -> str:
    kind, facts, value = error["type"], error.get("ctx", {}), error["input"]
    kinds = {dict: "keys and values", list: "a list", type(None): "an empty value"}
    given = kinds.get(type(value)) or without_secrets(repr(value))[:80]
    if "Port could not be cast" in error["msg"]:  # urllib's text repeats what may be the start of a password
        return "the port of this address is no number; a login does not belong in an address"
    if value is None and kind.endswith("_type"):
        return "it has no value; write one, indent what belongs to it, or remove it"
    if kind == "string_pattern_mismatch":
        return f"{_pattern(facts['pattern'])}, not {given}"
    if shape.is_share and kind.startswith(("float", "less", "greater")):
        return f"write a share between 0 and 1, such as 0.999 or 99.9 %, not {given}"
    if shape.per_second and kind.startswith("float"):
        return f"write a number, or a duration such as 500ms, 3s or 1h 30m, not {given}"
    words = _WORDS.get(kind) or _WORDS.get(kind.partition("_")[0])
    return words.format(given=given, **facts) if words else str(error["msg"])


def _pattern(pattern: str) -> str:
    name = re.fullmatch(r"\^(\[[\w-]+\])?\[(A-Z)?a-z0-9([._-]+)\](?:\*|\{\d+,(\d+)\})\$", pattern)
    if not name:
        return _PATTERNS.get(pattern, f"write a text like /{pattern}/")
    first, capitals, signs, most = name.groups()
    length = f"up to {int(most) + bool(first)} " if most else ""
    begins = " that begins with a letter or digit" if first else ""
    return f"write a name of {length}letters ({'A-Z, ' if capitals else ''}a-z), digits and {' '.join(signs)}{begins}"


@lru_cache(maxsize=256)
def _hint(key: str, keys: frozenset[str]) -> str:
    if key[:1].isdigit():
        return "; a comma within {…} begins a new key, so write decimals with a point"
    known, word = sorted(keys - {key}), key.lower()
    close = [one for one in known if one.rpartition("_")[0] == word]
    close += [one for one in _OTHER_TOOLS.get(word.removesuffix("_seconds"), ()) if one in known]
    if close := close or difflib.get_close_matches(word, known, n=1):
        return f"; did you mean '{close[0]}'?"
    return f"; known here: {', '.join(known)}" if known else ""
