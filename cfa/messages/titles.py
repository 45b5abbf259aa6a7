"""Write the title of an incident: what fails and how, without statistics (pure)."""

from cfa.incidents.incident import Incident


def title_of(incident: Incident) -> str:
    """Return the incident's title."""
    return incident.title or incident.summary.partition(";")[0]
