"""Copy an installation's state to a folder while its components may be writing (shell).

The copy is a state that a crash could have left, so the components recover from it as after kill -9. Some files refer
to positions in others. Such a file is copied first, so that whatever it refers to is in the copy too:

* the engine's checkpoints before its database,
* the engine and the positions of remote write before the ledger and the bulk counters,
* the ledger before the history.

Both main databases are read as of the same instant. Otherwise the restored engine would evaluate again what happened
during the copy, and repeat its pages.
"""

import contextlib
import shutil
import sqlite3
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import NamedTuple

from collector.ledger.file import FILE_NAME as LEDGER_DATABASE
from collector.ledger.journal import FILE_NAME as LEDGER_JOURNAL
from fivenines.backup.archive import Progress
from fivenines.backup.layout import ConfigFiles, Layout
from fivenines.backup.manifest import (
    CANARY,
    COLLECTOR,
    CONFIG,
    ENGINE,
    GATEWAY,
    HISTORY,
    OUTSIDE_CONFIG,
    SECRETS,
    STATE,
    BackupError,
)
from fivenines_core.io.default_paths import ENGINE_DATABASE
from fivenines_core.io.read_only_database import connect_read_only
from fivenines_core.model.masking import without_secrets

PASSES_MAX = 50
PAGES_PER_STEP = 1024
MAX_NAMED_FILE_MB = 50
"""A larger file that a setting names is left out. A check's command may name a database or a log, for example."""
_DATABASE_SUFFIXES = (".db", ".sqlite")
_MAIN_DATABASES = {ENGINE: Path(ENGINE_DATABASE), COLLECTOR: Path(LEDGER_DATABASE)}


class _Version(NamedTuple):
    inode: int
    size: int
    modified_ns: int


def is_database(path: Path) -> bool:
    """Return True if the name is that of a SQLite file."""
    return path.suffix in _DATABASE_SUFFIXES


def state_size(layout: Layout) -> int:
    """Return an upper estimate of the bytes that :func:`copy_state` writes."""
    size = 0
    for section, folder in layout.folders.items():
        for name, status in layout.files(section).items():
            size += status.st_size
            with contextlib.suppress(FileNotFoundError):
                size += Path(f"{folder / name}-wal").stat().st_size if is_database(name) else 0
    return size


def copy_state(layout: Layout, target: Path, progress: Progress) -> None:
    """Copy each section to its folder in ``target``."""
    for section in (STATE, SECRETS, GATEWAY, CANARY, ENGINE):
        _copy_plain_files(layout, section, target / section)
    # After a full disk, the journal may hold hours of results. It is copied before the ledger, so that results
    # that move from it to the ledger meanwhile are in at least one copy.
    with contextlib.suppress(FileNotFoundError):
        _copy_file(layout.folders[COLLECTOR] / LEDGER_JOURNAL, target / COLLECTOR / LEDGER_JOURNAL)
    main_databases = [
        (section, name) for section, name in _MAIN_DATABASES.items() if (layout.folders[section] / name).exists()
    ]
    # The other databases of these two sections are copied one at a time, and then the main ones together.
    for section in _MAIN_DATABASES:
        for name in filter(is_database, layout.files(section)):
            if (section, name) not in main_databases:
                _copy_databases(layout, [(section, name)], target, progress=lambda _: None)
    _copy_databases(layout, main_databases, target, progress)
    for section in (COLLECTOR, HISTORY):
        _copy_plain_files(layout, section, target / section)


def _copy_plain_files(layout: Layout, section: str, target: Path) -> None:
    """Copy all but databases and the journal, until a pass during which no file was added, replaced or deleted.

    Their owners only append to a file or replace it by renaming, so the files then belong together.
    """
    copied: dict[Path, _Version] = {}
    files = _plain_files(layout, section)
    for _ in range(PASSES_MAX):
        for name in copied.keys() - files.keys():
            (target / name).unlink()
            del copied[name]
        for name, version in files.items():
            if copied.get(name) != version:
                with contextlib.suppress(FileNotFoundError):
                    _copy_file(layout.folders[section] / name, target / name)
                    copied[name] = version
        files = _plain_files(layout, section)
        # Only the inodes are compared: a file that has merely grown needs no further pass, but a replaced one does.
        if files.keys() == copied.keys() and all(files[name].inode == copied[name].inode for name in files):
            return
    raise BackupError(f"the files in {layout.folders[section]} change faster than they can be copied; try again")


def _plain_files(layout: Layout, section: str) -> dict[Path, _Version]:
    files = layout.files(section).items()
    return {
        name: _Version(file.st_ino, file.st_size, file.st_mtime_ns)
        for name, file in files
        if not is_database(name) and name.name != LEDGER_JOURNAL
    }


def _copy_file(source: Path, target: Path) -> None:
    mode = source.stat().st_mode & 0o777 | 0o600
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(source, target)
    target.chmod(mode)


def _copy_databases(layout: Layout, names: Collection[tuple[str, Path]], target: Path, progress: Progress) -> None:
    """Begin to read all the databases, in order, and then copy each as it was at that time. Writers do not wait."""
    with contextlib.ExitStack() as stack:
        readers = {}
        for section, name in names:
            with _explaining_errors(layout.folders[section] / name):
                reader = stack.enter_context(contextlib.closing(connect_read_only(layout.folders[section] / name)))
                reader.execute("BEGIN")
                reader.execute("SELECT count(*) FROM sqlite_master").fetchone()  # the first read fixes the snapshot
            readers[section, name] = reader
        for (section, name), reader in readers.items():
            path = target / section / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.touch(0o600)
            with _explaining_errors(layout.folders[section] / name), contextlib.closing(sqlite3.connect(path)) as copy:
                copy.execute("PRAGMA synchronous = OFF")
                reader.backup(
                    copy, pages=PAGES_PER_STEP, progress=lambda _, left, pages: progress(1 - left / (pages or 1))
                )
                copy.execute("PRAGMA journal_mode = DELETE")  # so that reading the copy creates no other files
            reader.close()


@contextlib.contextmanager
def _explaining_errors(path: Path) -> Iterator[None]:
    try:
        yield
    except sqlite3.Error as error:
        raise BackupError(f"{path} cannot be copied ({error})") from error


def copy_config(files: ConfigFiles, layout: Layout, target: Path) -> tuple[dict[str, str], list[str]]:
    """Copy the configuration. Return the origins of the included files outside its folder, and notes on files left out.

    Such an included file is stored under a numbered name like ``1-teams.yaml``, which the first result maps to its
    original path. A file that a setting names is copied only if it is in the configuration's folder.
    """
    if files.main is None:
        return {}, []
    root = files.main.parent
    outside: dict[str, str] = {}
    left_out = []
    for path in (files.main, *files.included):
        if not path.is_file():
            left_out.append(f"{path}, which is gone")
        elif path.is_relative_to(root):
            _copy_file(path, target / CONFIG / path.relative_to(root))
        else:
            name = f"{len(outside) + 1}-{path.name}"
            outside[name] = str(path)
            _copy_file(path, target / OUTSIDE_CONFIG / name)
    for path in files.named:
        try:
            if path.is_relative_to(layout.folders[SECRETS]) and path.is_file():
                continue  # it is copied with the state
            if reason := _reason_to_leave_out(path, root):
                left_out.append(without_secrets(f"{path}, which {reason}"))
            else:
                _copy_file(path, target / CONFIG / path.relative_to(root))
        except PermissionError:
            left_out.append(f"{path}, which this user may not read")
    return outside, left_out


def _reason_to_leave_out(path: Path, root: Path) -> str | None:
    if not path.is_file():
        return "is not a file on this machine"
    if not path.is_relative_to(root):
        return "is outside the configuration's folder"
    return f"has more than {MAX_NAMED_FILE_MB} MB" if path.stat().st_size > MAX_NAMED_FILE_MB * 1e6 else None
