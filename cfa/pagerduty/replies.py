"""Define the parts of PagerDuty's replies that fivenines reads (pure)."""

from datetime import datetime
from typing import Annotated, Any

import msgspec

from cfa.incidents.actions import MAX_AUTHOR_CHARACTERS
from cfa.pagerduty.rules import Acknowledgement
from fivenines_core.model.plain_text import one_line, shorten


class _Acknowledger(msgspec.Struct):
    type: str
    summary: str | None = None

    @property
    def is_person(self) -> bool:
        """False for a service, to which PagerDuty credits an "acknowledge" event such as fivenines' own."""
        return self.type in ("user_reference", "user")

    @property
    def name(self) -> str:
        """The name, in a form that an operator's action accepts."""
        printable = "".join(filter(str.isprintable, one_line(self.summary or "")))
        return shorten(printable.strip(), MAX_AUTHOR_CHARACTERS) or "somebody in PagerDuty"


class _Acknowledgement(msgspec.Struct):
    at: Annotated[datetime, msgspec.Meta(tz=True)]
    acknowledger: _Acknowledger


class PagerDutyIncident(msgspec.Struct):
    """An incident in PagerDuty. It holds one alert, or several if they were grouped or merged."""

    id: str
    status: str
    acknowledgements: list[_Acknowledgement] = []

    def acknowledgements_by_people(self) -> list[Acknowledgement]:
        """Return who has the incident now. Nobody has one that is resolved, or that is triggered again."""
        if self.status != "acknowledged":
            return []
        by_people = [each for each in self.acknowledgements if each.acknowledger.is_person]
        return [Acknowledgement(each.at.timestamp(), each.acknowledger.name) for each in by_people]


class IncidentList(msgspec.Struct):
    """A reply to ``GET /incidents``. ``more`` says that the list goes on."""

    incidents: list[PagerDutyIncident]
    more: bool = False


class _AlertBody(msgspec.Struct):
    details: Any = None
    """The ``custom_details`` of the event that opened the alert."""


class _Alert(msgspec.Struct):
    body: _AlertBody | None = None


class AlertList(msgspec.Struct):
    """A reply to ``GET /incidents/ID/alerts``."""

    alerts: list[_Alert]

    def destinations(self) -> set[str]:
        """Return the names of the destinations to which fivenines sent these alerts."""
        details = [alert.body.details for alert in self.alerts if alert.body]
        return {str(each["sent_to"]) for each in details if isinstance(each, dict) and "sent_to" in each}
