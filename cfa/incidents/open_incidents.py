"""What is open of one ordered input, and what ended lately: detections in, incident events out (pure)."""

from typing import Any

import msgspec

from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import Detection, State, advanced

CLOSED_KEPT = 40


class OpenIncidents:
    """At most one open incident of each detector, by the key of its detections."""

    def __init__(self) -> None:
        self.open: dict[str, Incident] = {}
        self.closed: list[Incident] = []

    def take(self, found: Detection) -> list[IncidentEvent]:
        """What follows from a detection; nothing when it says what is known."""
        old = self.open.get(found.key)
        _, events = advanced(old, State.OK if old is None else State.ALARM, found)
        for event in events:
            self.open[found.key] = event.incident
        if events and events[-1].incident.state == "closed":
            self.closed = [*self.closed[1 - CLOSED_KEPT :], self.open.pop(found.key)]
        return events

    def state(self) -> dict[str, Any]:
        """For the snapshot."""
        return {
            "open": {key: one.to_json() for key, one in self.open.items()},
            "closed": [one.to_json() for one in self.closed],
        }

    def load(self, state: dict[str, Any]) -> None:
        """Takes a :meth:`state` back."""
        self.open = msgspec.convert(state["open"], dict[str, Incident])
        self.closed = msgspec.convert(state["closed"], list[Incident])
