"""Parse and evaluate PromQL selectors such as ``shop_requests_total{method!="OPTIONS", code=~"5.."}`` (pure).

Only one metric name with label matchers is supported: https://prometheus.io/docs/prometheus/latest/querying/basics/
Names may contain dots, as OpenTelemetry's do. They can be written bare, or quoted as in Prometheus 3.
"""

import json
import re
from collections.abc import Mapping
from functools import lru_cache
from typing import NamedTuple

from fivenines_core.model.setting_rules import PATTERN_ERRORS

_NAME = r"[a-zA-Z_:][a-zA-Z0-9_:.]*"
_SELECTOR = re.compile(rf"\s*({_NAME})\s*(?:\{{(.*)\}})?\s*", re.DOTALL)
_QUOTED_SELECTOR = re.compile(rf'\s*\{{\s*"({_NAME})"\s*(?:,(.*))?\}}\s*', re.DOTALL)
# The groups are the label's optional quote, the label, the operator, and the value in any of PromQL's three quotes.
_MATCHER = re.compile(
    r"""\s*("?)([a-zA-Z_][a-zA-Z0-9_.]*)\1\s*(=~|!~|!=|=)\s*("(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`)\s*(?:,|$)""",
    re.DOTALL,
)
_ESCAPE = re.compile(r"""\\([\\"'nt])""")
_ESCAPED = {"n": "\n", "t": "\t"}
_NEGATED = {"=": "!=", "!=": "=", "=~": "!~", "!~": "=~"}


class Matcher(NamedTuple):
    """A condition on one label, such as ``code=~"5.."``. A missing label is empty, and a pattern must match fully."""

    label: str
    operator: str
    value: str

    @property
    def is_negative(self) -> bool:
        """True for ``!=`` and ``!~``."""
        return self.operator.startswith("!")

    def negated(self) -> Matcher:
        """Return the opposite condition."""
        return self._replace(operator=_NEGATED[self.operator])

    def matches(self, labels: Mapping[str, str]) -> bool:
        """Return whether ``labels`` satisfy the condition."""
        actual = labels.get(self.label, "")
        is_match = actual == self.value if "~" not in self.operator else re.fullmatch(self.value, actual) is not None
        return is_match is not self.is_negative


Matchers = tuple[Matcher, ...]
type Alternatives = tuple[Matchers, ...]
"""The entries of ``bad`` or ``excluded``. A request must satisfy all matchers of any one entry."""


@lru_cache(maxsize=1024)
def parse_matchers(text: str) -> Matchers:
    """Parse ``code=~"5..", method!="OPTIONS"``, with or without braces; raises ``ValueError`` with a hint."""
    inside = text.strip()
    if inside.startswith("{") and inside.endswith("}"):
        inside = inside[1:-1]
    parsed, position = [], 0
    while inside[position:].strip():
        match = _MATCHER.match(inside, position)
        if match is None:
            raise ValueError(
                f"not understood at {inside[position:].strip()!r}; write a label, one of = != =~ !~, and its value in quotes, "
                'such as code=~"5.."'
            )
        _, label, operator, quoted = match.groups()
        parsed.append(
            Matcher(label, operator, validate_pattern(_unquote(quoted)) if "~" in operator else _unquote(quoted))
        )
        position = match.end()
    return tuple(parsed)


def parse_alternatives(setting: str | tuple[str, ...] | None) -> Alternatives:
    """Parse a setting that is one text with matchers, a list of such texts, or unset."""
    texts = (setting,) if isinstance(setting, str) else setting or ()
    return tuple(map(parse_matchers, texts))


def matchers_in(*settings: str | tuple[str, ...] | None) -> list[Matcher]:
    """Return the matchers of all alternatives of these settings."""
    return [matcher for setting in settings for matchers in parse_alternatives(setting) for matcher in matchers]


@lru_cache(maxsize=1024)
def parse_selector(text: str) -> tuple[str, Matchers]:
    """Parse a selector into its metric name and label matchers; raises ``ValueError`` with a hint."""
    match = _SELECTOR.fullmatch(text) or _QUOTED_SELECTOR.fullmatch(text)
    if match is None:
        raise ValueError(
            f'{text!r} does not name a counter; write shop_requests_total, or shop_requests_total{{method!="OPTIONS"}}'
        )
    return match[1], parse_matchers(match[2] or "")


def format_label(name: str) -> str:
    """Format a label's name in PromQL syntax, which needs quotes around one with dots."""
    return f'"{name}"' if "." in name else name


def format_matchers(label_matchers: Matchers) -> str:
    """Format matchers in PromQL syntax, without braces."""
    return ",".join(
        f"{format_label(matcher.label)}{matcher.operator}{json.dumps(matcher.value, ensure_ascii=False)}"
        for matcher in label_matchers
    )


def match_all(label_matchers: Matchers, labels: Mapping[str, str]) -> bool:
    """Return whether ``labels`` satisfy all the matchers."""
    return all(matcher.matches(labels) for matcher in label_matchers)


def match_any(alternatives: Alternatives, labels: Mapping[str, str]) -> bool:
    """Return whether ``labels`` satisfy one of the alternatives."""
    return any(match_all(matchers, labels) for matchers in alternatives)


def _unquote(quoted: str) -> str:
    """Remove quotes and escapes; a backslash that escapes nothing is kept, because users write patterns that way."""
    inside = quoted[1:-1]
    return inside if quoted[0] == "`" else _ESCAPE.sub(lambda match: _ESCAPED.get(match[1], match[1]), inside)


def validate_pattern(text: str) -> str:
    """Return a regular expression as it is; raises ``ValueError`` with a hint."""
    if "[[:" in text:  # Python would misread a POSIX character class
        raise ValueError(f"{text!r}: write \\d, \\w or [a-z] in place of [[:…:]]")
    try:
        re.compile(text)
    except PATTERN_ERRORS as error:
        raise ValueError(f"{text!r} is not a regular expression: {error}") from error
    return text
