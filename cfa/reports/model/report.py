"""The availability report's data model, which is also the JSON schema of ``GET /v1/report`` (pure).

A scope is the thing measured: the region, a service, a table, a zone and so on.

A report has two families of figures. *Uptime* is measured in time (:class:`ServiceUptime`, :class:`ReportedDowntime`).
*Availability* is measured in requests or probes (:class:`SourcedLine` and its subclasses). In the second family, a
"source" is a vantage with a level, such as ``canary`` or ``customer_call``, and not one of checks, servers and clients.
"""

from dataclasses import dataclass, field
from typing import Literal

from cfa.contracts.proof import Proof, ProofRow
from cfa.reports.model.failing_kinds import FailingKind
from cfa.reports.model.incidents import Outage, ReportedIncident
from cfa.reports.model.period import Period
from cfa.reports.model.sla import Verdict
from cfa.reports.model.sources import SourceHistory
from cfa.reports.model.trend_model import Trends, WeekTrend
from cfa.uptime.part_calculator import PartUptime
from cfa.uptime.rows import DowntimeRow
from cfa.uptime.timeline import ExclusionRow, Uptime
from fivenines_core.model.contracts import Counting, CreditTier
from fivenines_core.wire.api_customers import CustomerLine, CustomerRow, LongRun
from fivenines_core.wire.deployment import Deployment
from fivenines_core.wire.part import Part, ServiceOrPart, parse_name, parts_among
from fivenines_core.wire.traffic import EvidenceSource

View = Literal["sla", "requests", "customer"]
"""The ways of calculating availability.

* ``sla``: the mean over five-minute intervals of processed requests; errors are HTTP 500 and 503.
* ``requests``: good / (good + bad) over the requests that were processed.
* ``customer``: good / (good + bad) over all attempts, so timeouts, refused connections and DNS failures count.
"""

SOURCE_PRIORITY = ("canary", "customer", "server", "canary_call", "customer_call")
"""Sources in order of preference: the first that has any data supplies the headline availability."""


def source_rank(source: str) -> int:
    """Return the source's index in :data:`SOURCE_PRIORITY`. Any other source ranks last."""
    return SOURCE_PRIORITY.index(source) if source in SOURCE_PRIORITY else len(SOURCE_PRIORITY)


def source_name(vantage: str, level: str) -> str:
    """Return the name of a source, such as ``customer`` for attempts and ``customer_call`` for calls."""
    return vantage if level == "attempt" else f"{vantage}_{level}"


@dataclass(frozen=True, slots=True, kw_only=True)
class SourcedLine:
    """Base class of report rows: the vantage that counted, and the level at which it counted.

    ``level`` is ``attempt`` (each request separately) or ``call`` (the final result of an SDK call, after retries).
    """

    vantage: str
    level: str

    @property
    def source(self) -> str:
        """The name of the source: the vantage, plus the level unless that is ``attempt``."""
        return source_name(self.vantage, self.level)


@dataclass(frozen=True, slots=True, kw_only=True)
class AvailabilityFigure(SourcedLine):
    """The availability of one scope, in one view, from one vantage. Different vantages or levels are never added.

    * ``n``, ``bad``: the requests counted, and those of them that failed.
    * ``excluded``: throttled requests and customer errors.
    * ``low``, ``high``: the 95 % Jeffreys confidence interval of ``ratio``. The SLA view is exact and has none.
    * ``lost_seconds``: the loss expressed as seconds of full outage (SLA view only).
    * ``note``: human-readable text.
    * ``coverage``: the fraction of intervals that have any data.
    * ``of_service``: false if the scope belongs to a data store such as DynamoDB. True for a user's own service,
      one of its checks (kind ``endpoint``) or one of its components (kind ``table``).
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
class IntervalLine(SourcedLine):
    """The region's counts in one five-minute interval from one vantage. Intervals without data have no line.

    ``processed`` and ``errors`` are the counts of the SLA view; ``good`` and ``bad`` are those of the customer view.
    ``version`` is the interval's revision in the ledger, and is 0 until its counts are final.
    """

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
class DayLine(SourcedLine):
    """One day's availability of the region or a service, in the customer view. ``ratio`` is None without data."""

    scope_kind: str
    scope: str
    day: str
    good: int
    bad: int
    ratio: float | None
    coverage: float


@dataclass(frozen=True, slots=True, kw_only=True)
class LatencyLine(SourcedLine):
    """The fraction of a service's or table's ``n`` good responses that met its latency limit.

    ``ratio`` is None if no latency was measured.
    """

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
    """The coverage of one endpoint from one zone over the period.

    An interval counts as observed if it has an attempt of every operation class that is probed on that endpoint.
    ``unobserved`` counts planned probes that were not sent or whose results were untrusted.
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
class LocationLine:
    """One location's probes of one service, or with the ``scope_kind`` ``all`` of all services together.

    A service's lines add up to its canaries' :class:`TotalLine`. ``ratio`` and the percentiles are None without data.
    ``unobserved_minutes`` is the time in which the location had no result although one was due.
    """

    scope_kind: str
    scope: str
    location: str
    n: int
    bad: int
    ratio: float | None
    p50_ms: float | None
    p99_ms: float | None
    unobserved_minutes: int


@dataclass(frozen=True, slots=True, kw_only=True)
class TotalLine(SourcedLine):
    """The totals of one service, component or table over the period. Each gets a line, however many there are."""

    scope_kind: str
    scope: str
    n: int
    bad: int
    ratio: float | None
    objective: float
    verdict: Verdict


@dataclass(frozen=True, slots=True)
class IntervalRun:
    """Consecutive intervals drawn in the same colour on the strip chart (see :data:`cfa.reports.figures.strip.SHADES`)."""

    start: int
    end: int
    shade: str
    n: int
    bad: int

    @property
    def seconds(self) -> int:
        """The length of the run."""
        return self.end - self.start


@dataclass(frozen=True, slots=True, kw_only=True)
class ScopeSummary(SourcedLine):
    """The statistics that the page of a service or of the region shows beside its availability.

    ``budget_left`` is the remaining fraction of the failures allowed among the requests of 30 days, negative if
    overspent. ``full_budget_left`` is that of the failures allowed in 30 days of planned probes, or None without any.

    ``weeks`` maps week names to availability. The 99th percentiles are upper bounds of histogram buckets. A
    percentile of None is above the last bucket's bound, unless ``slowest_hour`` is None too: then latency was not
    measured.
    """

    scope_kind: str
    scope: str
    budget_left: float | None
    weeks: dict[str, float | None]
    runs: tuple[IntervalRun, ...]
    slowest_hour: int | None
    slowest_p99_ms: float | None
    p99_ms: float | None
    full_budget_left: float | None = None

    @property
    def shown_budget_left(self) -> float | None:
        """The remaining fraction of the error budget that the report shows."""
        return self.budget_left if self.full_budget_left is None else self.full_budget_left

    @property
    def gaps(self) -> list[IntervalRun]:
        """The runs of intervals that have no data."""
        return [run for run in self.runs if run.shade == "none"]


@dataclass(frozen=True, slots=True, kw_only=True)
class Provenance:
    """A description of the ledger rows behind the report. The same rows give the same digest in any order.

    ``rows_by_version`` counts the rows by the revision of their interval. Version 0 means that the interval's counts
    were not yet final, so a report with such rows is provisional. ``recused_rows`` counts rows from canary hosts whose
    results were not trusted.
    """

    rows: int
    rows_by_version: dict[str, int]
    recused_rows: int
    digest: str
    excluded_attempts: dict[str, int] = field(default_factory=dict)
    """Attempts removed by ``fivenines ledger exclude``, by source. They count in no statistic."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ServiceUptime(Uptime):
    """A service's uptime in the period. ``planned`` has the start and end of each time of planned work.

    ``service`` may be a part that the report names, such as ``api/acme``. Only then is ``has_requests`` set. If it is
    false, the figures are those of the service's checks.

    Under a contract, ``objective`` is its target, and the credit is as in
    :class:`fivenines_core.wire.api_customers.CustomerLine`.
    """

    service: str
    objective: float
    removed: bool = False
    planned: tuple[tuple[float, float], ...] = ()
    has_requests: bool | None = None
    credit_percent: float | None = None
    credit_is_minimum: bool = False
    credit_rests_on_estimate: bool = False
    failed_requests: int | None = None  # type: ignore[assignment]
    """None for a whole service in a public report."""
    credit_days: float | None = None
    requests: int | None = None
    """Under a contract, a part's requests in the period. With ``interval: period``, only those of the counted time."""
    uptime_from: tuple[EvidenceSource, ...] = ()
    """Under a contract, the sources that count."""
    gaps: tuple[tuple[float, float], ...] = ()
    """Its gaps, if as downtime they could change this verdict or credit, or that of one of the listed parts."""
    unwatched_gap_seconds: float = 0.0
    """The time in those gaps that was not watched, as in a pushed log or in a silence of over a week."""
    possible_gap_seconds: float = 0.0
    """The most downtime that those gaps could be."""
    long_gaps: tuple[tuple[float, float], ...] = ()
    left_out_gaps: tuple[tuple[float, float], ...] = ()
    refused_gaps: tuple[tuple[float, float], ...] = ()
    """``CustomerLine`` explains this, ``long_gaps`` and ``left_out_gaps``."""
    uncounted_run: LongRun | None = None
    has_open_run: bool = False
    """This and ``uncounted_run`` are set only under a contract. ``CustomerLine`` explains both."""
    unwatched: tuple[tuple[float, float], ...] | None = None
    """Under a contract, the counted times that were not watched."""
    members: tuple[ServiceUptime, ...] = ()
    """Under a combined contract, its services and parts. Each has its own figures, but no verdict and no credit."""
    is_unknown_decisive: bool = False
    """Under a contract, true if the ``unknown`` times could change the verdict or the credit."""
    latency_attainment: float | None = None
    latency_verdict: Verdict | None = None
    """The ``ratio`` and the ``verdict`` of the service's :class:`LatencyLine`, if it has one. They are not public."""

    @property
    def about(self) -> ServiceOrPart:
        """The service or part that one of the :attr:`single_lines` is about."""
        return parse_name(self.service)

    @property
    def single_lines(self) -> tuple[ServiceUptime, ...]:
        """Its ``members``, or else the line itself."""
        return self.members or (self,)

    @property
    def credit(self) -> float | None:
        """The credit in its contract's unit, or None if the contract gives none."""
        return self.credit_percent if self.credit_days is None else self.credit_days


@dataclass(frozen=True, slots=True, kw_only=True)
class GroupUptime:
    """The figures of a group's ``services`` together: at each moment, the worst counts. A group has no verdict."""

    title: str
    services: tuple[str, ...]
    uptime: float | None
    downtime_seconds: float | None
    watched_seconds: float
    uptime_estimated: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class ReportedPart(PartUptime):
    """A part's figures. In a report that :attr:`~Report.judges_tenants`, they are the contract's, with its credit."""

    credit_percent: float | None = None
    credit_is_minimum: bool = False
    credit_rests_on_estimate: bool = False
    credit_days: float | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class ContractTerms:
    """The terms by which a customer's report judges. ``counted_from`` is later than the period's start for a new customer.

    A correction has a ``version`` above 1, and ``replaces`` is then the time at which the last report was released.
    """

    customer: str
    target: float
    credits: tuple[CreditTier, ...]
    counted_from: int
    version: int = 1
    replaces: float | None = None
    replaced_lines: tuple[CustomerLine, ...] = ()
    counting: Counting = field(default_factory=Counting)
    max_credit: float | None = None
    failure_rules: tuple[str, ...] = ()
    """Which requests count as failed, and which are left out."""
    counted_seconds: float
    """The period's length within the contract's hours."""
    counted_until: int | None = None
    """Set if the contract has a last day. In the last period, it may be before the period's end."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ReportedDowntime(DowntimeRow):
    """A part of a service's downtime, with the needed services that were down, and its incident's public updates."""

    caused_by: tuple[str, ...] = ()
    updates: tuple[str, ...] = ()
    failed_requests: int | None = None  # type: ignore[assignment]
    """None for a whole service in a public report."""
    services: tuple[str, ...] = ()
    """If ``service`` combines several services or parts, those that the outage hit."""
    deployment: Deployment | None = None
    """The service's latest deployment, if the outage followed it within half an hour."""

    @property
    def about(self) -> ServiceOrPart:
        """The service or part that it is about."""
        return parse_name(self.service)

    @property
    def is_recorded(self) -> bool:
        """True if the alarm engine or an operator recorded it. The other rows are estimates, or scattered failures."""
        return self.kind in ("outage", "blip", "recorded")

    def as_outage(self) -> Outage:
        """Return it as a row of the table ``outages``. It has no duration, which would change the incidents' sum."""
        return Outage(
            incident="",
            episode=0,
            service=self.service,
            began_at=self.began_at,
            ended_at=None if self.is_ongoing else self.ended_at,
            duration_seconds=None,
            recovered=None,
            scope={},
            downtime_seconds=self.downtime_seconds,
            planned_downtime_seconds=self.planned_downtime_seconds,
            excluded_downtime_seconds=self.excluded_downtime_seconds,
            estimated_downtime_seconds=self.estimated_downtime_seconds,
            failed_requests=self.failed_requests,
            downtime_kind=self.kind,
            summary=self.summary,
            public_reason=self.public_reason,
            services=self.services,
        )


@dataclass(frozen=True, slots=True)
class JobRuns:
    """A job's runs in the period."""

    service: str
    runs_on_time: int
    runs: int


@dataclass(frozen=True, slots=True)
class NamedCustomer:
    """A customer's title, with the services and parts that their contract covers."""

    title: str
    services: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class NoteRow:
    """A reason why a report may be incomplete."""

    note: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Report:
    """The availability report of one region for one period.

    * ``until``: the time up to which everything is counted. If it is before ``end``, the report is provisional.
    * ``timeline``, ``worst``: the region's counts in every interval, and in the intervals that failed most.
    * ``accounting``: the closing notes, which explain how availability is counted.
    * ``sla``: the name of an agreement. If set, the page also shows the ``sla`` view and service credits.
    * ``left_out``: the number of services and tables that appear only in ``totals``, as others had more failures.
    * ``incidents_known``: false if incidents were not fetched.
    * ``off_spans``: the start and end of each long stretch without any data, in which fivenines was off.
    * ``titles``: the title of each service that has one.
    * ``jobs``: the schedule of each service that has a heartbeat; None in a public report.
    * ``trends``: the weeks up to the end of the period; None in a public report.
    * ``uptime``, ``downtime``: the services' figures, worst first, and the rows that add up to them. The operator's
      report also has the rows of the downtime that was recorded for single parts.
    * ``public``: it is for customers, and holds only what :mod:`cfa.reports.model.public_fields` names.
    * ``names_from_data``: names such as tenants, under which clients have sent counts. They are not shown as services.
    * ``sources``: the uptime by checks, servers and clients, for the services with real traffic.
    * ``parts``: the uptime of each tenant or route, service by service, worst first.
    * ``services``: the services and parts to which the report is limited, if any.
    * ``missing``: notes on the records that do not reach back to the start of the period.
    * ``from_logs``: it was made from access logs alone, and so has no probes or incidents.
    * ``sample_until``: in the demo, the time before which everything is made up.
    * ``exclusions``: the downtime that operators have taken out afterwards, with their reasons.
    * ``supplier``, ``contract``: who sends a public report, and the terms of the customer whose parts it names.
    * ``supplier_contact``, ``supplier_note``: the sender's address for questions, and a paragraph of its own.
    * ``rule``: under a contract, the ``accounting`` in brief.
    * ``customers_at_risk``: those who have missed their target, or have used three quarters of their time.
    * ``customers``: all those from whom ``customers_at_risk`` were chosen.
    * ``proof``: under a contract, the intervals from which each line's figures follow.
    * ``failing_kinds``: in the operator's report from logs, the hosts, routes and user agents with most downtime.
    * ``groups``: the groups of the services in ``uptime``, as at the period's end. Without any, the JSON lacks the field.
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
    figures: tuple[AvailabilityFigure, ...]
    timeline: tuple[IntervalLine, ...]
    worst: tuple[IntervalLine, ...]
    coverage: tuple[CoverageLine, ...]
    unwatched_minutes: int
    incidents: tuple[ReportedIncident, ...]
    provenance: Provenance
    accounting: tuple[str, ...]
    sla: str | None = None
    days: tuple[DayLine, ...] = ()
    latency: tuple[LatencyLine, ...] = ()
    left_out: dict[str, int] = field(default_factory=dict)
    incidents_known: bool = True
    time_zone: str = "UTC"
    summaries: tuple[ScopeSummary, ...] = ()
    totals: tuple[TotalLine, ...] = ()
    off_spans: tuple[tuple[int, int], ...] = ()
    titles: dict[str, str] = field(default_factory=dict)
    jobs: dict[str, str | None] = field(default_factory=dict)
    trends: Trends | None = None
    locations: tuple[LocationLine, ...] = ()
    uptime: tuple[ServiceUptime, ...] = ()
    downtime: tuple[ReportedDowntime, ...] = ()
    runs: tuple[JobRuns, ...] = ()
    title: str = ""
    public: bool = False
    names_from_data: tuple[str, ...] = ()
    sources: tuple[SourceHistory, ...] = ()
    parts: tuple[ReportedPart, ...] = ()
    services: tuple[str, ...] = ()
    missing: tuple[str, ...] = ()
    from_logs: bool = False
    sample_until: int | None = None
    exclusions: tuple[ExclusionRow, ...] = ()
    supplier: str = ""
    supplier_contact: str = ""
    supplier_note: str = ""
    rule: str = ""
    contract: ContractTerms | None = None
    customers_at_risk: tuple[CustomerRow, ...] = ()
    proof: tuple[Proof, ...] = ()
    failing_kinds: tuple[FailingKind, ...] = ()
    customers: tuple[NamedCustomer, ...] = ()
    groups: tuple[GroupUptime, ...] = ()

    def latency_of(self, scope: str) -> LatencyLine | None:
        """Return the first line of a service or table with a latency limit. A table has one for each source."""
        return next((line for line in self.latency if line.scope == scope), None)

    def latency_limit_of(self, scope: str) -> int | None:
        """Return the latency limit of a service or table in ms, if it has one."""
        return next((line.limit_ms for line in self.latency if line.scope == scope), None)

    @property
    def note_rows(self) -> list[NoteRow]:
        """The notes on ``missing`` data, as the rows of a table."""
        return list(map(NoteRow, self.missing))

    @property
    def single_lines(self) -> list[ServiceUptime]:
        """The lines of ``uptime``, with the members of a combined one in its place."""
        return [each for line in self.uptime for each in line.single_lines]

    @property
    def proof_rows(self) -> list[ProofRow]:
        """The ``proof`` of all lines as one table."""
        return [row for proof in self.proof for row in proof.rows()]

    @property
    def judges_tenants(self) -> bool:
        """True if it has all tenants of a log under one contract, and no other figures."""
        return self.from_logs and self.contract is not None

    @property
    def counted_seconds(self) -> float:
        """The length of the period, or as much of it as its contract counts."""
        if self.contract is None:
            return self.end - self.start
        return self.contract.counted_seconds

    @property
    def counted_until(self) -> int:
        """The end of the period, or that of its contract if the customer left earlier."""
        if self.contract is None or self.contract.counted_until is None:
            return self.end
        return self.contract.counted_until

    @property
    def counts_all_time(self) -> bool:
        """False if its contract has business hours or holidays, or began within the period."""
        return self.counted_seconds >= self.counted_until - self.start

    @property
    def covered(self) -> list[ServiceOrPart]:
        """Its ``services``, parsed."""
        return list(map(parse_name, self.services))

    @property
    def named_parts(self) -> list[Part]:
        """The parts among its ``services``. They have lines in ``uptime`` and ``downtime``, as services do."""
        return parts_among(self.covered)

    @property
    def has_only_parts(self) -> bool:
        """True if it covers no whole service, and so has nothing on probes, locations or incidents."""
        return bool(self.services) and all(isinstance(name, Part) for name in self.covered)

    @property
    def outages(self) -> list[Outage]:
        """The incidents' outages in the period, and then the rows of ``downtime`` that belong to none of them."""
        outages = (outage for incident in self.incidents if not incident.folded_into for outage in incident.outages)
        listed = [outage for outage in outages if outage.overlaps(self.start, self.end)]
        listed_keys = {(outage.incident, outage.service) for outage in listed}
        for row in self.downtime:
            is_in_listed_outage = row.is_recorded and (row.incident, row.service) in listed_keys
            if not is_in_listed_outage:
                listed.append(row.as_outage())
        return listed

    @property
    def weeks(self) -> list[WeekTrend]:
        """The weeks of all services' trends."""
        return [week for trend in self.trends.services for week in trend.weeks] if self.trends else []

    def title_of(self, service: str) -> str:
        """Return a service's title, or its name if it has none."""
        return self.titles.get(service, service)

    @property
    def span(self) -> Period:
        """The report's period, with its time zone."""
        return Period(self.period, self.start, self.end, self.time_zone)
