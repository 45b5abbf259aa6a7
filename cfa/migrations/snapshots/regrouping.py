"""Make an open incident of another detector an incident of services' alerts, without announcing anything (pure)."""

from dataclasses import replace

from cfa.alerts.grouping.group import Group
from cfa.alerts.model.alert import Alert
from cfa.engine.evaluator_state import EvaluatorState
from cfa.incidents.incident import Incident, alerts_of
from cfa.incidents.source import DetectorKind


def regroup(evaluator: EvaluatorState, incident: Incident, alerts: list[Alert]) -> None:
    """Give an incident these ``alerts``, which their monitors have already. It keeps its id, page and acknowledgement."""
    registry = evaluator.alerts.groups.registry
    moved = replace(
        incident,
        source=DetectorKind.CHECKS,
        services=tuple(alert.service for alert in alerts),
        affected=tuple(registry.writer.entry_with_figures(alert) for alert in alerts),
    )
    group = Group(moved)
    registry.state.open[incident.id] = group
    for alert in alerts:
        # One service could have several incidents. If another has taken its alert, this one closes with that one.
        if alert.incident_id in registry.state.open:
            group.follows = alert.incident_id
    unassigned = [alert for alert in alerts if alert.incident_id is None]
    group.add(unassigned, {})  # this sets each alert's ``incident_id``
    _update_triage(evaluator, moved)


def _update_triage(evaluator: EvaluatorState, incident: Incident) -> None:
    """Give each service's alert in a moved incident the page, acknowledgement and mutes of the incident as a whole."""
    triaged = evaluator.triage.incidents.get(incident.id)
    if triaged is None:
        return
    # ``view`` adds what triage knows, such as the acknowledgement. With its old alerts removed, ``alerts_of`` derives
    # new ones from the fields of the incident as a whole.
    without_alerts = replace(triaged.view(incident), alerts=())
    triaged.alerts = list(alerts_of(without_alerts))
    triaged.incident = incident
