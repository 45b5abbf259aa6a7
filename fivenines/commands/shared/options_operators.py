"""Options and helpers for the operator commands, such as ``incidents``, ``silence`` and ``maintenance`` (shell)."""

import getpass
import re
from datetime import datetime, tzinfo
from pathlib import Path
from typing import Annotated, Any, Literal

import typer

from fivenines.commands.display.views import mute_text
from fivenines.commands.shared.connecting import find_instance, operator_client
from fivenines.commands.shared.flag_kinds import Duration, Time, duration_option, time_option, warn
from fivenines.commands.shared.output import exit_on, fail, print_json
from fivenines.commands.shared.time_forms import parse_time
from fivenines_core.model.name_lists import split_names
from fivenines_core.model.part_scopes import stored_scope, typed_scope

ByOption = Annotated[str | None, typer.Option("--by", help="Your name. Default: login name.")]
CfaOption = Annotated[str | None, typer.Option("--cfa", help="URL of the alarm engine's API.")]
ScopeOption = Annotated[
    list[str] | None,
    typer.Option(
        "--scope",
        metavar="KEY=VALUE",
        help="What to cover, as key=value, e.g. service=shop, service=blog,shop, service=api/acme, team=platform, group=Storefront, zone=az1 or table=orders-*. Repeat for more keys; all must match.",
    ),
]
ForOption = Annotated[Duration | None, duration_option("--for", "How long it lasts, such as 30m or 2h.")]
StartOption = Annotated[
    Time | None,
    time_option(
        "--start",
        "A time in time_zone, such as '2026-11-24 12:00' or 'tomorrow at 2am'. 02:00 and 'sun 02:00' mean the next such time. Default: now.",
    ),
]
EndOption = Annotated[Time | None, time_option("--end", "The end, written like --start, instead of --for.")]
AllOption = Annotated[bool, typer.Option("--all", help="Include those that have ended.")]
CommentOption = Annotated[str, typer.Option("--comment", help="The reason, shown to everyone on call.")]


def operator_name(by: str | None) -> str:
    """Return the name to record for an action: ``--by``, or else the login name."""
    if by:
        return by
    try:
        return getpass.getuser()
    except OSError, KeyError:
        fail("No login name here. Pass --by NAME.")


def escape_invalid_utf8(text: str) -> str:
    """Return command-line text with any bytes that are not valid UTF-8 written as backslash escapes."""
    return text.encode(errors="surrogateescape").decode(errors="backslashreplace")


def parse_scope(pairs: list[str] | None) -> dict[str, str]:
    """Parse ``--scope`` values such as ``["zone=az1"]`` into a dictionary; exit with a hint if one is invalid."""
    scope: dict[str, str] = {}
    for pair in pairs or ():
        key, _, value = (part.strip() for part in pair.partition("="))
        has_second_pair = re.search(r"[,;\s]\w+=", value)  # as in service=shop,zone=az1
        if not key.isidentifier() or not value or has_second_pair:
            fail(f"Each --scope is one key=value, for example --scope service=shop --scope zone=berlin, not {pair!r}")
        takes_list = key in ("service", "team")
        if takes_list and "[" not in value:  # within a pattern's brackets, a comma is a character
            value = ",".join(split_names(value)) or value
        if key not in scope or scope[key] == value:
            scope[key] = value
        elif takes_list or key == "group":  # a group's title may have commas, so it is split only once it is looked up
            scope[key] += f",{value}"
        else:
            hint = "Run the command once for each, or use a pattern such as zone=az[12]."
            fail(f"--scope names {key} twice: {scope[key]} and {value}. {hint}")
    with exit_on(ValueError, prefix="--scope"):
        return stored_scope(scope)


def format_scope(scope: dict[str, str]) -> str:
    """Format a scope like ``service shop and zone az1``."""
    return " and ".join(f"{key} {name}" for key, name in typed_scope(scope).items()) or "everything"


def parse_time_span(lasts: Duration | None, start: Time | None, end: Time | None, zone: tzinfo) -> dict[str, float]:
    """Convert ``--for``, ``--start`` and ``--end`` to the API's request fields."""
    if (lasts is None) == (end is None):
        hint = "; --start takes one time, not a range" if start and end is None else ""
        fail(f"say when it ends: --for 1h, or --end 2026-11-24T13:00:00Z{hint}")
    now = datetime.now(zone)
    begins = now
    fields = {}
    if start:
        begins = start.read(now, after=now)
        fields["starts_at"] = begins.timestamp()
    if end is not None:
        fields["ends_at"] = _read_end(end, now, begins)
    if lasts is not None:
        fields["for_seconds"] = lasts.seconds()
    return fields


def _read_end(end: Time, now: datetime, begins: datetime) -> float:
    """Return the time of ``--end``. Warn if it would be another time in the zone that ``--start`` names."""
    ends = end.read_as_end(now, begins.astimezone(now.tzinfo))
    in_zone_of_start = parse_time(end.text, now, after=begins, zone_of_dates=begins.tzinfo)
    if in_zone_of_start.timestamp() != ends.timestamp():
        warn(end.flag, f"{end.text} is read in {now.tzinfo}, unlike --start; add its zone, or use --for")
    return ends.timestamp()


def print_mutes(
    kind: Literal["silences", "maintenance"], config: Path | None, url: str | None, *, everything: bool, as_json: bool
) -> None:
    """List the silences or the maintenance windows; with ``everything``, also those that have ended."""
    instance = find_instance(config)
    client = operator_client(instance, url)
    if as_json:
        print_json(client.mutes_json(kind, everything=everything))
    else:
        mutes = client.mutes(kind, everything=everything)
        zone = instance.time_zone
        typer.echo("\n".join(mute_text(mute, zone) for mute in mutes) or f"No {kind}.")


def print_warnings(created: dict[str, Any]) -> None:
    """Print what the alarm engine has to say about the names in a new silence or maintenance window."""
    for warning in created["warnings"]:
        typer.echo(f"Warning: {warning}", err=True)


def print_ended(name: str, ended: object, *, as_json: bool) -> None:
    """Confirm that a silence, a maintenance window or a notice has ended."""
    if as_json:
        print_json(ended)
    else:
        typer.echo(f"{name} has ended")
