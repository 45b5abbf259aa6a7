"""Compose the message of a notification (pure)."""

from cfa.incidents.notification import REMINDER, Notification
from cfa.messages.message import Fact, Link, Message, MessageContext, ServiceRow
from cfa.messages.titles import title_of
from fivenines_core.model.formatting import budget_percent, duration, local_time

_HEADINGS = {"trigger": "PAGE", "update": "UPDATE", "resolve": "RESOLVED", "ticket": "TICKET"}


def heading(notification: Notification) -> str:
    """Return the label for the kind of message, such as ``PAGE`` or ``RESOLVED``."""
    incident = notification.incident
    label = "FOLDED" if incident.folded_into and notification.notify == "resolve" else _HEADINGS[notification.notify]
    label = "REMINDER" if notification.reason == REMINDER else label
    label = f"{label} OVER" if notification.notify == "ticket" and notification.is_end else label
    return f"TEST {label}" if incident.is_test else label


def compose(notification: Notification, context: MessageContext) -> Message:
    """Return the message of a notification."""
    incident = notification.incident
    since = local_time(incident.first_failure_at, context.inventory.time_zone, notification.at)
    facts = [Fact("Response", example.body, is_quote=True) for example in incident.examples[:1] if example.body]
    facts += [Fact("Error budget", f"{budget_percent(incident.evidence.budget_burned)} used")]
    facts += [Fact("Next", step) for step in incident.next_steps[:1]]
    services = [context.inventory.services.get(name) for name in incident.services]
    return Message(
        heading=heading(notification),
        title=title_of(incident),
        lead=f"Down since {since} ({duration(notification.at - incident.first_failure_at)}).",
        services=tuple(ServiceRow(part.service, part.summary) for part in incident.affected if len(services) > 1),
        facts=tuple(facts),
        link=Link("Acknowledge", context.incident_url(incident.id)),
        runbook=next((Link("Runbook", service.runbook) for service in services if service and service.runbook), None),
    )
