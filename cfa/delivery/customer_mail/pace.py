"""Decide when a mail account may send its next mail (pure)."""

from collections import deque

from cfa.config.mail_rate import MailRate
from fivenines_core.model.retrying import backoff_seconds

FIRST_QUOTA_PAUSE_SECONDS = 5.0
MAX_QUOTA_PAUSE_SECONDS = 900.0
"""Each attempt is a login, and providers lock an account that logs in too often."""
SERVER_PAUSE_SECONDS = 15.0

FIRST_RETRY_SECONDS = 60.0
MAX_RETRY_SECONDS = 1800.0
"""The longest wait before a deferred address is retried. Meanwhile, other addresses get their turn."""
GIVE_UP_SECONDS = 4 * 86_400.0
"""How long a mail is retried (RFC 5321 §4.5.4.1), unless it waits for a quota."""


class Pace:
    """The pauses that the server's replies call for, and the configured ``rate``.

    Mails are not spread over the rate's period, because an update on an outage is of little use hours later.
    """

    def __init__(self, rate: MailRate | None = None) -> None:
        self._rate = rate
        self.attempt_times: deque[float] = deque(maxlen=rate.mails if rate else 0)
        self._paused_until = 0.0
        self._quota_pauses = 0

    def allows(self, now: float) -> bool:
        """Return whether a mail may leave."""
        return now >= self._paused_until and not self._is_rate_used_up(now)

    def is_at_limit(self, now: float) -> bool:
        """Return whether the server's quota or the configured rate holds mail back."""
        return self._quota_pauses > 0 or self._is_rate_used_up(now)

    def _is_rate_used_up(self, now: float) -> bool:
        if self._rate is None or len(self.attempt_times) < self._rate.mails:
            return False
        return now - self.attempt_times[0] < self._rate.seconds

    def record_attempt(self, now: float) -> None:
        """Count a mail against the rate as it leaves, so that two connections cannot both take the last place."""
        self.attempt_times.append(now)

    def record_success(self, now: float) -> None:
        """Begin with a short pause next time. A mail that was under way when a pause began proves nothing."""
        if now >= self._paused_until:
            self._quota_pauses = 0

    def record_quota(self, now: float) -> None:
        """Pause, for twice as long as the last time."""
        self._take_back_attempt()
        if now < self._paused_until:  # another connection has just had the same reply
            return
        self._quota_pauses += 1
        pause_seconds = backoff_seconds(self._quota_pauses, FIRST_QUOTA_PAUSE_SECONDS, MAX_QUOTA_PAUSE_SECONDS)
        self._paused_until = now + pause_seconds

    def record_server_failure(self, now: float) -> None:
        """Pause briefly, because the server takes no mail for anybody."""
        self._take_back_attempt()
        self._paused_until = max(self._paused_until, now + SERVER_PAUSE_SECONDS)

    def _take_back_attempt(self) -> None:
        """Keep a server that is down for an hour from using up a whole day's rate."""
        if self.attempt_times:
            self.attempt_times.pop()
