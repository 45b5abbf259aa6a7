"""Describe the ticket about customers' reports that wait to be sent (pure)."""

from cfa.messages.description import Description, Situation
from cfa.messages.message import Link


def describe_drafts(situation: Situation) -> Description:
    """Describe the drafts of one period. The incident's summary has their number when the ticket opened."""
    incident = situation.incident
    period = incident.scope.drafts
    return Description(
        topic=f"customers' reports for {period}",
        problem=incident.summary,
        lead=f"Counted at {situation.time(incident.opened_at)}. Nothing is broken. A draft waits until you send it.",
        steps=(f"check and send the drafts under Customers, or run: fivenines customers send --month {period}",),
        console_link=Link("Drafts", f"/customers?period={period}"),
    )
