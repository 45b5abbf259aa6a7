"""``fivenines incidents``: list them, and what operators do about one (shell)."""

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
        typer.Argument(metavar="[list | show ID | ack ID | note ID TEXT | resolve ID]", help="Default: list."),
    ] = None,
    state: Annotated[
        Literal["open", "closed", "all"], typer.Option("--state", help="Only incidents in this state.")
    ] = "all",
    search: Annotated[str, typer.Option("--search", help="Only those with these words, also in notes.")] = "",
    service: Annotated[str, typer.Option("--service", help="Only those of this service.")] = "",
    severity: Annotated[Severity | None, typer.Option("--severity", help="Only those of this severity.")] = None,
    limit: Annotated[int, typer.Option("--limit", min=1, max=1000, help="Only so many, the newest.")] = 1000,
    comment: Annotated[
        str, typer.Option("--comment", help="The reason, for ack and resolve; kept in the timeline.")
    ] = "",
    by: ByOption = None,
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """List incidents, newest first, or show, acknowledge, annotate or resolve one. Exit status 1 while one is open.

    Example: fivenines incidents ack i-20261124-090000-zone-az1 --comment "looking at it"
    """
    words = what or ["list"]
    client = judgement(config, cfa)
    try:
        match words:
            case ["list"]:
                wanted = {"q": pasted(search), "service": pasted(service), "severity": severity or ""}
                _list(client.search({**wanted, "state": state, "limit": limit}), state, as_json)
            case ["show", name]:
                _show(client.incident(name), as_json)
            case ["note", name, *text] if text:
                _told(client.about(name, "note", who(by), pasted(" ".join(text))), "note added to", as_json)
            case ["ack" | "resolve" as verb, name]:
                done = {"ack": "acknowledged:", "resolve": "resolved until something fails anew:"}[verb]
                _told(client.about(name, DOES[verb], who(by), pasted(comment)), done, as_json)
            case _:
                fail(f"fivenines incidents: expected one of: {FORMS}")
    except (Unreachable, NotDone) as error:
        fail(f"fivenines incidents: {error}")


def _list(answer: dict[str, Any], state: str, as_json: bool) -> NoReturn:
    found = answer["incidents"]
    if as_json:
        print_json(found)
    elif found:
        Console().print(incident_table(found))
    else:
        typer.echo(f"no {'' if state == 'all' else state + ' '}incidents")
    if answer.get("total", 0) > len(found):
        typer.echo(f"These are the newest {len(found):,} of {answer['total']:,}.", err=True)
    raise typer.Exit(FINDING if any(incident["state"] == "open" for incident in found) else 0)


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
