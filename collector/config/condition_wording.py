"""Put a condition such as ``path=~"/health|/static/.*"`` into words for a customer (pure)."""

import re
from collections.abc import Collection

from collector.config.scrape import Matching, SortedRequests
from collector.config.selector import Matcher, parse_alternatives

_HARMLESS_FIELDS = {
    **dict.fromkeys(("status", "code"), "status"),
    **dict.fromkeys(("path", "route", "handler", "uri"), "path"),
    "method": "method",
    "agent": "user agent",
}
"""The words for the labels whose values a customer may see, by the label's last word (``code`` in ``status_code``).

The value of any other label, such as a host or an address, may be another customer's.
"""
_COMMON_WORDS = frozenset(("www", "api", "app", "the", "other"))
_SHORTEST_FRAGMENT = 4
"""A name of this length is also recognised within a word, as in ``BirchSync``."""
_SIMPLE_PATTERN = re.compile(r"(\.\*)?((?:\\[^\w]|[\w/ .:@-])+?)(\.\*)?")
"""Plain text with an optional ``.*`` at either end, such as ``/static/.*``. The three are its groups."""
_STATUS_CLASS = re.compile(r"\b([1-5])\.\.")
"""A pattern such as ``5..``, which is shown as ``5xx``."""
_VERBS = {
    (False, False): ("is", "is not"),
    (False, True): ("begins with", "does not begin with"),
    (True, False): ("ends with", "does not end with"),
    (True, True): ("contains", "does not contain"),
}
"""The verb and its negation, by whether a pattern has ``.*`` at its start and at its end."""


def in_words(matching: Matching, source: SortedRequests, tenants: Collection[str]) -> str:
    """Return a clause about one request, such as ``its path is “/health”``, which names none of the ``tenants``."""
    private_words = set(filter(None, map(_telling_word, tenants)))
    alternatives = (
        " and ".join(_clause(matcher, source, private_words) for matcher in matchers)
        for matchers in parse_alternatives(matching)
    )
    return ", or if ".join(dict.fromkeys(alternatives))


def _clause(matcher: Matcher, source: SortedRequests, private_words: Collection[str]) -> str:
    label_words = re.split(r"[._]", matcher.label)
    field = _HARMLESS_FIELDS.get(label_words[-1])
    if field is None or _may_name_a_tenant(matcher, source, private_words):
        return f"its {field or ' '.join(label_words)} is {'not ' if matcher.is_negative else ''}on a list that we keep"
    return f"its {field} {_comparison(matcher, is_status=field == 'status')}"


def _may_name_a_tenant(matcher: Matcher, source: SortedRequests, private_words: Collection[str]) -> bool:
    if matcher.label == source.part and source.part_pattern and re.search(source.part_pattern, matcher.value):
        return True
    value = matcher.value.casefold()
    words = re.findall(r"[^\W_]+", value)
    return any(word in words or (len(word) >= _SHORTEST_FRAGMENT and word in value) for word in private_words)


def _telling_word(name: str) -> str:
    """Return the word by which a tenant is known, such as ``acme`` for ``api.acme.example`` or ``Acme Inc.``."""
    words = re.findall(r"[^\W_]+", name.casefold())
    return next((word for word in words if word not in _COMMON_WORDS), "")


def _comparison(matcher: Matcher, *, is_status: bool) -> str:
    """Return the words after the field's name. A pattern is quoted as it is, unless it lists plain texts."""
    is_negative = matcher.is_negative
    if "~" not in matcher.operator:
        return f"{_VERBS[False, False][is_negative]} {_quoted(matcher.value, is_status=is_status)}"
    pattern = _STATUS_CLASS.sub(r"\1xx", matcher.value) if is_status else matcher.value
    texts_by_verb: dict[str, list[str]] = {}
    for alternative in pattern.split("|"):
        match = _SIMPLE_PATTERN.fullmatch(alternative)
        if match is None:
            return f"{'does not match' if is_negative else 'matches'} the pattern “{matcher.value}”"
        open_start, text, open_end = match.groups()
        verb = _VERBS[bool(open_start), bool(open_end)][is_negative]
        texts_by_verb.setdefault(verb, []).append(_quoted(text.replace("\\", ""), is_status=is_status))
    phrases = [f"{verb} {' or '.join(texts)}" for verb, texts in texts_by_verb.items()]
    return (" and " if is_negative else " or ").join(phrases)


def _quoted(text: str, *, is_status: bool) -> str:
    return text if is_status and text else f"“{text}”"
