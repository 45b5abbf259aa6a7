"""``fivenines status`` and ``fivenines endpoints`` (shell)."""

import time
from typing import Annotated

import typer
from rich.console import Console
from rich.live import Live

from fivenines.clients.judgement import JudgementClient, Unreachable
from fivenines.commands.options import FINDING, ConfigOption, JsonOption, fail, print_json, resolved
from fivenines.commands.views import render


def status(
    config: ConfigOption = None,
    as_json: JsonOption = False,
    once: Annotated[
        bool, typer.Option("--once", help="Print once and exit. Default when the output is not a terminal.")
    ] = False,
    cfa: Annotated[str | None, typer.Option("--cfa", help="URL of the alarm engine's API.")] = None,
) -> None:
    """Show current availability in a live table. Exit status 1 while an incident is open.

    Example: fivenines status --json
    """
    client = JudgementClient.of(resolved(config).cfa, cfa)
    console = Console()
    try:
        if as_json:
            body = client.status()
            print_json(body)
            raise typer.Exit(FINDING if body["incidents_open"] else 0)
        if once or not console.is_terminal:
            shown, incidents = client.now()
            console.print(render(shown, incidents))
            raise typer.Exit(FINDING if any(one["state"] == "open" for one in incidents) else 0)
        _live(client, console)
    except Unreachable as error:
        fail(str(error))
    except KeyboardInterrupt:
        raise typer.Exit from None


def _live(client: JudgementClient, console: Console) -> None:
    with Live(console=console, auto_refresh=False, screen=False) as live:
        while True:
            live.update(render(*client.now()), refresh=True)
            time.sleep(1.0)


def endpoints(
    config: ConfigOption = None,
    as_json: JsonOption = False,
    env: Annotated[
        bool,
        typer.Option("--env", help='Print shell lines that set the credentials: eval "$(fivenines endpoints --env)".'),
    ] = False,
) -> None:
    """Show the store's endpoints and how to use them with boto3 and the AWS CLI.

    Example: eval "$(fivenines endpoints --env)"; aws dynamodb list-tables --endpoint-url http://127.0.1.1:8000
    """
    from fivenines.commands.endpoints import listing, shell_lines  # noqa: PLC0415

    listed = listing(resolved(config))
    if env and listed["secret_access_key"] is None:
        fail("No credentials yet. Run `fivenines up` first.")
    if env:
        typer.echo("\n".join(shell_lines(listed)))
    elif as_json:
        print_json(listed)
    else:
        for endpoint in listed["endpoints"]:
            typer.echo(f"{endpoint['name']:<10} {endpoint['https_url']}  (DNS {listed['dns']}, CA {listed['ca_file']})")
            typer.echo(f"{'':<10} {'  '.join(endpoint['urls'])}")
        lines = shell_lines(listed) if listed["secret_access_key"] else ["none yet: run `fivenines up` first"]
        typer.echo("\nCredentials of the bundled store:\n  " + "\n  ".join(lines))
