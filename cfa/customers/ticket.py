"""Open one ticket for each period whose reports wait as drafts, and close it when none is left (shell)."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial

from cfa.delivery.commit import Committer
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.lifecycle import (
    AlarmSignal,
    Detection,
    close_incident,
    incident_id,
    internal_problem_details,
    open_incident,
)
from cfa.reports.model.period import Period
from cfa.state.database import EngineDatabase

WAITING = "drafts_waiting"
NONE_WAITING = "no_drafts_waiting"


class DraftTickets:
    """A ticket's id follows from its period alone. So it is found again after a restart, even if it was resolved by hand."""

    def __init__(self, database: EngineDatabase, committer: Committer, clock: Callable[[], float]) -> None:
        self._database = database
        self._committer = committer
        self._clock = clock
        self._announced: set[str] | None = None

    async def announce(self, waiting: Mapping[str, int]) -> None:
        """Bring the tickets into line with the number of waiting drafts by period."""
        if set(waiting) == self._announced:
            return
        for period, count in waiting.items():
            if await self._database.run(self._database.incident, _ticket_id(period)) is None:
                await self._committer.commit([_open_ticket(period, count, self._clock())])
        await self._committer.decide(partial(_close_tickets, waiting, self._clock()))
        self._announced = set(waiting)


def _ticket_id(period: str) -> str:
    return incident_id(Period.parse(period).end, {"drafts": period.replace("-", "_")})


def _open_ticket(period: str, count: int, now: float) -> IncidentEvent:
    if count == 1:
        summary = f"1 customer's report for {period} is ready to send"
    else:
        summary = f"{count:,} customers' reports for {period} are ready to send"
    details = internal_problem_details({"drafts": period}, now, summary)
    (opened,) = open_incident(Detection(AlarmSignal.TICKET, WAITING, now, details))
    return replace(opened, incident=replace(opened.incident, id=_ticket_id(period)))


def _close_tickets(waiting: Mapping[str, int], now: float, open_incidents: list[Incident]) -> list[IncidentEvent]:
    tickets = [incident for incident in open_incidents if incident.is_about_drafts]
    return [close_incident(ticket, now, NONE_WAITING) for ticket in tickets if ticket.scope["drafts"] not in waiting]
