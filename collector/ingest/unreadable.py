"""Report an internal problem when any of a service's servers, clients or logs cannot be read for long (shell)."""

from collections import defaultdict
from typing import NamedTuple

from fivenines_core.io.internal_problems import InternalProblemBoard
from fivenines_core.wire.internal_problems import UNREADABLE_SECONDS, InternalProblemKind


class _Problem(NamedTuple):
    since: float
    detail: str


class UnreadableWriters:
    """The servers and logs that cannot be read, by the name of their source in a problem, such as ``clients of shop``.

    After a start, it takes ``round_seconds`` to try them all. Until then, those that work do not end a problem.
    """

    def __init__(self, board: InternalProblemBoard, round_seconds: float = 0.0, *, are_pushed: bool = False) -> None:
        self._are_pushed = are_pushed
        self._board = board
        self._round_seconds = round_seconds
        self._first_read_at: dict[str, float] = {}
        self._problems: dict[str, dict[str, _Problem]] = defaultdict(dict)

    def record(self, source: str, writer: str, detail: str, now: float) -> None:
        """Record an attempt to read, at a monotonic time. ``detail`` is empty if it worked, or the writer has left."""
        first_read_at = self._first_read_at.setdefault(source, now)
        problems = self._problems[source]
        if detail:
            since = problems[writer].since if writer in problems else now
            problems[writer] = _Problem(since, detail)
        else:
            problems.pop(writer, None)

        lasting = [each.detail for each in problems.values() if now - each.since >= UNREADABLE_SECONDS]
        if lasting:
            self._board.report(
                InternalProblemKind.COUNTERS_UNREADABLE, source, "; ".join(lasting), may_have_moved=self._are_pushed
            )
        elif not problems and now - first_read_at >= self._round_seconds:
            self._board.clear(InternalProblemKind.COUNTERS_UNREADABLE, source)
