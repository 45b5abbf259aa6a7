"""Incidents and their notifications (pure)."""

from dataclasses import dataclass, field

import msgspec

from fivenines_core.wire.incident import AffectedService, FailureExample, IncidentRecord, Severity, Side
from fivenines_core.wire.incident_id import Suppressors, parse_muted_by
from fivenines_core.wire.scope import StoredScope


class IncidentOutage(msgspec.Struct, frozen=True, kw_only=True):
    """One of the uptime's outages that belong to an incident. It has ``parts`` if it spared the others."""

    service: str
    began_at: float
    ended_at: float
    summary: str = ""
    parts: tuple[str, ...] = ()
    is_ongoing: bool = False
    downtime_seconds: float = 0.0
    planned_downtime_seconds: float = 0.0
    excluded_downtime_seconds: float = 0.0


class HitPart(msgspec.Struct, frozen=True, kw_only=True):
    """The cost of an incident to one tenant or route.

    ``duration_seconds`` leaves out the time between its outages. ``excused_seconds`` are planned or excluded.
    """

    service: str
    label: str
    part: str
    began_at: float
    ended_at: float
    duration_seconds: float = 0.0
    failed_requests: int = 0
    downtime_seconds: float = 0.0
    excused_seconds: float = 0.0


@dataclass(frozen=True, slots=True, kw_only=True)
class Incident(IncidentRecord):
    """An ``IncidentRecord`` with its wording and deliveries.

    * ``title``: what fails and where. Show this instead of parsing ``summary``.
    * ``next_steps``: what to do, in order; empty once it has recovered.
    * ``time_zone``: the configured zone, in which to show times.
    * ``ended_at``, ``duration_seconds``: the end of the failure, which is before ``closed_at``, and its length.
    * ``told``: the destinations other than the log, and when each first accepted a notification, if it has.
    * ``destination_titles``: their titles by name; not in a webhook's body.
    * ``notifies``: false if all its services have ``notify: none``; not in a webhook's body.
    * ``message``: the text that a destination would be sent now; only in responses with a single incident.
    * ``recovered_at``: set while everything works again but it stays open; only in searches and the service list.
    * ``outages``: its downtime in all episodes, the oldest first; only in ``GET /v1/incidents/ID``, for 93 days.
    * ``parts``: with ``outages``, the worst 100 of the ``parts_hit`` tenants or routes that they hit.
    """

    title: str = ""
    next_steps: tuple[str, ...] = ()
    time_zone: str = "UTC"
    ended_at: float | None = None
    duration_seconds: float | None = None
    told: dict[str, float | None] | None = None
    destination_titles: dict[str, str] = field(default_factory=dict)
    notifies: bool = True
    message: str = ""
    recovered_at: float | None = None
    outages: tuple[IncidentOutage, ...] = ()
    parts: tuple[HitPart, ...] = ()
    parts_hit: int = 0

    # The engine must set these, but a reader shows an incident of which it understands only the id.
    severity: Severity = "watch"
    scope: StoredScope = field(default_factory=dict)  # type: ignore[assignment]  # the API's schema shows this default
    operations: tuple[str, ...] = ()
    side: Side = "client"
    opened_at: float = 0.0
    first_failure_at: float = 0.0
    reason: str = ""
    summary: str = ""

    @property
    def started_at(self) -> float:
        """The time of the first failure, or else of the opening."""
        return self.first_failure_at or self.opened_at

    @property
    def first_started_at(self) -> float:
        """The start of its first episode."""
        return self.earlier[0].first_failure_at if self.earlier else self.started_at

    @property
    def is_excluded(self) -> bool:
        """True if the latest action on its downtime has excluded some."""
        events = [entry.event for entry in self.timeline if entry.event in ("excluded", "included")]
        return events[-1:] == ["excluded"]

    @property
    def latest_note(self) -> str:
        """What an operator last wrote about it, apart from the reasons for exclusions."""
        own = (entry for entry in reversed(self.timeline) if entry.by and entry.event not in ("excluded", "included"))
        return next((entry.note for entry in own if entry.note), "")

    @property
    def works_since(self) -> float | None:
        """Since when all services have worked again while the incident stays open, or None."""
        if self.recovered_at:
            return self.recovered_at
        # Most responses lack the incident's own ``recovered_at``. It then follows from the services' times.
        times = [each.recovered_at or 0.0 for each in self.affected if each.state != "recovered"]
        do_all_work_again = bool(times) and all(times)
        return max(times) if self.state == "open" and do_all_work_again else None

    @property
    def still_affected(self) -> list[AffectedService]:
        """The services that have not recovered, or all of them if all have."""
        return [each for each in self.affected if each.state != "recovered"] or list(self.affected)

    @property
    def suppressors(self) -> Suppressors:
        """The mutes, and the other incidents, that hold back its notifications."""
        return parse_muted_by(self.muted_by)

    @property
    def downtime(self) -> float | None:
        """The longest downtime among its services, if it has one."""
        return max(self.downtime_by_service.values(), default=None) or None

    @property
    def downtime_by_service(self) -> dict[str, float]:
        """The downtime of each of its services in all episodes."""
        seconds = {each.service: each.downtime_seconds or 0.0 for each in self.affected}
        if not self.outages:  # with them, the earlier episodes are included already
            for earlier in (each for episode in self.earlier for each in episode.affected if each.service in seconds):
                seconds[earlier.service] += earlier.downtime_seconds or 0.0
        return seconds

    @property
    def failed_requests(self) -> list[FailureExample]:
        """The examples that are requests. The others describe something else, such as an expiring certificate."""
        return [example for example in self.examples if example.operation or example.asked]

    @property
    def is_about_checks(self) -> bool:
        """True if checks of the user's own services fail, rather than requests to a database."""
        return self.blast_radius.operations == ("check",)

    @property
    def may_still_fail(self) -> bool:
        """True if the incident was closed without evidence that the failures have ended, which leaves a next step."""
        return self.state != "open" and bool(self.folded_into or self.next_steps)


class Incidents(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/incidents``. Only a search has ``total``."""

    incidents: list[Incident] = []
    total: int = 0


class Notification(msgspec.Struct, frozen=True, kw_only=True):
    """One notification to a destination. ``event`` is ``trigger``, ``update`` or ``resolve``."""

    incident: str
    event: str = ""
    n: int = 0
    at: float | None = None
    severity: str = ""
    destination: str = ""
    created_at: float | None = None
    delivered_at: float | None = None
    attempts: int = 0
    last_error: str | None = None
    abandoned: bool = False


class Notifications(msgspec.Struct, frozen=True, kw_only=True):
    """The response of ``GET /v1/pages``."""

    pages: list[Notification] = []
