"""Acknowledge, annotate or resolve an incident, or change its public updates, and confirm it (shell)."""

from collections.abc import Sequence
from typing import Any

import typer

from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines.clients.instance import Instance
from fivenines.commands.on_call.publishing import check_addressees, pages_of_latest_update, print_readers
from fivenines.commands.shared.options_operators import escape_invalid_utf8, operator_name
from fivenines.commands.shared.output import fail, print_json
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_reading import read
from fivenines_core.wire.part import parse_name

CONFIRMATIONS = {
    "note": "note added to",
    "publish": "public update added to",
    "retract": "newest public update removed from",
    "acknowledge": "acknowledged:",
    "resolve": "resolved until it fails again:",
}


def services_of_team(incident: Incident, team: str, instance: Instance) -> list[str]:
    """Return the team's services in an incident. Exit if there is none, because naming none would act on all."""
    if team not in instance.services_by_team:
        fail(f"No team {team!r}. Configured: {', '.join(instance.services_by_team) or 'none'}.")
    names = [each.service for each in incident.affected] or [incident.scope.service]
    if not (own := [name for name in instance.services_by_team[team] if name in names]):
        fail(f"No service of {team} is in {incident.id}. To act on all of it, leave out --team.")
    return own


def act_on_incident(
    client: AlarmEngineClient,
    name: str,
    action: str,
    *,
    by: str | None,
    text: str,
    services: Sequence[str] = (),
    as_json: bool,
) -> None:
    """Take an action, by its name in the API. ``services`` limits it to those services."""
    updated = client.update_incident(name, action, operator_name(by), escape_invalid_utf8(text), services)
    whole_services = ",".join(dict.fromkeys(parse_name(name).service for name in services))
    _print_confirmation(updated, CONFIRMATIONS[action] + (f" {whole_services} in" if services else ""), as_json)


def publish_update(
    client: AlarmEngineClient, name: str, *, by: str | None, text: str, to: list[str], as_json: bool
) -> None:
    """Post a public update, and print the status pages that show it."""
    text = escape_invalid_utf8(text)
    to = [escape_invalid_utf8(addressee) for addressee in to]
    check_addressees(client, name, text, to)
    updated = client.publish_update(name, operator_name(by), text, to)
    _print_confirmation(updated, CONFIRMATIONS["publish"], as_json)
    print_readers("update", lambda: pages_of_latest_update(client, read(updated, Incident)), as_json=as_json)


def retract_update(
    client: AlarmEngineClient, name: str, number: int, *, by: str | None, text: str, as_json: bool
) -> None:
    """Remove the public update with this number."""
    updated = client.retract_update(name, operator_name(by), escape_invalid_utf8(text), number)
    _print_confirmation(updated, f"public update {number} removed from", as_json)


def _print_confirmation(response: dict[str, Any], message: str, as_json: bool) -> None:
    if as_json:
        print_json(response)
    else:
        incident = read(response, Incident)
        typer.echo(f"{message} {incident.id} ({incident.state}, {incident.severity})")
