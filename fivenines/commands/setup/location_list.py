"""Print the locations as the alarm engine sees them, or the registry alone if it does not run (shell)."""

import time
from collections.abc import Iterator

import msgspec
import typer

from fivenines.clients.alarm_engine import AlarmEngineClient, EngineUnreachable, RequestRejected
from fivenines.commands.shared.output import FINDING, align_columns, fail, print_json
from fivenines.config import Config
from fivenines.embedded.resolved import read_resolved
from fivenines_core.model.formatting import duration, join_names
from fivenines_core.model.plain_text import one_line, shorten
from fivenines_core.wire.fleet import Fleet, LocationStatus

_HEADINGS = ("LOCATION", "STATE", "LAST SEEN", "VERSION", "HOSTS", "CHECKS", "UP TO DATE")


def read_fleet(config: Config, url: str | None = None) -> Fleet:
    """Return the view of the alarm engine, or in a pair that of the active one. Raises ``EngineUnreachable``."""
    settings = read_resolved(config).cfa
    urls = [url, settings.pair.peer] if settings.pair and not url else [url]
    errors = []
    for candidate in urls:
        try:
            return AlarmEngineClient.from_config(settings, candidate).locations()
        except (EngineUnreachable, RequestRejected, msgspec.ValidationError) as error:
            errors.append(error)
    raise EngineUnreachable(str(errors[0]))


def list_locations(config: Config, url: str | None, *, as_json: bool) -> None:
    """Print the locations, and exit with the status of ``fivenines locations``."""
    try:
        fleet = _with_new_locations(read_fleet(config, url), () if url else config.cfa.inventory.joined)
    except EngineUnreachable as error:
        _print_configured(config, as_json=as_json)
        fail(f"Their state is unknown. {error}")
    if as_json:
        print_json(msgspec.to_builtins(fleet))
    else:
        typer.echo("\n".join(fleet_lines(fleet)))
    if not url and config.cfa.inventory.joined and not config.gateway_folder.is_listening():
        address = config.gateway_folder.last_address() or config.gateway.address
        typer.echo(f"Nothing listens for canaries here. Start the centre: fivenines up --listen {address}", err=True)
    if fleet.unwatched or any(location.state != "ok" for location in fleet.locations):
        raise typer.Exit(FINDING)


def _with_new_locations(fleet: Fleet, joined: tuple[str, ...]) -> Fleet:
    """Add the locations that were registered a moment ago, which the alarm engine does not know yet."""
    known = {location.name for location in fleet.locations}
    new = (LocationStatus(name=name, state="waiting", joined=True) for name in joined if name not in known)
    return msgspec.structs.replace(fleet, locations=(*fleet.locations, *new))


def _print_configured(config: Config, *, as_json: bool) -> None:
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
