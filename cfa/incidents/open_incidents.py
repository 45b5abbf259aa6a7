"""Keep the open and recently closed incidents of the simple rule detectors, turning detections into events (pure).

A *detection* is a detector's report that a problem has begun, changed or ended, such as an expiring certificate.
"""

from typing import Any

import msgspec

from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import AlarmState, Detection, apply_detection

MAX_CLOSED_KEPT = 40


class OpenIncidents:
    """At most one open incident per key, by default its detector's, plus the most recently closed ones."""

    def __init__(self) -> None:
        self.open: dict[str, Incident] = {}
        self.closed: list[Incident] = []

    def record(self, detection: Detection, key: str | None = None) -> list[IncidentEvent]:
        """Apply a detection and return the resulting events; there are none if it changes nothing."""
        key = key or detection.key
        old = self.open.get(key)
        _, events = apply_detection(old, AlarmState.OK if old is None else AlarmState.ALARM, detection)
        for event in events:
            self.open[key] = event.incident
        if events and events[-1].incident.state == "closed":
            self.closed = [*self.closed[1 - MAX_CLOSED_KEPT :], self.open.pop(key)]
        return events

    def state(self) -> dict[str, Any]:
        """Return the state to store in a snapshot."""
        return {
            "open": {key: incident.to_json() for key, incident in self.open.items()},
            "closed": [incident.to_json() for incident in self.closed],
        }

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        self.open = msgspec.convert(state["open"], dict[str, Incident])
        self.closed = msgspec.convert(state["closed"], list[Incident])
