"""Format pydantic's validation errors for a YAML file as ``file:line: key: advice``, with secrets redacted (pure)."""

import difflib
import re
from collections.abc import Container, Iterable, Mapping, Sequence
from functools import lru_cache
from typing import Any

from fivenines_core.io.schema_shape import SchemaShape
from fivenines_core.io.yaml_node import KeyPath, Node
from fivenines_core.model.masking import MIN_EMBEDDED_CHARS, without_secrets

MAX_ERRORS_SHOWN = 20
_MESSAGES = {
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
"""Message templates by pydantic's error type, or by the first word of that type."""
_PATTERNS = {
    "^[^/]+$": "write a name without /",
}
_KEYS_OF_OTHER_TOOLS = {
    "timeout": ("within", "deadline_seconds"),
    "interval": ("every", "cadence_seconds"),
    "status": ("expect_status",),
    "slo": ("objective",),
    "tags": ("group",),
}
"""Keys that other monitoring tools use, mapped to our equivalents."""
_URL_KEYS = ("url", "get", "head", "options", "post", "put", "patch", "delete")
_SHORTHAND_KEYS = {
    "cadence_seconds": ("every",),
    "deadline_seconds": ("within",),
    "expect_status": ("status", "expect"),
    "body": ("json", "form"),
    **dict.fromkeys(("expect_json", "expect_body", "expect_answers"), ("expect",)),
    **dict.fromkeys(("url", "host", "port"), _URL_KEYS),
}
"""The keys under ``services`` from which a check's setting may come."""


def format_error_list(lines: Iterable[str]) -> str:
    """Join the first distinct error lines, with secrets redacted, and say how many more there are."""
    distinct = list(dict.fromkeys(lines))
    more = [f"… and {len(distinct) - MAX_ERRORS_SHOWN} more"] if len(distinct) > MAX_ERRORS_SHOWN else []
    return "\n".join([*map(without_secrets, distinct[:MAX_ERRORS_SHOWN]), *more])


def explain_errors(errors: Sequence[Mapping[str, Any]], tree: Node, shape: SchemaShape) -> str:
    """Return one line for each of pydantic's ``errors`` about the values in ``tree``."""
    # Skip the error about a list that is too short only because its entries are invalid.
    parent_locations = {error["loc"][:length] for error in errors for length in range(len(error["loc"]))}
    relevant = (error for error in errors if error["type"] != "too_short" or error["loc"] not in parent_locations)
    return format_error_list(_format_error(error, tree, shape) for error in relevant)


def locate(location: Iterable[str | int], node: Node) -> tuple[KeyPath, Node, int]:
    """Follow an error's location through the file, and return the keys, the node and the line that it reaches.

    Parts that the user did not write, such as a union's tag, are skipped. For a setting that was written in shorthand,
    the shorthand's key is followed.
    """
    line = node.line
    keys: list[str | int] = []
    for part in location:
        if isinstance(node.value, dict) and isinstance(part, str):
            key = written_key(part, node.value)
            if key is not None:
                line, node = node.key_lines[key], node.value[key]
                keys.append(key)
        elif isinstance(node.value, list) and isinstance(part, int) and part < len(node.value):
            line, node = node.value[part].line, node.value[part]
            keys.append(part)
    return tuple(keys), node, line


def written_key(setting: str, keys: Container[str]) -> str | None:
    """Return the key among ``keys`` that is ``setting`` or its shorthand."""
    return next((key for key in (setting, *_SHORTHAND_KEYS.get(setting, ())) if key in keys), None)


def _format_error(error: Mapping[str, Any], tree: Node, shape: SchemaShape) -> str:
    path, node, line = locate(error["loc"], tree)
    parent_shape, value_shape = shape.at(path[:-1]), shape.at(path)
    keys = list(path)
    if error["type"] == "missing":  # the path ends at the mapping that lacks the key
        keys.append(error["loc"][-1])
    if error["type"] == "extra_forbidden":
        message = _unknown_key_message(error["loc"], node, parent_shape)
    else:
        message = _with_variables_as_written(_error_message(error, value_shape), node)
    dotted_key = ".".join(map(str, keys or error["loc"]))
    return ": ".join(filter(None, (f"{node.file}:{line}", dotted_key, message)))


def _unknown_key_message(location: KeyPath, value: Node, parent: SchemaShape) -> str:
    key = str(location[-1])
    # The location is services.NAME.KEY. The schema knows the key, but only for a service written as a single check.
    if location[:1] == ("services",) and len(location) == 3 and key in parent.keys:
        return "this is a setting of one check; move it into an entry of checks"
    if location[:1] == ("services",) and re.fullmatch("(?i)(en|dis)abled?|paused?|active|skip", key):
        return "no such key; to pause a service, comment it out, or mute it with 'fivenines silence add'"
    suggestion = _suggest_key(key, parent.keys_of(location))
    # A key without a value is often the rest of a value with a comma: {objective: 99,9} has the keys objective and 9.
    if value.is_null and key[:1].isdigit():
        return "no such key; a comma within {…} begins a new key, so write decimals with a point, and lists in […]"
    if value.is_null:
        return f"no such key (a comma within {{…}} begins a new key, so write lists in […] and texts in quotes){suggestion}"
    return f"no such key{suggestion}"


def _with_variables_as_written(message: str, node: Node) -> str:
    """Put ``${NAME}`` where the message repeats a variable's value, which may be secret.

    If ``node`` is a scalar, also name its variables. If it is a mapping or a list, very short values are left alone,
    because they may occur in the message by chance.
    """
    filled = {name: value for _, leaf in node.leaves() for name, value in (leaf.filled or {}).items() if value}
    # The longest value goes first, because it may contain a shorter one.
    for name, value in sorted(filled.items(), key=lambda item: -len(item[1])):
        if node.filled or len(value) >= MIN_EMBEDDED_CHARS:
            # The message has the value as it is, or as ``repr`` escapes it. Part of a longer word or number is not it.
            spellings = "|".join(map(re.escape, (repr(value)[1:-1], value)))
            message = re.sub(rf"(?<![\w.])(?:{spellings})(?!\w)", f"${{{name}}}", message)
    return f"{message} (check the variable {' and '.join(node.filled)})" if node.filled else message


def _error_message(error: Mapping[str, Any], shape: SchemaShape) -> str:
    kind, context, value = error["type"], error.get("ctx", {}), error["input"]
    kinds = {dict: "keys and values", list: "a list", type(None): "an empty value"}
    given = kinds.get(type(value)) or without_secrets(repr(value))[:80]
    if "Port could not be cast" in error["msg"]:  # urllib's text repeats what may be the start of a password
        return "the port of this address is not a number; write only digits after the colon, and leave out any login"
    if value is None and kind.endswith("_type"):
        return "it has no value; write one, indent what belongs to it, or remove it"
    if kind == "string_pattern_mismatch":
        return f"{_describe_pattern(context['pattern'])}, not {given}"
    if shape.is_ratio and kind.startswith(("float", "less", "greater")):
        return f"write a share between 0 and 1, such as 0.999 or 99.9 %, not {given}"
    is_duration = shape.per_second or any(str(key).endswith("_seconds") for key in error["loc"][-1:])
    if is_duration and kind.startswith("float"):
        return f"write a number, or a duration such as 500ms, 3s or 1h 30m, not {given}"
    template = _MESSAGES.get(kind) or _MESSAGES.get(kind.partition("_")[0])
    return template.format(given=given, **context) if template else str(error["msg"])


def _describe_pattern(pattern: str) -> str:
    """Put a pattern for names, such as ``^[a-z0-9][a-z0-9-]{0,63}$``, into words. Quote an unknown pattern."""
    # The groups are the class of the first character, A-Z if capitals are allowed, the signs, and the most repeats.
    name = re.fullmatch(r"\^(\[[\w-]+\])?\[(A-Z)?a-z0-9([._-]+)\](?:\*|\{\d+,(\d+)\})\$", pattern)
    if not name:
        return _PATTERNS.get(pattern, f"write a text like /{pattern}/")
    first, capitals, signs, max_repeats = name.groups()
    first_length = 1 if first else 0
    length = f"up to {first_length + int(max_repeats)} " if max_repeats else ""
    begins = " that begins with a letter or digit" if first else ""
    return f"write a name of {length}letters ({'A-Z, ' if capitals else ''}a-z), digits and {' '.join(signs)}{begins}"


@lru_cache(maxsize=256)
def _suggest_key(key: str, keys: frozenset[str]) -> str:
    known, lowered = sorted(keys - {key}), key.lower()
    # First look for a key whose last word was left out, as in "deadline" for "deadline_seconds".
    close = [candidate for candidate in known if candidate.rpartition("_")[0] == lowered]
    close += [
        candidate for candidate in _KEYS_OF_OTHER_TOOLS.get(lowered.removesuffix("_seconds"), ()) if candidate in known
    ]
    if close := close or difflib.get_close_matches(lowered, known, n=1):
        return f"; did you mean '{close[0]}'?"
    return f"; known here: {', '.join(known)}" if known else ""
