"""The commands ``fivenines status`` (state of all services) and ``fivenines endpoints`` (store addresses) (shell)."""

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
        str | None, typer.Argument(metavar="[SERVICE]", help="Show the details of this service.")
    ] = None,
    detail: Annotated[
        bool, typer.Option("--detail", help="Show probe results by zone, and availability over every time window.")
    ] = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    once: Annotated[
        bool, typer.Option("--once", help="Print once and exit. Default when the output is not a terminal.")
    ] = False,
    cfa: Annotated[str | None, typer.Option("--cfa", help="URL of the alarm engine's API.")] = None,
) -> None:
    """Show the live status of all services, worst first. Exit status 1 if an incident is open.

    Example: fivenines status --json
    """
    configs = resolved_regions(config)
    client = JudgementClient.of(next(iter(configs.values())).cfa, cfa)
    all_regions = len(configs) > 1 and not (service or detail or cfa)
    build_screen = (
        partial(regions_screen, configs) if all_regions else partial(screen, client, service=service, detail=detail)
    )
    console = Console()
    try:
        if as_json:
            body = client.service(service) if service else client.status()
            print_json(body)
            raise typer.Exit(FINDING if body["incidents" if service else "incidents_open"] else 0)
        view, is_open = build_screen(console.width)
        if once or not console.is_terminal:
            console.print(view)
            raise typer.Exit(FINDING if is_open else 0)
        with Live(view, console=console, auto_refresh=False) as live:
            while True:
                time.sleep(1.0)
                live.update(build_screen(console.width)[0], refresh=True)
    except Unreachable as error:
        fail(str(error))
    except NotDone as error:
        fail(f"fivenines status: {error}")
    except KeyboardInterrupt:
        raise typer.Exit from None


def screen(
    client: JudgementClient, width: int, service: str | None = None, *, detail: bool = False
) -> tuple[RenderableType, bool]:
    """Fetch and render one region's status; also return whether an incident is open."""
    if service:
        row = client.service(service)
        return service_detail(row), bool(row["incidents"])
    if not detail:
        with contextlib.suppress(NotDone):  # a standby or an older alarm engine serves only /v1/status
            board = client.services()
            return overview(board, width), bool(board["incidents_open"])
    engine_status, incidents = client.now()
    return render(engine_status, incidents), any(incident["state"] == "open" for incident in incidents)


def endpoints(
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    env: Annotated[
        bool,
        typer.Option(
            "--env", help='Print shell commands that set the address and keys: eval "$(fivenines endpoints --env)".'
        ),
    ] = False,
) -> None:
    """Show the bundled store's addresses and credentials.

    Use them to connect with boto3 or the AWS CLI.

    Example: eval "$(fivenines endpoints --env)"; aws dynamodb list-tables
    """
    from fivenines.commands.endpoints import listing, shell_lines  # noqa: PLC0415

    first, *rest = resolved_regions(config).values()
    listed, others = listing(first), [listing(region_config) for region_config in rest if not is_witness(region_config)]
    if env and listed["secret_access_key"] is None:
        fail("No credentials yet. Run `fivenines up` first.")
    if env:
        typer.echo("\n".join(shell_lines(listed)))
    elif as_json:
        print_json(listed)
    else:
        for region in (listed, *others):
            if others:
                typer.echo(f"Region {region['region']}")
            for endpoint in region["endpoints"]:
                typer.echo(
                    f"{endpoint['name']:<10} {endpoint['https_url']}  (DNS {region['dns']}, CA {region['ca_file']})"
                )
                typer.echo(f"{'':<10} {'  '.join(endpoint['urls'])}")
        lines = shell_lines(listed) if listed["secret_access_key"] else ["none yet: run `fivenines up` first"]
        typer.echo("\nCredentials of the bundled store:\n  " + "\n  ".join(lines))
