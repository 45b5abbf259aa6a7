"""The messages that incident events lead to at one destination, apart from tickets."""

from collections import Counter
from collections.abc import Iterable

import msgspec

from cfa.delivery.planning.planner import Planner
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.notification import Notification
from cfa.migrations.database.notifications import upgrade_notification


def older_message(incident: Incident, destination: str) -> Notification:
    """Return an incident's page or ticket as release 7a433890 or an earlier one stored it, once it is migrated."""
    kind, at = ("trigger", incident.paged_at) if incident.paged_at else ("ticket", incident.opened_at)
    stored = {"notify": kind, "n": 1, "destination": destination, "at": at, "reason": incident.reason, "labels": {}}
    stored["incident"] = msgspec.json.decode(msgspec.json.encode(incident))
    planner = Planner((destination,), "local")
    planner.recall(incident, (), {}, at)
    upgrade_notification(stored, planner.tracked, planner.routes)
    return msgspec.convert(stored, Notification)


class OnCall:
    """The real planner with one destination. An earlier release has paged it for the incidents in ``paged``."""

    def __init__(self, paged: Iterable[Incident] = ()) -> None:
        self._planner = Planner(("oncall",), "local")
        for incident in paged:
            self._planner.recall(
                incident, [older_message(incident, "oncall")], {"oncall": Counter(trigger=1)}, incident.paged_at
            )

    def kind(self, event: IncidentEvent) -> str | None:
        """Take the next event, and return the kind of the message that it leads to, if any."""
        return next((sent.notify for sent in self._planner.plan(event) if sent.notify != "ticket"), None)


def with_kinds(
    events: Iterable[IncidentEvent], paged: Iterable[Incident] = ()
) -> list[tuple[IncidentEvent, str | None]]:
    """Return each event of a story with the kind of the message that it leads to, if any."""
    on_call = OnCall(paged)
    return [(event, on_call.kind(event)) for event in events]


def messages(events: Iterable[IncidentEvent], paged: Iterable[Incident] = ()) -> list[tuple[IncidentEvent, str]]:
    """Return the events of a story that lead to a message, each with its kind."""
    return [(event, kind) for event, kind in with_kinds(events, paged) if kind]
