"""Probe results and rolling availability, from ``GET /v1/status`` (pure)."""

import msgspec

from dashboards.console.payloads.monitoring import Feed, Mute, Target, UntrustedHost


class Cell(msgspec.Struct, frozen=True, kw_only=True):
    """The last minute's probe results for one zone × endpoint × operation × connection."""

    zone: str
    endpoint: str
    operation: str
    connection: str
    verdict: str = "unobserved"
    good: int = 0
    bad: int = 0
    excluded: int = 0
    unobserved: int = 0
    availability: float | None = None
    latency_ms_p50: float | None = None
    latency_ms_p99: float | None = None
    last_at: float | None = None
    due_in_seconds: float = 0.0
    """The time until the next probe of a rarely probed cell. It is 0 if the cell has a result, or if one is overdue."""


class Window(msgspec.Struct, frozen=True, kw_only=True):
    """The good and bad counts of one rolling window, with the resulting availability and error budget."""

    good: int = 0
    bad: int = 0
    availability: float | None = None
    availability_low: float | None = None
    availability_high: float | None = None
    burn_rate: float | None = None
    budget_remaining: float | None = None
    verdict: str = "unobserved"


class Availability(msgspec.Struct, frozen=True, kw_only=True):
    """The rolling availability of one scope (such as a zone or a table). ``side`` is ``read`` or ``write``."""

    scope: dict[str, str]
    side: str
    windows: dict[str, Window] = {}
    outage_seen_after_seconds: float | None = None


class Status(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/status``."""

    at: float
    region: str = ""
    objective: float | None = None
    ready: bool = False
    cells_answered: int = 0
    cells_expected: int = 0
    data_age_seconds: float | None = None
    matrix: list[Cell] = []
    availability: list[Availability] = []
    seen_late: list[Availability] = []
    """Tables that no canary probes, where an outage would be detected late."""
    recused: list[UntrustedHost] = []
    targets: list[Target] = []
    feeds: list[Feed] = []
    incidents_open: int = 0
    feed_error: str | None = None
    false_pages_per_year: float | None = None
    mutes: list[Mute] = []
