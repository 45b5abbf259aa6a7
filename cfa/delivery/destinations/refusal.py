"""Describe a receiver's HTTP error, without secrets, and decide whether retrying can help (pure)."""

import re
from collections.abc import Iterable
from urllib.parse import unquote

from cfa.delivery.destinations.port import DeliveryFailed
from fivenines_core.model.masking import MIN_EMBEDDED_CHARS, without_secrets
from fivenines_core.model.plain_text import one_line, shorten

MAX_RESPONSE_CHARS = 200
RETRYABLE_STATUSES = frozenset({408, 425, 429})
"""Client errors that may be gone at the next attempt."""


def refusal(status: int, response: str, wait_seconds: float, *, service: str = "") -> DeliveryFailed:
    """Return the failure for an HTTP status and the receiver's response."""
    reason = f"HTTP {status} {response}".strip()
    if service:
        reason = f"{service}: {reason}"
    # Redirects are not followed, so they count as a rejection too.
    is_permanent = 300 <= status < 500 and status not in RETRYABLE_STATUSES
    return DeliveryFailed(reason, wait_seconds=wait_seconds, permanent=is_permanent)


def describe(response: str, secret_url: str = "", header_values: Iterable[str] = ()) -> str:
    """Return the start of a response on one line, without the URL's parts and the headers, which it may repeat."""
    # The scheme and the names of parameters are no secrets. Everything else may be, percent-encoded or not. For
    # example, https://example.com/hooks/T0123?token=a%2Bb has the parts example.com, hooks, T0123, a%2Bb and a+b.
    values = re.sub(r"\w+://|(?<=[?&])[\w+:-]+=", " ", secret_url)
    parts = {form for part in re.split(r"[\s/:@?&,]+", values) for form in (part, unquote(part))}
    for value in header_values:
        parts.update((value, *re.split(r"[\s;,=]+", value)))  # of "Bearer KEY", a receiver may repeat only the key
    secrets = [part for part in parts if len(part) >= MIN_EMBEDDED_CHARS]
    return shorten(without_secrets(one_line(response), secrets), MAX_RESPONSE_CHARS)
