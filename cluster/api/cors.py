"""Headers that let a page of any origin call the API (pure). Source: the Fetch standard, "CORS protocol"."""

from collections.abc import Mapping

_ANY_ORIGIN = "Access-Control-Allow-Origin: *"
ANSWER_HEADERS = (
    _ANY_ORIGIN,
    # x-amz-crc32 stays hidden. It covers the compressed body, which a browser inflates before an SDK can check it.
    "Access-Control-Expose-Headers: x-amzn-RequestId,x-amzn-ErrorType,x-amzn-ErrorMessage,Date",
)


def preflight(headers: Mapping[str, str]) -> list[str]:
    """Return the response headers for an OPTIONS request. They allow the requested method and headers."""
    lines = [_ANY_ORIGIN, "Access-Control-Max-Age: 172800"]
    for asked, allowed in (("method", "Methods"), ("headers", "Headers")):
        value = headers.get(f"access-control-request-{asked}", "")
        # The value is copied into the response, so it must not contain line breaks or other control characters.
        if value and value.isascii() and value.isprintable():
            lines.append(f"Access-Control-Allow-{allowed}: {value}")
    return lines
