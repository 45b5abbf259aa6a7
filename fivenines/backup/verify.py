"""Unpack a backup and check its checksums, its databases and its ledger (shell)."""

import contextlib
import sqlite3
from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import dataclass
from pathlib import Path

from cfa.engine import snapshots
from collector.history.storage import open_storage
from collector.ledger import schema
from collector.ledger.file import database_path, read_ledger_name
from collector.verify import verify
from fivenines.backup.archive import Progress, unpack
from fivenines.backup.manifest import COLLECTOR, HISTORY, InvalidArchive, Manifest
from fivenines.backup.snapshot import is_database
from fivenines_core.io.read_only_database import connect_read_only

FORMATS = {"ledger": schema.VERSION, "engine": snapshots.VERSION}
"""The versions of stored data that this release writes, and so the newest that it can restore."""
_HARMLESS_FINDINGS = ("batch_missing", "unknown_file")
"""Results that went to another collector or never arrived, and history files whose export was under way."""

type Steps = Callable[[str], AbstractContextManager[Progress]]
"""Shows the progress of the named step during a block."""


def no_progress(_description: str) -> AbstractContextManager[Progress]:
    """Show nothing."""
    return contextlib.nullcontext(lambda _: None)


@dataclass(frozen=True)
class Verified:
    """An intact backup. ``findings`` are faults that its ledger already had; ``ledger`` is that ledger's name."""

    manifest: Manifest
    findings: list[str]
    ledger: str | None


def unpack_and_verify(archive: Path, folder: Path, steps: Steps) -> Verified:
    """Unpack the archive into the new ``folder`` and check it. Raises :class:`InvalidArchive`."""
    folder.mkdir()
    with steps("checking the checksums") as progress:
        manifest = unpack(archive, folder, FORMATS, progress)
    with steps("checking the databases"):
        for entry in manifest.files:
            if is_database(Path(entry.path)) and not entry.path.startswith("config"):
                _check_database(folder, entry.path)
    if not database_path(folder / COLLECTOR).exists():
        return Verified(manifest, [], None)
    with steps("checking the ledger"):
        history = None if manifest.remote_history else open_storage(str(folder / HISTORY))
        audit = verify([(folder / COLLECTOR, history)])
    findings = [
        f"{finding.kind}: {finding.place}: {finding.detail}".replace(f"{folder}/", "")
        for finding in audit.findings
        if finding.kind not in _HARMLESS_FINDINGS
    ]
    return Verified(manifest, findings, _ledger_name(database_path(folder / COLLECTOR)))


def _check_database(folder: Path, name: str) -> None:
    try:
        with contextlib.closing(connect_read_only(folder / name)) as database:
            (result,) = database.execute("PRAGMA integrity_check(1)").fetchone()
    except sqlite3.Error as error:
        result = str(error)
    if result != "ok":
        raise InvalidArchive(f"the database {name} is damaged ({result.splitlines()[-1]})")


def _ledger_name(path: Path) -> str | None:
    with contextlib.suppress(sqlite3.Error), contextlib.closing(connect_read_only(path)) as database:
        return read_ledger_name(database)
    return None
