"""Probe results and rolling availability, from ``GET /v1/status`` (pure)."""

import msgspec

from fivenines_core.wire.api_monitoring import Health, Target
from fivenines_core.wire.scope import Scope, StoredScope


class Cell(msgspec.Struct, frozen=True, kw_only=True):
    """The last minute's probe results for one zone × endpoint × operation × connection.

    ``verdict`` is ``ok``, ``breach``, ``not_enough_evidence`` or ``unobserved``. ``due_in_seconds`` is the time until
    the next probe of a rarely probed cell; it is 0 if the cell has a result, or if one is overdue.
    """

    zone: str
    check: str = msgspec.field(name="endpoint")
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


class WindowCounts(msgspec.Struct, frozen=True, kw_only=True):
    """The good and bad attempts of one rolling window. Without any, ``availability`` is null."""

    good: int = 0
    bad: int = 0
    availability: float | None = None


class Window(WindowCounts, frozen=True, kw_only=True):
    """A window's counts, with the 95 % Jeffreys interval of the availability and the error budget.

    The windows of ``seen_late`` have no interval.
    """

    excluded: int = 0
    availability_low: float | msgspec.UnsetType | None = msgspec.UNSET
    availability_high: float | msgspec.UnsetType | None = msgspec.UNSET
    burn_rate: float | None = None
    budget_remaining: float | None = None
    verdict: str = "unobserved"


class Month(Window, frozen=True, kw_only=True):
    """The UTC month so far. ``whole`` is false if it began before the oldest counts in memory."""

    whole: bool = True


class Availability(msgspec.Struct, frozen=True, kw_only=True):
    """The rolling availability of one scope (such as a zone or a table). ``side`` is ``read`` or ``write``."""

    scope: StoredScope
    side: str
    windows: dict[str, Window] = {}
    month: Month | msgspec.UnsetType | None = msgspec.UNSET
    outage_seen_after_seconds: float | None = None

    def __post_init__(self) -> None:
        msgspec.structs.force_setattr(self, "scope", Scope(self.scope))


class Status(Health, msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/status``.

    ``availability`` has the windows ``5m 30m 1h 6h 1d 7d 30d`` of the region, and of every service, zone, endpoint,
    zone × endpoint, operation, table and partition. ``seen_late`` has up to twenty such rows of tables that no canary
    probes, where an outage would be detected late. They have no ``month``.
    """

    at: float
    region: str = ""
    time_zone: str = "UTC"
    objective: float | None = None
    cells_answered: int = 0
    cells_expected: int = 0
    matrix: list[Cell] = []
    availability: list[Availability] = []
    seen_late: list[Availability] = []
    targets: list[Target] = []
    incidents_open: int = 0
    false_pages_per_year: float | None = None
