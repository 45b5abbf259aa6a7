"""Services with their checks and jobs, from ``GET /v1/services`` (pure)."""

import msgspec

from dashboards.console.payloads.incidents import Incident, Step
from dashboards.console.payloads.monitoring import Monitoring
from dashboards.console.payloads.status import Cell, Window


class ServiceComponent(msgspec.Struct, frozen=True, kw_only=True):
    """A check, zone, address or route of a service. ``vantage`` is the source of its counts, such as ``canary``."""

    vantage: str = "canary"
    scope: dict[str, str]
    windows: dict[str, Window] = {}


class CheckResult(msgspec.Struct, frozen=True, kw_only=True):
    """A check's latest result from one location. ``state`` is ``ok``, ``failing`` or ``unknown``."""

    location: str
    state: str = "unknown"
    at: float | None = None


class ZoneCell(msgspec.Struct, frozen=True, kw_only=True):
    """The last minute's probes of one endpoint that one zone served. A :class:`Cell` has the canary's zone instead."""

    zone: str
    endpoint: str
    verdict: str = "unobserved"
    good: int = 0
    bad: int = 0


class JourneyRun(msgspec.Struct, frozen=True, kw_only=True):
    """The steps of one run of a journey."""

    at: float
    location: str = ""
    steps: list[Step] = []


class Check(msgspec.Struct, frozen=True, kw_only=True):
    """One check of a service. ``locations`` are those that are to run it, or None if the alarm engine does not say."""

    id: str
    request: str = ""
    certificate_expires_at: float | None = None
    interval_seconds: float = 0.0
    timeout_seconds: float = 0.0
    locations: list[str] | None = None
    results: list[CheckResult] = []
    latest_run: JourneyRun | None = None


class Job(msgspec.Struct, frozen=True, kw_only=True):
    """The state of a service's heartbeat."""

    state: str
    schedule: str
    grace_seconds: float
    next_due_at: float
    pages_at: float | None = None
    last_ping_at: float | None = None
    last_success_at: float | None = None
    last_run_seconds: float | None = None
    started_at: float | None = None
    runs_on_time: int | None = None
    runs: int | None = None


class Service(msgspec.Struct, frozen=True, kw_only=True):
    """A row of ``GET /v1/services``; ``GET /v1/services/NAME`` adds the fields from ``at`` on."""

    name: str
    title: str = ""
    runbook: str | None = None
    owner: str | None = None
    needs: list[str] = []
    kind: str = "service"
    state: str = "unknown"
    since: float | None = None
    recovered_at: float | None = None
    is_unprobed: bool = False
    incidents: list[Incident] = []
    source: str | None = None
    objective: float | None = None
    has_uptime: bool = False
    uptime: float | None = None
    uptime_verdict: str | None = None
    uptime_estimated: bool = False
    downtime_seconds: float | None = None
    downtime_allowed_seconds: float | None = None
    downtime_budget_remaining: float | None = None
    watched_seconds: float = 0.0
    planned_seconds: float = 0.0
    planned_downtime_seconds: float = 0.0
    good: int = 0
    bad: int = 0
    availability: float | None = None
    budget_remaining: float | None = None
    burn_rate: float | None = None
    budget_gone_at: float | None = None
    full_budget_remaining: float | None = None
    full_budget_gone_at: float | None = None
    watched_since: float | None = None
    counters: Window | None = None
    pending_seconds: float | None = None
    page_after_seconds: float | None = None
    page_after_reason: str | None = None
    job: Job | None = None
    job_only: bool = False
    slow_ms: float | None = None
    at: float = 0.0
    windows: dict[str, Window] = {}
    matrix: list[Cell] = []
    parts: list[ServiceComponent] = []
    parts_omitted: int = 0
    zones: list[ZoneCell] = []
    checks: list[Check] = []
    blips: list[Incident] = []
    blips_total: int = 0

    @property
    def label(self) -> str:
        """The name that people read."""
        return self.title or self.name

    @property
    def runbook_url(self) -> str | None:
        """The runbook, if it is a web address and so safe to link to."""
        return self.runbook if self.runbook and self.runbook.lower().startswith(("http://", "https://")) else None

    @property
    def figure(self) -> float | None:
        """The figure that the objective applies to: the uptime, or for a database the share of good requests."""
        return self.uptime if self.has_uptime else self.availability

    @property
    def is_below_objective(self) -> bool:
        """True if its figure is known and lower than the objective."""
        return self.figure is not None and self.figure < (self.objective or 0.0)

    @property
    def budget_left(self) -> float | None:
        """The fraction of the error budget to show. An older alarm engine sends only ``budget_remaining``."""
        if self.has_uptime:
            return self.downtime_budget_remaining
        return self.budget_remaining if self.full_budget_remaining is None else self.full_budget_remaining

    @property
    def budget_ends_at(self) -> float | None:
        """The time at which a budget in requests is spent at the current rate, if ever."""
        if self.has_uptime:
            return None
        return self.budget_gone_at if self.full_budget_remaining is None else self.full_budget_gone_at


class Services(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/services``. ``counts`` covers all services, ``total`` those that match the query."""

    at: float
    region: str = ""
    time_zone: str = "UTC"
    teams: dict[str, str] = {}
    team_services: list[str] = []
    counts: dict[str, int] = {}
    total: int = 0
    services: list[Service] = []
    incidents: list[Incident] = []
    incidents_open: int = 0
    monitoring: Monitoring = Monitoring()
