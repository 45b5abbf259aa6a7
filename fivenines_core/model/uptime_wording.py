"""Word an uptime, and what it rests on, the same way in every view (pure)."""

from collections.abc import Sequence
from typing import Protocol

from fivenines_core.model.formatting import duration, join_first_names, plural, uptime_percent


class Figures(Protocol):
    """The figures of a service or part."""

    @property
    def uptime(self) -> float | None:
        """None without data."""

    @property
    def failed_requests(self) -> int | None:
        """None if the reader may not know."""

    @property
    def has_only_failures(self) -> bool:
        """True if several requests failed and none succeeded."""


def uptime_text(figures: Figures, unknown: str = "no data") -> str:
    """Return ``99.9950 %``, or ``all 89 requests failed``."""
    if figures.has_only_failures:
        return all_failed(figures.failed_requests)
    return unknown if figures.uptime is None else uptime_percent(figures.uptime)


def all_failed(count: int | None = None) -> str:
    """Return what stands in place of a percentage if no request succeeded."""
    return "all requests failed" if count is None else f"all {count:,} requests failed"


def failed_requests(count: int) -> str:
    """Return ``1 failed request`` or ``1,200 failed requests``."""
    return plural(count, "failed request")


def estimated(estimated_seconds: float, downtime_seconds: float | None) -> str:
    """Return the mark of a downtime that is not exact: ``8 h of it estimated``, or just ``estimated``."""
    if 0 < round(estimated_seconds) < round(downtime_seconds or 0.0):
        return f"{duration(estimated_seconds)} of it estimated"
    return "estimated"


def still_reading(services: Sequence[str]) -> str:
    """Return the warning beside the figures of services whose past is still being read."""
    return f"The past of {join_first_names(services)} is still being read, so the figures are incomplete."


def basis(failed: int | None, estimated_seconds: float, downtime_seconds: float) -> list[str]:
    """Return the remarks beside an outage's downtime: how much of it is estimated, and its failed requests."""
    remarks = []
    if estimated_seconds:
        remarks.append(estimated(estimated_seconds, downtime_seconds))
    if failed:
        remarks.append(failed_requests(failed))
    return remarks


def covers_less(source_seconds: float, service_seconds: float) -> bool:
    """Return whether a source was watched so much less than its service that its figure must name its own time.

    A log's past may cover a month in which the checks have run for only an hour.
    """
    return 0 < source_seconds < 0.9 * service_seconds
