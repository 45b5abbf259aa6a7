"""Parse a request's expressions, and check them against its ExpressionAttributeNames and -Values (pure).

Those two maps are the *scope*: they define the placeholders ``#name`` and ``:value``. An expression's *kind* is the
request field that holds it, such as "FilterExpression". Parsing does not depend on the scope, and programs repeat the
same few expressions, so parsed expressions are cached.
"""

import re
from functools import lru_cache
from typing import Any

import msgspec

from cluster.api.expressions.condition_parser import ConditionParser
from cluster.api.expressions.conditions import Condition, Misuse
from cluster.api.expressions.paths import EMPTY_SCOPE, Path, Scope, Steps, refuse_overlaps
from cluster.api.expressions.projections import ProjectionParser
from cluster.api.expressions.update_parser import UpdateParser
from cluster.api.expressions.updates import Update
from cluster.model.attributes import check_name, check_value
from cluster.model.errors import Invalid, Unreadable

CONDITION = "ConditionExpression"
UPDATE = "UpdateExpression"
PROJECTION = "ProjectionExpression"
FILTER = "FilterExpression"
KEY_CONDITION = "KeyConditionExpression"
NAMES = "ExpressionAttributeNames"
VALUES = "ExpressionAttributeValues"

_CACHE_SIZE = 1024
_MAX_CACHED_LENGTH = 1024
_NAME_KEY = re.compile(r"#[A-Za-z0-9_]+\Z")
_VALUE_KEY = re.compile(r":[A-Za-z0-9_]+\Z")


class Parsed(msgspec.Struct, frozen=True):
    """A syntax tree, the placeholders that it uses, and in ``tops`` the top-level attributes that its paths name."""

    tree: Any
    names: frozenset[str]
    values: frozenset[str]
    tops: frozenset[str]


class Rewritten(dict[str, Any]):
    """A request whose legacy parameters, such as ``Expected``, have been rewritten as expressions.

    ``generated`` names the fields that hold those expressions. DynamoDB's limits on expressions do not apply to them.
    """

    def __init__(self, parameters: dict[str, Any], generated: dict[str, str]) -> None:
        super().__init__(parameters | generated)
        self.generated = frozenset(generated)


def _parse(kind: str, text: str, limited: bool) -> Parsed:
    parser: ConditionParser | UpdateParser | ProjectionParser
    if kind == UPDATE:
        parser = UpdateParser(kind, text, limited=limited)
    elif kind == PROJECTION:
        parser = ProjectionParser(kind, text, limited=limited)
    else:
        parser = ConditionParser(kind, text, limited=limited)
    tree = parser.parse()
    return Parsed(tree, frozenset(parser.names), frozenset(parser.values), frozenset(parser.tops))


_parse_cached = lru_cache(maxsize=_CACHE_SIZE)(_parse)


def parse(kind: str, text: str, *, limited: bool = True) -> Parsed:
    """Parse an expression. Long ones are not cached, so that nobody can fill the memory with them.

    ``limited`` enforces DynamoDB's limits on the length, the number of operators and the number of choices of an IN.
    Pass False for an expression that :func:`bind` has accepted: one made from legacy parameters may exceed them.
    """
    if len(text) <= _MAX_CACHED_LENGTH:
        return _parse_cached(kind, text, limited)
    return _parse(kind, text, limited)


class Bound(msgspec.Struct, frozen=True):
    """A request's validated syntax trees, by kind, with their scope."""

    scope: Scope
    trees: dict[str, Any]

    @property
    def update(self) -> Update | None:
        """The update."""
        return self.trees.get(UPDATE)

    def condition(self, kind: str) -> Condition | None:
        """Return the condition, filter or key condition."""
        return self.trees.get(kind)

    @property
    def projection(self) -> list[Steps] | None:
        """The projected paths."""
        paths: tuple[Path, ...] | None = self.trees.get(PROJECTION)
        return None if paths is None else [path.resolved(self.scope) for path in paths]


UNBOUND = Bound(EMPTY_SCOPE, {})
"""The result of :func:`bind` for a request without expressions."""


def scope_of(parameters: dict[str, Any]) -> Scope:
    """Return the scope of a request that has been checked."""
    names, values = parameters.get(NAMES), parameters.get(VALUES)
    if names is None and values is None:
        return EMPTY_SCOPE
    return Scope(names or {}, values or {})


def bind(parameters: dict[str, Any], *kinds: str) -> Bound:
    """Parse and validate the request's expressions of ``kinds``; raise Invalid or Unreadable."""
    generated = parameters.generated if isinstance(parameters, Rewritten) else ()
    parsed = {
        kind: parse(kind, parameters[kind], limited=kind not in generated)
        for kind in kinds
        if parameters.get(kind) is not None
    }
    names, values = parameters.get(NAMES), parameters.get(VALUES)
    if not parsed:
        if names is None and values is None:
            return UNBOUND
        _refuse_without_expressions(names is not None, kinds)
    _check_names(names)
    _check_values(values)
    scope = Scope(names or {}, values or {})
    for kind, expression in parsed.items():
        _check_defined(kind, expression, scope)
        _check_meaning(kind, expression.tree, scope)
    _refuse_unused(NAMES, scope.names, [expression.names for expression in parsed.values()])
    _refuse_unused(VALUES, scope.values, [expression.values for expression in parsed.values()])
    return Bound(scope, {kind: expression.tree for kind, expression in parsed.items()})


def _refuse_without_expressions(has_names: bool, kinds: tuple[str, ...]) -> None:
    """Raise DynamoDB's error for a request that defines placeholders but has no expression."""
    if has_names:
        raise Invalid(f"{NAMES} can only be specified when using expressions")
    with_values = " and ".join(kind for kind in kinds if kind != PROJECTION)
    verb = "are" if " and " in with_values else "is"
    reason = f": {with_values} {verb} null" if with_values else ""
    raise Invalid(f"{VALUES} can only be specified when using expressions{reason}")


def _check_names(names: Any) -> None:
    if names is None:
        return
    if not names:
        raise Invalid(f"{NAMES} must not be empty")
    for key, name in names.items():
        if _NAME_KEY.match(key) is None:
            raise Invalid(f'{NAMES} contains invalid key: Syntax error; key: "{key}"')
        if type(name) is not str:
            raise Unreadable("Unexpected field type")
        if not name:
            raise Invalid(f'{NAMES} contains invalid value: Empty attribute name for key "{key}"')
        check_name(name)


def _check_values(values: Any) -> None:
    if values is None:
        return
    if not values:
        raise Invalid(f"{VALUES} must not be empty")
    for key, value in values.items():
        if _VALUE_KEY.match(key) is None:
            raise Invalid(f'{VALUES} contains invalid key: Syntax error; key: "{key}"')
        try:
            check_value(value)
        except Invalid as error:
            raise Invalid(f"{VALUES} contains invalid value: {error.message} for key {key}") from error


def _check_defined(kind: str, expression: Parsed, scope: Scope) -> None:
    missing = sorted(expression.names - scope.names.keys())
    if missing:
        raise Invalid(
            f"Invalid {kind}: An expression attribute name used in the document path is not defined; "
            f"attribute name: {missing[0]}"
        )
    missing = sorted(expression.values - scope.values.keys())
    if missing:
        raise Invalid(
            f"Invalid {kind}: An expression attribute value used in expression is not defined; "
            f"attribute value: {missing[0]}"
        )


def _check_meaning(kind: str, tree: Any, scope: Scope) -> None:
    """Refuse invalid operands and overlapping paths, which show only once the placeholders are resolved."""
    if kind == PROJECTION:
        refuse_overlaps(kind, [path.resolved(scope) for path in tree])
        return
    try:
        tree.check(scope)
    except Misuse as error:
        raise Invalid(f"Invalid {kind}: {error}") from error
    if kind == UPDATE:
        refuse_overlaps(kind, tree.paths(scope))


def _refuse_unused(field: str, given: dict[str, Any], used: list[frozenset[str]]) -> None:
    unused = given.keys() - frozenset().union(*used)
    if unused:
        raise Invalid(f"Value provided in {field} unused in expressions: keys: {{{', '.join(sorted(unused))}}}")
