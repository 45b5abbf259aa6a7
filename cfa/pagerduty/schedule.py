"""Decide when to ask PagerDuty about one page, and how long an escalation or a reminder waits for the answer (pure)."""

import math
from dataclasses import dataclass

ASK_SECONDS = 30.0
"""The time between two questions about an unacknowledged page."""
ANSWER_SECONDS = 5.0
"""The time for which an escalation or a reminder waits for an answer."""


@dataclass(slots=True)
class QuestionSchedule:
    """The questions about one page. ``now`` is the time on the monotonic clock."""

    _next_at: float = -math.inf
    _asked_at: float = -math.inf
    _finished_asked_at: float = -math.inf
    """The latest ``_asked_at`` of a question that is finished, which means that it was answered or has failed."""

    def is_due(self, now: float) -> bool:
        """Return whether it is time for a question."""
        return now >= self._next_at

    def ask_soon(self) -> None:
        """Make the next question due at once."""
        self._next_at = -math.inf

    def record_asked(self, now: float) -> None:
        """Record that a question is under way."""
        self._asked_at = now
        self._next_at = now + ASK_SECONDS

    def record_finished(self, asked_at: float) -> None:
        """Record that a question has failed, or that its answer has been applied."""
        self._finished_asked_at = max(self._finished_asked_at, asked_at)

    def hold_back(self, since: float, now: float) -> bool:
        """Return whether an escalation or a reminder that began to wait at ``since`` must go on waiting.

        It waits for the answer to a question that was asked at ``since`` or later. If there has been no such question,
        one becomes due now.
        """
        if self._asked_at < since:
            self.ask_soon()
        has_fresh_answer = self._finished_asked_at >= since
        return not has_fresh_answer and now - since < ANSWER_SECONDS
