"""Build one ValidationException that lists an invalid request's violations together, as DynamoDB does (pure).

A *constraint* is a rule for one field in DynamoDB's API reference, such as "Limit is at least 1". A *complaint* is the
sentence that reports its violation. An operation raises at the first error that it finds. Only then does
:func:`gathered` examine the other fields, so that valid requests are not checked twice.
"""

import re
from collections.abc import Iterator
from itertools import islice
from typing import Any

from cluster.model.errors import Invalid
from cluster.model.shapes import BrokenConstraint, Shape, constraint

_MAX_COMPLAINTS = 10
_MAX_ELEMENTS = 100
"""Only this many elements of a list are examined."""
_REQUIRED = ("TableName", "Key", "Item", "RequestItems", "KeySchema", "ResourceArn", "TimeToLiveSpecification")
_STRUCTURES = {
    "AttributeDefinitions": ("AttributeName", "AttributeType"),
    "KeySchema": ("AttributeName", "KeyType"),
    "ProvisionedThroughput": ("WriteCapacityUnits", "ReadCapacityUnits"),
    "TimeToLiveSpecification": ("Enabled", "AttributeName"),
}
"""The nested structures with their members, which are all required."""
_CHOICES = {
    "AttributeType": ("B", "N", "S"),
    "BillingMode": ("PROVISIONED", "PAY_PER_REQUEST"),
    "KeyType": ("HASH", "RANGE"),
    "ReturnConsumedCapacity": ("INDEXES", "TOTAL", "NONE"),
    "ReturnItemCollectionMetrics": ("SIZE", "NONE"),
    "ReturnValues": ("ALL_NEW", "UPDATED_OLD", "ALL_OLD", "NONE", "UPDATED_NEW"),
    "ReturnValuesOnConditionCheckFailure": ("ALL_OLD", "NONE"),
    "Select": ("SPECIFIC_ATTRIBUTES", "COUNT", "ALL_ATTRIBUTES", "ALL_PROJECTED_ATTRIBUTES"),
    "TableClass": ("STANDARD", "STANDARD_INFREQUENT_ACCESS"),
}
_NAMES = ("TableName", "IndexName")
_NAME = "[a-zA-Z0-9_.-]+"
_LENGTHS = {"AttributeName": (1, 255), "KeySchema": (1, 2)} | dict.fromkeys(_NAMES, (3, 255))
_MINIMA = {"Limit": 1, "Segment": 0, "TotalSegments": 1, "ReadCapacityUnits": 1, "WriteCapacityUnits": 1}


def gathered(first: Invalid, parameters: dict[str, Any], shape: Shape) -> Invalid:
    """Return the error for a request whose first error was ``first``. Violated constraints take precedence."""
    fields = [field for field in shape if field in _REQUIRED or parameters.get(field) is not None]
    violations = (violation for field in fields for violation in _violations(field, parameters.get(field)))
    found = list(islice(violations, _MAX_COMPLAINTS))
    # Keep the operation's own error too, unless a field of the same name has a complaint already.
    if isinstance(first, BrokenConstraint) and all(first.member != other.member for other in found):
        found.append(first)
    if len(found) < 2:
        return found[0] if found else first
    return Invalid(f"{len(found)} validation errors detected: {'; '.join(broken.complaint for broken in found)}")


def _violations(field: str, value: Any, within: str = "") -> Iterator[BrokenConstraint]:
    """Yield the violations of a field and its nested members, with paths such as ``keySchema.1.member.keyType``."""
    path = within + field[0].lower() + field[1:]
    for rule in _violated_rules(field, value):
        yield constraint(value, path, f"Member must {rule}")
    # The value may be one structure or a list of them. Key each by the path prefix of its members.
    structures = {f"{path}.": value}
    if type(value) is list:
        structures = {f"{path}.{number}.member.": each for number, each in enumerate(value[:_MAX_ELEMENTS], 1)}
    for prefix, structure in structures.items():
        if type(structure) is dict:
            for member in _STRUCTURES.get(field, ()):
                yield from _violations(member, structure.get(member), prefix)


def _violated_rules(field: str, value: Any) -> Iterator[str]:
    if value is None:
        yield "not be null"
    elif field in _CHOICES and value not in _CHOICES[field]:
        yield f"satisfy enum value set: [{', '.join(_CHOICES[field])}]"
    elif field in _MINIMA and type(value) is int and value < _MINIMA[field]:
        yield f"have value greater than or equal to {_MINIMA[field]}"
    # A table may be given by its ARN, to which the length and pattern of a name do not apply. The test uses a slice
    # because ``value`` may be a list, which has no ``startswith``.
    elif field in _LENGTHS and type(value) in (str, list) and value[:4] != "arn:":
        shortest, longest = _LENGTHS[field]
        if field in _NAMES and not re.fullmatch(_NAME, value):
            yield f"satisfy regular expression pattern: {_NAME}"
        if len(value) < shortest:
            yield f"have length greater than or equal to {shortest}"
        if len(value) > longest:
            yield f"have length less than or equal to {longest}"
