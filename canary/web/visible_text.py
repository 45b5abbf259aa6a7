"""Extract the text that a person would read from the start of a response body: HTML, XML, JSON or plain text (pure).

Every pattern here runs in linear time, because the body comes from a service that is misbehaving.
"""

import html
import json
import re
import string

from canary.web.charset import decode_body
from fivenines_core.model.plain_text import one_line

MAX_CHARS = 2000
MAX_UNDECODABLE_RATIO = 0.3

_BINARY_TYPE = re.compile(r"(?:image|audio|video|font)/|application/(?:pdf|zip|gzip|grpc|[\w.-]*protobuf)")
_UNDECODABLE = re.compile("[\x00-\x08\x0e-\x1a\ufffd]")
_MARKUP_START = re.compile(r"\s*<[!?a-zA-Z]")
_HIDDEN = re.compile(
    r"(?is)<!--.*?(?:-->|\Z)|<(script|style|svg|template|noscript)\b.*?(?:</\1\s*>|\Z)|<!\[CDATA\[|\]\]>"
)
"""Comments, elements such as scripts with their contents, and the markers of CDATA. The body may end within one."""
_TAG = re.compile(r"<(?:/?([a-zA-Z][\w:-]*)|[!?])[^>]*(?:>|\Z)")
"""An opening or closing tag, whose name is group 1, or a declaration such as ``<!DOCTYPE html>``."""
_INLINE_TAGS = frozenset({"a", "b", "code", "em", "i", "small", "strong", "u"})
_JSON_ESCAPES = re.compile(r"\\\\|(?:\\u[0-9a-fA-F]{4})+")
"""A run of numeric escapes. An escaped backslash is matched too, so that it is not taken for the start of one."""
_TOKEN_CHARS = f"{string.ascii_letters}{string.digits}+/=_.%-"


def visible_text(body: bytes, content_type: str) -> str:
    """Return the start of the body as one line, or "" if it is binary."""
    text = decode_body(body, content_type)
    media_type, start = content_type.partition(";")[0].strip().lower(), text[:MAX_CHARS]
    undecodable = len(_UNDECODABLE.findall(start))
    if _BINARY_TYPE.match(media_type) or "\0" in start or undecodable > len(start) * MAX_UNDECODABLE_RATIO:
        return ""
    if media_type.endswith(("html", "xml")) or _MARKUP_START.match(text):
        return one_line(html.unescape(_start_of(_strip_markup(text))))
    if media_type.endswith("json"):
        return one_line(_JSON_ESCAPES.sub(_unescape_json, _start_of(text)))
    return one_line(_start_of(text))


def _strip_markup(text: str) -> str:
    """Return the text between the tags. An error page often repeats its title as a heading, so repeats are dropped."""
    shown = _HIDDEN.sub("", text)
    # An inline tag such as <b> is just removed. Any other ends a block of text, which a NUL character marks.
    marked = _TAG.sub(lambda tag: "" if (tag[1] or "").lower() in _INLINE_TAGS else "\0", shown)
    blocks = (" ".join(block.split()) for block in marked.split("\0"))
    distinct_blocks = dict.fromkeys(block for block in blocks if block)
    return " ".join(distinct_blocks)


def _start_of(text: str) -> str:
    """Cut a long text before a word, because half of a secret would not be recognized."""
    text = text.strip()
    return text if len(text) <= MAX_CHARS else f"{text[:MAX_CHARS].rstrip(_TOKEN_CHARS)}…"


def _unescape_json(escapes: re.Match[str]) -> str:
    """Decode numeric escapes, in which many libraries write every letter outside ASCII."""
    return escapes[0] if escapes[0] == "\\\\" else str(json.loads(f'"{escapes[0]}"'))
