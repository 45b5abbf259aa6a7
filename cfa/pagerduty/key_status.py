"""Tell the operator when one destination's questions to PagerDuty fail (shell)."""

import logging
import math

from cfa.delivery.destinations.port import DeliveryFailed
from fivenines_core.io.handover import carry_over
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.internal_problems import InternalProblemKind

logger = logging.getLogger("cfa.pagerduty")

TRIAL_SECONDS = 60.0
UNANSWERED_SECONDS = 600.0
"""Failures that may pass by themselves, such as timeouts, get a ticket once they have lasted this long."""


class KeyStatus:
    """The status of one API key. ``now`` is the time on the monotonic clock.

    A key is tried at the start, so that a wrong one is found before an outage. It is tried again for as long as it
    fails, so that its ticket can close even if there is no page to ask about.
    """

    def __init__(self, destination: str) -> None:
        self._component = f"API key of {destination}"
        self._failing_since: float | None = None
        self.next_trial_at = -math.inf
        carry_over(self, "_failing_since", name=destination)

    def record_trial(self, now: float) -> None:
        """Record that a trial is under way."""
        self.next_trial_at = now + TRIAL_SECONDS

    def record_answer(self) -> None:
        """Record that PagerDuty has answered."""
        self._failing_since = None
        self.next_trial_at = math.inf
        self.withdraw_report()

    def record_failure(self, failure: DeliveryFailed, now: float) -> None:
        """Log the first of a series of failures, and report an internal problem if somebody has to act."""
        self.next_trial_at = now + TRIAL_SECONDS
        if self._failing_since is None:
            self._failing_since = now
            logger.warning("%s: cannot ask PagerDuty: %s", self._component, failure)
        if failure.permanent or now - self._failing_since >= UNANSWERED_SECONDS:
            detail = f"acknowledgements in PagerDuty are not seen; check api_key and api_url ({failure})"
            INTERNAL_PROBLEMS.report(InternalProblemKind.DESTINATION_UNUSABLE, self._component, detail)

    def withdraw_report(self) -> None:
        """End the internal problem, if there is one."""
        INTERNAL_PROBLEMS.clear(InternalProblemKind.DESTINATION_UNUSABLE, self._component)
