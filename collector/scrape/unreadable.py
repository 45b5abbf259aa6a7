"""Report a service as a trouble of fivenines when none of its servers' counters can be read for long (shell)."""

from collections.abc import Mapping

from collector.scrape.replicas import INDISTINCT
from fivenines_core.io.troubles import TroubleBoard
from fivenines_core.wire.troubles import TroubleKind, service_component

UNREADABLE_SECONDS = 600.0
"""Longer than a deployment's restart, and shorter than a restarted alarm engine waits for a trouble to be reported."""
_READABLE = ("", "partial_response", INDISTINCT)
"""A partial response is counted, and indistinct replicas are a trouble of their own."""


class UnreadableServices:
    """Tracks since when each service has had no readable target. ``services`` maps target names to their services."""

    def __init__(self, services: Mapping[str, str], board: TroubleBoard) -> None:
        self._services, self._board = services, board
        self._failing_since: dict[str, float] = {}

    def record(self, target: str, problem: str, now: float) -> None:
        """Record the result of a scrape at a monotonic time. Targets of no service are ignored."""
        if (service := self._services.get(target)) is None:
            return
        if problem in _READABLE:
            self._failing_since.pop(service, None)
            self._board.clear(TroubleKind.COUNTERS_UNREADABLE, service_component(service))
        elif now - self._failing_since.setdefault(service, now) >= UNREADABLE_SECONDS:
            detail = f"{target}: {problem.replace('_', ' ')}"  # not the error's text, which may hold a secret URL
            self._board.report(TroubleKind.COUNTERS_UNREADABLE, service_component(service), detail)
