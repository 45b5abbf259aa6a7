"""Hold the figures by which two reports of one period are compared (pure).

They have the names of the report's own fields, so they can be taken from a report or from its JSON.
"""

import msgspec

from cfa.reports.model.report import Report


class StatedLine(msgspec.Struct, frozen=True):
    """The downtime and the verdict of a service, or of one ``part`` of it."""

    service: str
    part: str = ""
    downtime_seconds: float | None = None
    uptime_verdict: str | None = None


class StatedFigures(msgspec.Struct, frozen=True):
    """The downtime and the verdicts of a report's services and parts."""

    time_zone: str = "UTC"
    uptime: tuple[StatedLine, ...] = ()
    parts: tuple[StatedLine, ...] = ()


def figures_of(report: Report) -> StatedFigures:
    """Return the figures of a report."""
    return msgspec.convert(report, StatedFigures, from_attributes=True)


def have_changed(stated: StatedFigures, present: StatedFigures) -> bool:
    """Return whether any line differs by a second or in its verdict. A service that was added since is no change."""
    before = _results(stated)
    after = _results(present)
    return any(before[name] != after[name] for name in before.keys() & after.keys())


def _results(figures: StatedFigures) -> dict[tuple[str, str], tuple[int, str | None]]:
    lines = (*figures.uptime, *figures.parts)
    return {(line.service, line.part): (round(line.downtime_seconds or 0.0), line.uptime_verdict) for line in lines}
