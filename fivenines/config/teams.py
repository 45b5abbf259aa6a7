"""Parse the ``teams`` section, and expand a team into routes and escalations of the alarm engine (pure)."""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Annotated, Any

from pydantic import AfterValidator, BeforeValidator, Field

from cfa.config.alerts import Line
from cfa.config.destinations import Destination
from cfa.config.hours import Hours
from fivenines.config.defaults import PositiveSeconds
from fivenines.config.notify import Notices, as_list
from fivenines_core.model.input_kinds import Duration, Words
from fivenines_core.model.settings import Frozen, Holds


def _validate_name(name: str) -> str:
    if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._-]{0,39}", name):
        raise ValueError(
            "a team's name has up to 40 letters without accents, digits, '-', '_' and '.'; use title for more"
        )
    return name


class EscalationStep(Frozen):
    """Further teams to page when nobody has acknowledged in time."""

    after: Annotated[PositiveSeconds, Duration.MINUTES, Holds.PUBLIC] = Field(
        description="The time since the page, such as 10m."
    )
    to: Words = Field(min_length=1, description="The team to page, or a list of them.")


class Team(Frozen):
    """People who are notified about the services that name them as their `team`."""

    title: Annotated[Line | None, Holds.PUBLIC] = Field(
        None, description="The name that people read. Defaults to the team's name."
    )
    notify: Notices = Field((), description="The team's destinations, written as in the top-level `notify`.")
    escalate: Annotated[
        tuple[EscalationStep, ...],
        BeforeValidator(as_list, json_schema_input_type=EscalationStep | list[EscalationStep]),
    ] = Field((), description="Who else is paged if a page about one of the team's services is not acknowledged.")
    tickets: Annotated[Hours | None, Holds.PUBLIC] = Field(
        None,
        description="The hours in `time_zone` that tickets wait for, such as mon-fri 09:00-18:00. Pages never wait.",
    )

    def routes(self, services: list[str], destinations: Sequence[Destination]) -> Iterator[dict[str, Any]]:
        """Yield the routes for the team's services, and for the monitoring that they rely on."""
        for route in routes_to(destinations):
            if services:  # an empty list would match all
                yield route | {"tables": services, "ticket_hours": self.tickets}
            yield route | {"categories": ["monitoring"], "ticket_hours": self.tickets}

    def escalations(self, services: list[str], by_team: Mapping[str, list[Destination]]) -> Iterator[dict[str, Any]]:
        """Yield the escalations of the team's services, given the destinations of all teams."""
        for step in self.escalate:
            if to := [each.name for team in step.to for each in by_team.get(team, ()) if each.pages_someone]:
                yield {"after_seconds": step.after, "to": to, "services": services}


Teams = dict[Annotated[str, AfterValidator(_validate_name)], Team]


def routes_to(destinations: Sequence[Destination]) -> list[dict[str, Any]]:
    """Return a list with one route to these destinations, or an empty list if there are none."""
    # An empty list means all severities. If no destination pages a person, the route takes only tickets, so that a page
    # is treated as having no route and goes to other destinations.
    severities = [] if any(each.pages_someone for each in destinations) else ["ticket"]
    return [{"to": [each.name for each in destinations], "severities": severities}] if destinations else []
