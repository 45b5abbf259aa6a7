"""Remove secrets from any text that people or other systems see: messages, names, labels and logs (pure).

Secrets are recognized by their place and shape, or named by the caller. Those that the configuration took from the
environment are registered once for the whole process, so that no caller can forget them.
"""

import hashlib
import html
import json
import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple
from urllib.parse import quote, quote_plus, unquote

from fivenines_core.model.tokens import Span, token_spans

MASK = "***"
MIN_EMBEDDED_CHARS = 4
"""A shorter secret is masked only where it stands alone, because it also occurs by chance within words."""

SECRET_NAME = re.compile(r"(?i)key|token|secret|pass|pwd|auth|sig|cookie|session|credential")
"""Matches part of the name of a header, parameter or field whose value is secret."""

_LONG_WORD = re.compile(r"(?<![!#-~])[!#-~]{500,}")
"""500 or more ASCII characters without a space or ``"``. They are cut out, being unreadable and slow to search."""
# The three alternatives match the login, up to its @, in these texts:
#   https://me:pw@host       a login after ://, but not the @ in a path such as https://host.example/@ann
#   me:pw@host               a login without a scheme, but not mailto:ann@host
#   https://me:my pw@host    a password with spaces, but not what follows a port, as in "http://host:80 or ann@host"
_LOGIN = re.compile(
    r"""
      (?<=://)(?!(?:[\w-]+(?:\.[\w-]+)+|localhost)(?::\d+)?/)\S{1,500}@  # an @ after a host name is part of the path
    | (?<![^\s'"])(?!mailto:)[^\s:/'"]+:(?!//)\S{1,500}@
    | (?<=://)[^\s/:]+:(?!\d|PORT)[^@;]{1,99}@
    """,
    re.VERBOSE,
)
_QUERY = re.compile(r"""(://(?:(?!://)[^\s'"?])*\?)[^\s'"]+|([?#])[\w-]+=[^\s'"]+""")
"""Matches a URL with a query, or else a ``?name=value`` or ``#name=value`` by itself.

The group of the alternative that matches holds the text to keep, which ends with the ``?`` or ``#``.
"""
_URL_PATH = re.compile(r"://[^\s/'\"]*(/[^\s\"]*)")
# Matches "password": "value", token=value and Bearer value. The one group that matches holds the value.
_ASSIGNED = re.compile(
    r"""(?ix) (?:passw(?:or)?d|pwd|secret|token|api[_-]?key|authorization|cookie)
    (?: ["']\s*[:=]\s*(?:"((?:[^"\\]|\\.)+)|'([^']+)) | =["']?([^\s&;,"']+) )
    | \bbearer\s+((?=\S*\d)[\w.~+/=-]{8,})"""
)


class Secret(NamedTuple):
    """A value to mask wherever it occurs, or only where it follows the text ``after``."""

    value: str
    after: str = ""


_registered: dict[Secret, tuple[tuple[str, re.Pattern[str]], ...]] = {}
"""For each secret, a pair for each of its spellings: the text in lower case, and its :func:`_pattern`."""


def register_secrets(secrets: Iterable[Secret]) -> None:
    """Mask these secrets too in every later call of :func:`without_secrets`."""
    for secret in secrets:
        spellings = _spellings(secret.value) - {""}
        _registered[secret] = tuple((text.lower(), _pattern(text, secret.after)) for text in spellings)


def forget_secrets() -> None:
    """Undo all calls of :func:`register_secrets`."""
    _registered.clear()


def without_secrets(text: str, secrets: Iterable[str] = (), *, anywhere: bool = False) -> str:
    """Return the text without ``secrets``, and without the login, query and token-like path parts of any URL in it.

    With ``anywhere``, tokens and passwords outside URLs are masked too. Use it for text that comes from a monitored
    service, but not for our own messages, whose ids would look like tokens.
    """
    text = _LONG_WORD.sub("…", text)
    spans = [*_secret_spans(text, secrets), *_registered_spans(text)]
    spans += _foreign_spans(text) if anywhere else _path_spans(text)
    return without_login_and_query(_mask(text, spans))


def without_login_and_query(text: str) -> str:
    """Return the text with ``…`` in place of the user, the password and the query of each URL."""
    if "@" in text:
        text = _LOGIN.sub("…@", text)
    return _QUERY.sub(r"\1\2…", text)


def path_tokens(path: str) -> list[str]:
    """Return the token-like parts of a URL's path."""
    return [path[start:end] for start, end in token_spans(path)]


def path_fingerprint(path: str) -> str:
    """Return a short digest that tells apart paths with different tokens, or "" if the path has none."""
    return hashlib.sha256(unquote(path).encode()).hexdigest()[:6] if path_tokens(path) else ""


def _path_spans(text: str) -> Iterator[Span]:
    for url in _URL_PATH.finditer(text):
        yield from ((url.start(1) + start, url.start(1) + end) for start, end in token_spans(url[1]))


def _foreign_spans(text: str) -> Iterator[Span]:
    """Yield the tokens anywhere in a monitored service's text, and the values that follow a name such as ``password``."""
    yield from token_spans(text)
    yield from (match.span(match.lastindex or 0) for match in _ASSIGNED.finditer(text))


def _secret_spans(text: str, secrets: Iterable[str]) -> Iterator[Span]:
    folded = text.casefold()
    for value in {spelling for secret in secrets for spelling in _spellings(secret)} - {""}:
        if value.casefold() in folded:  # compiling a pattern is slow
            yield from (match.span(1) for match in _pattern(value).finditer(text))


def _registered_spans(text: str) -> Iterator[Span]:
    lowered = text.lower()
    for spellings in tuple(_registered.values()):  # a reload may add to them in another thread
        for value, pattern in spellings:
            if value in lowered:
                yield from (match.span(1) for match in pattern.finditer(text))


def _pattern(value: str, after: str = "") -> re.Pattern[str]:
    """Return a pattern whose group 1 is the value to mask.

    A short value must be a whole word. With ``after``, the value must follow that text, and end a word.
    """
    is_short = len(value) < MIN_EMBEDDED_CHARS
    start = re.escape(after) or (r"(?<!\w)" if is_short else "")
    end = r"(?!\w)" if is_short or after else ""
    return re.compile(f"{start}({re.escape(value)}){end}", re.IGNORECASE)


def _spellings(secret: str) -> set[str]:
    """Return the ways in which a service may echo a secret: as it is, or escaped for JSON, Python, HTML or a URL."""
    in_json = {json.dumps(secret, ensure_ascii=is_ascii)[1:-1] for is_ascii in (True, False)}
    in_url = {quote(secret), quote(secret, safe=""), quote_plus(secret)}
    plain = {secret, " ".join(secret.split()), repr(secret)[1:-1], html.escape(secret)}
    return plain | in_json | {text.replace("/", "\\/") for text in in_json} | in_url


def _mask(text: str, spans: Iterable[Span]) -> str:
    """Mask all spans at once, so that masking one secret cannot hide another that overlaps it."""
    masked, position = "", 0
    for start, end in sorted(spans):
        if start > position or not masked:  # a span that touches or overlaps the previous one shares its mask
            masked += text[position:start] + MASK
        position = max(position, end)
    return masked + text[position:]
