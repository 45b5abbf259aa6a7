"""``fivenines silence add|list|expire``: no notifications about what is known (shell)."""

from typing import Annotated, Any, Literal

import typer

from fivenines.clients.alarm_engine import NotDone, Unreachable
from fivenines.commands.names import AnywayOption, check_scope
from fivenines.commands.options import ConfigOption, JsonOption, RegionOption, fail, print_json, resolved
from fivenines.commands.options_operators import (
    AllOption,
    ByOption,
    CfaOption,
    CommentOption,
    EndOption,
    ForOption,
    ScopeOption,
    StartOption,
    judgement,
    pasted,
    scope_of,
    span,
    who,
)
from fivenines.commands.times import from_until
from fivenines.commands.views import mute_text

silence = typer.Typer(
    help="Stop notifications about known problems; measuring and recording go on.\n\nExample: fivenines silence add --scope zone=az1 --for 1h",
    no_args_is_help=True,
)


@silence.command()
def add(
    scope: ScopeOption = None,
    lasts: ForOption = None,
    start: StartOption = None,
    end: EndOption = None,
    only: Annotated[Literal["read", "write"] | None, typer.Option("--only", help="Silence only incidents that affect no other operations.")] = None,
    severity: Annotated[Literal["watch", "ticket", "page"], typer.Option("--severity", help="Silence only up to this severity.")] = "page",
    comment: CommentOption = "",
    anyway: AnywayOption = False,
    by: ByOption = None,
    config: ConfigOption = None, _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:  # fmt: skip
    """Silence incidents inside a scope. If they spread, they page; if they are still open at the end, they page then.

    Example: fivenines silence add --scope zone=az1 --scope endpoint=fips --for 1h --comment "certificate is being renewed"
    """
    wanted: dict[str, Any] = {"by": who(by), "scope": scope_of(scope), "severity": severity, "comment": pasted(comment)}
    wanted |= span(lasts, start, end) | {"operations": [only] if only else []}
    client = judgement(config, cfa)
    try:
        if not anyway:
            check_scope(wanted["scope"], client, resolved(config))
        made = client.mute("silences", wanted)
    except (Unreachable, NotDone) as error:
        fail(f"fivenines silence add: {error}")
    if as_json:
        print_json(made)
    else:
        when = from_until(made["starts_at"], made["ends_at"])
        typer.echo(f"{made['id']}: {when}; end it with: fivenines silence expire {made['id']}")


@silence.command("list")
def list_(
    everything: AllOption = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """List silences: scope, author, end.

    Example: fivenines silence list --all
    """
    try:
        found = judgement(config, cfa).mutes("silences", everything=everything)
    except (Unreachable, NotDone) as error:
        fail(f"fivenines silence list: {error}")
    if as_json:
        print_json(found)
        return
    for one in found:
        typer.echo(mute_text(one))
    if not found:
        typer.echo("No silences.")


@silence.command()
def expire(
    name: Annotated[str, typer.Argument(metavar="ID", help="As 'fivenines silence list' shows it.")],
    by: ByOption = None,
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """End a silence now. Silenced incidents that are still open page.

    Example: fivenines silence expire s-1f2e3d4c
    """
    try:
        ended = judgement(config, cfa).expire("silences", name, who(by))
    except (Unreachable, NotDone) as error:
        fail(f"fivenines silence expire: {error}")
    if as_json:
        print_json(ended)
    else:
        typer.echo(f"{name} has ended")
