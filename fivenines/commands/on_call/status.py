"""The command ``fivenines status``: show the state of all services (shell)."""

import contextlib
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Annotated, Any

import msgspec
import typer
from rich.console import Console, Group, RenderableType
from rich.live import Live
from rich.text import Text

from fivenines.clients.alarm_engine import AlarmEngineClient, EngineUnreachable, RequestRejected
from fivenines.commands.display.overview import render_locations, render_overview, render_service_detail
from fivenines.commands.display.part_views import parts_lines, render_part
from fivenines.commands.display.recorded_lines import recorded_in_short
from fivenines.commands.display.views import render_status
from fivenines.commands.shared.command_table import definition_at
from fivenines.commands.shared.config_options import ConfigOption, RegionOption
from fivenines.commands.shared.connecting import find_instance, reading_client
from fivenines.commands.shared.gap_commands import events_with_commands
from fivenines.commands.shared.output import FINDING, JsonOption, fail, print_json
from fivenines.commands.shared.unknown_commands import unknown_with_commands
from fivenines.embedded.dynamodb_wiring import RENDER_DEMO_REGIONS
from fivenines_core.model import unknown_events
from fivenines_core.model.gap_wording import MAX_NAMED, named_gaps
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.wire.api_parts import Parts, PartWithOutages
from fivenines_core.wire.api_services import ServiceDetail
from fivenines_core.wire.part import parse_part
lazy from fivenines.commands.shared.options import load_region_configs

PARTS_WAIT_SECONDS = 3.0

type ScreenBuilder = Callable[[int], tuple[RenderableType, bool]]
"""Given the width, returns a screen and whether an incident is open."""


def status(
    service: Annotated[
        str | None,
        typer.Argument(
            metavar="[SERVICE[/PART]]", help="Show the details of this service, or the uptime of one tenant or route."
        ),
    ] = None,
    detail: Annotated[
        bool, typer.Option("--detail", help="Show probe results by zone, and availability over every time window.")
    ] = False,
    team: Annotated[str, typer.Option("--team", help="Show only the services of this team.")] = "",
    group: Annotated[str, typer.Option("--group", metavar="TITLE", help="Show only the services of this group.")] = "",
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
    filters = {key: value for key, value in (("team", team), ("group", group)) if value}
    if filters and (service or detail):
        fail(f"fivenines status: --{next(iter(filters))} shows an overview; leave out SERVICE and --detail.")
    service, part = _service_and_part(service or "")
    client, regions_screen = _connect(config, cfa)
    build_screen: ScreenBuilder = partial(render_screen, client, service=service, detail=detail, filters=filters)
    if regions_screen and not (service or detail or filters or cfa):
        build_screen = regions_screen
    if part:
        build_screen = partial(_render_part_screen, client, service, part)
    console = Console()
    try:
        if as_json:
            body, is_open = _part_json(client, service, part) if part else _json_body(client, service, filters)
            print_json(body)
            raise typer.Exit(FINDING if is_open else 0)
        view, is_open = build_screen(console.width)
        if once or not console.is_terminal:
            console.print(view)
            raise typer.Exit(FINDING if is_open else 0)
        with Live(view, console=console, auto_refresh=False) as live:
            while True:
                time.sleep(1.0)
                live.update(build_screen(console.width)[0], refresh=True)
    except EngineUnreachable as error:
        fail(str(error))
    except RequestRejected as error:
        fail(f"fivenines status: {error}")
    except KeyboardInterrupt:
        raise typer.Exit from None


def _service_and_part(name: str) -> tuple[str, str]:
    """Split ``api/acme`` into the service and its part (a tenant or route). A plain service's part is empty."""
    part = parse_part(name)
    return (part.service, part.name) if part else (name, "")


def _connect(path: Path | None, url: str | None) -> tuple[AlarmEngineClient, ScreenBuilder | None]:
    """Return a client for the alarm engine, and the screen of all regions if there are several."""
    instance = find_instance(path, warn_of_edit=False)
    client = reading_client(instance, url)
    if not instance.has_other_regions:
        return client, None
    configs = load_region_configs(path)
    if len(configs) <= 1:
        return client, None
    render_regions = definition_at(RENDER_DEMO_REGIONS)  # this imports the function by its name
    return client, partial(render_regions, configs)


def render_screen(
    client: AlarmEngineClient,
    width: int,
    service: str = "",
    *,
    detail: bool = False,
    filters: dict[str, str] | None = None,
) -> tuple[RenderableType, bool]:
    """Fetch and render one region's status; also return whether an incident is open.

    ``filters`` limit the overview to a ``team`` or a ``group``.
    """
    if service:
        row = client.service(service)
        about_parts = parts_lines(_parts(client, service) if row.traffic else None)
        screen = render_service_detail(
            row, client.by_location(service), width, about_parts, _doubts_and_records(client, row)
        )
        return screen, bool(row.incidents)
    if filters:
        overview = client.services(**filters)
        return render_overview(overview, width, fleet=client.locations()), bool(overview.incidents_open)
    if not detail:
        with contextlib.suppress(RequestRejected):  # a standby serves only /v1/status
            overview = client.services()
            screen = render_overview(overview, width, fleet=client.locations(), figures=client.by_location())
            return screen, bool(overview.incidents_open)
    engine_status, incidents = client.status_and_incidents()
    screen = Group(render_status(engine_status, incidents), *render_locations(client.by_location(), engine_status.at))
    return screen, any(incident.state == "open" for incident in incidents)


def _doubts_and_records(client: AlarmEngineClient, row: ServiceDetail) -> list[Text]:
    gaps = events_with_commands({row.name: named_gaps(row)}, {row.name: row.left_out_gaps}, row.time_zone, MAX_NAMED)
    blocking = unknown_events.blocking_times(row)
    unknown = unknown_with_commands(blocking, row.time_zone)
    harmless = [] if blocking else unknown_events.since_first_watched(row)
    recorded = client.recorded_between(row.at - BUDGET_SECONDS, row.at, row.name)
    return [
        *(Text(line, "yellow") for line in (*unknown, *gaps)),
        *map(Text, unknown_events.all_sentences(harmless, row.time_zone)),
        *map(Text, recorded_in_short(recorded, row.time_zone)),
    ]


def _json_body(client: AlarmEngineClient, service: str, filters: dict[str, str]) -> tuple[dict[str, Any], bool]:
    """Return what ``--json`` prints, and whether an incident is open."""
    if filters:
        body = client.services_json(**filters)
        return body, bool(body["incidents_open"])
    body = client.service_json(service) if service else client.status_json()
    body["by_location"] = msgspec.to_builtins(client.by_location(service))
    if body.get("traffic"):
        body["by_part"] = msgspec.to_builtins(_parts(client, service))
    return body, bool(body["incidents" if service else "incidents_open"])


def _render_part_screen(client: AlarmEngineClient, service: str, part: str, _width: int) -> tuple[RenderableType, bool]:
    body, is_failing = _part_json(client, service, part)
    return render_part(msgspec.convert(body, PartWithOutages), client.parts(service).warning), is_failing


def _part_json(client: AlarmEngineClient, service: str, part: str) -> tuple[dict[str, Any], bool]:
    """Return a part's figures once the engine has computed them, and whether one of its outages goes on."""
    body = client.part_json(service, part)
    return body, any(outage["is_ongoing"] for outage in body["outages"])


def _parts(client: AlarmEngineClient, service: str) -> Parts | None:
    with contextlib.suppress(RequestRejected):  # the service has no parts
        parts = client.parts(service)
        # The first figures of a small service are worth a short wait. Thousands of parts take longer.
        deadline = time.monotonic() + PARTS_WAIT_SECONDS
        while parts.is_being_computed and time.monotonic() < deadline:
            time.sleep(0.2)
            parts = client.parts(service)
        return parts
    return None
