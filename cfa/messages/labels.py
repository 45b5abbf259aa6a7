"""Give an incident the name and the labels by which receivers recognise and route it (pure)."""

from cfa.incidents.incident import Incident, with_service_as_resource

ALERT_NAMES = {
    "latency": "SlowAnswers",
    "durability": "DurabilityAlarm",
    "monitoring": "CanariesSilent",
    "fire_drill": "FireDrill",
}
"""Alertmanager's name of an incident, by its category; all others are ``CustomerFacingAlarm``."""

INTERNAL_ALERT_NAMES = {
    "destination": "PagerPathBroken",
    "task": "JudgementTaskFails",
    "fire_drill": "FireDrillLate",
    "trouble": "MonitorInTrouble",
    "drafts": "CustomerReportsWaiting",
}
"""The alert name of an incident about the alarm engine itself, by the key in its scope."""

CAUSE_LABEL = "caused_by"


def alert_name(incident: Incident) -> str:
    """Return the incident's alert name, as used in Alertmanager, PagerDuty and mail."""
    if incident.is_internal:
        for key in incident.scope:
            if key in INTERNAL_ALERT_NAMES:
                return INTERNAL_ALERT_NAMES[key]
    return ALERT_NAMES.get(incident.category, "CustomerFacingAlarm")


def alert_labels(incident: Incident, region: str) -> dict[str, str]:
    """Return the incident's bounded set of alert labels: name, severity, scope and affected operations."""
    scope = {key: value for key, value in with_service_as_resource(incident.scope).items() if key != "region"}
    return {
        "alertname": alert_name(incident),
        "severity": incident.severity,
        "region": incident.scope.region or region,
        **({"service": incident.services[0]} if len(incident.services) == 1 else {}),
        **scope,
        "operations": ",".join(incident.operations),
        "side": incident.side,
        "incident": incident.id,
        **({"test": "true"} if incident.is_test else {}),
    }


def page_labels(incident: Incident, region: str, page_number: int, cause: str | None = None) -> dict[str, str]:
    """Return the labels of the alert in Alertmanager for one page and, if the incident is narrowed to it, one service.

    Alertmanager notices only labels that it does not have yet. So a later page, and a later outage of a service under
    the same page, have their number as a label. ``cause`` is a service in the same page that this one needs.
    """
    labels = alert_labels(incident, region)
    if page_number > 1:
        labels["page"] = str(page_number)
    earlier_outages = max((each.outage_number for each in incident.affected), default=0)
    if earlier_outages:
        labels["outage"] = str(earlier_outages + 1)
    if cause:
        labels[CAUSE_LABEL] = cause
    return labels
