"""Hold the figures by which two reports of one period are compared (pure).

They have the names of the report's JSON, so they can be read from that of any release.
"""

import msgspec

from cfa.reports.model.report import Report


class Line(msgspec.Struct, frozen=True):
    """The downtime and the verdict of a service, or of one ``part`` of it."""

    service: str
    part: str = ""
    downtime_seconds: float | None = None
    uptime_verdict: str | None = None


class Figures(msgspec.Struct, frozen=True):
    """What a report says of its own period."""

    time_zone: str = "UTC"
    uptime: tuple[Line, ...] = ()
    parts: tuple[Line, ...] = ()


def figures_of(report: Report) -> Figures:
    """Return the figures of a report."""
    return msgspec.convert(report, Figures, from_attributes=True)


def have_changed(stated: Figures, present: Figures) -> bool:
    """Return whether any line differs by a second or in its verdict. A service that was added since is no change."""
    before = _results(stated)
    after = _results(present)
    return any(before[name] != after[name] for name in before.keys() & after.keys())


def _results(figures: Figures) -> dict[tuple[str, str], tuple[int, str | None]]:
    lines = (*figures.uptime, *figures.parts)
    return {(line.service, line.part): (round(line.downtime_seconds or 0.0), line.uptime_verdict) for line in lines}
