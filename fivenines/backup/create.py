"""Take a backup: copy the state, pack it, verify the archive and store it (shell)."""

import shutil
import time
from dataclasses import dataclass
from pathlib import Path

from collector.ledger.file import database_path
from fivenines.backup.archive import describe_files, pack
from fivenines.backup.layout import ConfigFiles, Layout
from fivenines.backup.manifest import (
    COLLECTOR,
    CONFIG,
    ENGINE,
    GATEWAY,
    MAIN_CONTENTS,
    STATE,
    BackupError,
    InvalidArchive,
    Manifest,
)
from fivenines.backup.naming import backup_name
from fivenines.backup.scratch import require_space, scratch_folder
from fivenines.backup.snapshot import copy_config, copy_state, state_size
from fivenines.backup.storage import Storage
from fivenines.backup.verify import FORMATS, Steps, Verified, no_progress, unpack_and_verify
from fivenines_core.io.default_paths import ENGINE_DATABASE
from fivenines_core.model.release import __version__


@dataclass(frozen=True)
class Created:
    """A stored backup; ``size`` is the archive's bytes."""

    name: str
    size: int
    verified: Verified


def create_backup(
    layout: Layout,
    config_files: ConfigFiles,
    storage: Storage,
    name: str | None = None,
    *,
    scheduled: bool = False,
    steps: Steps = no_progress,
) -> Created:
    """Store a verified backup under ``name``, or a generated name. Raises :class:`BackupError` or ``OSError``."""
    _require_state(layout, storage)
    with scratch_folder(storage.prepare(name, layout.state_dir)) as scratch:
        require_space(scratch, 2 * state_size(layout))
        copy, archive = scratch / "copy", scratch / "archive"
        manifest = _copy(layout, config_files, copy, steps)
        with steps("writing the archive") as progress:
            pack(copy, manifest, archive, progress, compress=not (name or "").endswith(".tar"))
        shutil.rmtree(copy)
        try:
            verified = unpack_and_verify(archive, copy, steps)
        except InvalidArchive as error:
            raise BackupError(f"no backup was written, because the copy failed its check: {error}") from error
        name = name or backup_name(verified.ledger, manifest.created_at, scheduled=scheduled)
        size = archive.stat().st_size
        with steps("storing the archive"):
            storage.put(archive, name)
    return Created(name, size, verified)


def _require_state(layout: Layout, storage: Storage) -> None:
    folders = layout.folders
    databases = (database_path(folders[COLLECTOR]), folders[ENGINE] / ENGINE_DATABASE)
    if not any(path.exists() for path in databases) and not layout.files(GATEWAY):
        raise BackupError(
            f"there is nothing to back up: neither {databases[0]} nor {databases[1]} exists. "
            "Run this in the folder of fivenines.yaml, or use --config or --state-dir"
        )
    target = Path(storage.address("")).resolve()
    for section, folder in folders.items():
        if section != STATE and target.is_relative_to(folder.resolve()):
            raise BackupError(f"{folder} is itself backed up, so it cannot hold backups; choose another folder")


def _copy(layout: Layout, config_files: ConfigFiles, copy: Path, steps: Steps) -> Manifest:
    created_at, main = time.time(), config_files.main
    with steps("copying the state") as progress:
        copy_state(layout, copy, progress)
        outside, left_out = copy_config(config_files, layout, copy)
        files = describe_files(copy)
    for section, contents in MAIN_CONTENTS.items():
        if not any(file.path.startswith(f"{section}/") for file in files):
            left_out.append(f"{contents}, which {layout.folders[section]} does not hold; back that up where it runs")
    if layout.remote_history:
        left_out.append(f"the history in {layout.remote_history}, which stays there")
    if (layout.state_dir / "cluster").exists():
        left_out.append("the tables of the bundled store, which has an archive of its own")
    return Manifest(
        release=__version__,
        formats=FORMATS,
        created_at=created_at,
        run_by_up=layout.run_by_up,
        config_file=main.name if main and (copy / CONFIG / main.name).exists() else None,
        outside_config=outside,
        remote_history=layout.remote_history,
        left_out=left_out,
        files=files,
    )
