"""Quote what a failed check received: the start of the body and a few headers, without secrets (pure).

The excerpt reaches pages and stored incidents, and a service may echo the request in its error. So everything that the
check sent and that may be secret is removed, and so is anything else that looks like a token.
"""

from collections.abc import Mapping, Sequence

from canary.web.content_coding import decompress
from canary.web.visible_text import MAX_CHARS, visible_text
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.plain_text import one_line, shorten
from fivenines_core.wire.attributes import response_attributes
from fivenines_core.wire.versions import header_text

MAX_BODY_CHARS = 300
MAX_HEADER_CHARS = 120
MAX_SCANNED_BYTES = 32 * 1024
"""Enough to get past the style sheets at the top of most error pages."""

REQUEST_ID_HEADERS = (
    "x-request-id",
    "request-id",
    "x-correlation-id",
    "x-amzn-requestid",
    "x-amz-request-id",
    "x-amz-cf-id",
    "x-azure-ref",
    "cf-ray",
)
"""Their values look like tokens, but are what a person searches the logs for."""
HEADERS = ("location", "retry-after", "content-type", "server", *REQUEST_ID_HEADERS, "via", "x-cache")
"""The only headers that are quoted, the most useful first."""


def response_excerpt(headers: Mapping[str, str], body: bytes, secrets: Sequence[str]) -> dict[str, str]:
    """Return the excerpt as the attributes of an observation. Header names must be lower case."""
    quoted = {name: _quote_header(name, headers[name], secrets) for name in HEADERS if name in headers}
    return response_attributes(_quote_body(headers, body, secrets), quoted)


def quote_url(url: str, secrets: Sequence[str]) -> str:
    """Return a URL that a service named, without its query and its secrets."""
    start = one_line(url.partition("#")[0].partition("?")[0][:MAX_CHARS])
    return shorten(without_secrets(start, secrets), MAX_HEADER_CHARS)


def _quote_body(headers: Mapping[str, str], body: bytes, secrets: Sequence[str]) -> str:
    try:
        content = decompress(body, headers.get("content-encoding", ""), MAX_SCANNED_BYTES)
    except ValueError:
        return ""
    text = visible_text(content[:MAX_SCANNED_BYTES], headers.get("content-type", ""))
    return shorten(without_secrets(text, secrets, anywhere=True), MAX_BODY_CHARS)


def _quote_header(name: str, value: str, secrets: Sequence[str]) -> str:
    text = one_line(header_text(value)[:MAX_CHARS])
    return shorten(without_secrets(text, secrets, anywhere=name not in REQUEST_ID_HEADERS), MAX_HEADER_CHARS)
