"""``fivenines status`` and ``fivenines endpoints`` (shell)."""

import contextlib
import time
from functools import partial
from typing import Annotated

import typer
from rich.console import Console, RenderableType
from rich.live import Live

from fivenines.clients.alarm_engine import JudgementClient, NotDone, Unreachable
from fivenines.commands.options import (
    FINDING,
    ConfigOption,
    JsonOption,
    RegionOption,
    fail,
    print_json,
    resolved_regions,
)
from fivenines.commands.overview import overview, service_detail
from fivenines.commands.region_status import regions_screen
from fivenines.commands.views import render
from fivenines.config.regions import is_witness


def status(
    service: Annotated[
        str | None, typer.Argument(metavar="[SERVICE]", help="Show this service's checks and parts.")
    ] = None,
    detail: Annotated[bool, typer.Option("--detail", help="Show the whole matrix and every rolling window.")] = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    once: Annotated[
        bool, typer.Option("--once", help="Print once and exit. Default when the output is not a terminal.")
    ] = False,
    cfa: Annotated[str | None, typer.Option("--cfa", help="URL of the alarm engine's API.")] = None,
) -> None:
    """Show services live on one screen, worst first. Exit status 1 while an incident is open.

    Example: fivenines status --json
    """
    configs = resolved_regions(config)
    client = JudgementClient.of(next(iter(configs.values())).cfa, cfa)
    of_all = len(configs) > 1 and not (service or detail or cfa)
    look = partial(regions_screen, configs) if of_all else partial(screen, client, service=service, detail=detail)
    console = Console()
    try:
        if as_json:
            body = client.service(service) if service else client.status()
            print_json(body)
            raise typer.Exit(FINDING if body["incidents" if service else "incidents_open"] else 0)
        shown, is_open = look(console.width)
        if once or not console.is_terminal:
            console.print(shown)
            raise typer.Exit(FINDING if is_open else 0)
        with Live(shown, console=console, auto_refresh=False) as live:
            while True:
                time.sleep(1.0)
                live.update(look(console.width)[0], refresh=True)
    except Unreachable as error:
        fail(str(error))
    except NotDone as error:
        fail(f"fivenines status: {error}")
    except KeyboardInterrupt:
        raise typer.Exit from None


def screen(
    client: JudgementClient, width: int, service: str | None = None, *, detail: bool = False
) -> tuple[RenderableType, bool]:
    """What to show, and whether an incident is open."""
    if service:
        row = client.service(service)
        return service_detail(row), bool(row["incidents"])
    if not detail:
        with contextlib.suppress(NotDone):  # a standby and an older alarm engine have only the status
            board = client.services()
            return overview(board, width), bool(board["incidents_open"])
    shown, incidents = client.now()
    return render(shown, incidents), any(one["state"] == "open" for one in incidents)


def endpoints(
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    env: Annotated[
        bool,
        typer.Option("--env", help='Print shell lines that set address and keys: eval "$(fivenines endpoints --env)".'),
    ] = False,
) -> None:
    """Show the store's endpoints and how to use them with boto3 and the AWS CLI.

    Example: eval "$(fivenines endpoints --env)"; aws dynamodb list-tables
    """
    from fivenines.commands.endpoints import listing, shell_lines  # noqa: PLC0415

    first, *rest = resolved_regions(config).values()
    listed, others = listing(first), [listing(its) for its in rest if not is_witness(its)]
    if env and listed["secret_access_key"] is None:
        fail("No credentials yet. Run `fivenines up` first.")
    if env:
        typer.echo("\n".join(shell_lines(listed)))
    elif as_json:
        print_json(listed)
    else:
        for its in (listed, *others):
            if others:
                typer.echo(f"Region {its['region']}")
            for endpoint in its["endpoints"]:
                typer.echo(f"{endpoint['name']:<10} {endpoint['https_url']}  (DNS {its['dns']}, CA {its['ca_file']})")
                typer.echo(f"{'':<10} {'  '.join(endpoint['urls'])}")
        lines = shell_lines(listed) if listed["secret_access_key"] else ["none yet: run `fivenines up` first"]
        typer.echo("\nCredentials of the bundled store:\n  " + "\n  ".join(lines))
