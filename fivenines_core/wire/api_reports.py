"""The alarm engine's list of finished reports (pure)."""

import msgspec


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


class Reports(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/reports``. ``next_at`` is when the earliest of all is due."""

    next_at: float | None = None
    reports: list[Report] = []
    teams: dict[str, str] = {}
    """The title of each team that owns services, and so has a report of this week."""
