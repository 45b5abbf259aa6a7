"""The command ``fivenines incidents``: list, show, acknowledge, annotate, publish, resolve or exclude (shell)."""

import json
from collections.abc import Sequence
from typing import Annotated, Any, Literal, NoReturn

import typer
from rich.console import Console

from fivenines.clients.alarm_engine import AlarmEngineClient, EngineUnreachable, RequestRejected
from fivenines.clients.instance import Instance
from fivenines.commands.display.views import exclusion_lines, incident_table, incident_text
from fivenines.commands.on_call.excluding import exclude_incident, print_outages, undo_exclusion
from fivenines.commands.on_call.publishing import check_addressees, pages_of_latest_update, print_readers
from fivenines.commands.shared.config_options import ConfigOption, RegionOption
from fivenines.commands.shared.confirming import YesOption
from fivenines.commands.shared.connecting import COMPUTING_TIMEOUT_SECONDS, find_instance, operator_client
from fivenines.commands.shared.flag_kinds import names_option, warn
from fivenines.commands.shared.name_checks import suggest_names
from fivenines.commands.shared.options_operators import ByOption, CfaOption, escape_invalid_utf8, operator_name
from fivenines.commands.shared.output import FINDING, JsonOption, fail, print_json
from fivenines_core.model.outage_id import parse_outage_id
from fivenines_core.model.status_page import is_part
from fivenines_core.model.subject import owner_of
from fivenines_core.wire.api_exclusions import ExcludeBody
from fivenines_core.wire.api_incidents import Incident, Incidents
from fivenines_core.wire.api_reading import read
from fivenines_core.wire.incident import Severity

API_ACTIONS = {"ack": "acknowledge", "retract": "retract", "resolve": "resolve"}
USAGE_FORMS = (
    "list · outages · show ID · ack ID · note ID TEXT · publish ID TEXT · retract ID · resolve ID · exclude ID"
)
CONFIRMATIONS = {
    "note": "note added to",
    "publish": "public update added to",
    "retract": "newest public update removed from",
    "acknowledge": "acknowledged:",
    "resolve": "resolved until it fails again:",
}
ActionArgument = Annotated[
    list[str] | None,
    typer.Argument(metavar=f"[{USAGE_FORMS.replace('·', '|')}]", help="The action. Default: list."),
]
ServiceOption = Annotated[
    list[str] | None,
    names_option(
        "--service",
        "Only incidents of this service, or of a part such as api/acme. With ack: only these, as in blog,shop.",
    ),
]
StateOption = Annotated[
    Literal["open", "closed", "all"],
    typer.Option("--state", case_sensitive=False, help="Only incidents in this state."),
]
SearchOption = Annotated[str, typer.Option("--search", help="Only incidents whose text or notes contain these words.")]
ToOption = Annotated[
    list[str] | None, names_option("--to", "With publish: parts such as api/acme, services, or /status.")
]
CommentOption = Annotated[
    str, typer.Option("--comment", help="A private comment for ack, retract or resolve, saved in the timeline.")
]
UpdateOption = Annotated[
    int | None, typer.Option("--update", min=1, help="With retract: the number that show prints. Default: the newest.")
]
ForOption = Annotated[
    list[str] | None, names_option("--for", "With exclude: only these services, or parts such as api/acme.")
]
ReasonOption = Annotated[str, typer.Option("--reason", help="With exclude: the reason, which no customer sees.")]
PublicReasonOption = Annotated[str, typer.Option("--public-reason", help="With exclude: a reason for customers.")]
MonthOption = Annotated[str, typer.Option("--month", help="With outages: a month such as 2026-11. Default: 30 days.")]
UndoOption = Annotated[bool, typer.Option("--undo", help="With exclude: count the downtime again.")]


def incidents(
    what: ActionArgument = None,
    state: StateOption = "all",
    search: SearchOption = "",
    service: ServiceOption = None,
    team: Annotated[str, typer.Option("--team", help="With ack: only this team's services.")] = "",
    severity: Annotated[Severity | None, typer.Option("--severity", help="Only incidents of this severity.")] = None,
    blips: Annotated[bool, typer.Option("--blips", help="List the outages that were too short to page.")] = False,
    limit: Annotated[int, typer.Option("--limit", min=1, max=1000, help="Show at most this many.")] = 1000,
    month: MonthOption = "",
    comment: CommentOption = "",
    to: ToOption = None,
    update: UpdateOption = None,
    only_for: ForOption = None,
    reason: ReasonOption = "",
    public_reason: PublicReasonOption = "",
    undo: UndoOption = False,
    yes: YesOption = False,
    by: ByOption = None,
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """List, show, acknowledge, annotate, resolve or exclude incidents, or post a public update.

    The list is sorted newest first. With list and show, the exit status is 1 if an incident shown is open.

    A note is private. The text of publish appears on the status pages that the command prints; retract removes such an update.

    With exclude, the incident's downtime no longer counts. It first shows whose figures change, and asks.

    With outages, it lists the downtime of one --service, also where there was no incident. Show and exclude take these ids too.

    Example: fivenines incidents ack i-20261124-090000-service-shop --comment "looking at it"

    Example: fivenines incidents publish i-20261124-090000-service-shop "We found the cause and are deploying a fix."

    Example: fivenines incidents publish i-20261124-090000-service-api "We are restoring your data." --to api/acme

    Example: fivenines incidents retract i-20261124-090000-service-shop --update 2

    Example: fivenines incidents outages --service api/acme --month 2026-11

    Example: fivenines incidents exclude i-20261124-090000-service-api --for api/acme --reason "their own firewall"
    """
    instance = find_instance(config)
    client = operator_client(instance, cfa)
    patient_client = operator_client(instance, cfa, COMPUTING_TIMEOUT_SECONDS)
    services = [escape_invalid_utf8(name) for name in service or () if name]
    filters = {"q": escape_invalid_utf8(search), "service": ",".join(services), "severity": severity or ""}
    filters["blips"] = "only" if blips else "exclude"
    try:
        match what or ["list"]:
            case [verb, *_] if update is not None and verb != "retract":
                fail("fivenines incidents: --update is only for retract ID.")
            case [verb, *_] if month and verb != "outages":
                fail("fivenines incidents: --month is only for outages.")
            case ["exclude", *_] if service or team or to or comment:
                # Ignoring the option would erase the downtime of every customer.
                fail("fivenines incidents exclude: say whose downtime with --for, and why with --reason.")
            case ["exclude", name]:
                body = ExcludeBody(
                    by=operator_name(by),
                    reason=escape_invalid_utf8(reason),
                    public_reason=escape_invalid_utf8(public_reason),
                    services=tuple(map(escape_invalid_utf8, only_for or ())),
                )
                change = undo_exclusion if undo else exclude_incident
                change(patient_client, name, body, yes=yes, as_json=as_json)
            case _ if only_for or reason or public_reason or undo:
                fail("fivenines incidents: --for, --reason, --public-reason and --undo are only for exclude ID.")
            case ["publish", *_] if any(map(is_part, services)):
                # Ignoring the option would show everybody what is meant for one customer.
                fail("fivenines incidents: say whom the update is for with --to, not with --service.")
            case ["publish", name, *text] if text and not team:
                _publish(client, name, by=by, text=" ".join(text), to=to or [], as_json=as_json)
            case _ if to:
                fail("fivenines incidents: --to is only for publish ID TEXT.")
            case ["ack", name] if team and not services:
                own = _failing_services(client.incident(name), team, instance)
                _update(client, name, "acknowledge", by=by, text=comment, services=own, as_json=as_json)
            case ["list"] if team:
                fail("fivenines incidents: --team is only for ack. To narrow the list, use --service.")
            case _ if team:
                fail("fivenines incidents: write ack ID --team NAME, without --service.")
            case ["list"] if len(services) > 1:
                fail("fivenines incidents: the list takes one --service. Run the command once for each.")
            case ["list"]:
                found = client.search_json({**filters, "state": state, "limit": limit})
                if services and not found["incidents"]:
                    _warn_if_unknown(services[0], client, instance)
                _print_list(found, state, as_json)
            case ["outages"] if len(services) == 1:
                print_outages(patient_client.outages_json(services[0], month), as_json=as_json)
            case ["outages", *_]:
                fail("fivenines incidents outages: name one service or part, as in --service api/acme.")
            case ["show", name] if parse_outage_id(name):
                print_outages(patient_client.outage_json(name), as_json=as_json)
            case ["show", name]:
                _print_incident(client, name, as_json)
            case ["retract", name] if update is not None:
                updated = client.retract_update(name, operator_name(by), escape_invalid_utf8(comment), update)
                _print_confirmation(updated, f"public update {update} removed from", as_json)
            case ["note", name, *text] if text:
                _update(client, name, "note", by=by, text=" ".join(text), as_json=as_json)
            case ["ack" | "retract" | "resolve" as verb, name]:
                _update(client, name, API_ACTIONS[verb], by=by, text=comment, services=services, as_json=as_json)
            case _:
                fail(f"fivenines incidents: expected one of: {USAGE_FORMS}")
    except (EngineUnreachable, RequestRejected) as error:
        fail(f"fivenines incidents: {error}")


def _failing_services(incident: Incident, team: str, instance: Instance) -> list[str]:
    """Return the team's failing services. Exit if there is none, because naming none would acknowledge all."""
    if team not in instance.services_by_team:
        fail(f"No team {team!r}. Configured: {', '.join(instance.services_by_team) or 'none'}.")
    if incident.affected:
        failing = [each.service for each in incident.affected if each.state == "failing"]
    else:
        failing = [incident.scope.get("service", "")]
    if not (own := [name for name in instance.services_by_team[team] if name in failing]):
        fail(f"No service of {team} is failing in {incident.id}. To acknowledge all of it, leave out --team.")
    return own


def _warn_if_unknown(service: str, client: AlarmEngineClient, instance: Instance) -> None:
    """Warn of an unknown service, so that the empty list for a misspelt name is not taken for good news.

    It is not an error, because the service may have existed and been removed.
    """
    if not instance.services or is_part(service) or service in instance.services:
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


def _print_incident(client: AlarmEngineClient, name: str, as_json: bool) -> NoReturn:
    response = client.incident_json(name)
    console, incident = Console(), read(response, Incident)
    text = incident_text(incident, console.width) if console.is_terminal else incident_text(incident)
    typer.echo(json.dumps(response, indent=2) if as_json else text)
    if not as_json and any(entry.event == "excluded" for entry in incident.timeline):
        for line in exclusion_lines(client.exclusions(name), incident.time_zone):
            typer.echo(line)
    raise typer.Exit(FINDING if incident.state == "open" else 0)


def _update(
    client: AlarmEngineClient,
    name: str,
    action: str,
    *,
    by: str | None,
    text: str,
    services: Sequence[str] = (),
    as_json: bool,
) -> None:
    updated = client.update_incident(name, action, operator_name(by), escape_invalid_utf8(text), services)
    whole_services = ",".join(dict.fromkeys(map(owner_of, services)))
    _print_confirmation(updated, CONFIRMATIONS[action] + (f" {whole_services} in" if services else ""), as_json)


def _publish(client: AlarmEngineClient, name: str, *, by: str | None, text: str, to: list[str], as_json: bool) -> None:
    text = escape_invalid_utf8(text)
    to = [escape_invalid_utf8(addressee) for addressee in to]
    check_addressees(client, name, text, to)
    updated = client.publish_update(name, operator_name(by), text, to)
    _print_confirmation(updated, CONFIRMATIONS["publish"], as_json)
    print_readers("update", lambda: pages_of_latest_update(client, read(updated, Incident)), as_json=as_json)


def _print_confirmation(response: dict[str, Any], message: str, as_json: bool) -> None:
    if as_json:
        print_json(response)
    else:
        incident = read(response, Incident)
        typer.echo(f"{message} {incident.id} ({incident.state}, {incident.severity})")
