"""``fivenines ledger``: prove it whole, take time out of its figures, ask it how available a table was (shell)."""

import asyncio
import json
import time
from datetime import UTC, datetime
from pathlib import Path
from typing import Annotated, Any

import typer

from fivenines.clients.ledger import LedgerClient, LedgerRefused, NoCollector
from fivenines.commands.names import AnywayOption, check_place
from fivenines.commands.options import FINDING, ConfigOption, JsonOption, RegionOption, fail, print_json, resolved
from fivenines.commands.options_operators import pasted, who
from fivenines.commands.progress import working
from fivenines.commands.times import duration, from_until, moment
from fivenines.commands.views import percent, visible
from fivenines.config import Config
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of

ledger = typer.Typer(help="The ledger of counts.\n\nExample: fivenines ledger verify", no_args_is_help=True)

DataDirOption = Annotated[
    list[Path] | None,
    typer.Option(
        "--data-dir",
        help="A collector's folder; name all collectors' to find missing batches. Default: the configured one.",
    ),
]
HistoryOption = Annotated[
    list[str] | None,
    typer.Option(
        "--history", help="A history: s3://BUCKET/PREFIX, file:///PATH or a path. Default: each collector's own."
    ),
]


@ledger.callback()
def _family() -> None:
    """The ledger of counts."""


@ledger.command("verify")
def verify_(
    data_dir: DataDirOption = None,
    history: HistoryOption = None,
    as_json: JsonOption = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
) -> None:
    """Check the whole ledger: checksums, sums, missing data. Exit status 1 on a finding, which names file and row.

    Example: fivenines ledger verify --data-dir .fivenines/collector --json
    """
    from collector.audit.verify import verify  # noqa: PLC0415

    settings = resolved(config)
    collector = settings.collector
    try:
        stores = [_store(settings, address) for address in history or ()]
        if empty := [store.address for store in stores if not store.list()]:
            fail(f"fivenines ledger verify: nothing to verify: {', '.join(empty)} is empty or does not exist")
        folders = data_dir or ([] if history else [collector.data_dir])
        ledgers = [(folder, None if history else _store_of(settings, folder)) for folder in folders]
        with working("verifying the ledger"):
            audit = verify(ledgers, stores)
    except (OSError, ValueError) as error:
        fail(f"fivenines ledger verify: {error}")
    if as_json:
        findings = [{"kind": one.kind, "place": one.place, "detail": one.detail} for one in audit.findings]
        print_json({"whole": not findings, "findings": findings, "checked": dict(audit.checked)})
    else:
        for one in audit.findings:
            typer.echo(f"{one.kind}: {one.place}: {one.detail}")
        looked = ", ".join(f"{count:,} {what}" for what, count in sorted(audit.checked.items()))
        typer.echo(f"{'NOT whole' if audit.findings else 'whole'}: {looked}")
    if audit.findings:
        raise typer.Exit(FINDING)


@ledger.command("exclude")
def exclude(
    start: Annotated[str | None, typer.Option("--start", help="A UTC time like 2026-11-24T12:00:00Z; rounded down to five minutes.")] = None,
    end: Annotated[str | None, typer.Option("--end", help="The end; rounded up.")] = None,
    zone: Annotated[str | None, typer.Option("--zone")] = None,
    endpoint: Annotated[str | None, typer.Option("--endpoint")] = None,
    host: Annotated[str | None, typer.Option("--host", help="A canary host, a server or a customer.")] = None,
    table: Annotated[str | None, typer.Option("--table")] = None,
    operation: Annotated[str | None, typer.Option("--operation")] = None,
    vantage: Annotated[str | None, typer.Option("--vantage", help="canary, customer or server.")] = None,
    reason: Annotated[str | None, typer.Option("--reason", help="The reason, kept in the ledger.")] = None,
    anyway: AnywayOption = False,
    by: Annotated[str | None, typer.Option("--who", "--by", help="Your name. Default: login name.")] = None,
    undo: Annotated[int | None, typer.Option("--undo", help="Exclusion to remove.")] = None,
    list_: Annotated[bool, typer.Option("--list", help="List exclusions.")] = False,
    as_json: JsonOption = False,
    config: ConfigOption = None, _region: RegionOption = None,
) -> None:  # fmt: skip
    """Exclude a time span from all availability figures. The data are kept, and each exclusion is recorded.

    Example: fivenines ledger exclude --start 2026-11-24T12:00:00Z --end 2026-11-24T13:00:00Z --zone az1 --reason "power works"
    """
    settings = resolved(config)
    if list_:
        _list(settings, as_json)
        return
    if not reason:
        fail("fivenines ledger exclude: say why with --reason")
    wanted: dict[str, Any] = {"reason": pasted(reason), "who": who(by)}
    given = {"zone": zone, "endpoint": endpoint, "host": host, "table": table, "operation": operation, "vantage": vantage}  # fmt: skip
    place = {name: value for name, value in given.items() if value is not None}
    if undo is not None and not (start or end or place):
        wanted["undoes"], what = undo, f"undoes {undo}"
    elif start and end and undo is None:
        first, last = moment("--start", start), moment("--end", end)
        wanted |= {"start": first, "end": last, "where": place}
        what = from_until(interval_of(first), interval_of(last - 1e-6) + INTERVAL_SECONDS)
        try:
            check_place({} if anyway else place, first, last, _client(settings), settings.collector.data_dir)
        except OSError as error:
            fail(f"fivenines ledger exclude: {error}")
    else:
        fail("fivenines ledger exclude: give either --start and --end, or --undo NUMBER, or --list")
    number = _asked(settings, wanted)
    if as_json:
        print_json({"id": number})
    else:
        typer.echo(f"exclusion {number}: {what}; the intervals it touches get a new version within seconds")


@ledger.command("availability")
def availability(
    table: Annotated[str | None, typer.Option("--table", help="Only this table. Default: all.")] = None,
    days: Annotated[str, typer.Option("--days", help="Number of days back from now, or a duration like 1w.")] = "30",
    version: Annotated[
        int | None, typer.Option("--version", help="Use this version of each interval. Default: the newest.")
    ] = None,
    as_json: JsonOption = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
) -> None:
    """How available a table was, as seen by canaries, customers and servers, and the interval versions used. Exit status 1: never observed.

    Example: fivenines ledger availability --table orders --days 30
    """
    settings = resolved(config)
    now, back = time.time(), duration("--days", days, "d")
    if not INTERVAL_SECONDS <= back <= 400 * 86400:
        fail("--days: give between 5 minutes and 400 days")
    asked = {"start": f"{now - back:.0f}", "end": f"{now:.0f}"}
    asked |= {"table": table} if table else {}
    asked |= {"version": str(version)} if version is not None else {}
    try:
        with working("reading the ledger"):
            found = asyncio.run(_client(settings).get("/v1/availability", asked))
    except (NoCollector, LedgerRefused) as error:
        fail(f"fivenines ledger availability: {error}")
    if as_json:
        print_json(found)
    for one in () if as_json else found:
        ratio = "nothing seen" if one["availability"] is None else percent(one["availability"], 5)
        apart = "".join(f", {one[name]:,} {name}" for name in ("recused", "excluded") if one[name])
        versions = ", ".join(f"{count} at version {number}" for number, count in one["versions"].items())
        typer.echo(
            f"{one['vantage']} {one['level']}s: {ratio} ({one['good']:,} good, {one['bad']:,} bad{apart}; "
            f"{one['seen']} of {one['intervals']} intervals seen: {versions or 'none'})"
        )
    if not found:  # a script must not take it for an objective that is met
        fail(f"Nothing was observed of {table or 'any table'} in this time: is that its name?", FINDING)


def _client(settings: Config) -> LedgerClient:
    collector = settings.collector
    return LedgerClient(f"http://{collector.host}:{collector.port}", collector.token_file)


def _asked(settings: Config, wanted: dict[str, Any]) -> int:
    """Through the running collector; into the folder when none runs."""
    from fivenines.commands.ledger_offline import exclude_offline  # noqa: PLC0415 (loads what reads Parquet)

    try:
        return int(asyncio.run(_client(settings).post("/v1/exclusions", wanted))["id"])
    except NoCollector:
        try:
            return exclude_offline(settings.collector.data_dir, json.dumps(wanted).encode(), at=time.time())
        except (ValueError, OSError) as error:
            fail(f"fivenines ledger exclude: {error}")
    except LedgerRefused as error:
        fail(f"fivenines ledger exclude: {error}")


def _list(settings: Config, as_json: bool) -> None:
    from fivenines.commands.ledger_offline import exclusions_offline  # noqa: PLC0415

    try:
        found = exclusions_offline(settings.collector.data_dir)
    except OSError as error:
        fail(f"fivenines ledger exclude: {error}")
    if as_json:
        print_json(found)
        return
    for one in found:
        what = f"undoes {one['undoes']}" if one["undoes"] else f"{_shown(one['start'])} – {_shown(one['end'])}"
        place = " ".join(f"{name}={value}" for name, value in one["where"].items()) or "everything"
        state = "" if one["in_force"] or one["undoes"] else " (undone)"
        typer.echo(
            visible(f"{one['id']}{state}: {what}, {place}: {one['reason']} ({one['who']}, {_shown(one['made_at'])})")
        )
    if not found:
        typer.echo("No exclusions.")


def _shown(at: float) -> str:
    return datetime.fromtimestamp(at, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def _store(settings: Config, address: str) -> Any:
    from collector.history.store import open_store  # noqa: PLC0415

    history = settings.collector.history
    return open_store(address, endpoint_url=history.endpoint_url, region=history.region)


def _store_of(settings: Config, folder: Path) -> Any:
    """The history of the collector in ``folder``; None when it has none."""
    history = settings.collector.history
    if history.url:
        return _store(settings, history.url)
    return _store(settings, str(folder / "history")) if history.enabled else None
