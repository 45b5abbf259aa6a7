"""The commands ``fivenines ledger verify|repair|exclude|availability`` (shell).

The ledger is the collector's database of request counts per five-minute interval. These commands check and repair it,
exclude time spans from availability, and query the availability of tables.

When an interval's counts change, for example through an exclusion, the ledger adds a new "version" of the interval and
keeps the old one.
"""

import asyncio
import json
import time
from pathlib import Path
from typing import Annotated, Any
from zoneinfo import ZoneInfo

import typer

from dashboards.console.wording import percent
from fivenines.clients.ledger import CollectorUnreachable, LedgerClient, LedgerRequestFailed
from fivenines.commands.display.views import escape_for_terminal
from fivenines.commands.shared.config_options import ConfigOption, RegionOption
from fivenines.commands.shared.connecting import find_instance
from fivenines.commands.shared.flag_kinds import Duration, Time, duration_option, time_option
from fivenines.commands.shared.group_option import GroupOption, group_members
from fivenines.commands.shared.name_checks import AnywayOption, check_exclusion_filters, suggest_names
from fivenines.commands.shared.options_operators import escape_invalid_utf8, format_scope, operator_name
from fivenines.commands.shared.output import FINDING, JsonOption, exit_on, fail, print_json
from fivenines.commands.shared.progress import spinner
from fivenines.commands.shared.times import format_time, format_time_range, read_past_range
from fivenines_core.model.part_scopes import listed_services, stored_filter, typed_scope
from fivenines_core.wire.interval import INTERVAL_SECONDS
lazy from collector.history.storage import open_storage
lazy from collector.verify import verify
lazy from fivenines.commands.reporting import ledger_preview
lazy from fivenines.commands.shared.ledger_offline import exclude_offline, exclusions_offline, repair_offline
lazy from fivenines.commands.shared.options import load_effective_config
lazy from fivenines.config import Config

ledger = typer.Typer(
    help="Exclude downtime from the figures, or verify and query the recorded counts.\n\nThe ledger is the collector's database of request counts, from which availability is calculated.\n\nExample: fivenines ledger verify",
    no_args_is_help=True,
)

DEFAULT_DAYS = Duration("--days", "30d")
DataDirOption = Annotated[
    list[Path] | None,
    typer.Option(
        "--data-dir",
        metavar="FOLDER",
        help="A collector's data directory. Repeat it for every collector to detect missing batches. Default: from the configuration.",
    ),
]
HistoryOption = Annotated[
    list[str] | None,
    typer.Option(
        "--history",
        metavar="PLACE",
        help="Location of the long-term history: s3://BUCKET/PREFIX, file:///PATH or a path. Default: each collector's own.",
    ),
]


@ledger.callback()
def _group() -> None:
    """Group the ledger commands."""


@ledger.command("verify")
def verify_(
    data_dir: DataDirOption = None,
    history: HistoryOption = None,
    as_json: JsonOption = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
) -> None:
    """Check the ledger's integrity: checksums, totals and missing data.

    Exit status 1 if a problem is found; each is listed with its file and row.

    Example: fivenines ledger verify --data-dir .fivenines/collector --json
    """
    settings = load_effective_config(config)
    collector = settings.collector
    with exit_on(OSError, ValueError, prefix="fivenines ledger verify"):
        history_storages = [_open_history_storage(settings, address) for address in history or ()]
        if empty := [storage.address for storage in history_storages if not storage.list()]:
            fail(f"fivenines ledger verify: nothing to verify: {', '.join(empty)} is empty or does not exist")
        if history:  # it replaces each collector's own history, and may be verified without any collector
            ledgers = [(folder, None) for folder in data_dir or ()]
        else:
            folders = data_dir or [collector.data_dir]
            ledgers = [(folder, _collector_history_storage(settings, folder)) for folder in folders]
        with spinner("verifying the ledger"):
            audit = verify(ledgers, history_storages)
    if as_json:
        findings = [
            {"kind": finding.kind, "place": finding.place, "detail": finding.detail} for finding in audit.findings
        ]
        print_json({"whole": not findings, "findings": findings, "checked": dict(audit.checked)})
    else:
        for finding in audit.findings:
            typer.echo(f"{finding.kind}: {finding.place}: {finding.detail}")
        checked = ", ".join(f"{count:,} {kind}" for kind, count in sorted(audit.checked.items()))
        typer.echo(f"{'NOT whole' if audit.findings else 'whole'}: {checked}")
    if audit.findings:
        raise typer.Exit(FINDING)


@ledger.command("repair")
def repair(
    data_dir: Annotated[
        Path | None, typer.Option("--data-dir", help="The collector's data directory. Default: from the configuration.")
    ] = None,
    as_json: JsonOption = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
) -> None:
    """Copy what is readable of a damaged ledger into a new file, and say what was lost.

    The damaged file is kept beside the new one. Stop the collector first; a running one repairs its ledger by itself.

    Example: fivenines ledger repair
    """
    with exit_on(OSError, prefix="fivenines ledger repair"), spinner("repairing the ledger"):
        result = repair_offline(data_dir or load_effective_config(config).collector.data_dir)
    if as_json:
        kept_as, losses = (str(result.kept_as), result.losses) if result else (None, [])
        print_json({"repaired": result is not None, "damaged_file": kept_as, "may_be_lost": losses})
    else:
        typer.echo(result.describe() if result else "the ledger's file is intact; nothing was changed")


@ledger.command("exclude")
def exclude(
    start: Annotated[Time | None, time_option("--start", "The start, such as 'yesterday 14:00' in time_zone, or 2026-11-24T12:00:00Z. A date without a zone is UTC.", dates_are_utc=True)] = None,
    end: Annotated[Time | None, time_option("--end", "The end, written like --start.", dates_are_utc=True)] = None,
    service: Annotated[str | None, typer.Option("--service", help="Only these services, such as blog,shop, with all their tenants, or only one part, such as api/acme.")] = None,
    group: GroupOption = None,
    zone: Annotated[str | None, typer.Option("--zone", help="Only this zone.")] = None,
    endpoint: Annotated[str | None, typer.Option("--endpoint", help="Only this endpoint or check.")] = None,
    host: Annotated[str | None, typer.Option("--host", help="Only this canary host, server or customer.")] = None,
    table: Annotated[str | None, typer.Option("--table", help="Only this DynamoDB table. For a tenant, use --service api/acme.")] = None,
    operation: Annotated[str | None, typer.Option("--operation", help="Only this kind of operation.")] = None,
    source: Annotated[str | None, typer.Option("--vantage", help="Only counts from this source: canary, customer or server.")] = None,
    reason: Annotated[str | None, typer.Option("--reason", help="The reason, saved in the ledger.")] = None,
    anyway: AnywayOption = False,
    by: Annotated[str | None, typer.Option("--by", help="Your name. Default: login name.")] = None,
    undo: Annotated[int | None, typer.Option("--undo", help="Undo the exclusion with this number.")] = None,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Only show whose figures would change.")] = False,
    list_: Annotated[bool, typer.Option("--list", help="List exclusions.")] = False,
    as_json: JsonOption = False,
    config: ConfigOption = None, _region: RegionOption = None,
) -> None:  # fmt: skip
    """Exclude a time span from all availability numbers. The data is kept, and every exclusion is recorded.

    It first prints whose figures change. To take out exactly one outage, use fivenines incidents exclude.

    Example: fivenines ledger exclude --service shop --start "yesterday 14:00" --end 14:30 --reason "upgrade"
    """
    settings = load_effective_config(config)
    if list_:
        _list_exclusions(settings, as_json)
        return
    if not reason:
        fail("fivenines ledger exclude: say why with --reason")
    request: dict[str, Any] = {"reason": escape_invalid_utf8(reason), "who": operator_name(by)}
    if group and service:
        fail("fivenines ledger exclude: give either --service or --group")
    if group:
        service = ",".join(group_members(group, settings.cfa.inventory.groups()))
    options = {"service": service, "zone": zone, "endpoint": endpoint, "host": host, "table": table, "operation": operation, "vantage": source}  # fmt: skip
    with exit_on(ValueError, prefix="fivenines ledger exclude"):
        filters = stored_filter({name: value for name, value in options.items() if value is not None})
    if undo is not None and not (start or end or filters):
        ledger_preview.preview_undo(settings, undo)
        if dry_run:
            return
        exclusion_id = _submit_exclusion(settings, request | {"undoes": undo})
        answer = f"exclusion {exclusion_id}: undoes {undo}; that time counts again"
    elif start and end and undo is None:
        time_zone = ZoneInfo(settings.cfa.time_zone)
        start_at, end_at = read_past_range(start, end, time_zone)
        if not anyway:
            _check_filters(settings, filters, start_at, end_at)
        ledger_preview.preview_exclusion(settings, start_at, end_at, filters)
        if dry_run:
            return
        exclusion_id = _submit_exclusion(settings, request | {"start": start_at, "end": end_at, "where": filters})
        answer = (
            f"exclusion {exclusion_id}: {format_time_range(start_at, end_at, time_zone)}, for {format_scope(filters)}\n"
            "Downtime in exactly that span no longer counts. Counts of requests are left out in whole five minutes.\n"
            f"To take it back: fivenines ledger exclude --undo {exclusion_id} --reason mistake"
        )
    else:
        fail("fivenines ledger exclude: give either --start and --end, or --undo NUMBER, or --list")
    if as_json:
        print_json({"id": exclusion_id})
    else:
        typer.echo(answer)


def _check_filters(settings: Config, filters: dict[str, str], start: float, end: float) -> None:
    """Exit with status 2 if a filter names a service that is not configured, or anything else that the ledger lacks."""
    other_filters = dict(filters)
    named = listed_services(other_filters.pop("service")) if "service" in filters else []
    services = settings.cfa.inventory.services
    for name in named:
        if name not in services:
            fail(f"No service is called {name!r}. {suggest_names(name, services)} For a former one, add --anyway.")
    with exit_on(OSError, prefix="fivenines ledger exclude"):
        check_exclusion_filters(
            other_filters, start, end, LedgerClient.from_config(settings), settings.collector.data_dir
        )


@ledger.command("availability")
def availability(
    table: Annotated[
        str | None,
        typer.Option(
            "--table",
            "--service",
            help="Only this table, this part such as api/acme, or this service's checks. Default: all.",
        ),
    ] = None,
    days: Annotated[
        Duration, duration_option("--days", "Number of days back from now, or a duration like 1w.", unit="d")
    ] = DEFAULT_DAYS,
    version: Annotated[
        int | None,
        typer.Option("--version", help="Use this version of each five-minute interval. Default: the latest."),
    ] = None,
    as_json: JsonOption = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
) -> None:
    """Show a table's availability as measured by canaries, customers and servers.

    Also shows which versions of the five-minute intervals were used. Exit status 1 if nothing was recorded for the
    table.

    Example: fivenines ledger availability --table orders --days 30
    """
    client = LedgerClient(find_instance(config).ledger)
    now, lookback = time.time(), days.seconds()
    if not INTERVAL_SECONDS <= lookback <= 400 * 86400:
        fail("--days: give between 5 minutes and 400 days")
    params = {"start": f"{now - lookback:.0f}", "end": f"{now:.0f}"}
    params |= {"table": table} if table else {}
    params |= {"version": str(version)} if version is not None else {}
    with (
        exit_on(CollectorUnreachable, LedgerRequestFailed, prefix="fivenines ledger availability"),
        spinner("reading the ledger"),
    ):
        rows = asyncio.run(client.get("/v1/availability", params))
    if as_json:
        print_json(rows)
    else:
        for row in rows:
            typer.echo(_availability_line(row))
    if not rows:  # scripts must not mistake missing data for an objective that was met
        fail(f"Nothing was observed for {table or 'any table'} in this time. Check the name.", FINDING)


def _availability_line(row: dict[str, Any]) -> str:
    ratio = "nothing seen" if row["availability"] is None else percent(row["availability"])
    omitted = "".join(f", {row[name]:,} {name}" for name in ("recused", "excluded") if row[name])
    versions = ", ".join(f"{count} at version {number}" for number, count in row["versions"].items())
    return (
        f"{row['vantage']} {row['level']}s: {ratio} ({row['good']:,} good, {row['bad']:,} bad{omitted}; "
        f"{row['seen']} of {row['intervals']} intervals seen: {versions or 'none'})"
    )


def _submit_exclusion(settings: Config, request: dict[str, Any]) -> int:
    """Send the exclusion to the collector, or write it to the data directory if none is running; return its id."""
    try:
        return int(asyncio.run(LedgerClient.from_config(settings).post("/v1/exclusions", request))["id"])
    except CollectorUnreachable:
        with exit_on(ValueError, OSError, prefix="fivenines ledger exclude"):
            return exclude_offline(settings.collector.data_dir, json.dumps(request).encode(), at=time.time())
    except LedgerRequestFailed as error:
        fail(f"fivenines ledger exclude: {error}")


def _list_exclusions(settings: Config, as_json: bool) -> None:
    with exit_on(OSError, prefix="fivenines ledger exclude"):
        exclusions = exclusions_offline(settings.collector.data_dir)
    if as_json:
        print_json(exclusions)
        return
    zone = ZoneInfo(settings.cfa.time_zone)
    for exclusion in exclusions:
        description = (
            f"undoes {exclusion['undoes']}"
            if exclusion["undoes"]
            else f"{format_time(exclusion['start'], zone)} – {format_time(exclusion['end'], zone)}"
        )
        filters = " ".join(f"{name}={value}" for name, value in typed_scope(exclusion["where"]).items()) or "everything"
        state = "" if exclusion["in_force"] or exclusion["undoes"] else " (undone)"
        typer.echo(
            escape_for_terminal(
                f"{exclusion['id']}{state}: {description}, {filters}: {exclusion['reason']} ({exclusion['who']}, {format_time(exclusion['made_at'], zone)})"
            )
        )
    if not exclusions:
        typer.echo("No exclusions.")


def _open_history_storage(settings: Config, address: str) -> Any:
    history = settings.collector.history
    return open_storage(address, endpoint_url=history.endpoint_url, region=history.region)


def _collector_history_storage(settings: Config, folder: Path) -> Any:
    """Open the history storage of the collector whose data is in ``folder``; return None if history is disabled."""
    history = settings.collector.history
    if history.url:
        return _open_history_storage(settings, history.url)
    return _open_history_storage(settings, str(folder / "history")) if history.enabled else None
