"""The command ``fivenines locations``: list the locations as the alarm engine sees them (shell)."""

import time
from collections.abc import Iterator
from pathlib import Path

import msgspec
import typer

from collector.gateway.folder import GatewayFolder
from fivenines.clients.alarm_engine import EngineUnreachable, RequestRejected
from fivenines.clients.instance import Instance
from fivenines.commands.shared.config_options import ConfigOption, StateDirOption
from fivenines.commands.shared.connecting import find_instance, reading_client
from fivenines.commands.shared.options_operators import CfaOption
from fivenines.commands.shared.output import FINDING, JsonOption, align_columns, fail, print_json
from fivenines_core.model.formatting import duration, join_names
from fivenines_core.model.plain_text import one_line, shorten
from fivenines_core.wire.fleet import Fleet, LocationStatus
lazy from fivenines.commands.shared.options import load_instance_config

_HEADINGS = ("LOCATION", "STATE", "LAST SEEN", "VERSION", "HOSTS", "CHECKS", "UP TO DATE")


app = typer.Typer()


@app.callback(invoke_without_command=True)
def locations(
    context: typer.Context,
    config: ConfigOption = None,
    state_dir: StateDirOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """List, add or remove the locations that probe your services.

    The list shows when each was last seen, what it runs, and its problems. Exit status 1 if a location is not healthy
    or a check runs nowhere; 2 if the alarm engine cannot be reached.

    Example: fivenines locations
    """
    if context.invoked_subcommand is None:
        _list_locations(config, state_dir, cfa, as_json=as_json)
    elif config or state_dir or as_json or cfa:
        fail(f"Write the options after the command: fivenines locations {context.invoked_subcommand} NAME --OPTION")


def read_fleet(instance: Instance, url: str | None = None) -> Fleet:
    """Return the state of all locations (the "fleet"). Raises ``EngineUnreachable``.

    Unless ``url`` names an alarm engine, both engines of a pair are tried, since either may be the active one.
    """
    urls = [url, instance.peer_url] if instance.peer_url and not url else [url]
    errors = []
    for candidate in urls:
        try:
            return reading_client(instance, candidate).locations()
        except (EngineUnreachable, RequestRejected, msgspec.ValidationError) as error:
            errors.append(error)
    raise EngineUnreachable(str(errors[0]))


def _list_locations(path: Path | None, state_dir: Path | None, url: str | None, *, as_json: bool) -> None:
    """Print the locations, and exit with the status of ``fivenines locations``."""
    instance = find_instance(path, state_dir)
    folder = GatewayFolder(instance.gateway_folder)
    joined = () if url else _joined_locations(folder)
    try:
        fleet = _with_new_locations(read_fleet(instance, url), joined)
    except EngineUnreachable as error:
        _print_configured(path, state_dir, as_json=as_json)
        fail(f"Their state is unknown. {error}")
    if as_json:
        print_json(msgspec.to_builtins(fleet))
    else:
        typer.echo("\n".join(fleet_lines(fleet)))
    if joined and not folder.is_listening():
        address = folder.last_address() or instance.gateway_address
        typer.echo(f"Nothing listens for canaries here. Start the centre: fivenines up --listen {address}", err=True)
    if fleet.unwatched or any(location.state != "ok" for location in fleet.locations):
        raise typer.Exit(FINDING)


def _joined_locations(folder: GatewayFolder) -> tuple[str, ...]:
    """Return the names in the registry, if there is one that this user may read. Exit if it is damaged."""
    try:
        return folder.read_registry().names
    except FileNotFoundError, NotADirectoryError, PermissionError:
        return ()
    except OSError as error:
        fail(str(error))


def _with_new_locations(fleet: Fleet, joined: tuple[str, ...]) -> Fleet:
    """Add the locations that were registered a moment ago, which the alarm engine does not know yet."""
    known = {location.name for location in fleet.locations}
    new = (LocationStatus(name=name, state="waiting", joined=True) for name in joined if name not in known)
    return msgspec.structs.replace(fleet, locations=(*fleet.locations, *new))


def _print_configured(path: Path | None, state_dir: Path | None, *, as_json: bool) -> None:
    """Print only the names of the locations, for when the alarm engine cannot be asked for their state."""
    config = load_instance_config(path, state_dir)
    inventory = config.cfa.inventory
    names = inventory.locations if config.services else inventory.joined
    if as_json:
        rows = [{"name": name, "state": "unknown", "joined": name in inventory.joined} for name in names]
        print_json({"at": time.time(), "locations": rows, "unwatched": []})
    else:
        typer.echo("\n".join(align_columns([_HEADINGS[:2], *((name, "unknown") for name in names)])))


def fleet_lines(fleet: Fleet) -> Iterator[str]:
    """Yield the table of locations, and then each problem with its remedy."""
    yield from align_columns([_HEADINGS, *(_row(location, fleet.at) for location in fleet.locations)])
    notes = [one_line(note) for location in fleet.locations for note in _notes(location)]
    if fleet.unwatched:
        remedy = "Change `from`, add the location that it names, or fix the problems above."
        notes.append(one_line(f"No location runs {join_names(fleet.unwatched)}. {remedy}"))
    if notes:
        yield from ("", *notes)


def _row(location: LocationStatus, now: float) -> tuple[str, ...]:
    runs_all = location.checks in (None, location.assigned_checks)
    return (
        location.name,
        location.state,
        "never" if location.last_seen_at is None else f"{duration(now - location.last_seen_at)} ago",
        shorten(one_line(location.version or "-"), 24),
        str(len(location.hosts)),
        str(location.assigned_checks) if runs_all else f"{location.checks} of {location.assigned_checks}",
        {True: "yes", False: "no", None: "-"}[location.up_to_date],
    )


def _notes(location: LocationStatus) -> list[str]:
    if location.state == "waiting" and location.joined and not location.problems:
        name = location.name
        return [f"No canary has joined {name} yet. For a new join command: fivenines locations add {name} --replace"]
    return [problem.text for problem in location.problems]
