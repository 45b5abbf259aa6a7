"""Recognize keys and tokens by their shape, and tell them from words, slugs and file names (pure).

Well-known formats are matched exactly. Any other text is a token if it looks random: it keeps switching between upper
case, lower case and digits, and little of it can be pronounced. A short or word-like key cannot be recognized.
"""

import re
from collections.abc import Iterator

type Span = tuple[int, int]

MIN_RANDOM_CHARS = 16
MIN_MIXED_CHARS = 10
"""From this length on, a text with upper case, lower case and digits is a token if almost none of it is a word."""

_FORMATS = re.compile(
    r"""
      (?P<uuid>[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12})
    | (?<![\w-])(?P<jwt>eyJ[\w-]{8,}(?:\.[\w-]*){0,4})
    | (?<![0-9A-Za-z])(?P<hex>[0-9a-fA-F]{20,}|(?=\d*[a-fA-F])[0-9a-fA-F]{16,})(?![0-9A-Za-z])
    | (?<!\d)(?P<telegram>\d{3,}(?::|%3[Aa])AA[\w-]{4,}|(?<=/bot)\d+(?::|%3[Aa])[\w-]+)
    | /(?:services|workflows|triggers)/(?P<slack>T[A-Z0-9]{6,}/[\w/]+)
    | /webhooks/\d{6,}/(?P<discord>[\w-]{16,})
    | (?i:/(?:api[_-]?)?(?:key|token|secret|push)s?[/=])(?P<labelled>(?=[A-Za-z_-]*\d)[\w-]{8,})
    """,
    re.ASCII | re.VERBOSE,
)
# _RUN and _BASE64 find the candidates for the test of randomness. A run may have +, / and = in percent-encoded form.
_RUN = re.compile(r"(?:[\w+-]|%(?:2[BFbf]|3[Dd])){10,}={0,2}", re.ASCII)
_BASE64 = re.compile(r"(?<![\w+/.:-])[A-Za-z0-9+][A-Za-z0-9+/]{31,}={0,2}", re.ASCII)
# The run my-getUser42 has the chunks my and getUser42, and the second chunk has the pieces get, User and 42.
_CHUNK = re.compile(r"[A-Za-z0-9]+")
_PIECE = re.compile(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])|\d+")
# A pronounceable word has three or more letters, a vowel, and no unlikely sequence such as five consonants in a row.
_WORD = re.compile(r"(?!.*(?:[^aeiouy]{5}|q[^ul]|[jvz][^aeiouy]|[^aeiouybdn]j|[^aeiouy]x))(?=.*[aeiouy])[a-z]{3,}")


def token_spans(text: str) -> Iterator[Span]:
    """Yield the start and end of every token in a URL's path or in free text. Spans may overlap."""
    for match in _FORMATS.finditer(text):
        yield match.span(match.lastgroup or 0)
    for pattern in (_RUN, _BASE64):
        yield from (match.span() for match in pattern.finditer(text) if _is_random(match[0]))


def _is_random(run: str) -> bool:
    """Return True if a run of letters, digits and separators looks generated, as a whole or in one of its chunks."""
    chunks = _CHUNK.findall(run)
    return _are_random(chunks) or (len(chunks) > 1 and any(_are_random([chunk]) for chunk in chunks))


def _are_random(chunks: list[str]) -> bool:
    text = "".join(chunks)
    if len(text) < MIN_MIXED_CHARS:
        return False
    # A switch is the step from one piece of a chunk to the next, so getUser42 has two. ``noise`` is the fraction of the
    # text in pieces that are not words.
    switches = noisy_chars = 0
    for chunk in chunks:
        pieces = _PIECE.findall(chunk)
        if len(pieces) > 1 or len(chunk) >= 20:  # a short chunk of one piece, such as 2026 or html, is no evidence
            switches += len(pieces) - 1
            noisy_chars += sum(len(piece) for piece in pieces if not _WORD.fullmatch(piece.lower()))
    noise = noisy_chars / len(text)
    # A short text, or one with separators as in a slug, needs stronger evidence than one long chunk.
    if len(text) < MIN_RANDOM_CHARS:
        has_all_kinds = all(any(map(is_kind, text)) for is_kind in (str.isupper, str.islower, str.isdigit))
        return has_all_kinds and switches >= 4 and noise >= 0.7
    if len(chunks) > 1:
        return switches * 4 >= len(text) and noise >= 0.45
    # What remains is one long chunk. Names seldom have digits after letters in three places.
    if switches >= 3:
        return noise >= 0.4 or len(re.findall(r"[A-Za-z]\d", text)) >= 3
    # It hardly switches, like a key of lower-case letters only. It must then also have letters that are rare in words.
    return len(text) >= 20 and noise >= 0.6 and sum(map(text.lower().count, "jqxz")) >= 2
