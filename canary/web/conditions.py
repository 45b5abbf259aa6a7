"""Parse and evaluate the conditions of ``require``, such as ``db.lag < 2.5`` or ``len(nodes) >= 3`` (pure).

A condition is one comparison. There are no ``and``, ``or`` or nested expressions, so its cost is bounded by its length.
"""

import json
import math
import operator
import re
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass
from functools import lru_cache
from typing import Annotated

from pydantic import AfterValidator, Field

from canary.config.json_path import MISSING, equal, find, parse_path
from canary.web.templates import PLACEHOLDER, Values, as_text, fill_value
from fivenines_core.model.setting_rules import validate_pattern

MAX_CHARS = 1000
TYPOGRAPHIC_QUOTES = tuple("“”„‟‘’‚«»‹›「」＂＇″´`")
"""What word processors, chat programs and other keyboards put in place of straight quotes."""

_STRING = r'"(?:[^"\\]|\\.)*"'
_PATH = rf'(?:\[{_STRING}\]|[^\s"()<>=!])+'
"""A path such as ``db.nodes[0].state``. Spaces and operators are allowed only in a quoted key: ``db["max lag"]``."""
_HAS = re.compile(rf"(?P<negation>not\s+|!\s*)?has\(\s*(?P<path>{_PATH})\s*\)")
_COMPARISON = re.compile(
    rf"(?:len\(\s*(?P<length_path>{_PATH})\s*\)|(?P<path>{_PATH}))"
    r"(?:\s*(?P<symbol>==|!=|<=|>=|<|>)|\s+(?P<negation>not\s+)?(?P<word>in|contains|matches)\b)"
    r"\s*(?P<right>.*)",
    re.DOTALL,
)
"""A path or ``len(path)``, then a symbol or a word, then the rest: ``len(nodes) >= 3`` or ``state not in [a, b]``."""
_ITEM = re.compile(rf"""\s*({_STRING}|'[^']*'|[^,"'\[\]]+?)\s*(?:,|\Z)""")
"""One item of a list, with the comma after it: a text in double or single quotes, or one without quotes."""
_JOINED = re.compile(r"&&|\|\||\s(?:and|or)\s", re.IGNORECASE)
_NUMBER = re.compile(r"-?\d{1,300}(?:\.\d+)?(?:[eE][+-]?\d+)?", re.ASCII)
_ORDERS: dict[str, Callable[[float, float], bool]] = {
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
}
_EXAMPLES = "db.lag < 2.5, state == ok, state in [ok, warm], len(nodes) >= 3, has(version) or name matches ^v2"


@dataclass(frozen=True, slots=True)
class _OtherPath:
    """A right-hand side that is another value of the document, written ``$.path``."""

    path: str


@dataclass(frozen=True, slots=True)
class Condition:
    """A comparison of the value at ``path``, or of its length, with ``wanted``.

    ``operator`` is ``==``, ``<``, ``<=``, ``>``, ``>=``, ``in``, ``contains``, ``matches`` or ``has``. ``!=`` is stored
    as a negated ``==``.
    """

    path: str
    operator: str
    wanted: object = None
    is_negated: bool = False
    of_length: bool = False

    @property
    def left_side(self) -> str:
        """The left-hand side."""
        return f"len({self.path})" if self.of_length else self.path

    def actual(self, document: object) -> object:
        """Return the value of the left-hand side, or ``MISSING``."""
        value = find(document, self.path)
        if self.of_length:
            return len(value) if isinstance(value, str | list | dict) else MISSING
        return value

    async def holds(
        self, document: object, values: Values, find_match: Callable[[str, str], Awaitable[object]]
    ) -> bool:
        """Evaluate the condition. A missing value, or one that cannot be compared, fails even a negated comparison.

        ``find_match`` fills a pattern and searches a text for it.
        """
        actual = self.actual(document)
        if self.operator == "has":
            return (actual is not MISSING and actual is not None) != self.is_negated
        if self.operator == "matches":
            return (
                actual is not MISSING and bool(await find_match(str(self.wanted), as_text(actual))) != self.is_negated
            )
        if isinstance(self.wanted, _OtherPath):
            wanted = find(document, self.wanted.path)
        else:
            wanted = fill_value(self.wanted, values)
        result = None if actual is MISSING or wanted is MISSING else _compare(actual, self.operator, wanted)
        return result is not None and result != self.is_negated


def _compare(actual: object, comparison: str, wanted: object) -> bool | None:
    """Return the result, or None if the values cannot be compared."""
    match comparison:
        case "==":
            return equal(actual, wanted)
        case "in":
            if not isinstance(wanted, list):
                return None
            # Python's == is a quick filter. ``equal`` then decides, because in JSON true is not 1.
            return any(equal(actual, item) for item in wanted if item == actual)
        case "contains" if isinstance(actual, str):
            return as_text(wanted) in actual
        case "contains":
            return _compare(wanted, "in", actual)
    left, right = _as_number(actual), _as_number(wanted)
    return None if left is None or right is None else _ORDERS[comparison](left, right)


def _as_number(value: object) -> float | None:
    """Return a number, also one in a string: many APIs quote decimals and 64-bit integers."""
    if isinstance(value, str) and _NUMBER.fullmatch(value):
        # Whole numbers are not read as floats, which would lose digits. JSON allows no leading zeros.
        value = json.loads(value.lstrip("0") or "0") if value.isdigit() else float(value)
    return value if isinstance(value, int | float) and not isinstance(value, bool) else None


@lru_cache(maxsize=4096)
def parse_condition(text: str) -> Condition:
    """Parse a condition. Raises ``ValueError`` with the remedy."""
    text = text.strip()
    comparison = _COMPARISON.fullmatch(text)
    is_pattern = comparison is not None and comparison["word"] == "matches"
    outside_quotes = re.sub(rf"{_STRING}|'[^']*'", "", text)
    if _JOINED.search(outside_quotes) and not is_pattern:
        raise ValueError("write each condition as an entry of its own: all must hold; for a choice, write x in [a, b]")
    if has := _HAS.fullmatch(text):
        parse_path(has["path"])
        return Condition(has["path"], "has", is_negated=bool(has["negation"]))
    if comparison is None:
        hint = "write == to compare" if re.match(rf"{_PATH}\s*=", text) else f"write a condition such as {_EXAMPLES}"
        raise ValueError(f"{hint}, not {text!r}")
    length_path, path, symbol, negation, word, right = comparison.groups()
    parse_path(length_path or path)
    name = symbol or word
    if not right:
        raise ValueError(f"write a value after {name}")
    is_negated = bool(negation)
    if name == "!=":
        name, is_negated = "==", True
    wanted = _parse_pattern(right) if is_pattern else _parse_value(right)
    condition = Condition(length_path or path, name, wanted, is_negated=is_negated, of_length=bool(length_path))
    _check_types(condition, right)
    return condition


def _check_types(condition: Condition, right: str) -> None:
    wanted = condition.wanted
    if isinstance(wanted, _OtherPath) or PLACEHOLDER.fullmatch(right):
        return
    if condition.operator == "in" and not (isinstance(wanted, list) and wanted):
        raise ValueError(f"write a list after in, such as [ok, warm], not {right}")
    if condition.operator in _ORDERS and _as_number(wanted) is None:
        raise ValueError(f"write a number without a unit after {condition.operator}, or $.PATH, not {right}")
    if condition.of_length and condition.operator == "contains":
        raise ValueError(f"{condition.left_side} is a number, which contains nothing; write ==, < or >")
    if condition.of_length and condition.operator not in (*_ORDERS, "in") and type(wanted) is not int:
        raise ValueError(f"compare {condition.left_side} with a whole number, not {right}")


def impossible_left_side(conditions: Iterable[Condition]) -> str | None:
    """Return a left-hand side whose conditions contradict each other, or None if there is none.

    For ``lag < 2`` and ``lag > 5``, it is ``lag``. Only comparisons with constants are considered.
    """
    groups: dict[object, list[Condition]] = {}  # by left-hand side
    for each in conditions:
        # A value with ${VARIABLE} or {{placeholder}} in it is not known yet.
        is_constant = not isinstance(each.wanted, _OtherPath) and not re.search(r"[${]\{", str(each.wanted))
        if is_constant and each.operator in ("==", "in", *_ORDERS):
            groups.setdefault((parse_path(each.path), each.of_length), []).append(each)
    return next((group[0].left_side for group in groups.values() if not _can_hold(group)), None)


def _can_hold(group: list[Condition]) -> bool:
    """Return True if some value meets all of these conditions.

    If any value does, then so does one of a few candidates: a value that they name, a number next to such a value, zero
    or minus infinity. For ``lag > 2`` and ``lag < 3``, the next float after 2 does.
    """
    values: list[object] = [-math.inf, 0]
    for each in group:
        values += each.wanted if each.operator == "in" and isinstance(each.wanted, list) else [each.wanted]
    for number in [_as_number(value) for value in values]:
        if number is not None and abs(number) < 1e308:  # the neighbours of a larger one may not fit into a float
            values += [math.floor(number), math.floor(number) + 1, math.nextafter(number, math.inf)]
    if group[0].of_length:
        values = [value for value in values if type(value) is int and value >= 0]
    return any(all(_meets(value, condition) for condition in group) for value in values)


def _meets(value: object, condition: Condition) -> bool:
    result = _compare(value, condition.operator, condition.wanted)
    return result is not None and result != condition.is_negated


def _refuse_stray_characters(text: str) -> None:
    # A backspace is what YAML makes of a pattern's \b in double quotes. The others come from pasted text.
    if re.search("[\b\u00ad\u200b\u2060\ufeff]", text):
        raise ValueError(f"an invisible character in {text!a}; type it again, and in single quotes if it has \\b")
    if text.startswith(TYPOGRAPHIC_QUOTES) or text.endswith(TYPOGRAPHIC_QUOTES):
        raise ValueError(f'typographic quotes in {text}; write straight ones: "…"')


def _parse_pattern(text: str) -> str:
    """Return a regular expression. Quotes around it are dropped, and its backslashes stay as they are."""
    _refuse_stray_characters(text)
    is_quoted = len(text) > 1 and text[0] == text[-1] and text[0] in "\"'"
    if not is_quoted and re.search(r"\s", text):
        raise ValueError(f"put a pattern with spaces in quotes: '{text}'")
    pattern = text[1:-1] if is_quoted else text
    return validate_pattern(pattern)


def _parse_value(text: str) -> object:
    """Parse a right-hand side: another path, JSON, a list such as ``[ok, warm]``, a text in single quotes, or a word."""
    _refuse_stray_characters(text)
    if text.startswith(("$.", "$[")):
        parse_path(text)
        return _OtherPath(text)
    try:
        # ``parse_constant`` keeps NaN and Infinity as words.
        return json.loads(text, parse_constant=str, parse_float=_finite)
    except json.JSONDecodeError, RecursionError:
        pass
    if text.startswith("[") and not text.endswith("]"):
        raise ValueError(f"the list {text} does not end; quote the whole condition, since YAML splits it at a comma")
    if text.startswith("["):
        return _parse_list(text[1:-1].strip())
    if re.fullmatch(r"'[^']*'", text):
        return text[1:-1]
    if text in ("True", "False", "None"):
        raise ValueError(f"write true, false or null as JSON does, or '{text}' in quotes for the text")
    # What is left must be one word, without spaces, quotes or brackets, and not the rest of an operator such as ===.
    # A placeholder may have spaces in it, so a letter stands in for it.
    if re.search(r"""[\s"'\[\]()]|^[=<>]""", PLACEHOLDER.sub("x", text)):
        raise ValueError(f"write a number, true, false, null, one word, a text in quotes or a list, not {text}")
    if text.endswith(";"):
        raise ValueError(f"a condition has no semicolon; remove it, or for that text write quotes: '{text}'")
    if re.search("[,|]", text):
        raise ValueError(f"for several values write in [a, b] or not in [a, b], and for one text quotes: '{text}'")
    return text


def _finite(text: str) -> float:
    if not math.isfinite(number := float(text)):
        raise ValueError(f"{text} is too large for a number; put it in quotes if it is a text")
    return number


def _parse_list(text: str) -> list[object]:
    items, at = [], 0
    while at < len(text):
        if not (item := _ITEM.match(text, at)):
            raise ValueError(f"write a list such as [ok, 'warming up', 3], not [{text}]")
        if item[1].startswith(("$.", "$[")):
            raise ValueError(f"a list holds values, not paths such as {item[1]}")
        items.append(_parse_value(item[1]))
        at = item.end()
    return items


def _validate(text: str) -> str:
    parse_condition(text)
    return text


ConditionText = Annotated[str, Field(max_length=MAX_CHARS), AfterValidator(_validate)]
