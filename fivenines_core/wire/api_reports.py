"""The alarm engine's list of finished reports (pure)."""

import msgspec


class Revision(msgspec.Struct, frozen=True, kw_only=True):
    """A report that was made again, because its figures have changed. ``file`` is its page."""

    made_at: float
    headline: str
    file: str


class Report(msgspec.Struct, frozen=True, kw_only=True):
    """A finished report. Its page is the first of its files. ``key`` is empty for the full report without a title."""

    period: str
    made_at: float | None = None
    headline: str = ""
    files: list[str] = []
    key: str = ""
    title: str = ""
    services: list[str] = []
    public: bool = False
    dates: str = ""
    """The period as people name it, such as ``21 Dec to 27 Dec 2026`` or ``December 2026``."""
    revision: Revision | None = None
    """Set if the figures have changed since it was made. All other fields describe it as it was sent."""
    is_being_checked: bool = False
    """True if its period has been corrected, and it is not yet known whether that has changed its figures."""

    @property
    def all_files(self) -> list[str]:
        """Its own files, and that of its revision."""
        return [*self.files, self.revision.file] if self.revision else self.files


class Reports(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/reports``. ``next_at`` is when the earliest of all is due."""

    next_at: float | None = None
    reports: list[Report] = []
    teams: dict[str, str] = {}
    """The title of each team that owns services, and so has a report of this week."""
