"""The default retry policy of AWS SDKs for DynamoDB, used by the canary's stream of SDK-like calls (pure).

Sources: AWS SDKs and Tools Reference Guide, "Retry behavior"; botocore 1.43 ``retries/standard.py``,
``retries/quota.py`` and ``data/_retry.json`` (a test compares with the installed botocore).

* ``standard`` (in SDKs from November 2026): 4 attempts. The pause before retry n is random[0, 1) × min(scale × 2^(n−1),
  20 s), with a scale of 25 ms, or 1 s after a throttle. A retry costs 14 from a quota of 500 (5 after a throttle),
  refunded if it succeeds. A call that succeeds at once adds 1.
* ``legacy`` (earlier boto3): 10 attempts. The pause is 50 ms × 2^(n−1), without jitter or quota.

Both retry lost connections, timeouts, 500, 502, 503, 504 and throttles. Legacy also retries a wrong checksum. Nothing
else is retried.
"""

from dataclasses import dataclass
from math import inf
from typing import Literal

from fivenines_core.model.retrying import backoff_seconds
from fivenines_core.wire.categories import Outcome

type Mode = Literal["standard", "legacy"]
ATTEMPTS: dict[Mode, int] = {"standard": 4, "legacy": 10}
MAX_PAUSE_SECONDS = 20.0
QUOTA = 500
TRANSIENT_STATUSES = frozenset({500, 502, 503, 504})


@dataclass(frozen=True, slots=True)
class FailedAttempt:
    """The facts about a failed attempt that an SDK bases its retry decision on."""

    outcome: Outcome
    reason: str
    status: int | None


def is_retryable(mode: Mode, failure: FailedAttempt) -> bool:
    """Return True if an SDK would retry after this failure."""
    if failure.status is None:
        return not failure.reason.startswith("certificate_")
    if failure.reason == "crc_mismatch":
        return mode == "legacy"
    return failure.status in TRANSIENT_STATUSES or failure.outcome is Outcome.THROTTLED


class RetryPolicy:
    """One client's retries; the quota is shared by its calls."""

    def __init__(self, mode: Mode, max_attempts: int | None = None) -> None:
        self.mode: Mode = mode
        self.max_attempts = max_attempts or ATTEMPTS[mode]
        self._quota = QUOTA

    def pause(self, attempts: int, failure: FailedAttempt, chance: float) -> tuple[float, int] | None:
        """Return the seconds to wait before the next attempt and its quota cost, or None if the call has failed.

        ``attempts`` have failed so far, the last one with ``failure``. ``chance`` is random in [0, 1).
        """
        if attempts >= self.max_attempts or not is_retryable(self.mode, failure):
            return None
        if self.mode == "legacy":
            return backoff_seconds(attempts, 0.05, longest=inf), 0
        throttled = failure.outcome is Outcome.THROTTLED
        cost = 5 if throttled else 14
        if cost > self._quota:
            return None
        self._quota -= cost
        scale = 1.0 if throttled else 0.025
        return chance * backoff_seconds(attempts, scale, MAX_PAUSE_SECONDS), cost

    def succeeded(self, last_cost: int) -> None:
        """Refund the quota after a successful call. ``last_cost`` is the cost of its last retry, or 0 without one."""
        self._quota = min(QUOTA, self._quota + (last_cost or 1))
