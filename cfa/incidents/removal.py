"""Detect incidents that should close because their service or check was removed from the configuration (pure)."""

from collections.abc import Mapping

from cfa.incidents.incident import Incident

NO_LONGER_WATCHED = "no_longer_watched"
"""The reason for closing an incident whose service, check or DynamoDB endpoint was removed."""
NO_RECENT_RESULTS = "no_recent_results"
"""The reason with which a detector closes a ticket when no recent result shows whether its warning still holds."""
IN_FLIGHT_SECONDS = 3.0
"""The time for in-flight results to arrive after a removal.

A failure that begins later than this shows that the service or check is still being probed.
"""


def is_removed(incident: Incident, full_scope: Mapping[str, str], removed: Mapping[str, float], at: float) -> bool:
    """Return whether the service or check that an incident is about has been removed.

    ``removed`` maps names such as ``service=shop`` to the time of removal. ``full_scope`` is the incident's scope plus
    the scopes that contain it, such as a check's service. A zone or region incident counts as removed once all of
    its failed checks are.
    """

    def was_removed(name: str) -> bool:
        if name not in removed:
            return False
        last_result_at = removed[name] + IN_FLIGHT_SECONDS
        return incident.first_failure_at < last_result_at <= at

    names = [f"{key}={full_scope[key]}" for key in ("service", "endpoint") if key in full_scope]
    if names:
        return any(was_removed(name) for name in names)
    checks = incident.blast_radius.checks
    return bool(checks) and all(was_removed(f"endpoint={check}") for check in checks)
