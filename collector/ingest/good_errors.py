"""Report an internal problem when a source's settings count 5xx responses as good (shell)."""

from collections.abc import Mapping

from fivenines_core.io.internal_problems import InternalProblemBoard
from fivenines_core.wire.internal_problems import InternalProblemKind

SETTLE_SECONDS = 20.0
"""After new settings, every server has been read by then. Only one of them may have had such a response."""


class GoodErrors:
    """The sources that have done so under the present settings. A restart of their servers corrects nothing.

    ``sources`` maps the name of each target or log to the name of its source in a problem, such as ``clients of shop``.
    """

    def __init__(self, sources: Mapping[str, str], board: InternalProblemBoard) -> None:
        self._sources = sources
        self._board = board
        self._read_since: dict[str, float] = {}
        self._reported: set[str] = set()

    def record(self, target: str, statuses: frozenset[str], now: float) -> None:
        """Record the 5xx statuses that count as good at a target, if any, at a monotonic time."""
        source = self._sources[target]
        if source in self._reported:
            return
        if statuses:
            self._reported.add(source)
            detail = f"bad does not select the status {', '.join(sorted(statuses))}"
            self._board.report(InternalProblemKind.FAILURES_COUNT_AS_GOOD, source, detail)
        elif now - self._read_since.setdefault(source, now) >= SETTLE_SECONDS:
            self._board.clear(InternalProblemKind.FAILURES_COUNT_AS_GOOD, source)
