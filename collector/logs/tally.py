"""Count what has become of a log's lines, for following, the past, a sample and the report alike (pure)."""

from collections import Counter

import numpy as np
from numpy.typing import NDArray

from collector.logs.verdicts import Verdict

UNREADABLE_SHARE = 0.2
STRAY_LINES = 3
"""So many unreadable lines, such as a torn last line, are accepted in a log of any size."""


def are_too_many_unreadable(unreadable: float, lines: float) -> bool:
    """Return whether a log cannot be trusted, because its unreadable lines may be its failed requests."""
    return unreadable > STRAY_LINES and round(unreadable / lines, 9) >= UNREADABLE_SHARE


class Tally:
    """The number of lines with each verdict. Blank lines have none."""

    def __init__(self) -> None:
        self.by_verdict = Counter[Verdict]()

    def add(self, other: Tally) -> None:
        """Add further lines."""
        self.by_verdict.update(other.by_verdict)

    def add_verdicts(self, verdicts: NDArray[np.int64]) -> None:
        """Add a line for each of these."""
        self.by_verdict.update(dict(zip(Verdict, np.bincount(verdicts).tolist(), strict=False)))

    def of(self, *verdicts: Verdict) -> int:
        """Return the number of lines with one of these verdicts."""
        return sum(self.by_verdict[verdict] for verdict in verdicts)

    @property
    def lines(self) -> int:
        """The number of all lines."""
        return self.by_verdict.total()

    @property
    def possible_requests(self) -> int:
        """The lines that are no notes. A talkative server must not make the unreadable share look small."""
        return self.lines - self.of(Verdict.NOTE)

    @property
    def unreadable(self) -> int:
        """The lines that have no known format, no valid time or no valid status."""
        return self.of(Verdict.UNREADABLE, Verdict.UNKNOWN_FORMAT, Verdict.UNKNOWN_FAILURE)

    @property
    def is_unreadable(self) -> bool:
        """True if these lines cannot be trusted."""
        return are_too_many_unreadable(self.unreadable, self.possible_requests)
