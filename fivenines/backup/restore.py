"""Replace an installation's state with that of an unpacked, verified backup (shell)."""

import contextlib
import fcntl
import os
import shutil
import sqlite3
import tempfile
import time
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path

from cfa.state.database import EngineDatabase
from cfa.state.former_database import BackedUp, open_former
from collector.gateway.folder import GatewayFolder
from collector.ledger.journal import FILE_NAME as LEDGER_JOURNAL
from fivenines.backup.keep_records import hold_back_unknown, keep_records
from fivenines.backup.keep_tokens import keep_replaced_secrets, keep_revoked_locations
from fivenines.backup.kept import Kept, Subject
from fivenines.backup.layout import SET_ASIDE_PREFIX, Layout
from fivenines.backup.manifest import (
    CANARY,
    COLLECTOR,
    ENGINE,
    GATEWAY,
    HISTORY,
    MAIN_CONTENTS,
    SECRETS,
    STATE,
    BackupError,
)
from fivenines.backup.naming import timestamp
from fivenines.backup.scratch import require_space
from fivenines_core.io.default_paths import ENGINE_DATABASE
from fivenines_core.io.durable_files import make_folder, sync_folder

_NEED_DATABASE = [subject for subject in Subject if subject != Subject.REVOKED_LOCATIONS]


class PartlyRestored(BackupError):
    """A restore failed after it had begun to move the state. The message says where everything is."""


@dataclass(frozen=True)
class Restored:
    """The result of a restore. ``set_aside`` is the folder to which the former state was moved, if there was any.

    The users and the status pages' subscribers are those that are back. ``cancelled_count`` is the number of statements
    whose waiting mail was cancelled. ``notes`` are warnings for the operator.
    """

    kept: Kept
    roles_by_user: Mapping[str, str] = field(default_factory=dict)
    subscriber_count: int = 0
    cancelled_count: int = 0
    set_aside: Path | None = None
    notes: list[str] = field(default_factory=list)


@contextlib.contextmanager
def stopped(layout: Layout) -> Iterator[None]:
    """Hold the components' locks during the block. Raises :class:`BackupError` if one of them is running."""
    folders = layout.folders
    locked = [folders[STATE], folders[COLLECTOR], folders[ENGINE]]
    locked += [path.parent for path in folders[CANARY].glob("*/lock")]
    running = "fivenines is running with {}; stop it first, or restore in another folder"
    with contextlib.ExitStack() as stack:
        for folder in dict.fromkeys(locked):
            if folder.exists():
                try:
                    fcntl.flock(stack.enter_context((folder / "lock").open("a")), fcntl.LOCK_EX | fcntl.LOCK_NB)
                except BlockingIOError as error:
                    raise BackupError(running.format(folder)) from error
        if GatewayFolder(folders[GATEWAY]).is_listening():
            raise BackupError(running.format(folders[GATEWAY]))
        yield


def restore_state(unpacked: Path, layout: Layout, taken_at: float, *, force: bool) -> Restored:
    """Move the sections of a backup that was taken at ``taken_at`` into their folders.

    Existing state needs ``force``, and is then moved to a folder of its own. Everything that can be checked is checked
    before the first move, so after any error but :class:`PartlyRestored`, the state is as it was.
    """
    existing = {section: entries for section in layout.folders if (entries := layout.entries(section))}
    # A history outside the collector's folder may be shared with other collectors. It stays unless the backup has one.
    is_history_external = not layout.folders[HISTORY].is_relative_to(layout.folders[COLLECTOR])
    if is_history_external and not (unpacked / HISTORY).exists():
        existing.pop(HISTORY, None)
    if existing and not force:
        folders = _outermost([layout.folders[section] for section in existing])
        raise BackupError(
            f"there is already state in {', '.join(map(str, folders))}; "
            "use --force to set it aside, or restore in another folder"
        )
    make_folder(layout.state_dir, 0o700)
    restored_folders = {section: folder for section, folder in layout.folders.items() if (unpacked / section).exists()}
    for section, folder in restored_folders.items():
        make_folder(folder, 0o700)
        _require_movable(list((unpacked / section).iterdir()), folder)
    _require_movable([entry for entries in existing.values() for entry in entries], layout.state_dir)
    restored = _prepare(unpacked, layout, taken_at)

    set_aside = _set_aside(existing, layout.state_dir) if existing else None
    _move_in(unpacked, restored_folders, set_aside)
    notes = [
        f"{contents} was set aside, and this backup has none; to keep it, move the contents of "
        f"{_place_aside(set_aside, section)} back to {layout.folders[section]}"
        for section, contents in MAIN_CONTENTS.items()
        if set_aside and section in existing and section not in restored_folders
    ]
    try:
        _finish(layout)
    except OSError as error:
        notes.append(f"the restored files may not all be on disk, or belong to the state folder's owner: {error}")
    return replace(restored, set_aside=set_aside, notes=notes)


def _require_movable(entries: list[Path], target: Path) -> None:
    """Raise :class:`BackupError` if moving the entries into the folder ``target`` is bound to fail."""
    folders = [entry for entry in entries if entry.is_dir() and not entry.is_symlink()]
    for folder in (target, *folders, *(entry.parent for entry in entries)):
        if not os.access(folder, os.W_OK):
            raise BackupError(f"{folder} cannot be written, so nothing was restored")
    for folder in folders:
        if folder.is_mount():
            raise BackupError(f"{folder} is a mount point and cannot be set aside, so nothing was restored")
    if on_other_disks := [entry for entry in entries if entry.lstat().st_dev != target.stat().st_dev]:
        paths = (path for entry in on_other_disks for path in (entry, *entry.rglob("*")))
        require_space(target, sum(path.lstat().st_size for path in paths))


def _prepare(unpacked: Path, layout: Layout, taken_at: float) -> Restored:
    """Tell the components that their state is from a backup, and add to it what only moves forward."""
    if (unpacked / COLLECTOR).exists():
        # A backup never has the marker that says that the ledger's journal is complete. A journal without it, even an
        # empty one, tells the collector that there was a power cut. It then skips the feed positions that the engine
        # may have read before they were on disk, and records the gap as unobserved.
        (unpacked / COLLECTOR / LEDGER_JOURNAL).touch(0o600)
    kept = Kept()
    with kept.attempt(Subject.REVOKED_LOCATIONS):
        keep_revoked_locations(GatewayFolder(layout.folders[GATEWAY]), GatewayFolder(unpacked / GATEWAY), kept)
    path = unpacked / ENGINE / ENGINE_DATABASE
    if not path.exists():
        return Restored(kept)
    try:
        with EngineDatabase(path) as database:
            backed_up = BackedUp(database.signing_key(), database.meta("received_at"), taken_at)
            with (
                kept.attempt(*_NEED_DATABASE),
                open_former(layout.folders[ENGINE] / ENGINE_DATABASE, backed_up) as former,
            ):
                # A new installation has other secrets too. Only its database shows that this is the same one.
                keep_replaced_secrets(layout.folders[SECRETS], unpacked / SECRETS, kept)
                keep_records(former, database, kept)
            cancelled_count = hold_back_unknown(database, kept, time.time())
            database.set_meta(backed_up.meta_key, taken_at)
            database.mark_restored(time.time())
            roles = {user.name: user.role for user in database.users()}
            return Restored(kept, roles, database.subscriber_count(), cancelled_count)
    except sqlite3.Error as error:
        raise BackupError(f"{ENGINE_DATABASE} cannot be prepared ({error}), so nothing was restored") from error


def _outermost(folders: Collection[Path]) -> list[Path]:
    return [folder for folder in dict.fromkeys(folders) if not any(other in folder.parents for other in folders)]


def _set_aside(existing: dict[str, list[Path]], state_dir: Path) -> Path:
    target = Path(tempfile.mkdtemp(prefix=f"{SET_ASIDE_PREFIX}{timestamp(time.time())}-", dir=state_dir))
    with _if_cut_short(
        f"Nothing was restored, but a part of the present state may have been moved to {target}. "
        "Move it back, or restore again with --force, before you start fivenines."
    ):
        for section, entries in existing.items():
            folder = _place_aside(target, section)
            folder.mkdir(parents=True, exist_ok=True)
            for entry in entries:
                shutil.move(entry, folder / entry.name)
    return target


def _place_aside(set_aside: Path, section: str) -> Path:
    """Return a section's folder within ``set_aside``, which is laid out so that it can serve as a state folder."""
    names = {STATE: "", ENGINE: "cfa", HISTORY: "collector/history"}
    return set_aside / names.get(section, section)


def _move_in(unpacked: Path, restored_folders: dict[str, Path], set_aside: Path | None) -> None:
    outcome = "The backup was only partly restored. Restore again with --force before you start fivenines."
    if set_aside:
        outcome += f" The whole former state is in {set_aside}."
    with _if_cut_short(outcome):
        for section, folder in restored_folders.items():
            for entry in (unpacked / section).iterdir():
                shutil.move(entry, folder / entry.name)


@contextlib.contextmanager
def _if_cut_short(outcome: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise PartlyRestored(f"{error}\n{outcome}") from error
    except KeyboardInterrupt as error:
        raise PartlyRestored(f"interrupted\n{outcome}") from error


def _finish(layout: Layout) -> None:
    """Make the restored files durable. After ``sudo``, give them to the owner of the state folder."""
    owner = layout.state_dir.stat()
    for section, folder in layout.folders.items():
        if not folder.exists():
            continue
        entries = [*folder.glob("lock"), *layout.entries(section)]
        nested = [path for entry in entries if entry.is_dir() for path in entry.rglob("*")]
        for path in (folder, *entries, *nested):
            if os.geteuid() == 0 and owner.st_uid != 0:
                os.chown(path, owner.st_uid, owner.st_gid, follow_symlinks=False)
            sync_folder(path)  # the same call syncs a file
