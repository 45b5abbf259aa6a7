"""Notice that a steady shipper was away while others sent their lines, and has come back without its own (pure)."""

from collections.abc import Iterator
from typing import NamedTuple

from collector.logs.server_gaps import HOURS_AROUND, MIN_MISSING_HOURS
from fivenines_core.model.time_units import DAY_SECONDS, HOUR_SECONDS
from fivenines_core.wire.progress import LostTime

EXPECTED_SECONDS = 31 * DAY_SECONDS
"""A steady shipper is expected back for this long."""


class Run(NamedTuple):
    """The times of a shipper's first and last line since its last pause of an hour."""

    first: float
    last: float

    @property
    def is_steady(self) -> bool:
        """True if it has gone on through a night."""
        return self.last - self.first >= HOURS_AROUND * HOUR_SECONDS


def note_lines(runs: dict[str, Run], shipper: str, lines: Run) -> Iterator[LostTime]:
    """Add a shipper's new ``lines`` to the ``runs`` of all, and yield the time that it has skipped, if any.

    The lines' own times count, so a shipper that delivers its backlog has skipped nothing.
    """
    run = runs.get(shipper, lines)
    pause_seconds = lines.first - run.last
    if run.is_steady and pause_seconds >= MIN_MISSING_HOURS * HOUR_SECONDS:
        others_seconds = max(min(each.last, lines.first) - max(each.first, run.last) for each in runs.values())
        if others_seconds >= MIN_MISSING_HOURS * HOUR_SECONDS:
            yield LostTime(run.last, lines.first, "missing_lines")
    runs[shipper] = lines if pause_seconds > HOUR_SECONDS else Run(run.first, max(run.last, lines.last))


def without_old(runs: dict[str, Run], now: float) -> dict[str, Run]:
    """Forget the shippers that have left."""
    return {
        shipper: run
        for shipper, run in runs.items()
        if now - run.last <= (EXPECTED_SECONDS if run.is_steady else MIN_MISSING_HOURS * HOUR_SECONDS)
    }
