"""Define the incident record and its change events, as shown to people and served by the API (pure).

An :class:`Incident` is immutable: each change creates a new one with one more timeline entry. Its *scope* says where
the problem is, such as ``{"zone": "az1"}``. Its JSON form is the ``INCIDENT`` of ``docs/reference/api.md``.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from math import exp
from typing import Any, Literal, Self

import msgspec

from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.flapping import Returns
from fivenines_core.wire.steps import TimedStep
from fivenines_core.wire.troubles import TroubleKind

Severity = Literal["watch", "ticket", "page"]
Span = tuple[float, float]
Side = Literal["client", "server", "both"]
EventName = Literal[
    "opened", "reopened", "updated", "paged", "closed", "folded", "acknowledged", "noted", "muted", "unmuted",
    "published", "retracted",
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
    "canaries_in_trouble",
    "durability",
    "slow",
]
"""The kind of failure, from canary, customer and server data together (``docs/reference/scope.md``).

``unknown`` means that the servers have not reported yet.
"""

CENTRE_CUT_OFF = "centre_cut_off"
"""The reason for closing a false alarm that the centre raised while it had lost its own network."""

LEARNED_LATE = "learned_late"
"""The reason for closing an outage that was over before its results arrived."""
FIGURES = "figures"
"""The reason of an update that only records current statistics."""

MAX_LOG_YEARS = 27.6
"""The natural logarithm of the largest "once in … years" that is reported (10^12)."""

INTERNAL_SCOPE_KEYS = frozenset({"destination", "task", "fire_drill", "trouble"})
"""Scope keys used only by incidents about the alarm engine itself."""

FIRE_DRILL_PREFIX = "t-"
"""The id prefix of fire drills, which are left out of all lists, statistics and reports (``NOT LIKE 't-%'`` in SQL)."""

SEVERITY_ORDER: tuple[Severity, ...] = ("watch", "ticket", "page")
"""Severities in ascending order; an incident keeps the highest that it has reached."""


def with_table_alias(scope: Mapping[str, str]) -> dict[str, str]:
    """Return the scope with its ``service`` also under ``table``, so silences, routes and alerts match either key."""
    return {**({"table": scope["service"]} if "service" in scope else {}), **scope}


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


@dataclass(frozen=True, slots=True, kw_only=True)
class IncidentObservers:
    """The canary hosts that saw failures (``bad``), saw only successes (``good``) or are untrusted (``recused``)."""

    bad: tuple[str, ...] = ()
    good: tuple[str, ...] = ()
    recused: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class ServerAssessment:
    """The status of the servers in scope by their own metrics: ``ok``, ``bad``, ``silent`` or ``unknown``."""

    verdict: Literal["ok", "bad", "silent", "unknown"] = "unknown"
    detail: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class FailureExample:
    """One failed attempt, with enough detail to find it in a log.

    For a check, ``asked`` is the request, and ``status`` and ``detail`` describe the response. ``body`` is the
    start of its body and ``headers`` holds a few of its headers, both without secrets. ``redirected_to`` is the URL
    that failed if redirects led there, and ``steps`` are those of a journey.
    """

    at: float
    host: str
    reason: str
    endpoint: str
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


@dataclass(frozen=True, slots=True, kw_only=True)
class BlastRadius:
    """The extent of a failure; ``partitions`` is a count, ``share_of_region`` the fraction of all attempts in scope.

    ``share_of_operations`` is that fraction among the failing operations alone: of all writes, if only writes fail.
    """

    endpoints: tuple[str, ...] = ()
    operations: tuple[str, ...] = ()
    tables: tuple[str, ...] = ()
    partitions: int = 0
    share_of_region: float = 0.0
    share_of_operations: float = 0.0


@dataclass(frozen=True, slots=True, kw_only=True)
class RecoveryEvidence:
    """The evidence that an incident is over: the successful attempts in its scope since the last failure.

    ``share_at_most`` is the one-sided 95 % upper bound on the failure ratio after that many successes (``1 - 0.05 ** (1
    / n)``; Hanley & Lippman-Hand, JAMA 1983), or 1.0 if there were no attempts.
    """

    last_failure_at: float
    quiet_seconds: float
    successes: int
    hosts: tuple[str, ...] = ()
    share_at_most: float = 1.0


@dataclass(frozen=True, slots=True, kw_only=True)
class TimelineEntry:
    """One change to an incident; ``by`` and ``note`` are set if a person made it.

    Only the note of a ``published`` entry is meant for customers. ``services`` are those that an acknowledgement
    covered, if it left out others that fired.
    """

    at: float
    event: EventName
    severity: Severity
    reason: str
    by: str | None = None
    note: str | None = None
    services: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class AffectedService:
    """One service's part in an incident about checks. Silences and routes apply to each part separately.

    ``scope`` is the scope that the incident would have with this service alone, and ``summary`` says how it fails.
    ``state`` is ``pending`` while the service has not been down for its own ``page_after``. ``was_due`` is false
    until then, and the service's own destinations are not notified. ``since`` and ``until`` bound its own failure,
    and ``budget_burned`` is the fraction of its own 30-day error budget that the failure has cost.

    ``reason`` is its most frequent failure reason, with the HTTP ``status`` if there was one. ``address`` is the
    ``IP:port`` of its failures if they all have the same, and ``locations`` saw them. ``healthy_checks`` and
    ``healthy_addresses`` have succeeded since it began to fail, and ``healthy_locations`` have seen only successes.
    ``earlier`` holds the start and end of its previous failures while other services kept the incident open.
    ``down_since`` is when all probes of a check began to fail: 0 if only some fail, and None in older records.
    ``returns`` is set if this failure came back under the flapping rule, and ``end_reason`` once it has ended.
    ``failures`` and ``attempts`` count its own probes. Triage adds ``acknowledged_by``.
    ``recovered_at`` is set while it works again, but stays ``failing`` to absorb flapping. ``downtime_seconds`` is that
    of the current episode, planned work included; it is None for a location's ticket, and in older records.
    """

    service: str
    state: Literal["pending", "failing", "recovered"]
    scope: dict[str, str]
    checks: tuple[str, ...] = ()
    summary: str = ""
    was_due: bool = True
    note: str = ""
    since: float | None = None
    until: float | None = None
    budget_burned: float | None = None
    reason: str = ""
    status: int | None = None
    address: str | None = None
    locations: tuple[str, ...] = ()
    healthy_checks: tuple[str, ...] = ()
    healthy_addresses: tuple[str, ...] = ()
    healthy_locations: tuple[str, ...] = ()
    earlier: tuple[Span, ...] = ()
    down_since: float | None = None
    returns: Returns | None = None
    end_reason: str = ""
    failures: int = 0
    attempts: int = 0
    recovered_at: float | None = None
    downtime_seconds: float | None = None
    acknowledged_by: str | None = None

    @property
    def has_recovered(self) -> bool:
        """True if good results have ended it, rather than an operator or its removal."""
        return self.state == "recovered" and self.end_reason in ("", "recovered", "blip", LEARNED_LATE)


@dataclass(frozen=True, slots=True, kw_only=True)
class Episode:
    """An earlier open period of an incident that was reopened because its scope failed again soon after closing.

    ``affected`` holds the services' parts at its end, and ``budget_burned`` what it cost.
    """

    opened_at: float
    first_failure_at: float
    paged_at: float | None
    closed_at: float
    closed_reason: str
    ended_at: float | None = None
    affected: tuple[AffectedService, ...] = ()
    budget_burned: float | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class JobRuns:
    """A failing job's schedule and pings as of its latest failure, whose reason and output are in the example.

    ``since`` is when the missing ping was due, the unfinished run started, or the failure was reported. ``note`` says
    why an unfinished run may not hang after all.
    """

    schedule: str
    since: float
    last_ping_at: float | None = None
    last_success_at: float | None = None
    exit_status: int | None = None
    note: str | None = None
    returns: Returns | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Incident:
    """One problem with one scope, from its opening to its close.

    Times are UTC epoch seconds on the collector's clock, except ``first_failure_at``, which is when the failed request
    was meant to be sent. In a reopened incident, times and statistics describe the current episode.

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
    * ``cause``: the one of several failing services that all the others need.
    * ``slow_ms``: the latency limit that slow responses exceed.
    * ``job``: set if the incident is about a job's heartbeat.
    * ``related``: the services of other incidents that were already failing, and may have the same cause.
    * ``alerts``: what triage has decided for each service (:func:`alerts_of`). The API leaves it out.
    """

    id: str
    state: Literal["open", "closed"] = "open"
    severity: Severity
    scope: dict[str, str]
    category: Category = "availability"
    finding: Finding = "unknown"
    fates: dict[str, int] = field(default_factory=dict)
    connection: str | None = None
    operations: tuple[str, ...]
    side: Side
    opened_at: float
    first_failure_at: float
    paged_at: float | None = None
    closed_at: float | None = None
    closed_reason: str | None = None
    reason: str
    summary: str
    evidence: IncidentEvidence = IncidentEvidence()
    witnesses: IncidentObservers = IncidentObservers()
    servers: ServerAssessment = ServerAssessment()
    reasons: dict[str, int] = field(default_factory=dict)
    examples: tuple[FailureExample, ...] = ()
    blast_radius: BlastRadius = BlastRadius()
    acknowledged_at: float | None = None
    acknowledged_by: str | None = None
    muted_by: tuple[str, ...] = ()
    children: tuple[str, ...] = ()
    folded_into: str | None = None
    recovery: RecoveryEvidence | None = None
    earlier: tuple[Episode, ...] = ()
    timeline: tuple[TimelineEntry, ...] = ()
    services: tuple[str, ...] = ()
    checks: tuple[str, ...] = ()
    affected: tuple[AffectedService, ...] = ()
    cause: str | None = None
    slow_ms: float | None = None
    job: JobRuns | None = None
    related: tuple[str, ...] = ()
    alerts: tuple[AlertStatus, ...] = ()

    def service_of(self, alert: AlertStatus) -> str:
        """Return the service that one of its alerts is about, or "" if there is none."""
        return alert.service or self.scope.get("service", "")

    def returns_of(self, part: AffectedService | None) -> Returns | None:
        """Return the returns of a service's part, or else those of the job."""
        return part.returns if part else self.job.returns if self.job else None

    @property
    def ended_at(self) -> float | None:
        """The time at which the failure ended, or None while the incident is open.

        An incident closes later than that, once the recovery has lasted.
        """
        if self.closed_at is None:
            return None
        ends = [part.until for part in self.affected if part.until is not None]
        if not ends and self.recovery is not None and self.recovery.successes:
            ends = [self.recovery.last_failure_at]
        return max(self.first_failure_at, min(self.closed_at, max(ends, default=self.closed_at)))

    @property
    def duration_seconds(self) -> float | None:
        """The length of the latest outage as shown everywhere, or None while the incident is open."""
        return None if self.ended_at is None else self.ended_at - self.first_failure_at

    def outages(self, service: str | None = None) -> list[tuple[float, float | None]]:
        """Return the start and end of each outage, oldest first. The end is None while it lasts.

        For one ``service`` of several that failed together, these are that service's own times.
        """
        return [span for episode in self.episodes for span in outages_in(episode, service)]

    @property
    def episodes(self) -> tuple["Episode | Incident", ...]:
        """The earlier episodes, and then the incident itself as the latest."""
        return (*self.earlier, self)

    @property
    def is_retracted(self) -> bool:
        """True if every episode was a false alarm, so that it has no outages."""
        return all(episode.closed_reason == CENTRE_CUT_OFF for episode in self.episodes)

    @property
    def public_updates(self) -> list[TimelineEntry]:
        """The operators' updates for the status page, oldest first. Each retraction removes the newest one."""
        updates: list[TimelineEntry] = []
        for entry in self.timeline:
            if entry.event == "published":
                updates.append(entry)
            elif entry.event == "retracted":
                del updates[-1:]
        return updates

    @property
    def main_reason(self) -> str:
        """The most frequent failure reason, or "" if none was counted."""
        return max(self.reasons, key=lambda reason: (self.reasons[reason], reason), default="")

    @property
    def is_about_services(self) -> bool:
        """True if only the user's own services fail, in which case the summary starts with the service headline."""
        return "service" in self.scope or self.blast_radius.operations == ("check",)

    @property
    def is_about_delivery(self) -> bool:
        """True if it is about a destination that accepts no pages (:mod:`cfa.detectors.rules.failing_destinations`)."""
        return self.category == "monitoring" and "destination" in self.scope

    @property
    def is_internal(self) -> bool:
        """True if it is about the alarm engine itself rather than something monitored (:mod:`cfa.delivery.commit`)."""
        return self.is_test or (self.category == "monitoring" and not INTERNAL_SCOPE_KEYS.isdisjoint(self.scope))

    @property
    def trouble(self) -> TroubleKind | None:
        """The kind of trouble that fivenines has itself, if the incident is about one."""
        return TroubleKind(self.scope["trouble"]) if self.is_internal and "trouble" in self.scope else None

    @property
    def is_test(self) -> bool:
        """True for a fire drill (:mod:`cfa.fire_drills.rules`), a test that is delivered like a real page."""
        return self.category == "fire_drill"

    def to_json(self) -> dict[str, Any]:
        """Return the public fields, using only JSON types."""
        value: dict[str, Any] = msgspec.to_builtins(self)
        del value["alerts"]
        return value

    @classmethod
    def from_json(cls, value: dict[str, Any]) -> Self:
        """Parse the result of :meth:`to_json`; raise ``msgspec.ValidationError`` for a missing or invalid field."""
        return msgspec.convert(value, cls)


@dataclass(frozen=True, slots=True, kw_only=True)
class IncidentEvent:
    """A change to an incident. Delivery reads only the incident, and compares it with what was sent."""

    incident: Incident
    event: EventName
    at: float
    reason: str


def alerts_of(incident: Incident) -> tuple[AlertStatus, ...]:
    """Return an incident's alerts. If triage has added none, each has the status of the incident as a whole."""
    if incident.alerts and incident.state == "closed":  # it may have been closed outside triage
        return tuple(replace(alert, phase="ended") for alert in incident.alerts)
    return incident.alerts or tuple(_alert_of(incident, part) for part in incident.affected or (None,))


def _alert_of(incident: Incident, part: AffectedService | None) -> AlertStatus:
    is_due, returns = part is None or part.was_due, incident.returns_of(part)
    has_ended = incident.state == "closed" or (part is not None and part.state == "recovered")
    has_paged = is_due and incident.paged_at is not None
    has_updates = part is None and (incident.trouble is None or incident.trouble.notifies_each_report)
    updates = [e.reason for e in incident.timeline if has_updates and e.event == "updated" and e.reason != FIGURES]
    return AlertStatus(
        service=part.service if part else "",
        phase="ended" if has_ended else "firing" if is_due else "pending",
        outage=(len(incident.earlier), len(part.earlier) if part else 0),
        pages=int(has_paged),
        changes=len(updates),
        reason=updates[-1] if updates else incident.reason,
        paged_for=0 if has_paged else None,
        returns=returns.count if returns else 0,
        changed_at=incident.closed_at or incident.paged_at or 0.0,
        acknowledged_at=incident.acknowledged_at if is_due else None,
        acknowledged_by=incident.acknowledged_by if is_due else None,
        muted_by=incident.muted_by,
    )


def with_figures(incident: Incident, current: Mapping[str, Incident]) -> Incident:
    """Return the ``current`` version of an incident if only its figures have changed, and else the incident itself."""
    newer = current.get(incident.id, incident)
    outlines = [(each.state, [(part.service, part.state) for part in each.affected]) for each in (incident, newer)]
    return newer if outlines[0] == outlines[1] else incident


def outages_in(episode: Episode | Incident, service: str | None = None) -> list[tuple[float, float | None]]:
    """Return the outages of an earlier episode, or of an incident's latest. A ``service`` may have none, or several."""
    if episode.closed_reason == CENTRE_CUT_OFF:
        return []
    ended_at = episode.ended_at or episode.closed_at
    own = next((part for part in episode.affected if part.service == service), None)
    if service and own is None and episode.affected and isinstance(episode, Episode):
        return []  # it joined later
    if own is None or own.since is None or len(episode.affected) == 1:
        return [(episode.first_failure_at, ended_at)]
    return [*own.earlier, (own.since, own.until or ended_at)]


def once_in_years(log_years: float) -> float:
    """Return ``would_happen_once_in_years`` from its logarithm, which is capped at :data:`MAX_LOG_YEARS`."""
    return exp(min(MAX_LOG_YEARS, log_years))
