"""Define the engine's incident and its change events (pure).

An :class:`Incident` is immutable: each change creates a new one with one more timeline entry. Its *scope* says where
the problem is, such as ``{"zone": "az1"}``. Its public fields are in :mod:`fivenines_core.wire.incident`.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from math import exp
from typing import Any, Self

import msgspec

from cfa.incidents.alert_status import AlertStatus
from fivenines_core.model.subject import are_only_checks
from fivenines_core.wire.flapping import Returns
from fivenines_core.wire.incident import AffectedService, Episode, EventName, IncidentRecord, Severity, TimelineEntry
from fivenines_core.wire.troubles import TroubleKind

CENTRE_CUT_OFF = "centre_cut_off"
"""The reason for closing a false alarm that the centre raised while it had lost its own network."""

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
class Incident(IncidentRecord):
    """An incident in the engine. ``alerts`` is what triage has decided for each service (:func:`alerts_of`)."""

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
    def is_about_services(self) -> bool:
        """True if only the user's own services fail, in which case the summary starts with the service headline."""
        return "service" in self.scope or are_only_checks(self.blast_radius.operations)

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
