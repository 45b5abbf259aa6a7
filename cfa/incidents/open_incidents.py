"""Keep the open and recently closed incidents of the simple rule detectors, turning detections into events (pure).

A *detection* is a detector's report that a problem has begun, changed or ended, such as an expiring certificate.
"""

from typing import Any, TypedDict

import msgspec

from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import AlarmState, Detection, apply_detection

MAX_CLOSED_KEPT = 40


class StoredIncidents(TypedDict):
    """The form of :class:`OpenIncidents` in a snapshot."""

    open: dict[str, Incident]
    closed: list[Incident]


class OpenIncidents:
    """The open incidents, at most one for each key, plus the most recently closed ones.

    An incident's key is ``detection.key``, which names its detector, unless :meth:`record` is given another.
    """

    def __init__(self) -> None:
        self.open: dict[str, Incident] = {}
        self.closed: list[Incident] = []

    def record(self, detection: Detection, key: str | None = None) -> list[IncidentEvent]:
        """Apply a detection and return the resulting events; there are none if it changes nothing."""
        key = key or detection.key
        old = self.open.get(key)
        state = AlarmState.OK if old is None else AlarmState.ALARM
        _, events = apply_detection(old, state, detection)
        if not events:
            return []
        incident = events[-1].incident
        if incident.state == "open":
            self.open[key] = incident
        else:
            del self.open[key]
            self.closed = [*self.closed, incident][-MAX_CLOSED_KEPT:]
        return events

    def state(self) -> StoredIncidents:
        """Return the state to store in a snapshot."""
        return StoredIncidents(open=self.open, closed=self.closed)

    def load(self, state: dict[str, Any]) -> None:
        """Restore the state returned by :meth:`state`."""
        self.open = msgspec.convert(state["open"], dict[str, Incident])
        self.closed = msgspec.convert(state["closed"], list[Incident])
