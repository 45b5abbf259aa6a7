"""Find the folders and configuration files of an installation on this machine (shell)."""

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import Path

from fivenines.backup.manifest import CANARY, COLLECTOR, ENGINE, GATEWAY, HISTORY, SECRETS, STATE
from fivenines.config import Config
from fivenines_core.io.default_paths import DEFAULT_STATE_DIR
from fivenines_core.io.secret_file import files_in
from fivenines_core.io.yaml_values import expand_home
from fivenines_core.model.settings import File, Setting, walk

SCHEDULE_FILE = "last-backup.json"
SET_ASIDE_PREFIX = "before-restore-"
_SKIPPED = (
    "lock", ".*", "*-wal", "*-shm", "*-journal", "*.draft", "*.new", "*.damaged*", f"{SET_ASIDE_PREFIX}*",
    "tmp????????",  # the drafts of a report
    "history-index.db",  # rebuilt from the history
    "part-rollups.db",  # rebuilt from the ledger
    "lost+found",  # in the root of a volume, and readable only by root
    "running.json",  # describes the process that runs now
    "given.json",  # it would make commands use the old folders, which resolved.json names
    "journal-complete-*",  # it would claim that the ledger's journal lacks nothing
    SCHEDULE_FILE,
)  # fmt: skip
_ONLY = {STATE: "*.json", CANARY: "*.checks.json"}
"""Sections of which only these top-level files are saved. A canary's queued results would count twice if restored."""


@dataclass(frozen=True)
class Layout:
    """Where an installation keeps its state.

    ``folders`` has the absolute folder of each section, which is a top-level folder of the archive. ``run_by_up`` is
    false if the components run separately. ``remote_history`` is the address of a history that is in a bucket.
    """

    folders: dict[str, Path]
    run_by_up: bool
    remote_history: str | None = None

    @property
    def state_dir(self) -> Path:
        """The state folder."""
        return self.folders[STATE]

    def files(self, section: str) -> dict[Path, os.stat_result]:
        """Return the section's files that belong in a backup, by relative path."""
        folder = self.folders[section]
        paths = folder.glob(_ONLY[section]) if section in _ONLY else self._walk(folder)
        files = {}
        for path in paths:
            try:
                if not _is_skipped(path.name) and path.is_file():
                    files[path.relative_to(folder)] = path.stat()
            except FileNotFoundError:
                continue
        return files

    def _walk(self, folder: Path) -> Iterator[Path]:
        for path in self._children(folder):
            if not path.is_dir():
                yield path
            elif not _is_skipped(path.name):
                yield from self._walk(path)

    def _children(self, folder: Path) -> list[Path]:
        """Return the folder's entries, except those that are the folder of another section."""
        try:
            return [path for path in folder.iterdir() if path not in self.folders.values()]
        except FileNotFoundError:
            return []

    def entries(self, section: str) -> list[Path]:
        """Return the files and folders that a restore replaces, which are more than a backup holds."""
        folder = self.folders[section]
        paths = folder.glob(_ONLY[STATE]) if section == STATE else self._children(folder)
        return [
            path
            for path in paths
            if path.name not in ("lock", "lost+found") and not path.name.startswith((".", SET_ASIDE_PREFIX))
        ]


def _is_skipped(name: str) -> bool:
    return any(fnmatchcase(name, pattern) for pattern in _SKIPPED)


def find_layout(config: Config, *, run_by_up: bool) -> Layout:
    """Return the folders. ``up`` moves those that have their default into ``state_dir``; separate components do not."""

    def place(folder: Path, name: str) -> Path:
        return config.state_dir / name if run_by_up and folder == DEFAULT_STATE_DIR / name else folder

    collector = place(config.collector.data_dir, "collector")
    history = config.collector.history.url or ""
    is_remote = history.startswith("s3://")
    folders = {
        STATE: config.state_dir,
        SECRETS: config.state_dir / "secrets",
        GATEWAY: config.gateway.folder(config.state_dir),
        CANARY: place(config.canary.spool.dir or DEFAULT_STATE_DIR / "canary", "canary"),
        ENGINE: place(config.cfa.data_dir, "cfa"),
        COLLECTOR: collector,
        HISTORY: Path(history.removeprefix("file://")) if history and not is_remote else collector / "history",
    }
    absolute = {section: _absolute(folder.expanduser()) for section, folder in folders.items()}
    return Layout(absolute, run_by_up, history if is_remote else None)


@dataclass(frozen=True)
class ConfigFiles:
    """The configuration file, the files that it includes, and those that its settings name, as absolute paths."""

    main: Path | None = None
    included: tuple[Path, ...] = ()
    named: tuple[Path, ...] = ()


def find_config_files(config: Config) -> ConfigFiles:
    """Return the files that ``config`` was read from or refers to."""
    tree = config.origin.tree
    if not tree.file:
        return ConfigFiles()
    settings = list(walk(config))
    # Some settings are the name of a file. Others, such as a command, are a text that may mention files.
    named = {_absolute(file) for setting in settings for file in _named_files(setting)}
    mentioned = {file for setting in settings if File.MENTIONED in setting.marks for file in _mentioned_files(setting)}
    named |= {file for file in _with_imports(mentioned) if not file.is_relative_to(_absolute(config.state_dir))}
    return ConfigFiles(_absolute(Path(tree.file)), tuple(map(_absolute, config.origin.included)), tuple(sorted(named)))


def _named_files(setting: Setting) -> list[Path]:
    if setting.file is None or _is_misplaced_url(setting.file):
        return []
    if File.LOCATION_TOKENS in setting.marks:
        with suppress(OSError):  # ``copy_config`` reports what it has to leave out
            return files_in(setting.file)
    return [setting.file]


def _mentioned_files(setting: Setting) -> Iterator[Path]:
    """Yield the existing files among the words of a text, such as a command's script, or the file of FILE:FUNCTION."""
    text = str(setting.value)
    folder = getattr(setting.model, "cwd", None) or Path()
    # These are only guesses. A wrong one does no harm, because it names no existing file.
    before_function = text.rpartition(":")[0]  # the "checks.py" of "checks.py:login"
    quoted = [match[2] for match in re.finditer(r"""(["'])(.*?)\1""", text)]  # the "my job.sh" of "sh 'my job.sh'"
    words = re.split(r"""[\s=:;&|<>()@"']+""", text)  # the "body.json" of "curl --data=@body.json"
    for word in (text, before_function, *quoted, *words):
        if os.path.isfile(path := folder / expand_home(word)):  # noqa: PTH113 -- Path.is_file may raise
            yield _absolute(path)


def _with_imports(files: set[Path]) -> set[Path]:
    """Add the modules and packages that Python files import from their own folder, directly or through each other."""
    found = set(files)
    # Each entry has the folder in which imports are looked up, which stays that of the first file, and a file to read.
    pending = [(file.parent, file) for file in files if file.suffix == ".py"]
    # The list grows during the loop, so the imports of each module that is found are followed too.
    for folder, file in pending:
        with suppress(OSError):  # ``copy_config`` reports an unreadable file
            lines = re.findall(r"(?m)^\s*(?:lazy\s+)?(?:from|import)\s(.*)", file.read_text(errors="replace"))
            # Every word of an import statement is tried as the name of a module or a package.
            for name in set(re.findall(r"\w+", " ".join(lines))):
                new = {*folder.glob(f"{name}.py"), *folder.glob(f"{name}/**/*.py")} - found
                found |= new
                pending += [(folder, module) for module in new]
    return found


def _is_misplaced_url(path: Path) -> bool:
    """Return True if a setting holds a URL instead of the name of a file with that URL.

    The URL may be a secret, so it must not be listed as a missing file. ``config check`` reports the mistake.
    """
    return bool(re.match(r"\w\w+:/", str(path)))


def _absolute(path: Path) -> Path:
    return Path(os.path.abspath(path))  # noqa: PTH100 -- resolve() would follow the links of a mounted ConfigMap
