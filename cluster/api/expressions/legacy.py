"""Rewrites DynamoDB's parameters from before 2014 as expressions, so that operations know only one form (pure).

The rules are those of the API reference's types Condition, ExpectedAttributeValue and AttributeValueUpdate. "Observed" marks
behaviour of AWS that only ScyllaDB's compatibility tests record (https://github.com/scylladb/scylladb, test/alternator).
Every name and value becomes a placeholder, so a dot or a reserved word in a name is taken literally.
"""

import re
from itertools import count
from typing import Any

from cluster.api.expressions.binding import (
    CONDITION,
    FILTER,
    KEY_CONDITION,
    NAMES,
    PROJECTION,
    UPDATE,
    VALUES,
    Rewritten,
)
from cluster.api.expressions.values import ORDERED, Value, compare
from cluster.model.attributes import check_name, check_value, type_of
from cluster.model.errors import Invalid, Unreadable
from cluster.model.shapes import Shape, check_shape, choice, constraint, required

MAX_PLACEHOLDERS = 10_000
"""The most names and values in one request's legacy parameters.

DynamoDB documents no limit, but parsing many more would block the event loop, which also sends the zone's heartbeats.
"""

# Each legacy parameter, with the expression field that replaces it.
_SUCCESSORS = {
    "AttributesToGet": PROJECTION,
    "AttributeUpdates": UPDATE,
    "Expected": CONDITION,
    "KeyConditions": KEY_CONDITION,
    "QueryFilter": FILTER,
    "ScanFilter": FILTER,
}
_JOINER = "ConditionalOperator"
_JOINED = ("Expected", "QueryFilter", "ScanFilter")
"""The parameters whose conditions ConditionalOperator joins with AND or OR."""
_LEGACY = frozenset({*_SUCCESSORS, _JOINER})
_INVALID = "One or more parameter values were invalid: "
_PLACEHOLDER = re.compile(r"[#:]\w+", re.ASCII)

_SETS = frozenset({"SS", "NS", "BS"})
_SCALARS = ORDERED | {"BOOL", "NULL"}
_ANY = _SCALARS | _SETS | {"L", "M"}
_OPERATORS: dict[str, tuple[str, int | None, frozenset[str]]] = {
    "EQ": ("{name} = {0}", 1, _ANY),
    "NE": ("{name} <> {0}", 1, _ANY),
    "LE": ("{name} <= {0}", 1, ORDERED),
    "LT": ("{name} < {0}", 1, ORDERED),
    "GE": ("{name} >= {0}", 1, ORDERED),
    "GT": ("{name} > {0}", 1, ORDERED),
    "NOT_NULL": ("attribute_exists({name})", 0, _ANY),
    "NULL": ("attribute_not_exists({name})", 0, _ANY),
    "CONTAINS": ("contains({name}, {0})", 1, _SCALARS),
    # Observed: unlike NOT contains(), it is false for a missing attribute.
    "NOT_CONTAINS": ("(attribute_exists({name}) AND NOT contains({name}, {0}))", 1, _SCALARS),
    "BEGINS_WITH": ("begins_with({name}, {0})", 1, frozenset({"S", "B"})),
    "IN": ("{name} IN ({all})", None, ORDERED),
    "BETWEEN": ("{name} BETWEEN {0} AND {1}", 2, ORDERED),
}
"""Operator → its expression, the number of its operands (None: one or more) and their types."""
_KEY_OPERATORS = ("EQ", "LE", "LT", "GE", "GT", "BEGINS_WITH", "BETWEEN")
_CONDITION: Shape = {"ComparisonOperator": str, "AttributeValueList": list}
_EXPECTED: Shape = _CONDITION | {"Value": dict, "Exists": bool}
_UPDATE: Shape = {"Action": str, "Value": dict}


class _Placeholders:
    """Makes placeholders that differ from all that the request defines or uses.

    ``expressions`` names the request's own expression fields. ``fields`` collects the ExpressionAttributeNames and
    ExpressionAttributeValues of the rewritten request.
    """

    def __init__(self, parameters: dict[str, Any], expressions: list[str]) -> None:
        self.fields: dict[str, dict[str, Any]] = {}
        self._taken = {found for kind in expressions for found in _PLACEHOLDER.findall(parameters[kind])}
        self._numbers = count()
        for field in (NAMES, VALUES):
            given = parameters.get(field)
            if given is None:
                continue
            if not expressions:
                raise Invalid(f"{field} can only be specified when using expressions")
            if not given:
                raise Invalid(f"{field} must not be empty")
            self.fields[field] = dict(given)
            self._taken.update(given)

    def name(self, name: Any) -> str:
        """Return the placeholder of an attribute's name, which is checked."""
        check_name(name)
        return self._add(NAMES, "#", name)

    def value(self, value: Any) -> str:
        """Return the placeholder of a value, which is checked and normalised."""
        check_value(value)
        return self._add(VALUES, ":", value)

    def _add(self, field: str, sign: str, meaning: Any) -> str:
        while (number := next(self._numbers)) < MAX_PLACEHOLDERS:
            if (placeholder := f"{sign}{number}") not in self._taken:
                self.fields.setdefault(field, {})[placeholder] = meaning
                return placeholder
        raise Invalid(f"{_INVALID}this store takes at most {MAX_PLACEHOLDERS} names and values in legacy parameters")


def rewrite(parameters: dict[str, Any], shape: Shape) -> dict[str, Any]:
    """Return the request with its legacy parameters replaced by expressions.

    ``parameters`` must already match ``shape``, the operation's field types. No field is added to it or removed.
    """
    if _LEGACY.isdisjoint(parameters):
        return parameters
    given = [field for field in shape if parameters.get(field) is not None]
    legacy_fields = [field for field in given if field in _LEGACY]
    expression_fields = [field for field in given if field in _SUCCESSORS.values()]
    # The two styles cannot be mixed, with one exception. DynamoDB added KeyConditionExpression later than the other
    # expressions, so it allows KeyConditions together with those.
    if (
        legacy_fields
        and expression_fields
        and (legacy_fields != ["KeyConditions"] or KEY_CONDITION in expression_fields)
    ):
        raise Invalid(
            "Can not use both expression and non-expression parameters in the same request: "
            f"Non-expression parameters: {{{', '.join(legacy_fields)}}} "
            f"Expression parameters: {{{', '.join(expression_fields)}}}"
        )
    if not legacy_fields:
        return parameters
    joiner = "AND"
    if _JOINER in legacy_fields:
        legacy_fields.remove(_JOINER)
        joiner = choice(parameters, _JOINER, ("AND", "OR"), joiner)
        if not any(parameters[field] for field in legacy_fields if field in _JOINED):
            raise Invalid(f"{_JOINER} cannot be used without a condition in Expected, QueryFilter or ScanFilter")
    placeholders = _Placeholders(parameters, expression_fields)
    texts = {_SUCCESSORS[field]: _expression(field, parameters[field], joiner, placeholders) for field in legacy_fields}
    rest = {field: value for field, value in parameters.items() if field not in _LEGACY}
    return Rewritten(rest | placeholders.fields, {kind: text for kind, text in texts.items() if text})


def _expression(field: str, given: Any, joiner: str, placeholders: _Placeholders) -> str:
    """Convert one legacy parameter to an expression, which is "" if the parameter is empty."""
    if field == "AttributesToGet":
        return _projection(given, placeholders)
    if field == "AttributeUpdates":
        return _update(given, placeholders)
    if field == "Expected":
        given = {name: _expectation(name, entry) for name, entry in given.items()}
    parts = [_condition(name, entry, placeholders) for name, entry in given.items()]
    if field != "KeyConditions":
        return f" {joiner} ".join(parts)
    if any(entry["ComparisonOperator"] not in _KEY_OPERATORS for entry in given.values()):
        raise Invalid(f"{_INVALID}KeyConditions takes only the operators {', '.join(_KEY_OPERATORS)}")
    return " AND ".join(parts)


def _check_entry(entry: Any, shape: Shape) -> None:
    if type(entry) is not dict:
        raise Unreadable("Unexpected field type")
    check_shape(entry, shape)


def _projection(names: list[Any], placeholders: _Placeholders) -> str:
    if not names:
        raise constraint(names, "AttributesToGet", "Member must have length greater than or equal to 1")
    paths: dict[str, str] = {}
    for name in names:
        path = placeholders.name(name)
        if name in paths:
            raise Invalid(f"{_INVALID}Duplicate value in attribute name: {name}")
        paths[name] = path
    return ", ".join(paths.values())


def _expectation(name: str, entry: Any) -> Any:
    """Convert an entry of Expected to a Condition: Value and Exists become an operator."""
    _check_entry(entry, _EXPECTED)
    value, exists, operator = entry.get("Value"), entry.get("Exists"), entry.get("ComparisonOperator")
    if operator is not None and value is not None and exists is None and entry.get("AttributeValueList") is None:
        # The API reference forbids Value together with an operator. It is accepted here because it is unambiguous, and
        # dynalite, a DynamoDB emulator, accepts it too.
        return {"ComparisonOperator": operator, "AttributeValueList": [value]}
    if operator is not None or entry.get("AttributeValueList") is not None:
        if value is not None or exists is not None:
            raise Invalid(
                f"{_INVALID}Value and Exists cannot be used with AttributeValueList and ComparisonOperator "
                f"for Attribute: {name}"
            )
        return entry
    if exists is False:
        if value is not None:
            raise Invalid(f"{_INVALID}Value cannot be used when Exists is false for Attribute: {name}")
        return {"ComparisonOperator": "NULL"}
    if value is None:
        raise Invalid(f"{_INVALID}Value must be provided unless Exists is false for Attribute: {name}")
    return {"ComparisonOperator": "EQ", "AttributeValueList": [value]}


def _condition(name: str, entry: Any, placeholders: _Placeholders) -> str:
    _check_entry(entry, _CONDITION)
    required(entry, "ComparisonOperator")
    operator = choice(entry, "ComparisonOperator", tuple(_OPERATORS), "")
    template, operand_count, types = _OPERATORS[operator]
    operands: list[Value] = entry.get("AttributeValueList") or []
    values = [placeholders.value(operand) for operand in operands]
    has_wrong_count = not operands if operand_count is None else len(operands) != operand_count
    if has_wrong_count:
        raise Invalid(f"{_INVALID}Invalid number of argument(s) for the {operator} ComparisonOperator")
    kinds = set(map(type_of, operands))
    if wrong := kinds - types:
        raise Invalid(f"{_INVALID}ComparisonOperator {operator} is not valid for {min(wrong)} AttributeValue type")
    if len(kinds) > 1:
        raise Invalid(f"{_INVALID}AttributeValues inside AttributeValueList must be of same type")
    if operator == "BETWEEN" and compare(*operands) == 1:
        raise Invalid(f"{_INVALID}The lower bound of BETWEEN is greater than the upper bound for Attribute: {name}")
    return template.format(*values, name=placeholders.name(name), all=", ".join(values))


def _update(updates: dict[str, Any], placeholders: _Placeholders) -> str:
    sections: dict[str, list[str]] = {}
    for name, entry in updates.items():
        section, clause = _action(placeholders.name(name), entry, placeholders)
        sections.setdefault(section, []).append(clause)
    return " ".join(f"{section} {', '.join(clauses)}" for section, clauses in sections.items())


def _action(path: str, entry: Any, placeholders: _Placeholders) -> tuple[str, str]:
    """Return the section of the update expression, and the clause in it."""
    _check_entry(entry, _UPDATE)
    action = choice(entry, "Action", ("ADD", "PUT", "DELETE"), "PUT")
    if entry.get("Value") is None:
        if action != "DELETE":
            raise Invalid(f"{_INVALID}Only DELETE action is allowed when no attribute value is specified")
        return "REMOVE", path
    value, kind = placeholders.value(entry["Value"]), type_of(entry["Value"])
    if action == "PUT":
        return "SET", f"{path} = {value}"
    if kind in _SETS or (action, kind) == ("ADD", "N"):
        return action, f"{path} {value}"
    if (action, kind) == ("ADD", "L"):  # Observed: it appends, although the reference allows only numbers and sets.
        return "SET", f"{path} = list_append(if_not_exists({path}, {placeholders.value({'L': []})}), {value})"
    raise Invalid(f"{_INVALID}{action} action with a value is not supported for the type {kind}")
