"""Quote the start of an error response for a failure's detail, without secrets (pure).

The excerpt reaches pages and stored incidents, and a service may echo the request in its error. So everything that the
check sent and that may be secret is removed, and so is anything else that looks like a token.
"""

import json
import re
from collections.abc import Iterable, Mapping
from urllib.parse import quote, quote_plus, unquote, unquote_plus

from canary.config.checks import HttpCheck, parse_target

MAX_CHARS = 80
MAX_SCANNED_BYTES = 4096
MASK = "***"
MIN_EMBEDDED_CHARS = 4
"""A shorter value, such as the 1 of ``?deep=1``, is masked only where it stands alone."""

_TEXT_TYPE = re.compile(r"text/plain|application/([\w.-]+\+)?json|")
_MARKUP = re.compile(r"<[!/?a-zA-Z]")
_TOKEN = re.compile(r"[\w+/=-]{32,}|(?=[\w+/=-]*\d)[\w+/=-]{20,}", re.ASCII)


def response_excerpt(check: HttpCheck, secrets: Iterable[str], headers: Mapping[str, str], body: bytes) -> str | None:
    """Return one short line from the start of a plain-text or JSON body, or None if there is nothing to quote."""
    media_type = headers.get("content-type", "").partition(";")[0].strip().lower()
    if not _TEXT_TYPE.fullmatch(media_type) or headers.get("content-encoding", "identity") != "identity":
        return None
    text = body[:MAX_SCANNED_BYTES].decode(errors="replace")
    if len(body) > MAX_SCANNED_BYTES:
        text = re.sub(r"\s\S{1,256}\Z", "", text)  # the cut may have left half a secret
    if _MARKUP.search(text) or "\0" in text or "\ufffd" in text[:MAX_CHARS]:
        return None
    masked = _mask(text, _spellings([*secrets, *_sent_values(check)]))
    line = " ".join("".join(char if char.isprintable() else " " for char in masked).split())
    return (line if len(line) <= MAX_CHARS else f"{line[: MAX_CHARS - 1]}…") or None


def _mask(text: str, values: Iterable[str]) -> str:
    """Mask the values and all tokens. They are all found first, so that masking one cannot hide another."""
    spans = [match.span() for match in _TOKEN.finditer(text)]
    for value in values:
        pattern = re.escape(value) if len(value) >= MIN_EMBEDDED_CHARS else rf"(?<!\w){re.escape(value)}(?!\w)"
        spans += [match.span() for match in re.finditer(pattern, text, re.IGNORECASE)]
    masked, position = "", 0
    for start, end in sorted(spans):
        if start >= position:
            masked += text[position:start] + MASK
        position = max(position, end)
    return masked + text[position:]


def _sent_values(check: HttpCheck) -> list[str]:
    """Return the values of the check's headers and query parameters."""
    parameters = parse_target(check.url).path.partition("?")[2].split("&")
    query = [parameter.split("=", 1)[-1] for parameter in parameters]
    return [*check.headers.values(), *query, *map(unquote, query), *map(unquote_plus, query)]


def _spellings(values: Iterable[str]) -> set[str]:
    """Return the ways in which a service may echo the values: whole or in part, and escaped for a URL or for JSON."""
    parts = {part for value in values for part in (value, *_credentials(value))}
    escaped = {json.dumps(part, ensure_ascii=is_ascii)[1:-1] for part in parts for is_ascii in (True, False)}
    escaped |= {part.replace("/", "\\/") for part in escaped}
    return (parts | escaped | {encode(part) for part in parts for encode in (quote, quote_plus)}) - {""}


def _credentials(value: str) -> list[str]:
    """Return the secret parts of a header value such as ``Bearer TOKEN`` or ``session=ID; theme=dark``."""
    return [*value.split(None, 1)[1:], *re.findall(r'="?([^;,\s"=]+)', value)]
