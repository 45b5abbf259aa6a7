"""When an incident ends because what it is about has left the configuration (pure)."""

from collections.abc import Mapping

from cfa.incidents.incident import Incident

NO_LONGER_WATCHED = "no_longer_watched"
UNDER_WAY_SECONDS = 3.0
"""The last results arrive within this time. A failure that begins later shows that something still watches."""


def is_removed(incident: Incident, place: Mapping[str, str], removed: Mapping[str, float], at: float) -> bool:
    """``place``: its scope with all that it lies in. One of a zone or region ends with the last endpoint that failed."""

    def gone(name: str) -> bool:
        return name in removed and incident.first_failure_at < removed[name] + UNDER_WAY_SECONDS <= at

    if names := [f"{key}={place[key]}" for key in ("service", "endpoint") if key in place]:
        return any(map(gone, names))
    endpoints = incident.blast_radius.endpoints if incident.blast_radius else ()
    return bool(endpoints) and all(gone(f"endpoint={name}") for name in endpoints)
