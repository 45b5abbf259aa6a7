"""Describe a receiver's HTTP error, without secrets, and decide whether retrying can help (pure)."""

import re
from urllib.parse import unquote

from cfa.delivery.destinations.layout import printable, shorten
from cfa.delivery.destinations.port import DeliveryFailed

MAX_RESPONSE_CHARS = 200
MIN_SECRET_CHARS = 4
RETRYABLE_STATUSES = frozenset({408, 425, 429})
"""Client errors that may be gone at the next attempt."""


def refusal(status: int, response: str, wait_seconds: float, *, service: str = "") -> DeliveryFailed:
    """Return the failure for an HTTP status and the receiver's response."""
    reason = f"{service}{': ' if service else ''}HTTP {status} {response}".strip()
    is_permanent = 300 <= status < 500 and status not in RETRYABLE_STATUSES
    return DeliveryFailed(reason, wait_seconds=wait_seconds, permanent=is_permanent)


def describe(response: str, secret_url: str = "") -> str:
    """Return the start of a response on one line. Error pages often repeat the URL, so its parts are removed."""
    values = re.sub(r"\w+://|(?<=[?&])[\w+:-]+=", " ", secret_url)
    parts = {form for part in re.split(r"[\s/:@?&,]+", values) for form in (part, unquote(part))}
    for part in sorted(parts, key=lambda part: (-len(part), part)):
        if len(part) >= MIN_SECRET_CHARS:
            response = response.replace(part, "***")
    return shorten(printable(response.strip()), MAX_RESPONSE_CHARS)
