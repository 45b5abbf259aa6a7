"""Parse Gatus' conditions, and evaluate them by Gatus' rules (pure)."""

import re
from dataclasses import dataclass
from operator import ge, gt, le, lt

from fivenines.importing.patterns import from_glob
from fivenines.importing.texts import go_seconds

_OPERATORS = ("==", "!=", "<=", ">=", ">", "<")
"""In the order in which Gatus looks for them."""
_MIRRORED = {"<": ">", ">": "<", "<=": ">=", ">=": "<="}
_ORDER = {"<": lt, ">": gt, "<=": le, ">=": ge}
# For len([BODY].items), the groups are len, BODY and .items. The closing parenthesis is required only after a function.
_PLACEHOLDER = re.compile(r"(?s)(?:(len|has)\()?\[([A-Za-z_]+)\]((?:[.\[].*?)?)(?(1)\))")
_WITHOUT_RESPONSE = {"STATUS": "0", "CONNECTED": "false", "RESPONSE_TIME": "0", "CERTIFICATE_EXPIRATION": "0"}
"""The values that the placeholders have if the target cannot be reached."""


@dataclass(frozen=True, slots=True)
class Condition:
    """``function([PLACEHOLDER]path) operator value``, with the placeholder on the left."""

    text: str
    function: str
    placeholder: str
    path: str
    operator: str
    value: str

    @property
    def is_equality(self) -> bool:
        """True for ``==`` and ``!=``."""
        return self.operator not in _ORDER

    @property
    def glob(self) -> str | None:
        """The argument of ``pat()``, if the value is one."""
        return (
            self.value.removeprefix("pat(").removesuffix(")")
            if self.value.startswith("pat(") and self.value.endswith(")")
            else None
        )

    @property
    def options(self) -> list[str]:
        """The arguments of ``any()``, or else the value alone."""
        if self.value.startswith("any(") and self.value.endswith(")"):
            return [option.strip() for option in self.value.removeprefix("any(").removesuffix(")").split(",")]
        return [self.value]

    def holds(self, actual: str) -> bool:
        """Return Gatus' verdict if the left side resolves to ``actual``."""
        if not self.is_equality:
            return bool(_ORDER[self.operator](whole_number(actual), whole_number(self.value)))
        if self.glob is not None:
            # Gatus removes the slashes from both sides before it matches a pattern.
            matches = re.search(from_glob(self.glob.replace("/", "")), actual.replace("/", "")) is not None
        else:
            matches = actual in self.options
        return matches == (self.operator == "==")

    @property
    def holds_without_response(self) -> bool:
        """True if the condition holds for a target that cannot be reached."""
        if self.function == "has":
            return self.holds("false")
        if self.path:
            # Gatus marks a path that it cannot find in the body with this text.
            return self.holds("(INVALID)")
        return self.holds("0" if self.function else _WITHOUT_RESPONSE.get(self.placeholder, ""))


def parse_condition(text: str) -> Condition | None:
    """Return the condition, or None unless it compares one placeholder with one value."""
    operator = next((operator for operator in _OPERATORS if f" {operator} " in text), None)
    if operator is None or len(sides := [side.strip() for side in text.split(f" {operator} ")]) != 2:
        return None
    left, right = (_PLACEHOLDER.fullmatch(side) for side in sides)
    match = left or right
    if match is None or (left and right):
        return None
    if right:
        operator = _MIRRORED.get(operator, operator)
    function, placeholder, path = match.groups(default="")
    value = sides[1] if left else sides[0]
    return Condition(text, function, placeholder.upper(), path, operator, value)


def number(text: str) -> float | None:
    """Return the number that ``text`` spells, with a duration in milliseconds, or None."""
    if re.fullmatch(r"[-+]?([0-9]{1,18}(\.[0-9]*)?|\.[0-9]+)", text):
        return float(text)
    seconds = go_seconds(text)
    return None if seconds is None else round(seconds * 1000, 6)


def whole_number(text: str) -> int:
    """Return the value that Gatus orders by: it cuts off fractions, and reads anything else as 0."""
    return int(number(text) or 0)


def json_path(path: str) -> str:
    """Translate Gatus' path after ``[BODY]`` into the JSON path that a check's ``require`` or ``keep`` takes.

    ``.items[0].id`` becomes ``items[0].id``, ``[0].id`` becomes ``$[0].id``, and ``.a b`` becomes ``$["a b"]``.
    """
    steps = []
    for step in re.findall(r"\[\d+\]|[^.\[]+", path):
        if re.fullmatch(r"\[\d+\]", step):
            steps.append(step)
        elif re.fullmatch(r"[A-Za-z_][A-Za-z0-9_-]*", step):
            steps.append(f".{step}")
        else:
            steps.append('["' + re.sub(r'["\\]', r"\\\g<0>", step) + '"]')
    text = "".join(steps)
    return text[1:] if text.startswith(".") else f"${text}"
