"""Say why a destination gets a message, especially if a fallback or an escalation has brought it in (pure)."""

from typing import NamedTuple

from cfa.delivery.planning.comparison import BY_ROUTE, Routing, Steps
from cfa.delivery.planning.heading import Heading
from cfa.delivery.planning.tracked import PlanningContext
from cfa.incidents.incident import Incident
from fivenines_core.model.formatting import duration


class WhySent(NamedTuple):
    """The fields of a ``Notification`` that say why it was sent."""

    reason: str
    origin: str | None = None
    """None if a route sends the incident to the destination. Otherwise "escalation", "fallback" or "follow"."""
    remark: str = ""
    """The sentence that tells somebody outside the routes why they get the message."""


def explain(
    context: PlanningContext, steps: Steps, announces: tuple[str, ...], heading: Heading, shown: Incident
) -> WhySent:
    """Explain a message about the incident ``shown``. It ``announces`` some services by a page or in place of one."""
    routing = _routing_to_explain(context, steps, announces)
    if routing.origin == "escalation":
        remark = f"Escalated to you: nobody has acknowledged this within {duration(routing.after_seconds)}."
        return WhySent(f"not acknowledged within {routing.after_seconds:g} s", "escalation", remark)

    # An all-clear has no reason in its heading. It says why the incident has closed, or else why it was open.
    reason_of_incident = shown.closed_reason or shown.reason
    reason = heading.reason or reason_of_incident
    if routing.origin == "fallback":
        failing = routing.failing_destination
        remark = f"Sent to you because {context.inventory.destination_title(failing)} has not accepted it."
        return WhySent(f"{reason} (second route: {failing} has not taken it)", "fallback", remark)

    is_chosen_by_route = context.destination in context.tracked.routed
    if is_chosen_by_route:
        return WhySent(reason)
    # This is a later message to a destination that first heard of the incident by fallback or escalation.
    return WhySent(reason, "follow")


def _routing_to_explain(context: PlanningContext, steps: Steps, announces: tuple[str, ...]) -> Routing:
    """Return whether the message's new alerts came by route, fallback or escalation.

    The new alerts are those that the message announces. If it announces none and the destination has nothing open, as
    with a first ticket, every alert with a message due is new. The first of them that has a routing decides.

    A message without new alerts needs no explanation of why it was sent, and so gets ``BY_ROUTE``.
    """
    new_services = list(announces)
    knows_of_open_alert = bool(context.record.open)
    if not announces and not knows_of_open_alert:
        new_services = [service for service, step in steps.items() if step.kind]
    for service in new_services:
        if service in context.routings:
            return context.routings[service]
    return BY_ROUTE
