"""Define the engine's incident and its change events (pure).

An :class:`Incident` is immutable: each change creates a new one with one more timeline entry. Its public fields are in
:mod:`fivenines_core.wire.incident`.

Services that fail together share an incident, and each has an entry in its ``affected``. Triage adds an alert for each
entry, or a single alert if the incident has no entries.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from math import exp
from typing import Any, Self

import msgspec

from cfa.incidents.alert_status import FIRST_FAILURE, WHOLE_INCIDENT, AlertStatus, OutageId, Phase
from cfa.incidents.source import DetectorKind, infer_source
from fivenines_core.model.faults import healthy_seconds
from fivenines_core.model.public_updates import current_updates
from fivenines_core.model.resources import are_only_checks
from fivenines_core.wire.flapping import Returns
from fivenines_core.wire.incident import AffectedService, Episode, EventName, IncidentRecord, TimelineEntry
from fivenines_core.wire.internal_problems import InternalProblemKind
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.scope import Scope

CENTRE_CUT_OFF = "centre_cut_off"
"""The reason for closing a false alarm, raised while the centre (fivenines' own machine) had lost its network."""

FIGURES = "figures"
"""The reason of an update that only records current statistics."""

RESULTS_STOPPED = "no_canary_data"
RESULTS_RESUMED = "canary_data_again"
"""The reasons of the updates that mark a gap in the probe results of an incident about tables."""

MAX_LOG_YEARS = 27.6
"""The natural logarithm of the largest "once in … years" that is reported (10^12)."""


Outage = tuple[float, float | None]
"""The start and the end of a failure. The end is None while it lasts."""


def with_service_as_resource(scope: Scope) -> Scope:
    """Return the scope with its service as the resource too, so that silences, routes and alerts match either."""
    return scope.within(resource=scope.service) if scope.service else scope


@dataclass(frozen=True, slots=True, kw_only=True)
class Incident(IncidentRecord):
    """An incident in the engine: its public fields, its ``source``, and the ``alerts`` that triage has added.

    Read the alerts with :func:`alerts_of`, which also works for an incident that has not been through triage.
    """

    source: DetectorKind = DetectorKind.NOT_RECORDED
    alerts: tuple[AlertStatus, ...] = ()

    def __post_init__(self) -> None:
        IncidentRecord.__post_init__(self)  # ``super()`` does not work in a dataclass with slots
        # The API leaves out the source, and ``backtest`` makes incidents from its responses.
        if self.source is DetectorKind.NOT_RECORDED:
            object.__setattr__(self, "source", infer_source(self))

    def service_of(self, alert: AlertStatus) -> str:
        """Return the service that one of its alerts is about, or "" if there is none."""
        if alert.service == WHOLE_INCIDENT:
            return self.scope.service
        return alert.service

    def affected_service(self, service: str | None) -> AffectedService | None:
        """Return a service's entry in it, or None if it has none."""
        return _affected_in(self, service)

    def outage_id(self, affected: AffectedService | None) -> OutageId:
        """Return the id of the latest outage of an affected service, or else of the incident as a whole."""
        if affected is None:
            return OutageId(self.episode_number)
        return OutageId(self.episode_number, affected.outage_number)

    def returns_of(self, affected: AffectedService | None) -> Returns | None:
        """Return the record of a service's returns or, without ``affected``, of the job's; None if there were none."""
        if affected:
            return affected.returns
        if self.job:
            return self.job.returns
        return None

    def failing_since(self, affected: AffectedService | None) -> float:
        """Return the start of the latest failure of an affected service, or else of the incident as a whole."""
        if returns := self.returns_of(affected):
            return returns.since
        if affected:
            return affected.since or self.first_failure_at
        if self.job:
            return self.job.since
        return self.first_failure_at

    @property
    def ended_at(self) -> float | None:
        """The time at which the failure ended, or None while the incident is open.

        An incident closes later than that, once the recovery has lasted.
        """
        if self.closed_at is None:
            return None
        ends_of_services = [each.until for each in self.affected if each.until is not None]
        if ends_of_services:
            ended_at = max(ends_of_services)
        elif self.recovery is not None and self.recovery.ended_at is not None:
            ended_at = self.recovery.ended_at
        else:
            ended_at = self.closed_at
        # Keep the end between the first failure and the closing.
        return max(self.first_failure_at, min(ended_at, self.closed_at))

    @property
    def duration_seconds(self) -> float | None:
        """For how long the latest episode failed, as shown everywhere, or None while the incident is open."""
        if self.ended_at is None:
            return None
        return self.ended_at - self.first_failure_at - healthy_seconds(self.faults)

    def outages(self, service: str | None = None) -> list[Outage]:
        """Return its outages, oldest first.

        For one ``service`` of several that failed together, these are that service's own times.
        """
        return [span for episode in self.episodes for span in outages_in(episode, service)]

    @property
    def episodes(self) -> tuple[Episode | Incident, ...]:
        """The earlier episodes, and then the incident itself as the latest."""
        return (*self.earlier, self)

    @property
    def is_retracted(self) -> bool:
        """True if every episode was a false alarm, so that the incident has no outages."""
        return all(episode.closed_reason == CENTRE_CUT_OFF for episode in self.episodes)

    @property
    def public_updates(self) -> list[TimelineEntry]:
        """The operators' updates for the status page, oldest first, without the retracted ones."""
        return current_updates(self.timeline)

    @property
    def is_about_services(self) -> bool:
        """True if only the user's own services fail, rather than a DynamoDB store or the monitoring."""
        affected_operations = self.blast_radius.operations
        return bool(self.scope.service) or are_only_checks(affected_operations)

    @property
    def is_about_counted_failures(self) -> bool:
        """True if it comes from the failed requests that servers or customers count."""
        return self.source is DetectorKind.COUNTERS and self.category == "availability"

    @property
    def is_about_delivery(self) -> bool:
        """True if it is about a destination that accepts no pages (:mod:`cfa.detectors.rules.failing_destinations`)."""
        return self.category == "monitoring" and bool(self.scope.destination)

    @property
    def is_internal(self) -> bool:
        """True if it is about the alarm engine itself rather than something monitored (:mod:`cfa.delivery.committing.commit`)."""
        return self.source is DetectorKind.ENGINE

    @property
    def internal_problem(self) -> InternalProblemKind | None:
        """The kind of problem that fivenines has itself, if the incident is about one."""
        if self.is_internal and self.scope.internal_problem:
            return InternalProblemKind(self.scope.internal_problem)
        return None

    @property
    def is_test(self) -> bool:
        """True for a fire drill (:mod:`cfa.delivery.fire_drills.rules`), a test that is delivered like a real page."""
        return self.category == "fire_drill"

    def to_json(self) -> dict[str, Any]:
        """Return the public fields, using only JSON types."""
        value: dict[str, Any] = msgspec.to_builtins(self)
        del value["source"]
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

    @property
    def entry(self) -> TimelineEntry:
        """The timeline's entry for an event that always has one, such as ``paged`` or ``closed``."""
        return next(entry for entry in reversed(self.incident.timeline) if entry.event == self.event)


def alerts_of(incident: Incident) -> tuple[AlertStatus, ...]:
    """Return an incident's alerts. If triage has added none, they are derived from the incident's own fields."""
    if incident.alerts:
        if incident.state == "closed":
            # An incident whose detector state was lost is closed without passing through triage. Its stored alerts then
            # still say "firing", so the phase is corrected here.
            return tuple(replace(alert, phase="ended") for alert in incident.alerts)
        return incident.alerts
    if incident.affected:
        return tuple(_alert_of_affected(incident, each) for each in incident.affected)
    return (_alert_of_whole(incident),)


def _alert_of_whole(incident: Incident) -> AlertStatus:
    alert = _derived_alert(incident, affected=None)
    # Most kinds of internal problem are announced only once, so their updates are not counted.
    if incident.internal_problem and not incident.internal_problem.notifies_each_report:
        return alert
    # Otherwise each update counts as a change that destinations are told of, unless it only records statistics.
    for entry in incident.timeline:
        if entry.event == "updated" and entry.reason != FIGURES:
            alert = alert.with_change(entry.reason)
    return alert


def _alert_of_affected(incident: Incident, affected: AffectedService) -> AlertStatus:
    alert = _derived_alert(incident, affected)
    # ``was_due`` becomes true once the service has been down long enough to page (its ``page_after``).
    if affected.was_due:
        return alert
    # Until then, any page or acknowledgement that the incident has belongs to another service.
    return replace(alert, pages=0, paged_for=None, acknowledged_at=None, acknowledged_by=None)


def _derived_alert(incident: Incident, affected: AffectedService | None) -> AlertStatus:
    has_paged = incident.paged_at is not None
    returns = incident.returns_of(affected)
    return AlertStatus(
        service=affected.service if affected else WHOLE_INCIDENT,
        phase=_phase_of(incident, affected),
        outage=incident.outage_id(affected),
        pages=1 if has_paged else 0,
        reason=incident.reason,
        paged_for=FIRST_FAILURE if has_paged else None,
        returns=returns.count if returns else 0,
        changed_at=incident.closed_at or incident.paged_at or NEVER,
        acknowledged_at=incident.acknowledged_at,
        acknowledged_by=incident.acknowledged_by,
        muted_by=incident.muted_by,
    )


def _phase_of(incident: Incident, affected: AffectedService | None) -> Phase:
    if incident.state == "closed":
        return "ended"
    if affected is None:
        return "firing"
    if affected.state == "recovered":
        return "ended"
    return "firing" if affected.was_due else "pending"


def with_figures(incident: Incident, current: Mapping[str, Incident]) -> Incident:
    """Return the incident's version in ``current``, which holds incidents by id with up-to-date statistics.

    Only the statistics are wanted. So if the state of the incident or of an entry differs in that version, the given
    incident is returned instead.
    """
    newer = current.get(incident.id, incident)
    if newer.state == incident.state and _states_of_services(newer) == _states_of_services(incident):
        return newer
    return incident


def _states_of_services(incident: Incident) -> dict[str, str]:
    # A dict ignores the order of the entries. That order changes when a needed service recovers between two failures,
    # which must not keep the statistics from being updated.
    return {each.service: each.state for each in incident.affected}


def outages_in(episode: Episode | Incident, service: str | None = None) -> list[Outage]:
    """Return the outages of an earlier episode, or of an incident's latest. A ``service`` may have none, or several."""
    if episode.closed_reason == CENTRE_CUT_OFF:
        return []
    ended_at = episode.ended_at or episode.closed_at
    affected = _affected_in(episode, service)
    # An ``Episode`` is always an earlier one. If it has entries but none for this service, the service joined later.
    joined_in_later_episode = isinstance(episode, Episode) and service and episode.affected and affected is None
    if joined_in_later_episode:
        return []
    # A service that shared the episode with others has its own times. Otherwise the episode's times apply.
    if affected is not None and affected.since is not None and len(episode.affected) > 1:
        return [*affected.earlier, (affected.since, affected.until or ended_at)]
    return [(episode.first_failure_at, ended_at)]


def _affected_in(episode: Episode | Incident, service: str | None) -> AffectedService | None:
    return next((each for each in episode.affected if each.service == service), None)


def once_in_years(log_years: float) -> float:
    """Return the number of years in which such failures would happen once by chance, given its natural logarithm.

    The logarithm is capped at :data:`MAX_LOG_YEARS`.
    """
    return exp(min(MAX_LOG_YEARS, log_years))
