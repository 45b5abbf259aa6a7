"""Print the list of incidents, or one incident, for ``fivenines incidents`` (shell)."""

import json
from collections.abc import Sequence
from typing import Any, NoReturn

import typer
from rich.console import Console

from fivenines.clients.alarm_engine import AlarmEngineClient, RequestRejected
from fivenines.clients.instance import Instance
from fivenines.commands.display.views import exclusion_lines, incident_table, incident_text
from fivenines.commands.shared.flag_kinds import warn
from fivenines.commands.shared.name_checks import suggest_names
from fivenines.commands.shared.options_operators import escape_invalid_utf8
from fivenines.commands.shared.output import FINDING, fail, print_json
from fivenines_core.wire.api_incidents import Incident, Incidents
from fivenines_core.wire.api_reading import read
from fivenines_core.wire.incident import Severity
from fivenines_core.wire.part import parse_part


def list_incidents(
    client: AlarmEngineClient,
    instance: Instance,
    *,
    services: Sequence[str],
    search: str,
    severity: Severity | None,
    blips: bool,
    state: str,
    limit: int,
    as_json: bool,
) -> NoReturn:
    """Print the matching incidents and exit, with status 1 if one of them is open."""
    if len(services) > 1:
        fail("fivenines incidents: the list takes one --service. Run the command once for each.")
    service = services[0] if services else ""
    found = client.search_json(
        {
            "q": escape_invalid_utf8(search),
            "service": service,
            "severity": severity or "",
            "blips": "only" if blips else "exclude",
            "state": state,
            "limit": limit,
        }
    )
    if service and not found["incidents"]:
        _warn_if_unknown(service, client, instance)
    _print_list(found, state, as_json)


def _warn_if_unknown(service: str, client: AlarmEngineClient, instance: Instance) -> None:
    """Warn of an unknown service, so that the empty list for a misspelt name is not taken for good news.

    It is not an error, because the service may have existed and been removed.
    """
    if not instance.services or parse_part(service) or service in instance.services:
        return
    try:
        client.service(service)  # the alarm engine also knows the store, and the services that only send counts
    except RequestRejected:
        warn("--service", f"no service is called {service!r} now. {suggest_names(service, instance.services)}")


def _print_list(response: dict[str, Any], state: str, as_json: bool) -> NoReturn:
    found = read(response, Incidents)
    if as_json:
        print_json(response["incidents"])
    elif found.incidents:
        Console().print(incident_table(found.incidents))
    else:
        typer.echo(f"no {'' if state == 'all' else state + ' '}incidents")
    if found.total > len(found.incidents):
        typer.echo(f"These are the newest {len(found.incidents):,} of {found.total:,}.", err=True)
    raise typer.Exit(FINDING if any(incident.state == "open" for incident in found.incidents) else 0)


def show_incident(client: AlarmEngineClient, name: str, *, as_json: bool) -> NoReturn:
    """Print an incident and exit, with status 1 if it is open."""
    response = client.incident_json(name)
    console, incident = Console(), read(response, Incident)
    text = incident_text(incident, console.width) if console.is_terminal else incident_text(incident)
    typer.echo(json.dumps(response, indent=2) if as_json else text)
    if not as_json and any(entry.event == "excluded" for entry in incident.timeline):
        for line in exclusion_lines(client.exclusions(name), incident.time_zone):
            typer.echo(line)
    raise typer.Exit(FINDING if incident.state == "open" else 0)
