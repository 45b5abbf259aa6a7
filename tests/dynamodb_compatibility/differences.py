"""Compares two answers, and reads the explanations in this folder's README."""

import json
import re
from collections.abc import Iterator
from dataclasses import astuple, dataclass
from pathlib import Path
from typing import Any

from tests.dynamodb_compatibility.corpus import Call

PAGE = Path(__file__).with_name("README.md")
UNORDERED = {"SS", "NS", "BS", "Tags", "AttributeDefinitions", "ConsumedCapacity"}
ABSENT = "absent"


@dataclass(frozen=True)
class Difference:
    """A field in which two answers differ. On the page, ``*`` stands for any text."""

    peer: str
    call: str
    field: str
    ours: str
    theirs: str

    def explains(self, found: Difference) -> bool:
        """Whether this entry of the page covers ``found``."""
        patterns = (re.escape(text).replace(r"\*", ".*") for text in astuple(self))
        return all(map(re.fullmatch, patterns, astuple(found), strict=True))

    def __str__(self) -> str:
        return f"{self.peer}: | `{self.call}` | `{self.field}` | `{self.ours}` | `{self.theirs}` |"


def explanations(page: str) -> list[Difference]:
    """One entry for each call and field of each row that has a basis, under the heading "Differences from PEER"."""
    entries = []
    for peer, section in re.findall(r"^## Differences from (\w+)\n(.*?)(?=^## |\Z)", page, re.MULTILINE | re.DOTALL):
        for cells in re.findall(r"^\| (`.+`) \| (`.+`) \| (`.+`) \| (`.+`) \| \S.* \|$", section, re.MULTILINE):
            calls, fields, (ours,), (theirs,) = (re.findall(r"`([^`]+)`", cell) for cell in cells)
            entries += [Difference(peer, call, field, ours, theirs) for call in calls for field in fields]
    return entries


def unexplained(found: list[Difference], entries: list[Difference]) -> list[str]:
    """The differences that no entry covers."""
    return [str(one) for one in found if not any(entry.explains(one) for entry in entries)]


def outdated(found: list[Difference], entries: list[Difference]) -> list[str]:
    """The entries that cover no difference."""
    return [str(entry) for entry in entries if not any(entry.explains(one) for one in found)]


def between(call: Call, ours: dict[str, Any], theirs: dict[str, Any]) -> list[Difference]:
    """Every difference between two whole answers; only the error if that differs."""
    errors = ours.get("error", "none"), theirs.get("error", "none")
    if errors[0] != errors[1]:
        return [Difference(call.peer, call.name, "error", *errors)]
    unordered = UNORDERED | set(call.parameters.get("RequestItems", ()))
    if call.operation == "Scan":
        unordered.add("Items")
    fields = _unequal(_normalised(ours, unordered), _normalised(theirs, unordered))
    return [Difference(call.peer, call.name, *field) for field in fields]


def _normalised(value: Any, unordered: set[str], name: str = "") -> Any:
    match value:
        case dict():
            return {key: _normalised(part, unordered, key) for key, part in value.items() if key.lower() != "message"}
        case list() if value and name.endswith("SecondaryIndexes"):
            return {index["IndexName"]: _normalised(index, unordered) for index in value}
        case list():
            parts = [_normalised(part, unordered) for part in value]
            return sorted(parts, key=_text) if name in unordered else parts
        case int() | float() if name.endswith("DateTime"):
            return "a time"
        case int() if name in {"ItemCount", "TableSizeBytes", "IndexSizeBytes"}:
            return "a number"
        case float() if value.is_integer():
            return int(value)
        case str() if name == "TableId":
            return "an id"
        case str() if name.endswith("Arn"):
            return re.sub(r"^arn:aws:dynamodb:[\w-]+:\d{12}:", "arn:…:", value)
    return value


def _unequal(ours: Any, theirs: Any, *path: str) -> Iterator[tuple[str, str, str]]:
    if isinstance(ours, list) and isinstance(theirs, list) and len(ours) == len(theirs):
        ours, theirs = dict(enumerate(ours)), dict(enumerate(theirs))
    if isinstance(ours, dict) and isinstance(theirs, dict):
        for key in ours | theirs:
            yield from _unequal(ours.get(key, ABSENT), theirs.get(key, ABSENT), *path, str(key))
    elif type(ours) is not type(theirs) or ours != theirs:
        yield ".".join(path), _text(ours), _text(theirs)


def _text(value: Any) -> str:
    return json.dumps(value, sort_keys=True, ensure_ascii=False).replace('"', "")
