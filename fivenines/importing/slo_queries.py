"""Reduce an SLO's PromQL queries to two selectors: all requests, and the good or the bad ones among them (pure)."""

import re
from typing import NamedTuple

import promql_parser as promql

from collector.config.selector import Matcher, Matchers, format_matchers
from fivenines.importing.slo_files import Slo
from fivenines_core.model.plain_text import shorten

_WINDOW = re.compile(r"\{\{-?\s*\.[wW]indow\s*-?\}\}")
"""Sloth's placeholder for the range of a rate."""
_RATES = ("rate", "irate", "increase")
_OPERATORS = (
    (promql.MatchOp.Equal, "="),
    (promql.MatchOp.NotEqual, "!="),
    (promql.MatchOp.Re, "=~"),
    (promql.MatchOp.NotRe, "!~"),
)
_ANY_DURATION = Matcher("le", "=", "+Inf")
_QUOTED_CHARS_MAX = 70


class Selector(NamedTuple):
    """A counter's name, and the conditions on its labels."""

    name: str
    matchers: Matchers

    def __str__(self) -> str:
        return f"{self.name}{{{format_matchers(self.matchers)}}}" if self.matchers else self.name

    def is_same(self, other: Selector) -> bool:
        """Return True if both differ at most in the order of their conditions."""
        return self.name == other.name and set(self.matchers) == set(other.matchers)


class Ratio(NamedTuple):
    """All requests, and a subset of them. ``grouping`` has the labels by whose values they are judged separately."""

    total: Selector
    subset: Selector
    is_subset_good: bool
    grouping: list[str]


def ratio_of(slo: Slo) -> Ratio:
    """Return what an SLO counts. Raises ``ValueError`` if its queries are no ratio of two selectors."""
    match {role: _parse(query) for role, query in slo.queries.items()}:
        case {"bad": bad, "total": total}:
            return _ratio(slo, bad, total, is_good=False)
        case {"good": good, "total": total}:
            return _ratio(slo, good, total, is_good=True)
        case {"bad_ratio": quotient}:
            return _from_quotient(slo, quotient, is_good=False)
        case {"good_ratio": quotient}:
            return _from_quotient(slo, quotient, is_good=True)
    raise ValueError("it needs a query for all requests, and one for the good or the bad ones")


def _parse(query: str) -> promql.Expr:
    if not query.strip():
        raise ValueError("one of its queries is missing")
    query = _WINDOW.sub("5m", query)
    if "{{" in query:
        raise ValueError("its query is a template; import the rendered file")
    try:
        return promql.parse(query)
    except ValueError as error:
        raise ValueError(f"its query is not valid PromQL: {error}") from error


def _from_quotient(slo: Slo, quotient: promql.Expr, *, is_good: bool) -> Ratio:
    """Read ``a / b`` or ``1 - a / b``."""
    match _unwrapped(quotient):
        case promql.BinaryExpr(op=operator, lhs=subset, rhs=total) if str(operator) == "/":
            return _ratio(slo, subset, total, is_good=is_good)
        case promql.BinaryExpr(op=operator, lhs=promql.NumberLiteral(val=1), rhs=rest) if str(operator) == "-":
            return _from_quotient(slo, rest, is_good=not is_good)
    raise _other_arithmetic(quotient)


def _ratio(slo: Slo, subset: promql.Expr, total: promql.Expr, *, is_good: bool) -> Ratio:
    all_requests = _selector(slo, total)
    match _unwrapped(subset):
        # Taking the good requests from all gives the bad ones, and the reverse.
        case promql.BinaryExpr(op=operator, lhs=whole, rhs=rest) if str(operator) == "-":
            if not _selector(slo, whole).is_same(all_requests):
                raise ValueError("it subtracts from other requests than those of its total")
            return _ratio(slo, rest, total, is_good=not is_good)
    return Ratio(all_requests, _selector(slo, subset), is_good, slo.grouping or _grouping(total))


def _unwrapped(expression: promql.Expr) -> promql.Expr:
    """Remove what changes no count: parentheses, and the guards ``or vector(0)`` and ``> 0`` against empty results."""
    match expression:
        case promql.ParenExpr(expr=inner):
            return _unwrapped(inner)
        case promql.BinaryExpr(op=operator, lhs=inner, rhs=guard, modifier=modifier):
            is_guard = f"{operator} {guard}" in ("or vector(0)", "> 0")
            if is_guard and not (modifier and modifier.return_bool):
                return _unwrapped(inner)
    return expression


def _selector(slo: Slo, expression: promql.Expr) -> Selector:
    """Return the counter whose requests an expression such as ``sum(rate(counter[5m]))`` counts."""
    match _unwrapped(expression):
        case promql.AggregateExpr(op=operator, expr=inner) if str(operator) == "sum":
            return _selector(slo, inner)
        case promql.Call(func=function, args=[promql.MatrixSelector(vector_selector=counter)]):
            if function.name in _RATES:
                return _counter(counter)
        case promql.VectorSelector() as counter if slo.names_counters:
            return _counter(counter)
    raise _other_arithmetic(expression)


def _counter(selector: promql.VectorSelector) -> Selector:
    name = selector.name
    matchers = []
    for written in selector.matchers.matchers:
        operator = next(text for kind, text in _OPERATORS if kind == written.op)
        if (written.name, operator) == ("__name__", "="):
            name = written.value
        else:
            matchers.append(Matcher(written.name, operator, written.value))
    if not name or selector.offset or selector.at or selector.matchers.or_matchers:
        raise _other_arithmetic(selector)
    if name.endswith("_bucket") and _ANY_DURATION in matchers:  # a histogram's last bucket equals its count
        matchers.remove(_ANY_DURATION)
        name = name.removesuffix("_bucket") + "_count"
    return Selector(name, tuple(matchers))


def _grouping(total: promql.Expr) -> list[str]:
    match _unwrapped(total):
        case promql.AggregateExpr(modifier=promql.AggModifier(type=promql.AggModifierType.By, labels=labels)):
            return labels
    return []


def _other_arithmetic(expression: promql.Expr) -> ValueError:
    quoted = shorten(str(expression).replace("{}", ""), _QUOTED_CHARS_MAX)
    if "probe_success" in str(expression):
        return ValueError("it counts probes, and not requests; import the files of blackbox_exporter instead")
    return ValueError(f"only a ratio of two counters can be imported, and it computes {quoted}")
