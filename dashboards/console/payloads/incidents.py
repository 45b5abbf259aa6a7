"""Incidents and their notifications (pure)."""

from collections.abc import Mapping
from typing import Any

import msgspec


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
    services: list[str] = []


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
    recovered_at: float | None = None
    downtime_seconds: float | None = None
    budget_burned: float | None = None
    acknowledged_by: str | None = None


class Episode(msgspec.Struct, frozen=True, kw_only=True):
    """An earlier open period of an incident that was reopened."""

    opened_at: float | None = None
    closed_at: float | None = None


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
    * ``recovered_at``: set while everything works again, but it stays open to absorb flapping.
    * ``is_note`` and ``downtime_seconds``: only in a service's ``incidents`` and ``blips``.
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
    recovered_at: float | None = None
    is_note: bool = False
    downtime_seconds: float | None = None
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
    destination_titles: dict[str, str] = {}
    children: list[str] = []
    folded_into: str | None = None
    recovery: Recovery | None = None
    earlier: list[Episode] = []
    timeline: list[TimelineEvent] = []

    @property
    def started_at(self) -> float:
        """The time of the first failure, or else of the opening."""
        return self.first_failure_at or self.opened_at or 0.0

    @property
    def works_since(self) -> float | None:
        """The time of a recovery that has yet to last. Only searches have ``recovered_at``; else the parts tell."""
        times = [part.recovered_at or 0.0 for part in self.affected if part.state != "recovered"]
        return self.recovered_at or (max(times) if self.state == "open" and times and all(times) else None)

    @property
    def downtime(self) -> float | None:
        """The longest downtime among its services, if it has one."""
        return max((part.downtime_seconds or 0.0 for part in self.affected), default=self.downtime_seconds) or None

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


def parse_incident(fields: Mapping[str, Any]) -> Incident:
    """Convert an incident's JSON, leaving out any field of an unexpected type so that the rest can be shown."""
    try:
        return msgspec.convert(fields, Incident, strict=False)
    except msgspec.ValidationError:
        readable = {name: value for name, value in fields.items() if _is_readable(name, value)}
        return msgspec.convert(readable, Incident, strict=False)


def _is_readable(name: str, value: object) -> bool:
    try:
        msgspec.convert({"id": "", name: value}, Incident, strict=False)
    except msgspec.ValidationError:
        return False
    return True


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
