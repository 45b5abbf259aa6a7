"""The judgement's answers as the console reads them (pure).

Unknown keys are ignored and missing ones have a meaning ("not said"), so that a newer judgement never blinds the
console; a value of the wrong kind raises ``msgspec.ValidationError``. The contract is ``docs/reference/api.md``.
"""

import msgspec


class Cell(msgspec.Struct, frozen=True, kw_only=True):
    """What the last minute said of one zone × endpoint × operation × connection."""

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
    """It is asked seldom, and its turn is still to come; 0: no answer is missing, or one is."""


class Window(msgspec.Struct, frozen=True, kw_only=True):
    """Good and bad of one rolling window, and what they make of the error budget."""

    good: int = 0
    bad: int = 0
    availability: float | None = None
    availability_low: float | None = None
    availability_high: float | None = None
    burn_rate: float | None = None
    budget_remaining: float | None = None
    verdict: str = "unobserved"


class Availability(msgspec.Struct, frozen=True, kw_only=True):
    """Rolling availability of one scope, reads or writes."""

    scope: dict[str, str]
    side: str
    windows: dict[str, Window] = {}
    outage_seen_after_seconds: float | None = None


class Recused(msgspec.Struct, frozen=True, kw_only=True):
    """A sick witness: its word is kept but not believed."""

    host: str
    zone: str = ""
    since: float | None = None
    reasons: list[str] = []


class Target(msgspec.Struct, frozen=True, kw_only=True):
    """A server and whether it answered its last scrape."""

    target: str
    zone: str = ""
    role: str = ""
    up: bool = False
    at: float | None = None
    detail: str = ""
    """Why it is not up, in a word such as ``connect_refused``."""

    @property
    def why(self) -> str:
        """Its name, and what is wrong."""
        return f"{self.target} ({self.detail.replace('_', ' ')})" if self.detail else self.target


class Feed(msgspec.Struct, frozen=True, kw_only=True):
    """A collector and whether it feeds the judgement."""

    url: str
    ok: bool = False
    since: float | None = None
    error: str | None = None


class Span(msgspec.Struct, frozen=True, kw_only=True):
    """One occurrence of a maintenance window."""

    starts_at: float
    ends_at: float


class Mute(msgspec.Struct, frozen=True, kw_only=True):
    """A silence or a maintenance window; ``next`` is the occurrence in force, or the coming one."""

    id: str
    kind: str = "silence"
    scope: dict[str, str] = {}
    operations: list[str] = []
    severity: str = "page"
    starts_at: float = 0.0
    ends_at: float = 0.0
    author: str = ""
    comment: str = ""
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
    """``GET /v1/maintenance`` and ``GET /v1/silences``."""

    maintenance: list[Mute] = []
    silences: list[Mute] = []


class Status(msgspec.Struct, frozen=True, kw_only=True):
    """``GET /v1/status``."""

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
    """Tables that no canary asks and whose outage would be seen late."""
    recused: list[Recused] = []
    targets: list[Target] = []
    feeds: list[Feed] = []
    incidents_open: int = 0
    feed_error: str | None = None
    false_pages_per_year: float | None = None
    mutes: list[Mute] = []


class Evidence(msgspec.Struct, frozen=True, kw_only=True):
    """How improbable, and how much."""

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


class Witnesses(msgspec.Struct, frozen=True, kw_only=True):
    """Who saw failures, who asked the same and saw none, who is not believed."""

    bad: list[str] = []
    good: list[str] = []
    recused: list[str] = []


class Servers(msgspec.Struct, frozen=True, kw_only=True):
    """What the servers themselves say of it."""

    verdict: str = ""
    detail: str = ""


class Example(msgspec.Struct, frozen=True, kw_only=True):
    """One failed attempt."""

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


class BlastRadius(msgspec.Struct, frozen=True, kw_only=True):
    """What is touched."""

    endpoints: list[str] = []
    operations: list[str] = []
    tables: list[str] = []
    partitions: int = 0
    share_of_region: float | None = None


class Event(msgspec.Struct, frozen=True, kw_only=True):
    """One line of an incident's history."""

    at: float
    event: str = ""
    severity: str | None = None
    reason: str | None = None
    by: str | None = None
    note: str | None = None


class Recovery(msgspec.Struct, frozen=True, kw_only=True):
    """Why it is believed to be over."""

    quiet_seconds: float = 0.0
    successes: int = 0
    hosts: list[str] = []
    share_at_most: float | None = None


class Incident(msgspec.Struct, frozen=True, kw_only=True):
    """``GET /v1/incidents/ID``."""

    id: str
    state: str = "open"
    severity: str = "watch"
    scope: dict[str, str] = {}
    services: list[str] = []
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
    reason: str = ""
    summary: str = ""
    evidence: Evidence = Evidence()
    witnesses: Witnesses = Witnesses()
    servers: Servers = Servers()
    reasons: dict[str, int] = {}
    examples: list[Example] = []
    blast_radius: BlastRadius = BlastRadius()
    acknowledged_at: float | None = None
    acknowledged_by: str | None = None
    muted_by: list[str] = []
    told: dict[str, float | None] | None = None
    children: list[str] = []
    folded_into: str | None = None
    recovery: Recovery | None = None
    earlier: list[dict[str, float | str | None]] = []
    timeline: list[Event] = []

    @property
    def may_go_on(self) -> bool:
        """Whether it was closed without a sign that the failure has ended."""
        return bool(self.folded_into) or (self.recovery is not None and not self.recovery.successes)

    @property
    def main_reason(self) -> str:
        """The most frequent reason; empty if none was counted."""
        return max(self.reasons, key=lambda reason: (self.reasons[reason], reason), default="")

    @property
    def main_example(self) -> Example | None:
        """A failed attempt, with the most frequent reason if one was kept."""
        return min(self.examples, key=lambda example: example.reason != self.main_reason, default=None)


def title_of(incident: Incident) -> str | None:
    """What the page said first of the user's own service; None of anything else."""
    is_of_services = "service" in incident.scope or incident.blast_radius.operations == ["check"]
    return incident.summary.partition(";")[0] if is_of_services and incident.summary else None


class Incidents(msgspec.Struct, frozen=True, kw_only=True):
    """``GET /v1/incidents``."""

    incidents: list[Incident] = []
    total: int = 0


class Page(msgspec.Struct, frozen=True, kw_only=True):
    """One message to a destination and how its delivery went."""

    incident: str
    event: str = ""
    severity: str = ""
    destination: str = ""
    created_at: float | None = None
    delivered_at: float | None = None
    attempts: int = 0
    last_error: str | None = None


class Pages(msgspec.Struct, frozen=True, kw_only=True):
    """``GET /v1/pages``."""

    pages: list[Page] = []


class Part(msgspec.Struct, frozen=True, kw_only=True):
    """A check, zone, address or route of a service."""

    vantage: str = "canary"
    scope: dict[str, str]
    windows: dict[str, Window] = {}


class Service(msgspec.Struct, frozen=True, kw_only=True):
    """A row of ``GET /v1/services``; ``GET /v1/services/NAME`` adds the last four fields."""

    name: str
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
    slow_ms: float | None = None
    at: float = 0.0
    windows: dict[str, Window] = {}
    matrix: list[Cell] = []
    parts: list[Part] = []


class Canaries(msgspec.Struct, frozen=True, kw_only=True):
    """How many canary hosts report."""

    heard: int = 0
    known: int = 0


class Destination(msgspec.Struct, frozen=True, kw_only=True):
    """Where notices go."""

    name: str
    broken: bool = False
    last_error: str | None = None


class Pair(msgspec.Struct, frozen=True, kw_only=True):
    """Which of two alarm engines this is, and which is active."""

    name: str
    holder: str | None = None
    peer_console: str | None = None


class Delivery(msgspec.Struct, frozen=True, kw_only=True):
    """The state of the destinations."""

    destinations: list[Destination] = []
    pair: Pair | None = None


class Monitoring(msgspec.Struct, frozen=True, kw_only=True):
    """The state of fivenines itself."""

    ready: bool = False
    reason: str | None = None
    data_age_seconds: float | None = None
    canaries: Canaries = Canaries()
    feed_error: str | None = None
    services_not_followed: int = 0
    targets_down: list[Target] = []
    recused: list[Recused] = []
    mutes: list[Mute] = []
    feeds: list[Feed] = []
    delivery: Delivery = Delivery()


class Services(msgspec.Struct, frozen=True, kw_only=True):
    """``GET /v1/services``: ``counts`` covers all services, ``total`` those that match."""

    at: float
    region: str = ""
    counts: dict[str, int] = {}
    total: int = 0
    services: list[Service] = []
    incidents: list[Incident] = []
    incidents_open: int = 0
    monitoring: Monitoring = Monitoring()


class Spell(msgspec.Struct, frozen=True, kw_only=True):
    """The time that an incident lasted."""

    severity: str = "page"
    start: float
    end: float | None = None


class Series(msgspec.Struct, frozen=True, kw_only=True):
    """One service over time; the first three fields come from its :class:`History`."""

    start: float = 0.0
    step: float = 1.0
    is_partial: bool = False
    good: list[int | None] = []
    bad: list[int | None] = []
    p50_ms: list[float | None] = []
    p99_ms: list[float | None] = []
    incidents: list[Spell] = []


class History(msgspec.Struct, frozen=True, kw_only=True):
    """``GET /v1/history``."""

    start: float
    step: float
    ledgers_missing: list[str] = []
    services: dict[str, Series] = {}


class Report(msgspec.Struct, frozen=True, kw_only=True):
    """A report that the alarm engine has made."""

    period: str
    made_at: float | None = None
    headline: str = ""
    files: list[str] = []


class Reports(msgspec.Struct, frozen=True, kw_only=True):
    """``GET /v1/reports``."""

    next_at: float | None = None
    reports: list[Report] = []
