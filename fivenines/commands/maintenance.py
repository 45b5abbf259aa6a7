"""``fivenines maintenance add|list|expire``: what is taken out of service on purpose (shell)."""

import asyncio
import time
from pathlib import Path
from typing import Annotated, Any
from zoneinfo import ZoneInfo

import typer

from cfa.incidents.recurrence import Repeat, zone_named
from fivenines.clients.alarm_engine import NotDone, Unreachable
from fivenines.clients.ledger import LedgerClient, LedgerRefused, NoCollector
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
from fivenines.commands.views import mute_text, repeats

maintenance = typer.Typer(
    help="Maintenance windows for a service, zone, router or node. Their failures do not page; failures elsewhere page faster.\n\nExample: fivenines maintenance add --scope zone=az1 --for 2h",
    no_args_is_help=True,
)


@maintenance.command()
def add(
    scope: ScopeOption = None,
    lasts: ForOption = None,
    start: StartOption = None,
    end: EndOption = None,
    repeat: Annotated[Repeat | None, typer.Option("--repeat", help="Repeat at the same local time until it is expired.")] = None,
    time_zone: Annotated[str, typer.Option("--time-zone", help="Of --start, --end and --repeat, e.g. Europe/Berlin.")] = "UTC",
    exclude: Annotated[bool, typer.Option("--exclude", help="Also exclude the time from the SLA (see 'fivenines ledger exclude').")] = False,
    comment: CommentOption = "",
    anyway: AnywayOption = False,
    by: ByOption = None,
    config: ConfigOption = None, _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:  # fmt: skip
    """Announce maintenance. Failures that it explains do not page; failures elsewhere page faster.

    Example: fivenines maintenance add --scope zone=az1 --for 2h --comment "power works"

    Example: fivenines maintenance add --scope service=shop --start "sun 02:00" --for 1h --repeat weekly --time-zone Europe/Berlin
    """
    try:
        zone = ZoneInfo(zone_named(time_zone))
    except ValueError as error:
        fail(f"--time-zone: {error}")
    if repeat and exclude:
        fail("--exclude is for one window. Leave out --repeat, or exclude each with 'fivenines ledger exclude'.")
    place, client = scope_of(scope), judgement(config, cfa)
    wanted: dict[str, Any] = {"by": who(by), "scope": place, "comment": pasted(comment)} | span(lasts, start, end, zone)
    wanted |= {"repeat": repeat, "time_zone": zone.key} if repeat else {}
    try:
        if not anyway:
            check_scope(place, client, resolved(config))
        if exclude:
            wanted["exclusion"] = _excluded(config, wanted, place)
        made = client.mute("maintenance", wanted)
    except (Unreachable, NotDone, NoCollector, LedgerRefused) as error:
        if wanted.get("exclusion") is not None:
            _undo(config, wanted["exclusion"], wanted["by"])
        fail(f"fivenines maintenance add: {error}")
    if as_json:
        print_json(made)
    else:
        left_out = f"; exclusion {made['exclusion']} of the ledger" if made["exclusion"] else ""
        window = made.get("next") or made
        when = repeats(made) + from_until(window["starts_at"], window["ends_at"])
        typer.echo(f"{made['id']}{left_out}: {when}; end it with: fivenines maintenance expire {made['id']}")


@maintenance.command("list")
def list_(
    everything: AllOption = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """List maintenance windows, present and planned.

    Example: fivenines maintenance list
    """
    try:
        found = judgement(config, cfa).mutes("maintenance", everything=everything)
    except (Unreachable, NotDone) as error:
        fail(f"fivenines maintenance list: {error}")
    if as_json:
        print_json(found)
        return
    for one in found:
        typer.echo(mute_text(one))
    if not found:
        typer.echo("No maintenance.")


@maintenance.command()
def expire(
    name: Annotated[str, typer.Argument(metavar="ID", help="As 'fivenines maintenance list' shows it.")],
    by: ByOption = None,
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """End maintenance now, and its exclusion with it.

    Example: fivenines maintenance expire m-1f2e3d4c
    """
    try:
        ended = judgement(config, cfa).expire("maintenance", name, who(by))
        if ended["exclusion"] is not None:
            _shorten(config, ended, who(by))
    except (Unreachable, NotDone, NoCollector, LedgerRefused) as error:
        fail(f"fivenines maintenance expire: {error}")
    if as_json:
        print_json(ended)
    else:
        typer.echo(f"{name} has ended")


def _excluded(config: Path | None, wanted: dict[str, Any], place: dict[str, str]) -> int:
    """The number of a new exclusion of the window."""
    start = float(wanted.get("starts_at", time.time()))
    end = float(wanted["ends_at"]) if "ends_at" in wanted else start + float(wanted["for_seconds"])
    where = _where(place)
    if (
        len(place) > 1
        or any(letter in value for value in where.values() for letter in "*?[")
        or not all(where.values())
    ):
        # The ledger knows witnesses and servers: it would leave out more than a narrower scope says.
        fail("fivenines maintenance add: --exclude needs one service, zone, router or node by its name alone")
    return _exclude(config, wanted["by"], wanted["comment"] or "maintenance", start=start, end=end, where=where)


def _where(place: dict[str, str]) -> dict[str, str]:
    """Whose counts the ledger leaves out for maintenance of ``place``: a service's, a zone's, or one server's."""
    own: dict[str, str] = {key: place[key] for key in ("service", "zone") if key in place}
    return own or {"host": place.get("router") or place.get("node") or ""}


def _exclude(config: Path | None, by: str, reason: str, **what: Any) -> int:
    collector = resolved(config).collector
    client = LedgerClient(f"http://{collector.host}:{collector.port}", collector.token_file)
    return int(asyncio.run(client.post("/v1/exclusions", {"who": by, "reason": reason, **what}))["id"])


def _undo(config: Path | None, number: int, by: str) -> None:
    try:
        _exclude(config, by, "the maintenance was not announced after all", undoes=number)
    except (NoCollector, LedgerRefused) as error:
        typer.echo(f"exclusion {number} is still there: fivenines ledger exclude --undo {number} ({error})", err=True)


def _shorten(config: Path | None, ended: dict[str, Any], by: str) -> None:
    """The exclusion of a window that ended early ends with it."""
    _exclude(config, by, f"maintenance {ended['id']} ended early", undoes=ended["exclusion"])
    if ended["expired_at"] > ended["starts_at"]:
        reason = ended["comment"] or "maintenance"
        _exclude(config, by, reason, start=ended["starts_at"], end=ended["expired_at"], where=_where(ended["scope"]))
