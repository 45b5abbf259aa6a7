"""Decide whose lines count if an application and its server log the same requests into one stream (pure).

Each format has a *rank*. Servers' formats have the lowest, and the lowest rank that has enough recent lines counts.
"""

from collections.abc import Iterable

from collector.logs.condition import RECENT_LINES
from collector.logs.lines.columns import ParsedLines
from collector.logs.lines.log_format import SERVERS_RANK

SHARE_OF_BUSIEST = 0.25
"""With fewer lines, a format cannot have all requests. A few stray lines must not displace the real ones."""


class Ranks:
    """The recent lines of one stream, by the rank of their format."""

    def __init__(self) -> None:
        self._lines: dict[int, float] = {}

    def add(self, requests: Iterable[ParsedLines]) -> None:
        """Take in the requests of a block."""
        # The earlier lines are scaled down, so that together they weigh at most ``RECENT_LINES``.
        weight = RECENT_LINES / max(RECENT_LINES, sum(self._lines.values()))
        self._lines = {rank: weight * lines for rank, lines in self._lines.items()}
        for lines in requests:
            rank = lines.conventions.rank
            self._lines[rank] = self._lines.get(rank, 0) + len(lines)

    @property
    def counted(self) -> int:
        """The lowest rank that has enough lines. The lines of higher ranks do not count."""
        enough = SHARE_OF_BUSIEST * max(self._lines.values(), default=0)
        return min((rank for rank, lines in self._lines.items() if lines >= enough), default=SERVERS_RANK)
