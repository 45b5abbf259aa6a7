"""The tags of a table, and their limits (pure).

Sources: DynamoDB's API reference, Tag; its developer guide, "Tagging restrictions in DynamoDB".
"""

import re
from typing import Any

from cluster.model.errors import Invalid, Unreadable
from cluster.model.shapes import check_shape, required

type Tags = tuple[tuple[str, str], ...]
"""Keys and values, sorted by key."""

_MAX_TAGS = 50
_MAX_BYTES = 10 * 1024
_KEY = re.compile(r"[\w\s+=.:/@-]{1,128}")
_VALUE = re.compile(r"[\w\s+=.:/@-]{0,256}")
_CHARACTERS = "letters, digits, spaces or + - = . _ : / @"


def added(tags: Tags, given: list[Any]) -> Tags:
    """Return ``tags`` merged with the ``given`` tags of a request; raises Invalid."""
    new: dict[str, str] = {}
    for tag in given:
        if type(tag) is not dict:
            raise Unreadable("Unexpected field type")
        check_shape(tag, {"Key": str, "Value": str})
        key, value = _key(required(tag, "Key")), required(tag, "Value")
        if not _VALUE.fullmatch(value):
            raise Invalid(f"The Tag Value provided is invalid, Key: {key}. Use at most 256 {_CHARACTERS}")
        if key in new:
            raise Invalid(f"Duplicate Tag Keys provided as input: {key}")
        new[key] = value
    merged = sorted((dict(tags) | new).items())
    if len(merged) > _MAX_TAGS or sum(len((key + value).encode()) for key, value in merged) > _MAX_BYTES:
        raise Invalid(f"A table can have at most {_MAX_TAGS} Tags of {_MAX_BYTES} bytes in all")
    return tuple(merged)


def removed(tags: Tags, keys: list[Any]) -> Tags:
    """Return ``tags`` without ``keys``, which need not be there."""
    unwanted = set(map(_key, keys))
    return tuple(tag for tag in tags if tag[0] not in unwanted)


def _key(key: Any) -> str:
    if type(key) is not str:
        raise Unreadable("Unexpected field type")
    if not _KEY.fullmatch(key):
        raise Invalid(f"The Tag Key provided is invalid, Key: {key[:128]}. Use 1 to 128 {_CHARACTERS}")
    if key.startswith("aws:"):
        raise Invalid(f"Tag Key cannot be prefixed with aws:, Key: {key}")
    return key
