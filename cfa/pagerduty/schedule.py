"""Decide when to ask PagerDuty about one page, and how long an escalation or a reminder waits for the answer (pure)."""

import math
from dataclasses import dataclass, field

ASK_SECONDS = 30.0
"""The time between two questions about an unacknowledged page."""
ANSWER_SECONDS = 5.0
"""The time for which an escalation or a reminder waits for an answer."""


@dataclass(slots=True)
class Schedule:
    """The questions about one page. ``now`` is the time on the monotonic clock."""

    _next_at: float = -math.inf
    _finished_asked_at: float = -math.inf
    """When the latest question was asked that has since been answered, or has failed."""
    _waiting_since: dict[float, float] = field(default_factory=dict)
    """When each escalation or reminder began to wait, by the time at which it was due.

    The two times differ if it became due while fivenines was stopped. It must then wait for an answer all the same.
    """

    def is_due(self, now: float) -> bool:
        """Return whether it is time for a question."""
        return now >= self._next_at

    def ask_soon(self) -> None:
        """Make the next question due at once."""
        self._next_at = -math.inf

    def record_asked(self, now: float) -> None:
        """Record that a question is under way."""
        self._next_at = now + ASK_SECONDS

    def record_finished(self, asked_at: float) -> None:
        """Record that a question has failed, or that its answer has been applied."""
        self._finished_asked_at = max(self._finished_asked_at, asked_at)

    def hold_back(self, due_at: float, now: float) -> bool:
        """Return whether the message that was due at ``due_at`` must wait. The first call makes a question due."""
        if due_at not in self._waiting_since:
            self._waiting_since[due_at] = now
            self.ask_soon()
        since = self._waiting_since[due_at]
        has_fresh_answer = self._finished_asked_at >= since
        return not has_fresh_answer and now - since < ANSWER_SECONDS
