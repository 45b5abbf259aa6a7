"""Reads the calls in ``calls/``.

A file names its peer and lists calls that run in order. A call's name starts with its operation, followed by
"refuses" if the bundled store must answer with an error. Parameters are DynamoDB's, with these abbreviations:

* ``TableName`` defaults to the file's name, and ``$ARN`` is that table's ARN.
* Attribute values are plain YAML. A typed value such as ``{N: "1.50"}`` is sent as written.
* ``Names`` and ``Values`` are the placeholders of expressions, without ``#`` and ``:``.
* ``KeySchema`` lists names, and ``AttributeDefinitions`` maps names to types.
* ``AllPages: true`` follows ``LastEvaluatedKey`` to the end.
* ``!repeat [x, 3]`` is ``xxx``, and ``!numbered [k$, 2]`` is ``[k0, k1]``.
"""

import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

FILES = sorted(Path(__file__).with_name("calls").glob("*.yaml"))
TYPES = {"S", "N", "B", "SS", "NS", "BS", "NULL"}
WITHOUT_TABLE_NAME = ("Batch", "Transact", "List", "Tag", "Untag", "Execute")


@dataclass(frozen=True)
class Call:
    """One request, with its parameters as they go on the wire."""

    name: str
    peer: str
    table: str
    parameters: dict[str, Any]
    all_pages: bool

    @property
    def operation(self) -> str:
        """Such as ``PutItem``."""
        return self.name.split()[0]

    @property
    def refused(self) -> bool:
        """Whether the bundled store must answer with an error."""
        return self.name.split()[1] == "refuses"

    @property
    def may_be_stale(self) -> bool:
        """Whether it is an eventually consistent read."""
        reads = self.operation in {"GetItem", "BatchGetItem", "Query", "Scan"}
        return reads and not self.parameters.get("ConsistentRead")


class _Loader(yaml.SafeLoader):
    def repeat(self, node: yaml.SequenceNode) -> str:
        text, times = self.construct_sequence(node)
        return text * times

    def numbered(self, node: yaml.SequenceNode) -> list[Any]:
        template, times = self.construct_sequence(node, deep=True)
        return [json.loads(json.dumps(template).replace("$", str(number))) for number in range(times)]

    def construct_document(self, node: yaml.Node) -> Any:
        self.deep_construct = True  # `numbered` copies aliases, so they must be complete by then
        return super().construct_document(node)


_Loader.add_constructor("!repeat", _Loader.repeat)
_Loader.add_constructor("!numbered", _Loader.numbered)


def read(path: Path) -> list[Call]:
    """The calls of one file."""
    document, calls = yaml.load(path.read_text(encoding="utf-8"), _Loader), []
    for name, written in document["calls"].items():
        default = {} if name.startswith(WITHOUT_TABLE_NAME) else {"TableName": path.stem}
        parameters = default | _expanded(written)
        for entry in parameters.get("TransactItems", []):
            for action in entry.values():
                action.setdefault("TableName", path.stem)
        all_pages = parameters.pop("AllPages", False)
        calls.append(Call(name, document["peer"], path.stem, parameters, all_pages))
    return calls


def _expanded(written: Any) -> Any:
    if isinstance(written, list):
        return [_expanded(part) for part in written]
    if isinstance(written, dict):
        return dict(_parameter(name, value) for name, value in written.items())
    return written


def _parameter(name: str, value: Any) -> tuple[str, Any]:
    match name:
        case "Item" | "Key" | "ExclusiveStartKey":
            return name, _item(value)
        case "Keys":
            return name, [_item(key) for key in value]
        case "Value":
            return name, _typed(value)
        case "AttributeValueList":
            return name, [_typed(operand) for operand in value]
        case "Values":
            return "ExpressionAttributeValues", {f":{key}": _typed(part) for key, part in value.items()}
        case "Names":
            return "ExpressionAttributeNames", {f"#{key}": part for key, part in value.items()}
        case "KeySchema":
            return name, [{"AttributeName": key, "KeyType": "RANGE" if at else "HASH"} for at, key in enumerate(value)]
        case "AttributeDefinitions":
            return name, [{"AttributeName": key, "AttributeType": kind} for key, kind in value.items()]
        case "Tags":
            return name, value
    return name, _expanded(value)


def _item(plain: dict[str, Any]) -> dict[str, Any]:
    return {name: _typed(value) for name, value in plain.items()}


def _typed(value: Any) -> dict[str, Any]:
    match value:
        case None:
            return {"NULL": True}
        case bool():
            return {"BOOL": value}
        case int() | float():
            return {"N": str(value)}
        case str():
            return {"S": value}
        case list():
            return {"L": [_typed(part) for part in value]}
    return value if value.keys() & TYPES else {"M": _item(value)}
