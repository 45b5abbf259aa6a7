"""The commands ``fivenines maintenance add|list|expire``: manage planned maintenance windows (shell).

A window mutes the pages for its scope, such as ``service=shop``. Downtime within it still counts, unless it has
``--exclude``. If such a window does not repeat and covers whole services, one zone or one host, the command also
records an exclusion in the ledger, the collector's database of request counts. Its failed requests are then left out of
the counts of requests too.
"""

import asyncio
import shlex
import time
from datetime import datetime
from typing import Annotated, Any
from zoneinfo import ZoneInfo

import msgspec
import typer

from cfa.incidents import silence
from cfa.incidents.recurrence import Repeat, is_weekend
from fivenines.clients.alarm_engine import AlarmEngineClient, EngineUnreachable, ReplyLost, RequestRejected
from fivenines.clients.instance import Instance
from fivenines.clients.ledger import CollectorUnreachable, LedgerClient, LedgerRequestFailed
from fivenines.commands.display.views import format_recurrence
from fivenines.commands.on_call.publishing import print_readers
from fivenines.commands.shared.config_options import ConfigOption, RegionOption
from fivenines.commands.shared.connecting import find_instance, operator_client
from fivenines.commands.shared.errors import exit_on_error
from fivenines.commands.shared.flag_kinds import warn
from fivenines.commands.shared.name_checks import AnywayOption
from fivenines.commands.shared.options_operators import (
    AllOption,
    ByOption,
    CfaOption,
    CommentOption,
    EndOption,
    ForOption,
    ScopeOption,
    StartOption,
    escape_invalid_utf8,
    format_scope,
    operator_name,
    parse_scope,
    parse_time_span,
    print_ended,
    print_mutes,
    print_warnings,
)
from fivenines.commands.shared.output import FINDING, JsonOption, exit_on, fail, print_json
from fivenines.commands.shared.times import format_time, format_time_range
from fivenines_core.model.part_scopes import listed_services, parts_in
from fivenines_core.model.resources import owner_of
from fivenines_core.wire.api_monitoring import Mute
from fivenines_core.wire.api_reading import read
from fivenines_core.wire.part import Part
lazy from cfa.feeds.port import FeedUnavailable
lazy from cfa.feeds.window_exclusion import shorten_exclusion
lazy from fivenines_core.io.client_tls import collector_tls
lazy from fivenines_core.model.time_zones import canonical_time_zone, time_zone_doubt

maintenance = typer.Typer(
    help="Schedule and manage maintenance windows.\n\nA window covers services, a group, a team, or a zone, router or node. Failures within it do not page; failures elsewhere page sooner.\n\nExample: fivenines maintenance add --scope service=shop --for 2h",
    no_args_is_help=True,
)


@maintenance.command()
def add(
    scope: ScopeOption = None,
    lasts: ForOption = None,
    start: StartOption = None,
    end: EndOption = None,
    repeat: Annotated[Repeat | None, typer.Option("--repeat", case_sensitive=False, help="Repeat at the same local time until you expire it.")] = None,
    time_zone: Annotated[str | None, typer.Option("--time-zone", help="Time zone for --start, --end and --repeat, e.g. Europe/Berlin. Default: the setting time_zone.")] = None,
    exclude: Annotated[bool, typer.Option("--exclude", help="Do not count downtime within the window. For work that is already over, use fivenines incidents exclude.")] = False,
    comment: CommentOption = "",
    public_message: Annotated[str, typer.Option("--public-message", help="Text for the announcement on the status page. The comment stays private.")] = "",
    anyway: AnywayOption = False,
    by: ByOption = None,
    config: ConfigOption = None, _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:  # fmt: skip
    """Schedule a maintenance window. Failures that it covers do not page; failures elsewhere page sooner.

    Example: fivenines maintenance add --scope service=shop --for 2h --comment "database upgrade" --public-message "Orders may be slow."

    Example: fivenines maintenance add --scope group=Storefront --for 30m --exclude

    Example: fivenines maintenance add --scope service=shop --start "sun 02:00" --for 1h --repeat weekly --time-zone Europe/Berlin
    """
    instance = find_instance(config)
    zone = _parse_time_zone(time_zone) if time_zone else ZoneInfo(instance.time_zone)
    client = operator_client(instance, cfa)
    target = parse_scope(scope)
    request: dict[str, Any] = {
        "by": operator_name(by),
        "scope": target,
        "comment": escape_invalid_utf8(comment),
        "check_names": not anyway,
    } | parse_time_span(lasts, start, end, zone)
    request |= {"public_message": escape_invalid_utf8(public_message)} if public_message else {}
    request |= {"repeat": repeat, "time_zone": zone.key} if repeat else {}
    request |= {"exclude": True} if exclude else {}
    if start and repeat == "weekdays" and is_weekend(datetime.fromtimestamp(request["starts_at"], zone)):
        warn("--repeat", "weekdays are Monday to Friday, so there is no window on the day of --start")
    if exclude and not repeat:
        _refuse_past_work(request, zone)
    # The ledger's exclusion is made first, because the window stores its id. It is undone if no window comes of it.
    try:
        if exclude and not repeat and _fits_ledger(target):
            # The ledger keeps even an exclusion that was undone, so none is made for a window that would be refused.
            client.check_mute("maintenance", request)
            request["exclusion"] = _exclude_window(instance, request, target)
        created = client.mute("maintenance", request)
    except ReplyLost as error:
        lines = [f"fivenines maintenance add: {error}"]
        if (exclusion := request.get("exclusion")) is not None:  # kept, since the window may exist and refer to it
            lines.append(f"The ledger has recorded exclusion {exclusion}.")
            lines.append(f"If fivenines maintenance list lacks the window, run: {_undo_command(exclusion)}")
        fail("\n".join(lines))
    except (EngineUnreachable, RequestRejected, CollectorUnreachable, LedgerRequestFailed) as error:
        if request.get("exclusion") is not None:
            _undo_exclusion(instance, request["exclusion"], request["by"])
        fail(f"fivenines maintenance add: {error}")
    print_warnings(created)
    if as_json:
        print_json(created)
    else:
        _print_window(read(created, Mute), target, zone)
    if public_message:
        print_readers("public message", lambda: client.status_pages_for_maintenance(created["id"]), as_json=as_json)


def _parse_time_zone(text: str) -> ZoneInfo:
    with exit_on(ValueError, prefix="--time-zone"):
        name = canonical_time_zone(text)
    if doubt := time_zone_doubt(name):
        warn("--time-zone", doubt)
    return ZoneInfo(name)


def _span_of(request: dict[str, Any]) -> tuple[float, float]:
    start = float(request.get("starts_at", time.time()))
    end = float(request["ends_at"]) if "ends_at" in request else start + float(request["for_seconds"])
    return start, end


def _refuse_past_work(request: dict[str, Any], zone: ZoneInfo) -> None:
    """Exit with status 2 if the window is already over, and suggest the commands that exclude past downtime."""
    start, end = _span_of(request)
    if not start < end <= time.time():
        return
    options = {
        "start": format_time(start, zone),
        "end": format_time(end, zone),
        "reason": request["comment"] or "maintenance",
    }
    suggested = _suggested_filters(request["scope"])
    lines = [
        "That window is over already. To take one incident's downtime out of the figures, run:",
        _incident_command(suggested, options["reason"]),
        "To take out the whole time, run:",
    ]
    for filters in suggested:
        words = " ".join(f"--{name} {shlex.quote(value)}" for name, value in (filters | options).items())
        lines.append(f"fivenines ledger exclude {words}")
    fail("\n".join(lines))


def _incident_command(suggested: list[dict[str, str]], reason: str) -> str:
    words = ["fivenines", "incidents", "exclude", "ID"]
    for filters in suggested:
        name = filters.get("table") or filters.get("service") or "NAME"
        words += ["--group", filters["group"]] if "group" in filters else ["--for", name]
    return shlex.join([*words, "--reason", reason])


def _suggested_filters(scope: dict[str, str]) -> list[dict[str, str]]:
    """Return the options of each ``ledger exclude`` command to suggest for a scope.

    Where the scope gives no exact name, they have the placeholder ``NAME`` for the user to replace.
    """
    if _fits_ledger(scope):
        return [_ledger_filter(scope)]
    if list(scope) == ["group"]:
        return [scope]
    # The suggestions keep the scope's parts, check and zone, or they would also erase the downtime of the others.
    # A scope holds parts under the key "table". A pattern such as api/ac* becomes api/NAME.
    parts = []
    for part in parts_in(scope.get("table", "")):
        parts.append(part if _is_exact(part) else str(Part(owner_of(part), "NAME")))
    narrowing: dict[str, str] = {key: scope[key] for key in ("endpoint", "zone") if key in scope}
    return [{"service": name, **narrowing} for name in parts or ["NAME"]]


def _print_window(created: Mute, scope: dict[str, str], zone: ZoneInfo) -> None:
    when = format_recurrence(created) + format_time_range(created.span.starts_at, created.span.ends_at, zone)
    typer.echo(f"{created.id}: maintenance of {format_scope(scope)}, {when}")
    if created.exclude:
        typer.echo("It pages nobody in that time, and its downtime does not count against uptime.")
    else:
        typer.echo("It pages nobody in that time. Without --exclude, its downtime still counts against uptime.")
    if created.exclude and not created.exclusion:
        typer.echo(
            "Its failed requests cost no downtime, but stay in the counts of requests; see fivenines ledger exclude."
        )
    typer.echo(f"To end it early: fivenines maintenance expire {created.id}")


@maintenance.command("list")
def list_(
    everything: AllOption = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """List current and planned maintenance windows.

    Example: fivenines maintenance list
    """
    with exit_on_error("maintenance list"):
        print_mutes("maintenance", config, cfa, everything=everything, as_json=as_json)


@maintenance.command()
def expire(
    name: Annotated[str, typer.Argument(metavar="ID", help="The ID shown by 'fivenines maintenance list'.")],
    once: Annotated[bool, typer.Option("--once", help="End only the current occurrence of a repeating window, or else cancel the next.")] = False,
    by: ByOption = None,
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:  # fmt: skip
    """End a maintenance window now. If it was excluded from the SLA, the exclusion ends too.

    A repeating window does not come back, unless you add --once.

    Exit status 1 if the window has ended, but its exclusion could not be shortened.

    Example: fivenines maintenance expire m-1f2e3d4c
    """
    instance = find_instance(config)
    with exit_on_error("maintenance expire"):
        if once:
            _end_occurrence(instance, operator_client(instance, cfa), name, operator_name(by), as_json=as_json)
            return
        try:
            ended = operator_client(instance, cfa).expire("maintenance", name, operator_name(by))
        except ReplyLost as error:
            fail(
                f"fivenines maintenance expire: {error}\n"
                "If the window has an exclusion, that was not shortened; see fivenines ledger exclude --list"
            )
    print_ended(name, ended, as_json=as_json)
    if ended["exclusion"] is not None:
        _shorten_exclusion(instance, ended, operator_name(by))


def _end_occurrence(instance: Instance, client: AlarmEngineClient, name: str, by: str, *, as_json: bool) -> None:
    series = {window.id: window for window in client.mutes("maintenance", everything=False) if window.repeat}
    if name not in series:
        fail(f"There is no repeating window {name}; see fivenines maintenance list. A single window needs no --once.")
    span = series[name].span
    ended = client.expire("maintenance", name, by, occurrence=f"{span.starts_at:.3f}")
    if as_json:
        print_json(ended)
    else:
        zone = ZoneInfo(instance.time_zone)
        outcome = "has ended" if series[name].in_force else "is cancelled"
        typer.echo(f"{name}: the window {format_time_range(span.starts_at, span.ends_at, zone)} {outcome}.")
        typer.echo(f"The next one begins at {format_time(ended['next']['starts_at'], zone)}.")


def _exclude_window(instance: Instance, request: dict[str, Any], scope: dict[str, str]) -> int:
    """Exclude the maintenance window from the ledger's availability, and return the exclusion's id."""
    start, end = _span_of(request)
    where = _ledger_filter(scope)
    return _post_exclusion(
        instance, request["by"], request["comment"] or "maintenance", start=start, end=end, where=where
    )


def _fits_ledger(scope: dict[str, str]) -> bool:
    """Return whether a scope names services, one zone or one host exactly. The ledger has no filter for any other."""
    where = _ledger_filter(scope)
    names = listed_services(where["service"]) if "service" in where else where.values()
    return len(scope) == 1 and all(map(_is_exact, names))


def _is_exact(name: str) -> bool:
    """Return whether this is one name, and not a pattern, a list or empty."""
    return bool(name) and set(name).isdisjoint("*?[,")


def _ledger_filter(scope: dict[str, str]) -> dict[str, str]:
    """Return the ledger filter for a maintenance scope: services, a zone or one server.

    For any other scope the filter's host is empty, by which :func:`_fits_ledger` rejects it.
    """
    filters: dict[str, str] = {key: scope[key] for key in ("service", "zone") if key in scope}
    return filters or {"host": scope.get("router") or scope.get("node") or ""}


def _post_exclusion(instance: Instance, by: str, reason: str, **fields: Any) -> int:
    client = LedgerClient(instance.ledger)
    return int(asyncio.run(client.post("/v1/exclusions", {"who": by, "reason": reason, **fields}))["id"])


def _undo_exclusion(instance: Instance, exclusion_id: int, by: str) -> None:
    try:
        _post_exclusion(instance, by, "the maintenance was not announced after all", undoes=exclusion_id)
    except (CollectorUnreachable, LedgerRequestFailed) as error:
        typer.echo(f"exclusion {exclusion_id} is still there: {_undo_command(exclusion_id)} ({error})", err=True)


def _undo_command(exclusion_id: int) -> str:
    return f"fivenines ledger exclude --undo {exclusion_id} --reason 'no maintenance'"


def _shorten_exclusion(instance: Instance, ended: dict[str, Any], by: str) -> None:
    """Replace the exclusion of a window that was ended early with one that stops when the window really ended."""
    ledger, window = instance.ledger, msgspec.convert(ended, silence.Mute)
    token_file = ledger.token_file if ledger.token_file and ledger.token_file.exists() else None
    try:
        asyncio.run(
            shorten_exclusion(
                ledger.url, token_file, collector_tls(ledger, ledger.url), window, ends_at=window.over_at, by=by
            )
        )
    except FeedUnavailable as error:
        fail(f"Its {error}\nTo remove the whole exclusion: {_undo_command(ended['exclusion'])}", FINDING)
