"""The alarm engine's list of finished reports, as the console reads it (pure)."""

import msgspec


class Report(msgspec.Struct, frozen=True, kw_only=True):
    """One report that the alarm engine has generated. Its page is the first of its files."""

    period: str
    made_at: float | None = None
    headline: str = ""
    files: list[str] = []
    key: str = ""
    title: str = ""
    services: list[str] = []
    public: bool = False


class Reports(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/reports``."""

    next_at: float | None = None
    reports: list[Report] = []
