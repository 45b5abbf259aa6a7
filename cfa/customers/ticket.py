"""Open one ticket for each period whose reports wait as drafts, and close it when none is left (shell)."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial

from cfa.delivery.committing.commit import Committer
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import AlarmSignal, Detection, close_incident, internal_problem_details, open_incident
from cfa.reports.model.period import Period
from cfa.state.database import EngineDatabase
from fivenines_core.wire.incident_id import incident_id
from fivenines_core.wire.scope import Scope

WAITING = "drafts_waiting"
NONE_WAITING = "no_drafts_waiting"


class DraftTickets:
    """A ticket's id follows from its period. So it is found again after a restart, even if it was resolved by hand."""

    def __init__(self, database: EngineDatabase, committer: Committer, clock: Callable[[], float]) -> None:
        self._database = database
        self._committer = committer
        self._clock = clock
        self._announced: tuple[Mapping[str, int], Mapping[str, float]] | None = None

    async def announce(self, waiting: Mapping[str, int], ready_at: Mapping[str, float]) -> None:
        """Bring the tickets into line with each period's number of waiting drafts, and the time of its newest."""
        if (waiting, ready_at) == self._announced:
            return
        now = self._clock()
        for period, drafts in waiting.items():
            if ticket_id := await self._missing_ticket(period, ready_at.get(period, now)):
                await self._committer.commit([_open_ticket(ticket_id, period, drafts, now)])
        await self._committer.decide(partial(_close_tickets, waiting, now))
        self._announced = (waiting, ready_at)

    async def _missing_ticket(self, period: str, ready_at: float) -> str | None:
        """Return the id for a new ticket, unless one has been open since ``ready_at``.

        Tokyo's reports may all have been sent before the same month ends in New York.
        """
        number = 1
        while ticket := await self._database.run(self._database.incident, _ticket_id(period, number)):
            if ticket.closed_at is None or ticket.closed_at >= ready_at:
                return None
            number += 1
        return _ticket_id(period, number)


def _ticket_id(period: str, number: int) -> str:
    first = incident_id(Period.parse(period).end, {"drafts": period.replace("-", "_")})
    return first if number == 1 else f"{first}-{number}"


def _open_ticket(ticket_id: str, period: str, count: int, now: float) -> IncidentEvent:
    if count == 1:
        summary = f"1 customer's report for {period} is ready to send"
    else:
        summary = f"{count:,} customers' reports for {period} are ready to send"
    details = internal_problem_details(Scope(drafts=period), now, summary)
    (opened,) = open_incident(Detection(AlarmSignal.TICKET, WAITING, now, details))
    return replace(opened, incident=replace(opened.incident, id=ticket_id))


def _close_tickets(waiting: Mapping[str, int], now: float, open_incidents: list[Incident]) -> list[IncidentEvent]:
    tickets = [incident for incident in open_incidents if incident.is_about_drafts]
    return [close_incident(ticket, now, NONE_WAITING) for ticket in tickets if ticket.scope.drafts not in waiting]
