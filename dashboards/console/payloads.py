"""The alarm engine's JSON responses, as the structs that the console decodes them into (pure).

Unknown keys are ignored and missing ones default to "not reported", so that a newer alarm engine does not break the
console. A value of the wrong type raises ``msgspec.ValidationError``. ``docs/reference/api.md`` specifies the API.

These field names recur:

* ``scope``: the thing that is measured or failing, such as ``{"zone": "az1"}``.
* ``verdict``: for availability, the result of comparing it with the objective, such as ``ok`` or ``breach``.
* ``recused``: hosts whose results are not trusted, because they failed their own health checks.
* ``matrix``: the last minute's probe results, as a list of :class:`Cell`.
"""

import msgspec

from fivenines_core.model.reasons import phrase_of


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


class UntrustedHost(msgspec.Struct, frozen=True, kw_only=True):
    """A canary host that is unfit to measure. Its results are stored but not used."""

    host: str
    zone: str = ""
    since: float | None = None
    reasons: list[str] = []


class Target(msgspec.Struct, frozen=True, kw_only=True):
    """A scraped server, and whether its last scrape succeeded."""

    target: str
    zone: str = ""
    role: str = ""
    up: bool = False
    at: float | None = None
    detail: str = ""
    """The reason that it is down, as a code such as ``connect_refused``."""

    @property
    def description(self) -> str:
        """The target's name, with the reason if it is down."""
        return f"{self.target} ({phrase_of(self.detail)})" if self.detail else self.target


class Feed(msgspec.Struct, frozen=True, kw_only=True):
    """A collector, and whether the alarm engine can read its feed of results."""

    url: str
    ok: bool = False
    since: float | None = None
    error: str | None = None


class Span(msgspec.Struct, frozen=True, kw_only=True):
    """One occurrence of a maintenance window."""

    starts_at: float
    ends_at: float


class Mute(msgspec.Struct, frozen=True, kw_only=True):
    """A silence or a maintenance window. ``next`` is the current occurrence, or else the upcoming one."""

    id: str
    kind: str = "silence"
    scope: dict[str, str] = {}
    operations: list[str] = []
    severity: str = "page"
    starts_at: float = 0.0
    ends_at: float = 0.0
    author: str = ""
    comment: str = ""
    public_message: str | None = None
    exclusion: int | None = None
    repeat: str | None = None
    time_zone: str | None = None
    next: Span | None = None
    in_force: bool = True

    @property
    def span(self) -> Span:
        """The occurrence to show."""
        return self.next or Span(starts_at=self.starts_at, ends_at=self.ends_at)


class Mutes(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/maintenance`` and ``GET /v1/silences``."""

    maintenance: list[Mute] = []
    silences: list[Mute] = []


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


class Evidence(msgspec.Struct, frozen=True, kw_only=True):
    """An incident's failure counts and ratio (``share``), and the statistical strength of the evidence."""

    failures: int = 0
    attempts: int = 0
    share: float | None = None
    share_low: float | None = None
    share_high: float | None = None
    log_evidence: float | None = None
    log_threshold: float | None = None
    hosts: list[str] = []
    budget_burned: float | None = None
    would_happen_once_in_years: float | None = None


class Observers(msgspec.Struct, frozen=True, kw_only=True):
    """The observers that saw failures (``bad``), sent the same requests and saw none (``good``), or are untrusted."""

    bad: list[str] = []
    good: list[str] = []
    recused: list[str] = []


class ServerVerdict(msgspec.Struct, frozen=True, kw_only=True):
    """The servers' own view of an incident."""

    verdict: str = ""
    detail: str = ""


class Step(msgspec.Struct, frozen=True, kw_only=True):
    """One step of a journey's run. ``state`` is ``ok``, ``failed`` or ``skipped``."""

    label: str
    state: str = "ok"
    ms: float = 0.0


class ExampleAttempt(msgspec.Struct, frozen=True, kw_only=True):
    """One failed attempt. ``asked`` describes the request, and ``body`` is the start of the response's."""

    at: float
    host: str = ""
    reason: str = ""
    endpoint: str | None = None
    operation: str | None = None
    request_id: str | None = None
    address: str | None = None
    status: int | None = None
    detail: str | None = None
    asked: str | None = None
    body: str | None = None
    headers: dict[str, str] | None = None
    redirected_to: str | None = None
    steps: list[Step] | None = None


class BlastRadius(msgspec.Struct, frozen=True, kw_only=True):
    """The endpoints, operations, tables and partitions that an incident affects."""

    endpoints: list[str] = []
    operations: list[str] = []
    tables: list[str] = []
    partitions: int = 0
    share_of_region: float | None = None


class TimelineEvent(msgspec.Struct, frozen=True, kw_only=True):
    """One event in an incident's timeline."""

    at: float
    event: str = ""
    severity: str | None = None
    reason: str | None = None
    by: str | None = None
    note: str | None = None


class Recovery(msgspec.Struct, frozen=True, kw_only=True):
    """The evidence that an incident is over. ``share_at_most`` bounds the ratio of requests that may still fail."""

    quiet_seconds: float = 0.0
    successes: int = 0
    hosts: list[str] = []
    share_at_most: float | None = None


class AffectedService(msgspec.Struct, frozen=True, kw_only=True):
    """One service's part in an incident. ``state`` is ``pending``, ``failing`` or ``recovered``."""

    service: str
    state: str = "failing"
    summary: str = ""
    since: float | None = None
    until: float | None = None
    budget_burned: float | None = None


class Incident(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/incidents/ID``.

    * ``finding``: the diagnosis, such as ``outage`` or ``gray_failure``.
    * ``side``: ``client``, ``server`` or ``both``, depending on who sees the failures.
    * ``witnesses``: the canary hosts, customers and servers that report on the incident.
    * ``told``: each notified destination with its delivery time, which is None while delivery is pending.
    * ``message``: the text of its notification.
    * ``folded_into``: the broader incident that this one was merged into.
    * ``children``: the incidents that were merged into this one.
    * ``earlier``: the previous episodes of an incident that was reopened.
    """

    id: str
    state: str = "open"
    severity: str = "watch"
    scope: dict[str, str] = {}
    services: list[str] = []
    affected: list[AffectedService] = []
    category: str = "availability"
    finding: str = "unknown"
    connection: str | None = None
    operations: list[str] = []
    side: str = ""
    opened_at: float | None = None
    first_failure_at: float | None = None
    paged_at: float | None = None
    closed_at: float | None = None
    closed_reason: str | None = None
    ended_at: float | None = None
    duration_seconds: float | None = None
    reason: str = ""
    title: str = ""
    summary: str = ""
    message: str = ""
    next_steps: list[str] = []
    evidence: Evidence = Evidence()
    witnesses: Observers = Observers()
    servers: ServerVerdict = ServerVerdict()
    reasons: dict[str, int] = {}
    examples: list[ExampleAttempt] = []
    blast_radius: BlastRadius = BlastRadius()
    acknowledged_at: float | None = None
    acknowledged_by: str | None = None
    muted_by: list[str] = []
    told: dict[str, float | None] | None = None
    children: list[str] = []
    folded_into: str | None = None
    recovery: Recovery | None = None
    earlier: list[dict[str, float | str | None]] = []
    timeline: list[TimelineEvent] = []

    @property
    def started_at(self) -> float:
        """The time of the first failure, or else of the opening."""
        return self.first_failure_at or self.opened_at or 0.0

    @property
    def failed_requests(self) -> list[ExampleAttempt]:
        """The examples that are requests. The others describe something else, such as an expiring certificate."""
        return [example for example in self.examples if example.operation or example.asked]

    @property
    def is_about_checks(self) -> bool:
        """True if checks of the user's own services fail, rather than requests to a database."""
        return self.blast_radius.operations == ["check"]

    @property
    def may_still_fail(self) -> bool:
        """True if the incident was closed without evidence that the failures have ended, which leaves a next step."""
        return self.state != "open" and bool(self.folded_into or self.next_steps)

    @property
    def is_blip(self) -> bool:
        """True for the record of an outage that ended before it would have paged."""
        return self.closed_reason == "blip"

    @property
    def main_reason(self) -> str:
        """The most frequent failure reason, or "" if none was counted."""
        return max(self.reasons, key=lambda reason: (self.reasons[reason], reason), default="")


class Incidents(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/incidents``."""

    incidents: list[Incident] = []
    total: int = 0


class Notification(msgspec.Struct, frozen=True, kw_only=True):
    """One notification to a destination, with its delivery status."""

    incident: str
    event: str = ""
    severity: str = ""
    destination: str = ""
    created_at: float | None = None
    delivered_at: float | None = None
    attempts: int = 0
    last_error: str | None = None


class Notifications(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/pages``."""

    pages: list[Notification] = []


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
    """One check of a service."""

    id: str
    interval_seconds: float = 0.0
    timeout_seconds: float = 0.0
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
    incidents: list[Incident] = []
    source: str | None = None
    objective: float | None = None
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
    def is_below_objective(self) -> bool:
        """True if the availability is known and lower than the objective."""
        return self.availability is not None and self.availability < (self.objective or 0.0)

    @property
    def budget_left(self) -> float | None:
        """The fraction of the error budget to show. An older alarm engine sends only ``budget_remaining``."""
        return self.budget_remaining if self.full_budget_remaining is None else self.full_budget_remaining

    @property
    def budget_ends_at(self) -> float | None:
        """The time at which :attr:`budget_left` is spent at the current rate, if ever."""
        return self.budget_gone_at if self.full_budget_remaining is None else self.full_budget_gone_at


class Canaries(msgspec.Struct, frozen=True, kw_only=True):
    """The number of canary hosts that are reporting (``heard``), out of those ``known``."""

    heard: int = 0
    known: int = 0


class Destination(msgspec.Struct, frozen=True, kw_only=True):
    """A destination for notifications, and whether it is failing."""

    name: str
    broken: bool = False
    last_error: str | None = None


class EnginePair(msgspec.Struct, frozen=True, kw_only=True):
    """An active/standby pair of alarm engines: ``name`` is this engine and ``holder`` the active one."""

    name: str
    holder: str | None = None
    peer_console: str | None = None


class Delivery(msgspec.Struct, frozen=True, kw_only=True):
    """The state of the destinations."""

    destinations: list[Destination] = []
    pair: EnginePair | None = None


class Monitoring(msgspec.Struct, frozen=True, kw_only=True):
    """The state of fivenines itself."""

    ready: bool = False
    reason: str | None = None
    data_age_seconds: float | None = None
    canaries: Canaries = Canaries()
    feed_error: str | None = None
    services_not_followed: int = 0
    targets_down: list[Target] = []
    recused: list[UntrustedHost] = []
    mutes: list[Mute] = []
    feeds: list[Feed] = []
    delivery: Delivery = Delivery()


class Services(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/services``. ``counts`` covers all services, ``total`` those that match the query."""

    at: float
    region: str = ""
    time_zone: str = "UTC"
    counts: dict[str, int] = {}
    total: int = 0
    services: list[Service] = []
    incidents: list[Incident] = []
    incidents_open: int = 0
    monitoring: Monitoring = Monitoring()


class IncidentSpan(msgspec.Struct, frozen=True, kw_only=True):
    """The time span of an incident. ``end`` is None while it is open."""

    severity: str = "page"
    start: float
    end: float | None = None


class LocationCounts(msgspec.Struct, frozen=True, kw_only=True):
    """The probes of one check from one location."""

    location: str
    check: str
    good: int = 0
    bad: int = 0


class Series(msgspec.Struct, frozen=True, kw_only=True):
    """One service over time; the first three fields come from its :class:`History`.

    ``interval_seconds`` is the time between its probes. ``locations`` is None unless it was requested and is known.
    """

    start: float = 0.0
    step: float = 1.0
    is_partial: bool = False
    good: list[int | None] = []
    bad: list[int | None] = []
    p50_ms: list[float | None] = []
    p99_ms: list[float | None] = []
    incidents: list[IncidentSpan] = []
    source: str | None = None
    interval_seconds: float | None = None
    locations: list[LocationCounts] | None = None

    @property
    def first_step(self) -> int | None:
        """The index of the first step with attempts, or None if there is none."""
        return next((index for index, good in enumerate(self.good) if good is not None), None)

    @property
    def first_data_at(self) -> float | None:
        """The start of the first step with attempts, or None if there is none."""
        return None if (index := self.first_step) is None else self.start + index * self.step


class History(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/history``."""

    start: float
    step: float
    ledgers_missing: list[str] = []
    services: dict[str, Series] = {}


class Report(msgspec.Struct, frozen=True, kw_only=True):
    """One report that the alarm engine has generated."""

    period: str
    made_at: float | None = None
    headline: str = ""
    files: list[str] = []


class Reports(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/reports``."""

    next_at: float | None = None
    reports: list[Report] = []
