"""What the report says, as values; also the JSON of ``GET /v1/report`` (pure)."""

from dataclasses import dataclass, field
from typing import Literal

from cfa.incidents.incident import Episode, Incident
from cfa.reports.period import Period
from cfa.reports.sla import Verdict

View = Literal["sla", "requests", "customer"]
"""``sla``: the mean of five-minute intervals over processed requests, errors are 500 and 503.
``requests``: good over valid of what was processed, by count.
``customer``: good over valid of what was attempted: timeouts, refused connections and names that do not resolve count."""

WITNESSES = ("canary", "customer", "server", "canary_call", "customer_call")
"""The first of these sources that saw anything gives the headline."""


def rank_of(source: str) -> int:
    """Its place among :data:`WITNESSES`; any other source comes last."""
    return (*WITNESSES, source).index(source)


def source_of(vantage: str, level: str) -> str:
    """``customer`` for attempts, ``customer_call`` for calls."""
    return vantage if level == "attempt" else f"{vantage}_{level}"


@dataclass(frozen=True, slots=True, kw_only=True)
class Seen:
    """By whom. ``level``: ``attempt`` (each request by itself) or ``call`` (what an SDK's call came to, retries and all)."""

    vantage: str
    level: str

    @property
    def source(self) -> str:
        """Whose figure it is: the vantage, and the level when it is not that of attempts."""
        return source_of(self.vantage, self.level)


@dataclass(frozen=True, slots=True, kw_only=True)
class Figure(Seen):
    """One availability of one scope, in one view, from one vantage; figures of different vantages or levels are never added.

    ``n`` is the number of requests it rests on, ``bad`` those against it, ``excluded`` throttles and customers' mistakes.
    ``low`` and ``high`` are the 95 % Jeffreys interval of the counted views; the SLA view is a census and has none.
    ``lost_seconds`` (SLA view) is the loss as seconds of a full outage. ``note`` is for people.
    ``coverage`` is the share of the intervals in which anything was seen. ``of_service``: a service of one's own, one of its
    checks (an ``endpoint``) or parts (a ``table``), and nothing of a store.
    """

    level: str = "attempt"
    scope_kind: str
    scope: str
    view: View
    n: int
    bad: int
    excluded: int
    ratio: float | None
    low: float | None = None
    high: float | None = None
    objective: float
    verdict: Verdict
    intervals: int
    empty_intervals: int
    failing_intervals: int
    lost_seconds: float | None = None
    credit_percent: int | None = None
    note: str = ""
    coverage: float = 0.0
    of_service: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class IntervalLine(Seen):
    """The region in one five-minute interval from one vantage; only intervals in which something was seen."""

    level: str = "attempt"
    start: int
    processed: int
    errors: int
    attempted: int
    good: int
    bad: int
    excluded: int
    version: int


@dataclass(frozen=True, slots=True, kw_only=True)
class DayLine(Seen):
    """One day of the region or of a service: what its customers had, and None when nobody looked."""

    scope_kind: str
    scope: str
    day: str
    good: int
    bad: int
    ratio: float | None
    coverage: float


@dataclass(frozen=True, slots=True, kw_only=True)
class LatencyLine(Seen):
    """How many of a service's or table's ``n`` good answers came within its limit; ``ratio`` None: nobody measured any."""

    scope: str
    limit_ms: int
    n: int
    slow: int
    ratio: float | None
    low: float | None
    high: float | None
    objective: float
    verdict: Verdict


@dataclass(frozen=True, slots=True, kw_only=True)
class CoverageLine:
    """How much of the period one zone watched one endpoint: intervals with an attempt of each operation class asked there.

    ``unobserved`` counts intended probes that were not asked or not believable.
    """

    zone: str
    endpoint: str
    intervals: int
    observed_intervals: int
    unobserved_minutes: int
    attempts: int
    unobserved: int
    reasons: dict[str, int]


@dataclass(frozen=True, slots=True, kw_only=True)
class Interruption:
    """One incident of the period, as the report lists it."""

    id: str
    severity: str
    state: str
    scope: dict[str, str]
    operations: tuple[str, ...]
    side: str
    began_at: float
    paged_at: float | None
    closed_at: float | None
    duration_seconds: float | None
    summary: str
    episodes: tuple[tuple[float, float | None], ...] = ()
    """Begin and end of each; one that goes on has no end."""
    failing_seconds: float | None = None
    """From the first failure to the last; ``duration_seconds`` also has the wait for proof of the recovery."""
    tables: tuple[str, ...] = ()
    failures: int = 0
    attempts: int = 0
    category: str = "availability"
    folded_into: str | None = None
    notes: tuple[str, ...] = ()

    @classmethod
    def of(cls, incident: Incident) -> "Interruption":
        """What the report needs of an incident: all its episodes, each from its first failed attempt on."""
        episodes: tuple[Episode | Incident, ...] = (*incident.earlier, incident)
        paged = [one.paged_at for one in episodes if one.paged_at is not None]
        lasted = [one.closed_at - one.first_failure_at for one in episodes if one.closed_at is not None]
        last_failure = incident.recovery and max(incident.recovery.last_failure_at, incident.first_failure_at)
        proving = max(0.0, incident.closed_at - last_failure) if incident.closed_at and last_failure else 0.0
        named = (incident.scope[key] for key in ("service", "table") if key in incident.scope)
        return cls(
            id=incident.id,
            severity="page" if paged else incident.severity,
            state=incident.state,
            scope=incident.scope,
            operations=incident.operations,
            side=incident.side,
            began_at=episodes[0].first_failure_at,
            paged_at=min(paged, default=None),
            closed_at=incident.closed_at,
            duration_seconds=None if incident.closed_at is None else sum(lasted),
            summary=incident.summary,
            episodes=tuple((one.first_failure_at, one.closed_at) for one in episodes),
            failing_seconds=None if incident.closed_at is None else sum(lasted) - proving,
            tables=tuple(dict.fromkeys((*named, *incident.blast_radius.tables))),
            failures=incident.evidence.failures,
            attempts=incident.evidence.attempts,
            category=incident.category,
            folded_into=incident.folded_into,
            notes=tuple(f"{one.note} ({one.by})" for one in incident.timeline if one.by and one.note),
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class TotalLine(Seen):
    """The whole period of one service, part or table. Each has such a line, however many there are."""

    scope_kind: str
    scope: str
    n: int
    bad: int
    ratio: float | None
    objective: float
    verdict: Verdict


@dataclass(frozen=True, slots=True)
class Run:
    """Neighbouring intervals that look alike. ``shade``: see :data:`cfa.reports.strip.SHADES`."""

    start: int
    end: int
    shade: str
    n: int
    bad: int

    @property
    def seconds(self) -> int:
        """Its length."""
        return self.end - self.start


@dataclass(frozen=True, slots=True, kw_only=True)
class Summary(Seen):
    """What the page of a service, or of the region, shows beside its figure.

    ``budget_left``: the share of the 30 days' error budget, negative when overspent. ``weeks``: name → availability.
    Percentiles are upper bounds of histogram buckets; None: beyond the last bound, or (no ``slowest_hour``) not measured.
    """

    scope_kind: str
    scope: str
    budget_left: float | None
    weeks: dict[str, float | None]
    runs: tuple[Run, ...]
    slowest_hour: int | None
    slowest_p99_ms: float | None
    p99_ms: float | None

    @property
    def gaps(self) -> list[Run]:
        """When nobody watched."""
        return [one for one in self.runs if one.shade == "none"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Provenance:
    """What the figures were computed from: the same rows give the same digest, in whatever order they came.

    ``rows_by_version`` counts ledger rows by their version; 0 is an interval that was not sealed yet, so a report with
    such rows is provisional.
    """

    rows: int
    rows_by_version: dict[str, int]
    recused_rows: int
    digest: str
    excluded_attempts: dict[str, int] = field(default_factory=dict)
    """By source: attempts that ``fivenines ledger exclude`` took out; they are in no figure."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Report:
    """One period of one region. ``until`` is where the last judged interval ends; before ``end`` it is provisional.

    ``sla``: the agreement by whose letter the page shows the ``sla`` view and credits, too. ``left_out``: how many services
    and tables beyond those with most failures are in ``totals`` only. ``incidents_known`` false: nobody was asked for incidents.
    """

    region: str
    period: str
    start: int
    end: int
    until: int
    computed_at: float
    provisional: bool
    objective: float
    intervals: int
    excluded_intervals: int
    figures: tuple[Figure, ...]
    timeline: tuple[IntervalLine, ...]
    worst: tuple[IntervalLine, ...]
    coverage: tuple[CoverageLine, ...]
    unwatched_minutes: int
    incidents: tuple[Interruption, ...]
    provenance: Provenance
    accounting: tuple[str, ...]
    sla: str | None = None
    days: tuple[DayLine, ...] = ()
    latency: tuple[LatencyLine, ...] = ()
    left_out: dict[str, int] = field(default_factory=dict)
    incidents_known: bool = True
    time_zone: str = "UTC"
    summaries: tuple[Summary, ...] = ()
    totals: tuple[TotalLine, ...] = ()

    @property
    def span(self) -> Period:
        """Its period, with the time zone."""
        return Period(self.period, self.start, self.end, self.time_zone)

    def pick(self, *, vantage: str, view: View, scope_kind: str = "region", level: str = "attempt") -> list[Figure]:
        """The figures of one kind, in the order of their scopes."""
        wanted = (vantage, level, view, scope_kind)
        return [one for one in self.figures if (one.vantage, one.level, one.view, one.scope_kind) == wanted]
