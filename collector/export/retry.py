"""The retry policy for remote write: classify a receiver's response, and compute the backoff (pure).

5xx, 429 and connection errors are retried, as remote write 1.0 requires. So are 3xx, 401, 403, 404, 407 and 408, which
concern the path to the receiver and not the samples: a moved receiver, a token being rotated, a proxy without a backend
yet. Any other 4xx rejects the samples permanently.

Redirects are not followed. The credentials are meant for the configured address only, and if the POST becomes a GET
(RFC 9110, 15.4.2), many pages respond with 200 without accepting any samples.
"""

from enum import StrEnum

from fivenines_core.model.retrying import backoff_seconds, parse_retry_after

RETRYABLE_STATUSES = frozenset({401, 403, 404, 407, 408, 429})
RETRY_AFTER_MAX_SECONDS = 300.0


class SendResult(StrEnum):
    """A request's result: accepted (``SENT``), permanently rejected (``REFUSED``) or to be retried (``AGAIN``)."""

    SENT = "sent"
    REFUSED = "refused"
    AGAIN = "again"


def classify_status(status: int | None) -> SendResult:
    """Classify an HTTP status. ``status`` is None if there was no response."""
    if status is not None and 200 <= status < 300:
        return SendResult.SENT
    if status is None or status < 400 or status >= 500 or status in RETRYABLE_STATUSES:
        return SendResult.AGAIN
    return SendResult.REFUSED


def wait_seconds(
    attempt: int, *, first: float, longest: float, jitter: float, retry_after: str | None = None, at: float = 0.0
) -> float:
    """Return the delay after attempt number ``attempt``, counted from 1.

    The backoff is exponential, and ``jitter`` in [0, 1) spreads it over its upper half. It is never shorter than the
    receiver's ``Retry-After``, which is honoured up to five minutes. That header holds seconds, or a date that is
    compared with ``at`` (UTC epoch seconds).
    """
    backoff = backoff_seconds(attempt, first, longest)
    asked = parse_retry_after(retry_after or "", at) or 0.0
    return max(backoff * (0.5 + jitter / 2), min(asked, RETRY_AFTER_MAX_SECONDS))
