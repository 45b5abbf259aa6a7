"""Services with their checks and jobs, from ``GET /v1/services`` (pure)."""

import msgspec

from fivenines_core.wire.api_accounts import DEFAULT_WINDOW, Account, Accounts
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_monitoring import Monitoring
from fivenines_core.wire.api_status import Cell, WindowCounts
from fivenines_core.wire.progress import UnknownTime
from fivenines_core.wire.scope import Scope, StoredScope
from fivenines_core.wire.status_counts import StatusCounts
from fivenines_core.wire.steps import TimedStep

TROUBLED_STATES = ("failing", "degraded", "unknown")
"""The worst states, whose services ``order=group`` lists before all groups."""


class ServiceComponent(msgspec.Struct, frozen=True, kw_only=True):
    """A check, zone, address or route of a service. ``vantage`` is the source of its counts, such as ``canary``.

    A tenant or route has no window ``30d``. Its 30 days are in ``GET /v1/services/NAME/parts``.
    """

    scope: StoredScope
    source: str = msgspec.field(name="vantage", default="canary")
    windows: dict[str, WindowCounts] = {}
    objective: float | None = None
    """The objective of a table, which may differ from its service's. Set where servers or customers count it."""

    def __post_init__(self) -> None:
        msgspec.structs.force_setattr(self, "scope", Scope(self.scope))


class CheckResult(msgspec.Struct, frozen=True, kw_only=True):
    """A check's latest result from one location. ``state`` is ``ok``, ``failing`` or ``unknown``."""

    location: str
    state: str = "unknown"
    at: float | None = None


class ZoneCell(msgspec.Struct, frozen=True, kw_only=True):
    """The last minute's probes of one endpoint in one zone.

    A probe counts for the zone that served it. If no zone did, it counts for the zone of the canary that sent it.
    """

    zone: str
    check: str = msgspec.field(name="endpoint")
    good: int = 0
    bad: int = 0
    verdict: str = "unobserved"


class JourneyRun(msgspec.Struct, frozen=True, kw_only=True):
    """The steps of one run of a journey."""

    at: float
    location: str = ""
    steps: tuple[TimedStep, ...] = ()


class Check(msgspec.Struct, frozen=True, kw_only=True):
    """One check of a service. ``request`` has no query or secrets, and ``locations`` are those that are to run it."""

    id: str
    request: str = ""
    certificate_expires_at: float | None = None
    interval_seconds: float = 0.0
    timeout_seconds: float = 0.0
    locations: list[str] | None = None
    results: list[CheckResult] = []
    latest_run: JourneyRun | msgspec.UnsetType | None = msgspec.UNSET


class JobStatus(msgspec.Struct, frozen=True, kw_only=True):
    """A service's heartbeat. ``state`` is ``new``, ``waiting``, ``healthy``, ``running``, ``late`` or ``failing``.

    ``started_at`` is the start of its oldest unfinished run, and ``pages_at`` is null while it fails. ``runs_on_time``
    and ``runs`` count today and the 29 days before; they are null if no run is recorded.
    """

    state: str
    schedule: str
    grace_seconds: float
    last_ping_at: float | None = None
    last_success_at: float | None = None
    last_run_seconds: float | None = None
    started_at: float | None = None
    next_due_at: float
    pages_at: float | None = None
    runs_on_time: int | None = None
    runs: int | None = None


class ServiceIncident(msgspec.Struct, frozen=True, kw_only=True):
    """An open incident of a service.

    ``is_note`` is true if the service works despite it, as when a certificate expires soon or only a few locations see
    failures. Such an incident does not change the service's state.
    """

    id: str
    severity: str = "watch"
    category: str = "availability"
    summary: str = ""
    first_failure_at: float = 0.0
    acknowledged_by: str | None = None
    muted_by: tuple[str, ...] = ()
    title: str = ""
    recovered_at: float | None = None
    is_note: bool = False


class Blip(msgspec.Struct, frozen=True, kw_only=True):
    """An outage that ended before the service's ``page_after``."""

    id: str
    title: str = ""
    first_failure_at: float = 0.0
    closed_at: float | None = None
    duration_seconds: float | None = None
    downtime_seconds: float | None = None


class DiscoveredFrom(msgspec.Struct, frozen=True, kw_only=True):
    """An Ingress or HTTPRoute in Kubernetes. ``deleted_at`` is when it was found to serve the host no longer."""

    kind: str
    namespace: str
    name: str
    deleted_at: float | None = None


class Service(msgspec.Struct, frozen=True, kw_only=True):
    """A row of ``GET /v1/services``. Its uptime and budgets cover its ``window``, and its counts 30 days.

    * ``accounts``: that of ``availability``, and with ``slow`` that of ``latency``. A job has none.
    * ``group``: the title of its group. It is absent if the service has none.
    * ``recovered_at``: since when an ``ok`` service has worked again while its incident stays open.
    * ``is_unprobed``: an open incident keeps it failing or degraded while its checks have no recent result.
    * ``incidents``: the open ones, beginning with those in which it fails.
    * ``source``: who counted ``good`` and ``bad``. It is ``canaries`` if the service is probed. Otherwise it is
      ``counters``, which means the servers' counts, or the customers' if the servers have none.
    * ``has_uptime``: false for the store, ``dynamodb:`` services and jobs. ``uptime`` is null until it is watched.
    * ``uptime_verdict``: ``met``, ``missed`` or ``not_enough_watched``.
    * ``unknown``: the times of which nobody knows whether it worked. ``most_downtime_seconds`` counts them as down.
    * ``restart_seconds``: the short unwatched times that cast no doubt, and so are not ``unknown``.
    * ``downtime_allowed_seconds``, ``downtime_budget_remaining``: the error budget, and the fraction that is left.
    * ``planned_seconds``, ``planned_downtime_seconds``: the length of excluded work, and the downtime it took out.
    * ``uptime_estimated``: some of the time has no record of outages, or there are ``estimated_downtime_seconds``.
    * ``failed_requests``: the real requests behind the downtime. With ``has_only_failures``, none succeeded.
    * ``availability``: the uptime, or for a database the share of its probes or requests that succeeded.
    * ``watched_since``: the hour of the first probe, until that is 30 days ago.
    * ``budget_remaining``, ``burn_rate``, ``budget_gone_at``: those of the account for availability. For a database,
      the budget is here the failures allowed among the attempts made so far.
    * ``budget_failures``, ``full_budget_remaining``, ``full_budget_gone_at``: only for a database, the failures allowed
      among 30 days' planned probes, the fraction of them that is left, and when they will be spent.
    * ``traffic``: the requests that its ``servers`` and its ``clients`` have counted in 30 days.
    * ``pending_seconds``: the downtime that counts towards the page, while it is down and has not paged.
    * ``page_after_reason``: ``configured``, ``objective`` or ``recent_short_outage``; null without checks.
    * ``notifies``: false if it has ``notify: none``.
    * ``job_only``: it has nothing but a heartbeat.
    * ``discovered_from``: the objects that serve its host; absent if it is written in the file.
    """

    name: str
    title: str = ""
    runbook: str | None = None
    owner: str | None = None
    team: str | None = None
    group: str | msgspec.UnsetType = msgspec.UNSET
    discovered_from: list[DiscoveredFrom] | msgspec.UnsetType = msgspec.UNSET
    needs: list[str] = []
    kind: str = "service"
    state: str = "unknown"
    since: float | None = None
    recovered_at: float | None = None
    is_unprobed: bool = False
    incidents: list[ServiceIncident] = []
    source: str | None = None
    objective: float = 0.0
    window: str = DEFAULT_WINDOW
    accounts: Accounts = {}
    has_uptime: bool = False
    uptime: float | None = None
    uptime_verdict: str | None = None
    downtime_seconds: float | None = None
    downtime_allowed_seconds: float | None = None
    downtime_budget_remaining: float | None = None
    watched_seconds: float = 0.0
    planned_seconds: float = 0.0
    planned_downtime_seconds: float = 0.0
    excluded_downtime_seconds: float = 0.0
    uptime_estimated: bool = False
    estimated_downtime_seconds: float = 0.0
    failed_requests: int = 0
    has_only_failures: bool = False
    most_downtime_seconds: float | None = None
    unknown: list[UnknownTime] = []
    restart_seconds: float = 0.0
    good: int = 0
    bad: int = 0
    availability: float | None = None
    watched_since: float | None = None
    budget_remaining: float | None = None
    burn_rate: float | None = None
    budget_gone_at: float | None = None
    budget_failures: float | None = None
    full_budget_remaining: float | None = None
    full_budget_gone_at: float | None = None
    slow_ms: float | None = None
    traffic: dict[str, WindowCounts] = {}
    pending_seconds: float | None = None
    page_after_seconds: float | None = None
    page_after_reason: str | None = None
    notifies: bool = True
    job: JobStatus | None = None
    job_only: bool = False

    @property
    def label(self) -> str:
        """The name that people read."""
        return self.title or self.name

    @property
    def has_probes_and_requests(self) -> bool:
        """True if its main counts are those of its checks, and it has ``traffic`` beside them."""
        return self.source == "canaries" and bool(self.traffic)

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
        return self.figure is not None and self.figure < self.objective

    @property
    def latency(self) -> Account | None:
        """The account of its latency objective, if it has one."""
        return self.accounts.get("latency")

    @property
    def budget_left(self) -> float | None:
        """The fraction of the error budget to show."""
        return self.downtime_budget_remaining if self.has_uptime else self.full_budget_remaining

    @property
    def budget_ends_at(self) -> float | None:
        """The time at which a budget in requests is spent at the current rate, if ever."""
        return None if self.has_uptime else self.full_budget_gone_at


class Refusals(msgspec.Struct, frozen=True, kw_only=True):
    """The last five minutes' ``requests``, those ``refused`` with a 4xx, and the commonest ``status`` of these."""

    refused: int
    requests: int
    status: str


class SourceFigures(msgspec.Struct, frozen=True, kw_only=True):
    """A service's uptime in its window by its ``checks``, its ``servers`` or its ``clients`` alone; null without results.

    ``watched_seconds`` is the time that its figures cover, which may be far less than the service's.
    ``counts_for_uptime`` is false if ``uptime_from`` leaves the source out. ``watched_until`` is the end of its results,
    to within five minutes.

    ``targets`` is the number of servers that are scraped. Each address of a host name counts as one, and so does each
    instance behind a Prometheus. ``unreadable_targets`` is the number of those whose last scrape failed, and
    ``unreadable_since`` is set only while all of them fail. ``statuses`` says which statuses count as good, as failed
    or not at all, and ``warnings`` why the settings may be wrong.
    ``pending_since`` is the start of a failure of its requests that has not yet lasted long enough for an alert.
    ``stopped_since`` is set while the requests that it used to count have stopped.
    ``is_failing`` is true while it sees an outage, whether or not that has raised an alert yet.
    ``part_label`` is its ``part`` setting, such as ``tenant``. ``refusals`` is null if it has had none of late.
    """

    name: str
    uptime: float | None = None
    downtime_seconds: float | None = None
    watched_seconds: float = 0.0
    counts_for_uptime: bool = True
    watched_until: float | None = None
    unreadable_since: float | None = None
    stopped_since: float | None = None
    targets: int = 0
    unreadable_targets: int = 0
    statuses: StatusCounts | None = None
    warnings: tuple[str, ...] = ()
    pending_since: float | None = None
    is_failing: bool = False
    part_label: str = ""
    refusals: Refusals | None = None


class ServiceDetail(Service, frozen=True, kw_only=True):
    """A ``Service`` with its windows ``5m 1h 1d 30d`` and its parts. The store has ``zones`` instead of ``checks``.

    ``parts_omitted`` counts those beyond the request's ``limit``. ``blips`` has the newest 20 of the last 30 days.
    ``sources`` is empty for a service without real traffic. ``counted_at`` and ``reading_past`` are as in ``Services``.
    ``budget_spent_seconds`` is the downtime so far after each 24 hours of the window, or null if they are unwatched.
    ``gaps`` are the times in those days in which it had no requests, although it usually has some. They are listed only
    if they would spend its error budget, were they counted as downtime. ``locked_out`` is as in ``Parts``.
    """

    at: float = 0.0
    counted_at: float | None = None
    reading_past: list[str] = []
    windows: dict[str, WindowCounts] = {}
    matrix: list[Cell] = []
    parts: list[ServiceComponent] = []
    parts_omitted: int = 0
    locked_out: list[str] = []
    zones: list[ZoneCell] = []
    checks: list[Check] = []
    sources: list[SourceFigures] = []
    time_zone: str = "UTC"
    blips: list[Blip] = []
    blips_total: int = 0
    budget_spent_seconds: list[float | None] = []
    gaps: list[tuple[float, float]] = []
    long_gaps: list[tuple[float, float]] = []
    """If the budget is used up anyway, the gaps that may each be longer than all of it."""
    left_out_gaps: list[tuple[float, float]] = []
    """Those of ``gaps`` or ``long_gaps`` in which requests did arrive, but only left-out ones, such as with 403."""


class ServiceGroup(msgspec.Struct, frozen=True, kw_only=True):
    """A group of services. ``state`` is that of its worst member, and ``counts`` has its members by state."""

    title: str
    state: str = "unknown"
    counts: dict[str, int] = {}


class Services(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/services``. ``counts`` covers all services, ``total`` those that match the query.

    States and outages are as of ``at``, and the scattered failed requests in the uptime as of ``counted_at``. That is
    null without real traffic, and until the counts have been read. ``reading_past`` has the services whose past is
    still being read, so that their figures are incomplete. ``groups`` divides ``counts`` by group, in the order of the
    file. It is absent if none of those services has a group. ``team_services`` are all those of the chosen ``team``
    or ``group``.
    """

    at: float
    counted_at: float | None = None
    reading_past: list[str] = []
    region: str = ""
    time_zone: str = "UTC"
    teams: dict[str, str] = {}
    team_services: list[str] = []
    counts: dict[str, int] = {}
    groups: list[ServiceGroup] | msgspec.UnsetType = msgspec.UNSET
    total: int = 0
    services: list[Service] = []
    incidents: list[Incident] = []
    incidents_open: int = 0
    monitoring: Monitoring = Monitoring()
