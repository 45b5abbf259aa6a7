"""The command ``fivenines incidents``: list, show, acknowledge, annotate and resolve incidents (shell)."""

import json
from typing import Annotated, Any, Literal, NoReturn

import typer
from rich.console import Console

from cfa.incidents.incident import Severity
from fivenines.clients.alarm_engine import NotDone, Unreachable
from fivenines.commands.options import FINDING, ConfigOption, JsonOption, RegionOption, fail, print_json
from fivenines.commands.options_operators import ByOption, CfaOption, judgement, pasted, who
from fivenines.commands.views import incident_table, incident_text

DOES = {"ack": "acknowledge", "note": "note", "resolve": "resolve"}
FORMS = "list · show ID · ack ID · note ID TEXT · resolve ID"


def incidents(
    what: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="[list | show ID | ack ID | note ID TEXT | resolve ID]", help="The action. Default: list."
        ),
    ] = None,
    state: Annotated[
        Literal["open", "closed", "all"], typer.Option("--state", help="Only incidents in this state.")
    ] = "all",
    search: Annotated[
        str, typer.Option("--search", help="Only incidents whose text or notes contain these words.")
    ] = "",
    service: Annotated[str, typer.Option("--service", help="Only incidents of this service.")] = "",
    severity: Annotated[Severity | None, typer.Option("--severity", help="Only incidents of this severity.")] = None,
    limit: Annotated[
        int, typer.Option("--limit", min=1, max=1000, help="Show at most this many, newest first.")
    ] = 1000,
    comment: Annotated[
        str, typer.Option("--comment", help="A comment for ack or resolve, saved in the incident's timeline.")
    ] = "",
    by: ByOption = None,
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """List, show, acknowledge, annotate or resolve incidents.

    The list is sorted newest first. With list and show, the exit status is 1 if an incident shown is open.

    Example: fivenines incidents ack i-20261124-090000-zone-az1 --comment "looking at it"
    """
    arguments = what or ["list"]
    client = judgement(config, cfa)
    try:
        match arguments:
            case ["list"]:
                filters = {"q": pasted(search), "service": pasted(service), "severity": severity or ""}
                _list(client.search({**filters, "state": state, "limit": limit}), state, as_json)
            case ["show", name]:
                _show(client.incident(name), as_json)
            case ["note", name, *text] if text:
                _told(client.about(name, "note", who(by), pasted(" ".join(text))), "note added to", as_json)
            case ["ack" | "resolve" as verb, name]:
                message = {"ack": "acknowledged:", "resolve": "resolved until something fails anew:"}[verb]
                _told(client.about(name, DOES[verb], who(by), pasted(comment)), message, as_json)
            case _:
                fail(f"fivenines incidents: expected one of: {FORMS}")
    except (Unreachable, NotDone) as error:
        fail(f"fivenines incidents: {error}")


def _list(answer: dict[str, Any], state: str, as_json: bool) -> NoReturn:
    matches = answer["incidents"]
    if as_json:
        print_json(matches)
    elif matches:
        Console().print(incident_table(matches))
    else:
        typer.echo(f"no {'' if state == 'all' else state + ' '}incidents")
    if answer.get("total", 0) > len(matches):
        typer.echo(f"These are the newest {len(matches):,} of {answer['total']:,}.", err=True)
    raise typer.Exit(FINDING if any(incident["state"] == "open" for incident in matches) else 0)


def _show(incident: dict[str, Any], as_json: bool) -> NoReturn:
    console = Console()
    text = incident_text(incident, console.width) if console.is_terminal else incident_text(incident)
    typer.echo(json.dumps(incident, indent=2) if as_json else text)
    raise typer.Exit(FINDING if incident["state"] == "open" else 0)


def _told(incident: dict[str, Any], done: str, as_json: bool) -> None:
    if as_json:
        print_json(incident)
    else:
        typer.echo(f"{done} {incident['id']} ({incident['state']}, {incident['severity']})")
