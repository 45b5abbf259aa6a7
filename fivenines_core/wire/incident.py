"""The fields of an incident, as the alarm engine stores them and as its API and webhooks send them (pure)."""

from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Literal, Self

import msgspec

from fivenines_core.wire.deployment import Deployment
from fivenines_core.wire.flapping import Returns
from fivenines_core.wire.marks import NEVER, ServiceName, Timestamp
from fivenines_core.wire.scope import Scope, StoredScope
from fivenines_core.wire.steps import TimedStep
from fivenines_core.wire.traffic import FailingTraffic

Severity = Literal["watch", "ticket", "page"]
SEVERITY_ORDER: tuple[Severity, ...] = ("watch", "ticket", "page")
"""Severities in ascending order; an incident keeps the highest that it has reached."""
Span = tuple[Timestamp, Timestamp]
Side = Literal["client", "server", "both"]
EventName = Literal[
    "opened", "reopened", "updated", "paged", "closed", "folded", "acknowledged", "noted", "muted", "unmuted",
    "published", "retracted", "excluded", "included", "resolved",
]  # fmt: skip
Category = Literal["availability", "latency", "durability", "monitoring", "fire_drill"]
Finding = Literal[
    "unknown",
    "outage",
    "gray_failure",
    "never_arrived",
    "correctness",
    "masked_by_retries",
    "not_covered",
    "monitoring_blind",
    "service_idle",
    "canaries_in_trouble",
    "durability",
    "slow",
]
"""The kind of failure, from canary, customer and server data together (``docs/reference/scope.md``).

``unknown`` means that the servers have not reported yet.
"""

NOT_BY_ENGINEERS: tuple[EventName, ...] = ("published", "retracted", "excluded", "included")
"""The events whose note is for customers or for the figures, and so says nothing of the work on an incident."""

LEARNED_LATE = "learned_late"
"""The reason for closing an outage that was over before its results arrived."""
BUDGET_BURN = "budget_burn"
"""The reason of an incident about an account that meets one of the optional burn-rate rules."""
UNCONFIRMED_ENDS = ("no_recent_results", "standing_errors")
"""The reasons for an end that nothing may call resolved: the requests have stopped, or they still fail."""


@dataclass(frozen=True, slots=True, kw_only=True)
class IncidentEvidence:
    """The observed failures, and how improbable they would be if the objective were met.

    ``share`` is the failure ratio, and ``share_low`` to ``share_high`` its 95 % Jeffreys interval. ``log_evidence`` is
    the score of the statistical test, and ``log_threshold`` the score needed for an alarm. ``budget_burned`` is the
    fraction of the 30-day error budget spent since the failures began. ``would_happen_once_in_years`` assumes a system
    that just meets its objective.
    """

    failures: int = 0
    attempts: int = 0
    share: float = 0.0
    share_low: float = 0.0
    share_high: float = 0.0
    log_evidence: float = 0.0
    log_threshold: float = 0.0
    hosts: tuple[str, ...] = ()
    budget_burned: float = 0.0
    would_happen_once_in_years: float = 0.0


class IncidentObservers(msgspec.Struct, frozen=True, kw_only=True):
    """The canary hosts that saw failures (``bad``), saw only successes (``good``) or are untrusted (``recused``)."""

    bad: tuple[str, ...] = ()
    good: tuple[str, ...] = ()
    untrusted: tuple[str, ...] = msgspec.field(name="recused", default=())


@dataclass(frozen=True, slots=True, kw_only=True)
class ServerAssessment:
    """The status of the servers in scope by their own metrics: ``ok``, ``bad``, ``silent`` or ``unknown``."""

    verdict: Literal["ok", "bad", "silent", "unknown"] = "unknown"
    detail: str = ""


class FailureExample(msgspec.Struct, frozen=True, kw_only=True):
    """One failed attempt, with enough detail to find it in a log.

    For a check, ``asked`` is the request, and ``status`` and ``detail`` describe the response. ``body`` is the
    start of its body and ``headers`` holds a few of its headers, both without secrets. ``redirected_to`` is the URL
    that failed if redirects led there, and ``steps`` are those of a journey. ``is_address_remembered`` means that no
    name server answered, so that ``address`` is only the last known one.
    """

    at: Timestamp
    host: str
    reason: str
    check: str = msgspec.field(name="endpoint")
    operation: str
    request_id: str | None = None
    address: str | None = None
    status: int | None = None
    detail: str | None = None
    asked: str | None = None
    body: str | None = None
    headers: dict[str, str] | None = None
    redirected_to: str | None = None
    steps: tuple[TimedStep, ...] | None = None
    is_address_remembered: bool = False


class BlastRadius(msgspec.Struct, frozen=True, kw_only=True):
    """The extent of a failure; ``partitions`` is a count, ``share_of_region`` the fraction of all attempts in scope.

    ``share_of_operations`` is that fraction among the failing operations alone: of all writes, if only writes fail.
    """

    checks: tuple[str, ...] = msgspec.field(name="endpoints", default=())
    operations: tuple[str, ...] = ()
    resources: tuple[ServiceName, ...] = msgspec.field(name="tables", default=())
    partitions: int = 0
    share_of_region: float = 0.0
    share_of_operations: float = 0.0


@dataclass(frozen=True, slots=True, kw_only=True)
class RecoveryEvidence:
    """The evidence that an incident is over: the successful attempts in its scope since the last failure.

    ``share_at_most`` is the one-sided 95 % upper bound on the failure ratio after that many successes (``1 - 0.05 ** (1
    / n)``; Hanley & Lippman-Hand, JAMA 1983), or 1.0 if there were no attempts.

    ``is_reported_end`` is true if no attempts were counted, because the end is simply known, as from a job's ping.
    """

    last_failure_at: Timestamp
    quiet_seconds: float
    successes: int
    hosts: tuple[str, ...] = ()
    share_at_most: float = 1.0
    is_reported_end: bool = False

    @classmethod
    def reported_end(cls, at: float, quiet_seconds: float) -> Self:
        """Return the evidence for a problem that is known to have ended at a time."""
        return cls(last_failure_at=at, quiet_seconds=quiet_seconds, successes=0, is_reported_end=True)

    @property
    def ended_at(self) -> float | None:
        """When the problem ended, or None if it may go on."""
        return self.last_failure_at if self.is_reported_end or self.successes else None


@dataclass(frozen=True, slots=True, kw_only=True)
class TimelineEntry:
    """One change to an incident; ``by`` and ``note`` are set if a person made it.

    Only the note of a ``published`` entry is meant for customers. ``services`` are those that an action, a mute or
    a page covered, if it left out others. An entry is ``resolved`` if an operator has closed only some alerts.

    A ``published`` entry has the ``services`` and parts that it was addressed to, and the status ``pages`` that showed
    any of them at that time. ``pages`` is None in all other entries.

    A ``retracted`` entry ``retracts`` the update with that number, or else the newest one that was still standing.

    The entries that a detector makes have an ``id``, which is unique within the incident.
    """

    at: Timestamp
    event: EventName
    severity: Severity
    reason: str
    by: str | None = None
    note: str | None = None
    services: tuple[ServiceName, ...] = ()
    pages: tuple[str, ...] | None = None
    retracts: int | None = None
    id: int | None = None

    def is_about(self, services: Collection[str]) -> bool:
        """Return whether it concerns any of these services. Public updates and exclusions have addressees instead."""
        is_limited = self.services and self.event not in ("published", "excluded", "included", "closed")
        return not is_limited or any(name in services for name in self.services)


@dataclass(frozen=True, slots=True)
class Worsening:
    """A check that has been down at all of its addresses ``since`` a time well after its service began to fail."""

    check: str
    since: Timestamp


@dataclass(frozen=True, slots=True, kw_only=True)
class AffectedService:
    """One of the services in an incident. Silences and routes apply to each of them separately.

    ``scope`` is the scope that the incident would have with this service alone, and ``summary`` says how it fails.

    Its state:

    * ``state``: ``pending`` while the service has not been down for its own ``page_after``.
    * ``was_due``: false until it has been down for that long. Meanwhile, its own destinations are not notified.
    * ``recovered_at``: set while it works again, but its ``state`` stays ``failing`` in case the failure returns.
    * ``returns``: set if this failure came back under the flapping rule.
    * ``end_reason``: set once the failure has ended.
    * ``acknowledged_by``, ``muted_by``: the state of its alert, which triage adds.

    Its times and their cost:

    * ``since``, ``until``: the start and end of its own failure.
    * ``earlier``: the start and end of its previous failures while other services kept the incident open.
    * ``down_since``: when all probes of a check began to fail. It is 0 if only some fail, and None in older records.
    * ``checks_failed_since``, ``traffic_failed_at``: with ``traffic``, the start of the checks' own failure, and the
      time of the latest failed request. Each is 0 if there is none.
    * ``downtime_seconds``: its downtime in the current episode, planned work included. It is None for a location's
      ticket, in a delayed notification, and in older records.
    * ``earlier_downtime_seconds``: the other downtime in its window, or None until that has been looked up.
    * ``budget_burned``: the fraction of its own 30-day error budget that the failure has cost.
    * ``unwatched_seconds``: the time in its latest outage for which there are no results, and which is no downtime.
    * ``blip_seconds``: the downtime of earlier blips, if they made it page before its ``page_after`` was over.

    What fails:

    * ``reason``: its most frequent failure reason, with the HTTP ``status`` if there was one.
    * ``failures``, ``attempts``: the counts of its own probes.
    * ``address``: the ``IP:port`` of its failures, if they all have the same.
    * ``locations``: the locations that saw the failures. ``healthy_locations`` have seen only successes.
    * ``healthy_checks``, ``healthy_addresses``: those that have succeeded since it began to fail.
    * ``worsening``: the latest check to go down everywhere, if the outage began smaller.
    * ``traffic``: set if its servers or clients count failures. If no check fails too, ``checks`` is empty.
    * ``failing``: with ``traffic``, the scope of each failure. Muted parts are left out, unless nothing else fails.
    """

    service: ServiceName
    state: Literal["pending", "failing", "recovered"]
    scope: StoredScope
    checks: tuple[str, ...] = ()
    summary: str = ""
    was_due: bool = True
    note: str = ""
    since: Timestamp | None = None
    until: Timestamp | None = None
    budget_burned: float | None = None
    reason: str = ""
    status: int | None = None
    address: str | None = None
    locations: tuple[str, ...] = ()
    healthy_checks: tuple[str, ...] = ()
    healthy_addresses: tuple[str, ...] = ()
    healthy_locations: tuple[str, ...] = ()
    earlier: tuple[Span, ...] = ()
    down_since: Timestamp | None = None
    checks_failed_since: Timestamp = NEVER
    traffic_failed_at: Timestamp = NEVER
    returns: Returns | None = None
    end_reason: str = ""
    failures: int = 0
    attempts: int = 0
    recovered_at: Timestamp | None = None
    downtime_seconds: float | None = None
    earlier_downtime_seconds: float | None = None
    unwatched_seconds: float = 0.0
    blip_seconds: float = 0.0
    worsening: Worsening | None = None
    traffic: FailingTraffic | None = None
    failing: tuple[StoredScope, ...] = ()
    acknowledged_by: str | None = None
    muted_by: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        object.__setattr__(self, "scope", Scope(self.scope))
        object.__setattr__(self, "failing", tuple(map(Scope, self.failing)))

    @property
    def outage_number(self) -> int:
        """The number of its latest outage in this episode, counting from 0."""
        return len(self.earlier)

    @property
    def failure_scopes(self) -> list[Scope]:
        """The scope of each check and each part that fails, and that of the service if it fails as a whole."""
        of_checks = [Scope(self.scope, check=check) for check in self.checks]
        return list(self.failing) or of_checks or [self.scope]

    @property
    def only_traffic(self) -> FailingTraffic | None:
        """Its ``traffic``, if no check fails."""
        return None if self.checks else self.traffic

    @property
    def traffic_sources(self) -> list[str]:
        """The sources that see its real requests fail, in alphabetical order."""
        return sorted(source.name for source in self.traffic.sources) if self.traffic else []

    @property
    def further_parts(self) -> tuple[str, ...]:
        """The latest few of its tenants or routes that began to fail after its first page. Each is news."""
        return (*self.traffic.further_parts, *self.traffic.further_routes) if self.traffic else ()

    @property
    def has_recovered(self) -> bool:
        """True if good results have ended it, rather than an operator or its removal."""
        return self.state == "recovered" and self.end_reason in ("", "recovered", "blip", LEARNED_LATE)


MAX_FAULTS = 100
"""The limit on a service's faults in one episode. Any further faults are merged into the last one."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Fault:
    """One of a service's separate failures in an incident: a return, or a tenant or route that fails at its own time.

    ``until`` is None while it lasts. ``found_at`` is when it became part of the incident, and ``summary`` says how it
    fails. ``parts`` are a few of the tenants or routes to which it is limited.
    """

    service: ServiceName
    since: Timestamp
    until: Timestamp | None = None
    found_at: Timestamp
    summary: str
    parts: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Episode:
    """An earlier open period of an incident that was reopened because its scope failed again soon after closing.

    ``affected`` holds its services as they were at its end, and ``budget_burned`` what it cost.
    """

    opened_at: Timestamp
    first_failure_at: Timestamp
    paged_at: Timestamp | None
    closed_at: Timestamp
    closed_reason: str
    ended_at: Timestamp | None = None
    affected: tuple[AffectedService, ...] = ()
    budget_burned: float | None = None
    faults: tuple[Fault, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class JobRuns:
    """A failing job's schedule and pings as of its latest failure, whose reason and output are in the example.

    ``since`` is when the missing ping was due, the unfinished run started, or the failure was reported. ``note`` says
    why an unfinished run may not hang after all.
    """

    schedule: str
    since: Timestamp
    last_ping_at: Timestamp | None = None
    last_success_at: Timestamp | None = None
    exit_status: int | None = None
    note: str | None = None
    returns: Returns | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class IncidentRecord:
    """One problem with one scope, from its opening to its close.

    Times are UTC epoch seconds on the collector's clock, except ``first_failure_at``, which is when the failed request
    was meant to be sent. In a reopened incident, times and statistics describe the current episode.

    * ``severity``: the highest that it has reached.
    * ``paged_at``: when people were last paged.
    * ``acknowledged_at``, ``acknowledged_by``: set once the acknowledgement covers every failing service.
    * ``category``: ``latency`` means slow responses, ``durability`` that stored data is at risk but nobody is affected
      yet, and ``fire_drill`` a test.
    * ``fates``: the failed requests, counted by what the routers reported about them.
    * ``connection``: set if only ``fresh`` or only ``pooled`` connections fail.
    * ``side``: whether the clients, the servers or both see the failure.
    * ``witnesses``: the canary hosts that do and do not see it.
    * ``muted_by``: the silences, maintenance windows and other incidents that suppress its notifications.
    * ``children``: the incidents that were merged ("folded") into this one.
    * ``folded_into``: the incident that this one was merged into.
    * ``earlier``: the previous episodes, oldest first.
    * ``faults``: the separate failures of its services. It is empty unless one of them has had several.
    * ``cause``: the one of several failing services that all the others need.
    * ``slow_ms``: the latency limit that slow responses exceed.
    * ``job``: set if the incident is about a job's heartbeat.
    * ``related``: the services of other incidents that were already failing, and may have the same cause.
    * ``deployments``: each paged service's latest deployment, from half an hour before its failure until its page.
    """

    id: str
    state: Literal["open", "closed"] = "open"
    severity: Severity
    scope: StoredScope
    category: Category = "availability"
    finding: Finding = "unknown"
    fates: dict[str, int] = field(default_factory=dict)
    connection: str | None = None
    operations: tuple[str, ...]
    side: Side
    opened_at: Timestamp
    first_failure_at: Timestamp
    paged_at: Timestamp | None = None
    closed_at: Timestamp | None = None
    closed_reason: str | None = None
    reason: str
    summary: str
    evidence: IncidentEvidence = IncidentEvidence()
    witnesses: IncidentObservers = IncidentObservers()
    servers: ServerAssessment = ServerAssessment()
    reasons: dict[str, int] = field(default_factory=dict)
    examples: tuple[FailureExample, ...] = ()
    blast_radius: BlastRadius = BlastRadius()
    acknowledged_at: Timestamp | None = None
    acknowledged_by: str | None = None
    muted_by: tuple[str, ...] = ()
    children: tuple[str, ...] = ()
    folded_into: str | None = None
    recovery: RecoveryEvidence | None = None
    earlier: tuple[Episode, ...] = ()
    timeline: tuple[TimelineEntry, ...] = ()
    services: tuple[ServiceName, ...] = ()
    checks: tuple[str, ...] = ()
    affected: tuple[AffectedService, ...] = ()
    cause: ServiceName | None = None
    slow_ms: float | None = None
    job: JobRuns | None = None
    related: tuple[ServiceName, ...] = ()
    faults: tuple[Fault, ...] = ()
    deployments: tuple[Deployment, ...] = ()

    def __post_init__(self) -> None:
        object.__setattr__(self, "scope", Scope(self.scope))

    @property
    def episode_number(self) -> int:
        """The number of its latest episode, counting from 0. Each reopening begins another."""
        return len(self.earlier)

    @property
    def main_reason(self) -> str:
        """The most frequent failure reason, or "" if none was counted."""
        return max(self.reasons, key=lambda reason: (self.reasons[reason], reason), default="")

    @property
    def is_about_standing_errors(self) -> bool:
        """True for a service's ticket about errors that do not page. It is no outage."""
        return any(each.traffic and each.traffic.is_standing for each in self.affected)

    @property
    def is_about_burn_rate(self) -> bool:
        """True if it only says that a service spends its error budget too fast. It is no outage."""
        return self.reason == BUDGET_BURN

    @property
    def is_about_slow_service(self) -> bool:
        """True if a service's responses are slow, as opposed to those of DynamoDB's tables. It is no outage."""
        return self.category == "latency" and bool(self.affected)

    @property
    def is_about_drafts(self) -> bool:
        """True if it only says that customers' reports wait to be sent."""
        return bool(self.scope.drafts)

    @property
    def is_blip(self) -> bool:
        """True for the record of an outage that ended before it would have paged."""
        return self.closed_reason == "blip"
