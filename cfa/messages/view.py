"""Add the wording to an incident's JSON, so that the API's clients never parse a sentence (pure)."""

from typing import Any

from cfa.incidents.incident import Incident
from cfa.messages.titles import title_of


def incident_view(incident: Incident) -> dict[str, Any]:
    """Return the INCIDENT of ``docs/reference/api.md``."""
    return incident.to_json() | {
        "title": title_of(incident),
        "ended_at": incident.ended_at,
        "duration_seconds": incident.duration_seconds,
    }
