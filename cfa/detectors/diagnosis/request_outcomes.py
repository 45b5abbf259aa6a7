"""Remember what the routers reported about requests that failed for canaries (pure).

After a probe fails, the collector asks the router what became of the request. The response, a code such as
``not_seen``, arrives in the feed as a "fate" and helps to classify the incident.
"""

from collections import Counter, deque
from typing import Any

from cfa.config.policy import RETENTION_SECONDS
from cfa.statistics.attempts import FailedAttempt
from fivenines_core.wire.marks import Timestamp
from fivenines_core.wire.series import FeedEntry

MAX_OUTCOMES = 20_000
"""The most outcomes to keep; the oldest are dropped first."""


class RequestOutcomes:
    """The server-side outcomes of recently failed probes, keyed by canary host and intended start time."""

    stored_type = list[tuple[Timestamp, str, Timestamp, str]]

    def __init__(self) -> None:
        self._outcomes: dict[tuple[str, float], str] = {}
        self._order: deque[tuple[float, str, float]] = deque()
        """For each outcome, when it was received, and then its key. The oldest comes first."""

    def ingest(self, entry: FeedEntry) -> None:
        """Store a feed entry's outcomes, and drop those older than the retained attempts."""
        while self._order and (
            self._order[0][0] < entry.received_at - RETENTION_SECONDS
            or len(self._order) + len(entry.fates) > MAX_OUTCOMES
        ):
            _, host, at = self._order.popleft()
            self._outcomes.pop((host, at), None)
        for report in entry.fates:
            if (report.host, report.at) not in self._outcomes:
                self._order.append((entry.received_at, report.host, report.at))
            self._outcomes[report.host, report.at] = report.fate

    @property
    def has_outcomes(self) -> bool:
        """True if any outcome is stored."""
        return bool(self._outcomes)

    def count_for(self, failures: list[FailedAttempt]) -> Counter[str]:
        """Count the known outcomes of these failures by code."""
        outcomes = (self._outcomes.get((f.host, f.at)) for f in failures)
        return Counter(outcome for outcome in outcomes if outcome is not None)

    def state(self) -> list[list[Any]]:
        """Return the state to store in a snapshot."""
        return [[received, host, at, self._outcomes[host, at]] for received, host, at in self._order]

    def load(self, state: list[list[Any]]) -> None:
        """Restore the state returned by :meth:`state`."""
        self._order = deque((received, host, at) for received, host, at, _ in state)
        self._outcomes = {(host, at): outcome for _, host, at, outcome in state}
