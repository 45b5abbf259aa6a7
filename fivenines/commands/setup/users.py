"""The commands ``fivenines users``, ``users add`` and ``users remove`` (shell)."""

import time
from pathlib import Path
from typing import Annotated, Any
from urllib.parse import urlsplit

import typer

from fivenines.commands.shared.config_options import ConfigOption
from fivenines.commands.shared.connecting import find_instance, operator_client
from fivenines.commands.shared.errors import exit_on_error
from fivenines.commands.shared.options_operators import CfaOption, escape_invalid_utf8
from fivenines.commands.shared.output import JsonOption, align_columns, fail, print_json, print_warnings
from fivenines_core.model.formatting import duration
from fivenines_core.model.listening import is_loopback
from fivenines_core.model.plain_text import one_line

LOCAL_LINK_WARNING = (
    "nobody on another machine can open this link. Set cfa.console_url to the address at which colleagues reach the "
    "console (and console.host, unless a proxy is in front), run fivenines config reload, and add the user again."
)

app = typer.Typer()
NameArgument = Annotated[str, typer.Argument(metavar="NAME", callback=escape_invalid_utf8, help="The user's name.")]


@app.callback(invoke_without_command=True)
def users(
    context: typer.Context, config: ConfigOption = None, as_json: JsonOption = False, cfa: CfaOption = None
) -> None:
    """List, add or remove the people who sign in to the console.

    Example: fivenines users
    """
    if context.invoked_subcommand:
        if config or as_json or cfa:
            fail(f"Write the options after the command: fivenines users {context.invoked_subcommand} NAME --OPTION")
    elif as_json:
        print_json(_request(config, cfa, "GET")["users"])
    elif rows := [_row(user) for user in _request(config, cfa, "GET")["users"]]:
        typer.echo("\n".join(align_columns([("NAME", "ROLE", "LAST SEEN"), *rows])))
    else:
        typer.echo("No users. Add one: fivenines users add NAME")


@app.command()
def add(
    name: NameArgument,
    viewer: Annotated[bool, typer.Option("--viewer", help="The user may only read.")] = False,
    operator: Annotated[bool, typer.Option("--operator", help="The user may also act. Default for a new one.")] = False,
    config: ConfigOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """Add a user, and print a sign-in link. Run it again for another device; the role stays.

    Example: fivenines users add ann
    """
    if viewer and operator:
        fail("Use either --viewer or --operator.")
    role = "viewer" if viewer else "operator" if operator else None
    link = _request(config, cfa, "POST", fields={"name": name, "role": role})
    if as_json:
        print_json(link)
    else:
        typer.echo(f"Send this link to {one_line(link['name'])} ({link['role']}). It works once, for a day.", err=True)
        typer.echo(link["url"])
    host = urlsplit(link["url"]).hostname
    if not host or is_loopback(host):
        print_warnings([LOCAL_LINK_WARNING])


@app.command()
def remove(name: NameArgument, config: ConfigOption = None, cfa: CfaOption = None) -> None:
    """Remove a user. Their sessions and sign-in links end at once.

    Example: fivenines users remove ann
    """
    _request(config, cfa, "DELETE", name)
    typer.echo(f"Removed {one_line(name)}, and ended their sessions and sign-in links.")


def _row(user: dict[str, Any]) -> tuple[str, ...]:
    seen = user["last_seen_at"]
    return one_line(user["name"]), user["role"], f"{duration(max(0, time.time() - seen))} ago" if seen else "never"


def _request(
    config: Path | None, url: str | None, method: str, name: str = "", fields: dict[str, Any] | None = None
) -> dict[str, Any]:
    with exit_on_error("users"):
        return operator_client(find_instance(config), url).users(method, name, fields)
