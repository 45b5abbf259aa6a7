"""Report a trouble of fivenines when none of a service's servers, or none of its clients, can be read for long (shell)."""

from collections.abc import Mapping

from collector.scrape.replicas import INDISTINCT
from fivenines_core.io.troubles import TroubleBoard
from fivenines_core.wire.troubles import UNREADABLE_SECONDS, TroubleKind

_READABLE = ("", "partial_response", INDISTINCT)
"""A partial response is counted, and indistinct replicas are a trouble of their own."""


class UnreadableServices:
    """Tracks since when each source of traffic has had no readable target.

    ``sources`` maps each target's name to the name of its source in a trouble, such as ``clients of shop``.
    """

    def __init__(self, sources: Mapping[str, str], board: TroubleBoard) -> None:
        self._sources, self._board = sources, board
        self._failing_since: dict[str, float] = {}

    def record(self, target: str, problem: str, now: float) -> None:
        """Record the result of a scrape at a monotonic time. Targets of no service are ignored."""
        if (source := self._sources.get(target)) is None:
            return
        if problem in _READABLE:
            self._failing_since.pop(source, None)
            self._board.clear(TroubleKind.COUNTERS_UNREADABLE, source)
        elif now - self._failing_since.setdefault(source, now) >= UNREADABLE_SECONDS:
            detail = f"{target}: {problem.replace('_', ' ')}"  # not the error's text, which may hold a secret URL
            self._board.report(TroubleKind.COUNTERS_UNREADABLE, source, detail)
