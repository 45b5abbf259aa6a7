"""Put an alert that has ended on record, and note whether its next outage is a return (pure)."""

from cfa.alerts.grouping.group import Resolution
from cfa.alerts.grouping.registry import GroupRegistry
from cfa.alerts.model.alert import Alert
from cfa.incidents.incident import IncidentEvent
from cfa.incidents.lifecycle import (
    AlarmSignal,
    Detection,
    close_incident,
    open_incident,
)
from cfa.incidents.recovery_reasons import BLIP, RECOVERED
from cfa.incidents.triage import Triage
from fivenines_core.wire.incident import LEARNED_LATE


def record_end(registry: GroupRegistry, triage: Triage, alert: Alert, at: float) -> list[IncidentEvent]:
    """Move an alert that has ended to its group's ``ended`` list.

    An outage that ended without an incident gets an incident that is closed already, so that it is on record. It
    was either a blip, which is too short to page, or its results arrived too late for a page.
    """
    if alert.incident_id in registry.state.open:
        group = registry.state.open[alert.incident_id]
        group.ended = [old for old in group.ended if old.service != alert.service]
        group.ended.append(alert)
        _update_flapping_rule(registry, triage, alert, group.incident.id, at)
        return []
    # Only outages are recorded, and only once. After an exception, the same ended alert is passed in again, and by
    # then it may have a closed incident.
    if alert.kind != "outage" or alert.incident_id in registry.state.closed:
        return []
    if alert.is_remainder:
        return []
    if alert.end_reason == BLIP:
        return [_record_past_outage(registry, alert, AlarmSignal.WATCH, BLIP, at)]
    # An outage that fired and ended within a single batch of results also counts as learned late, because it was
    # over before anybody could be paged.
    if alert.end_reason == LEARNED_LATE or alert.has_fired:
        return [_record_past_outage(registry, alert, AlarmSignal.TICKET, LEARNED_LATE, at)]
    # What is left has ended for another reason before it fired, such as the removal of its service.
    return []


def _update_flapping_rule(registry: GroupRegistry, triage: Triage, alert: Alert, incident_id: str, at: float) -> None:
    """Decide from an alert that has ended whether its service's next outage is a return."""
    # Only an outage that has fired matters here. A ticket does not, and neither does a short failure that was
    # merely named in another service's page.
    if not alert.can_return or not alert.has_fired:
        return
    status = triage.alert(incident_id, alert.service)
    # Destinations have heard of the outage if it paged, or if it was an unmuted return, which sends an update.
    was_announced = status is not None and (status.has_paged or (status.returns > 0 and status.is_firing_unmuted))
    if was_announced and alert.end_reason == RECOVERED:
        registry.state.resolved[alert.service] = Resolution(incident_id, at, tuple(alert.signs))
    else:
        # Nobody heard of this outage, or somebody resolved it by hand. The service's next outage pages as usual.
        registry.state.resolved.pop(alert.service, None)


def _record_past_outage(
    registry: GroupRegistry, alert: Alert, signal: AlarmSignal, reason: str, at: float
) -> IncidentEvent:
    """Open and at once close an incident for an outage that is over, and return the closing event."""
    # ``key`` ends the incident's id. It adds the service if the scope does not name it, because several services
    # may have the same scope, such as a shared address.
    key = reason if alert.scope.service else f"{alert.service}-{reason}"
    opened = open_incident(Detection(signal, reason, alert.started_at, registry.details([], [alert]), key=key))
    event = close_incident(opened[-1].incident, alert.ended_at or at, reason)
    registry.state.closed[event.incident.id] = event.incident
    alert.incident_id = event.incident.id
    return event
