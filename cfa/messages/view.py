"""Add the wording to an incident's JSON, so that the API's clients never parse a sentence (pure)."""

from typing import Any

from cfa.incidents.incident import Incident
from cfa.messages.compose import describe_incident
from cfa.messages.description import Situation
from cfa.messages.endings import describe_ending
from cfa.messages.message import MessageContext
from cfa.messages.titles import NO_INVENTORY, describe
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.plain_text import one_line
from fivenines_core.model.resources import owner_of


def incident_view(incident: Incident, inventory: Inventory = NO_INVENTORY) -> dict[str, Any]:
    """Return the INCIDENT of ``docs/reference/api.md``. With an inventory, services go by their titles."""
    services = incident.services or [incident.scope.service or owner_of(incident.scope.resource)]
    return webhook_view(incident, inventory) | {
        "destination_titles": dict(inventory.destinations),
        "notifies": any(map(inventory.notifies, services)),
    }


def webhook_view(incident: Incident, inventory: Inventory) -> dict[str, Any]:
    """Return the incident in a webhook's body, which does not list the other destinations."""
    situation = Situation(incident, inventory, incident.opened_at)
    try:
        description = describe(situation)
        title = description.title
        steps = description.steps if incident.state == "open" else describe_ending(situation, description).steps
    except Exception:  # noqa: BLE001 -- the message names it, and a webhook must get its page
        title, steps = incident.summary, ()
    return incident.to_json() | {
        "title": one_line(title),
        "next_steps": list(steps),
        "time_zone": inventory.time_zone,
        "ended_at": incident.ended_at,
        "duration_seconds": incident.duration_seconds,
    }


def message_view(incident: Incident, context: MessageContext, at: float) -> dict[str, str]:
    """Return the field ``message`` of a single incident: the text that a destination would be sent at ``at``."""
    return {"message": describe_incident(incident, context, at).text}
