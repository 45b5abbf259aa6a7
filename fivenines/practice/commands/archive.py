"""The commands ``fivenines cluster archive list|verify`` and ``fivenines cluster restore`` (shell).

The bundled demo store keeps each partition of a table on a set of replicas, called a replication group. Each group
copies its committed log to an object store, the archive. There the log is kept as segments and snapshots, which an
index file (the manifest) lists. These commands inspect the archive and restore tables from it.
"""

import asyncio
import os
import sys
import time
from datetime import UTC, datetime
from typing import Annotated, Any
from zoneinfo import ZoneInfo

import typer

from canary.dynamodb.signature import Signer
from cluster.archive.audit import GroupAudit, archived_groups, summarize, verify
from cluster.archive.damage import Damage
from cluster.archive.decision import TAKE_OVER
from cluster.archive.opening import open_address, open_configured
from cluster.archive.restore import NotArchived, Restored, read_table
from cluster.archive.store import ArchiveUnavailable, ObjectStore
from cluster.storage.worker import ThreadWorker
from fivenines.commands.shared.flag_kinds import Time, time_option
from fivenines.commands.shared.name_checks import suggest_names
from fivenines.commands.shared.options import (
    FINDING,
    ConfigOption,
    JsonOption,
    RegionOption,
    fail,
    load_effective_config,
    print_json,
)
from fivenines.commands.shared.output import exit_on
from fivenines.commands.shared.progress import spinner
from fivenines.commands.shared.times import format_time
from fivenines.config import Config
from fivenines.embedded import secrets
from fivenines.practice.commands.restore_writer import RestoreFailed, write_table

archive = typer.Typer(
    help="List and verify the bundled store's log archive.\n\nExample: fivenines cluster archive verify",
    no_args_is_help=True,
)
LATEST = Time("--at", "latest")
ArchiveOption = Annotated[
    str | None,
    typer.Option(
        "--archive", help="The archive: s3://BUCKET/PREFIX, file:///PATH or a path. Default: from the configuration."
    ),
]
GroupOption = Annotated[
    str | None, typer.Option("--group", help="Only replication groups whose name starts with this.")
]


@archive.callback()
def _group() -> None:
    """Group the archive commands."""


@archive.command("list")
def list_(
    address: ArchiveOption = None,
    group: GroupOption = None,
    as_json: JsonOption = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
) -> None:
    """List each replication group's archived segments, log positions (LSNs) and times.

    Exit status 1 if a manifest is missing or invalid.

    Example: fivenines cluster archive list --json
    """
    object_store = _open_archive(load_effective_config(config), address)
    _print_audits(_run(_audit_groups(object_store, group, thorough=False)), as_json)


@archive.command("verify")
def verify_(
    address: ArchiveOption = None,
    group: GroupOption = None,
    as_json: JsonOption = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
) -> None:
    """Check the integrity of every archived object.

    Exit status 1 if a problem is found; each is listed with its object and log position (LSN).

    Example: fivenines cluster archive verify --archive s3://backups/fivenines
    """
    object_store = _open_archive(load_effective_config(config), address)
    _print_audits(_run(_audit_groups(object_store, group, thorough=True)), as_json)


def restore(
    table: Annotated[str, typer.Option("--table", help="The table to restore, by the name it had at that time.")],
    as_: Annotated[str, typer.Option("--as", help="The name of the new table.")],
    at: Annotated[
        Time, time_option("--at", "The time to restore to, such as '2026-11-24 12:00' in time_zone, or latest.")
    ] = LATEST,
    address: ArchiveOption = None,
    endpoint: Annotated[
        str | None, typer.Option("--endpoint", help="URL of the store to write to. Default: the store running here.")
    ] = None,
    as_json: JsonOption = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
) -> None:
    """Restore a table from the archive into a new table, as it was at a given time.

    Example: fivenines cluster restore --table orders --at 2026-11-24T12:00:00Z --as orders-before
    """
    settings = load_effective_config(config)
    zone = ZoneInfo(settings.cfa.time_zone)
    restore_time = None if at == LATEST else at.read(datetime.now(zone)).timestamp()
    _check_restore_time(settings, restore_time)
    url = endpoint or next(iter(settings.traffic.routers), None)
    if url is None:
        fail("fivenines cluster restore: no running stack found here; give the store's URL with --endpoint")
    restored = _run(_read_table(_open_archive(settings, address), table, restore_time))
    _print_progress(f"writing {restored.count} items to {as_}")
    count = _run(
        write_table(restored, as_, endpoint=url, signer=_signer(settings), progress=_progress_printer(restored.count))
    )
    if as_json:
        print_json(_summary(restored, as_, at.text, count))
    else:
        when = at.text if restore_time is None else format_time(restore_time, zone)
        typer.echo(f"{as_}: {count} items of {table} as of {when}")


def _check_restore_time(settings: Config, restore_time: float | None) -> None:
    """Reject a time in the future, and warn if it is so recent that writes may not be archived yet."""
    if restore_time is None:
        return
    age = time.time() - restore_time
    if age < 0:
        fail("fivenines cluster restore: --at lies in the future; use --at latest")
    # If the leader does not archive a log entry, a follower does so after TAKE_OVER * seal_seconds. Allow twice that.
    if age < 2 * TAKE_OVER * settings.cluster.archive.seal_seconds:
        _print_progress(f"warning: {age:.0f} s ago is very recent: writes that are not archived yet are missing")


def _summary(restored: Restored, name: str, at: str, count: int) -> dict[str, Any]:
    """Return the result for ``--json``. ``restored.references`` holds the rebuilt contents of each partition."""
    return {
        "table": restored.table.name,
        "as": name,
        "at": at,
        "items": count,
        "partitions": [
            {
                "partition": partition.id,
                "items": len(contents.items()),
                "lsn": contents.lsn,
                "last_change_at": contents.at or None,
                "later_changes_archived": contents.complete,
            }
            for partition, contents in zip(restored.table.partitions, restored.references, strict=True)
        ],
    }


async def _read_table(store: ObjectStore, table: str, restore_time: float | None) -> Restored:
    worker = ThreadWorker("restore")
    try:
        restored = await read_table(store, table, worker, at=restore_time, progress=_print_progress)
    finally:
        await worker.close()
    for partition, contents in zip(restored.table.partitions, restored.references, strict=True):
        if not contents.complete:
            _print_progress(_early_end_message(partition.id, contents.at, time_requested=restore_time is not None))
    return restored


def _early_end_message(partition: str, at: float, *, time_requested: bool) -> str:
    """Return the message for a partition whose archive may be incomplete; it is a warning if ``--at`` gave a time.

    Each partition has its own archive, so later entries of other partitions prove nothing about this one.
    """
    prefix = "warning: " if time_requested else ""
    end = f"at {_format_time(at)}" if at else "before its first write"
    return f"{prefix}the archive of partition {partition} ends {end}: if anything was written after that, it is missing"


async def _audit_groups(store: ObjectStore, prefix: str | None, *, thorough: bool) -> list[GroupAudit]:
    """Summarize the archive of each group whose name starts with ``prefix``; if ``thorough``, verify every object."""
    worker = ThreadWorker("audit")
    try:
        known = await archived_groups(store)
        groups = [group for group in known if group.startswith(prefix or "")]
        if prefix and not groups:
            fail(f"fivenines cluster archive: no group begins with {prefix!r}. {suggest_names(prefix, known)}")
        audits = []
        for number, group in enumerate(groups, start=1):
            _print_progress(f"{group} ({number} of {len(groups)})")
            audits.append(await (verify(store, group, worker) if thorough else summarize(store, group)))
        return audits
    finally:
        await worker.close()


def _print_audits(audits: list[GroupAudit], as_json: bool) -> None:
    findings = [finding for audit in audits for finding in audit.findings]
    if as_json:
        print_json([_as_json(audit) for audit in audits])
    else:
        for audit in audits:
            span = f"LSN {audit.first}-{audit.last}"
            typer.echo(
                f"{audit.group:<32} {audit.table:<16} {audit.segments:>6} segments {audit.snapshots:>4} snapshots "
                f"{span:<24} {audit.size / 1024:>10.0f} KiB  {_format_time(audit.first_at)} to {_format_time(audit.last_at)}"
            )
        for finding in findings:
            typer.echo(str(finding))
        typer.echo(f"{len(audits)} groups, {len(findings)} findings")
    if findings:
        raise typer.Exit(FINDING)


def _as_json(audit: GroupAudit) -> dict[str, Any]:
    return {
        "group": audit.group,
        "table": audit.table,
        "partition": audit.partition,
        "segments": audit.segments,
        "snapshots": audit.snapshots,
        "entries": audit.entries,
        "bytes": audit.size,
        "first_lsn": audit.first,
        "last_lsn": audit.last,
        "first_at": audit.first_at,
        "last_at": audit.last_at,
        "findings": [
            {"object": finding.key, "reason": finding.reason, "lsn": finding.lsn, "message": finding.message}
            for finding in audit.findings
        ],
    }


def _format_time(at: float | None) -> str:
    return "-" if at is None else datetime.fromtimestamp(at, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def _open_archive(settings: Config, address: str | None) -> ObjectStore:
    with exit_on(ArchiveUnavailable, prefix="fivenines cluster archive"):
        object_store = open_address(address, settings.cluster.archive) if address else open_configured(settings.cluster)
    if object_store is None:
        fail("fivenines cluster archive: the archive is off (cluster.archive.store); give one with --archive")
    return object_store


def _signer(settings: Config) -> Signer:
    key = os.environ.get("AWS_ACCESS_KEY_ID") or settings.traffic.access_key_id
    secret = os.environ.get("AWS_SECRET_ACCESS_KEY") or secrets.read(settings.traffic.secret_access_key_file) or ""
    return Signer(key, secret, settings.cluster.region)


def _progress_printer(total: int) -> Any:
    step = max(1, total // 20)
    last_reported = 0

    def report_progress(written: int) -> None:
        nonlocal last_reported
        if written - last_reported >= step or written == total:
            last_reported = written
            _print_progress(f"{written} of {total} items")

    return report_progress


def _run(coroutine: Any) -> Any:
    try:
        with spinner("working on the archive"):
            return asyncio.run(coroutine)
    except (ArchiveUnavailable, NotArchived, RestoreFailed) as error:
        fail(f"fivenines cluster archive: {error}")
    except Damage as damage:
        fail(f"fivenines cluster archive: {damage}; see: fivenines cluster archive verify", FINDING)


def _print_progress(text: str) -> None:
    sys.stderr.write(f"{text}\n")  # appears above the spinner; typer.echo would write into the spinner's line
