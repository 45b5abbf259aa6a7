"""Find the times that some files lack, from all that has been read of them in any order (pure)."""

import numpy as np
from numpy.typing import NDArray

from collector.logs.damage import Damage, Piece
from collector.logs.server_gaps import ServerLines
from fivenines_core.model.spans import Span, clip, union
from fivenines_core.wire.progress import LostTime


class LostLines:
    """The files are whole logs, or the backlog of a running one. Cut their bytes with ``damage`` before parsing them."""

    def __init__(self) -> None:
        self.servers = ServerLines()
        self.damage = Damage()

    def add(self, piece: Piece, ended_at: NDArray[np.float64]) -> None:
        """Add the times of some lines, of which the unknown ones are NaN."""
        self.servers.add(piece.file, ended_at)
        self.damage.add(piece, ended_at)

    def within(self, time: Span) -> list[LostTime]:
        """Return what is damaged or missing of a time."""
        damaged = clip(union(self.damage.spans()), *time)
        missing = clip(union(gap.span for gap in self.servers.gaps()), *time)
        return [
            *(LostTime(*span, "damaged") for span in damaged),
            *(LostTime(*span, "missing_lines") for span in missing),
        ]
