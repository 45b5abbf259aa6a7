"""Take false alerts out of their incidents, after a loss of the network (pure)."""

from collections.abc import Iterable

from cfa.alerts.grouping.false_alarm import earlier_outage, without_falsely_affected
from cfa.alerts.grouping.group import by_incident
from cfa.alerts.grouping.registry import GroupRegistry
from cfa.alerts.model.alert import Alert
from cfa.incidents.incident import CENTRE_CUT_OFF, IncidentEvent
from cfa.incidents.lifecycle import (
    as_false_alarm,
)
from fivenines_core.wire.series import CutOff


def retract_open(
    registry: GroupRegistry, cut_off: CutOff, false_alerts: Iterable[Alert], alerts: Iterable[Alert], at: float
) -> list[IncidentEvent]:
    """Take the false alerts of a cut-off out of the open incidents.

    ``alerts`` are the open alerts that are real. An incident that is left without any real alert, open or ended, closes
    as a false alarm.
    """
    false_members = by_incident(false_alerts)
    real_members = by_incident(alerts)
    events = []
    for name, group in list(registry.state.open.items()):
        false_ended = [alert for alert in group.ended if alert.began_in(cut_off)]
        retracted = false_members.get(name, []) + false_ended
        if not retracted:
            continue
        # A real outage after a false alert must page as usual, and not count as a return.
        for alert in retracted:
            registry.state.resolved.pop(alert.service, None)
        group.ended = [alert for alert in group.ended if not alert.began_in(cut_off)]
        # A false alert may have replaced a real, earlier outage of its service. That outage is put back.
        group.ended += [earlier_outage(alert) for alert in retracted if alert.earlier]
        if name in real_members:
            events.append(registry.update(group, real_members[name], "changed", at))
        elif not group.ended:
            group.incident = as_false_alarm(group.incident, cut_off)
            events.append(registry.close(group, at, CENTRE_CUT_OFF))
    return events


def retract_closed(registry: GroupRegistry, cut_off: CutOff, at: float) -> list[IncidentEvent]:
    """Correct the incidents that closed before a cut-off was known."""
    events = []
    for name, incident in registry.state.closed.items():
        if event := without_falsely_affected(incident, cut_off, at):
            registry.state.closed[name] = event.incident
            events.append(event)
    # A real outage after a false alarm must page as usual, and not count as a return.
    corrected = {event.incident.id for event in events}
    resolved = registry.state.resolved
    registry.state.resolved = {name: each for name, each in resolved.items() if each.incident_id not in corrected}
    return events
