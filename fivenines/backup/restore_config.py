"""Put a backup's configuration files in place, without ever replacing an existing file (shell).

The configuration's folder is often read-only: a mounted ConfigMap or Secret, or /etc under systemd.
"""

import filecmp
import shutil
from collections.abc import Collection
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from fivenines.backup.manifest import CONFIG, OUTSIDE_CONFIG, BackupError, Manifest
from fivenines_core.io.durable_files import make_folder, replacing

SUFFIX = ".from-backup"
COPIES_FOLDER = "config-from-backup"


@dataclass(frozen=True)
class _Unused:
    """An unpacked file that was not put in place, its name within the configuration's folder, and the reason."""

    source: Path
    name: Path
    reason: str


class ConfigRestore:
    """Restores the configuration of an unpacked backup around the file ``main``."""

    def __init__(self, manifest: Manifest, unpacked: Path, main: Path) -> None:
        self._manifest = manifest
        self._unpacked = unpacked
        self._main = main
        self._unused: list[_Unused] = []
        self.created: list[Path] = []

    def create_missing(self) -> None:
        """Create the files that are missing here. Raises :class:`BackupError` if the main file cannot be created.

        If a different main file is already here, no YAML or JSON files are created. That file might include them by a
        pattern, and so change its meaning.
        """
        main, sources = self._main, self._sources_by_target()
        is_other_config = main in sources and main.exists() and not _is_same(main, sources[main])
        for target, source in sources.items():
            try:
                if _is_same(target, source):
                    continue
                if target.exists():
                    self._leave_unused(source, target, "differs from the backup's and was kept")
                elif is_other_config and target.suffix in (".yaml", ".yml", ".json"):
                    self._leave_unused(source, target, "was not created")
                else:
                    _copy(source, target.resolve())
                    self.created.append(target)
            except OSError as error:
                if target == main:  # it says where the state belongs
                    raise BackupError(
                        f"{main} cannot be created ({error.strerror}), so nothing was restored; "
                        "put the file there, or name one in a writable folder with --config"
                    ) from error
                self._leave_unused(source, target, f"was not restored ({error.strerror})")
        for name, original in self._manifest.outside_config.items():
            source = self._unpacked / OUTSIDE_CONFIG / name
            if not _is_same(Path(original), source):
                reason = f"the included file {original} is missing or differs"
                self._unused.append(_Unused(source, Path(Path(name).name), reason))

    def remove_created(self) -> None:
        """Undo :meth:`create_missing`."""
        for path in self.created:
            path.resolve().unlink(missing_ok=True)

    def take_back(self, unwanted: Collection[Path]) -> None:
        """Remove these files again, if :meth:`create_missing` has created them."""
        targets = {path.resolve() for path in unwanted}
        for path in [path for path in self.created if path.resolve() in targets]:
            path.resolve().unlink()
            self.created.remove(path)

    def save_unused(self, writable_folder: Path) -> list[str]:
        """Save a copy of each file that was not put in place, and return a note on each. Never raises ``OSError``."""
        notes = []
        for file in self._unused:
            try:
                place = str(self._save(file, writable_folder))
            except OSError as error:
                member = file.source.relative_to(self._unpacked)
                place = f"{member} in the archive, and could not be saved ({error.strerror})"
            notes.append(f"{file.reason}; the backup's is {place}")
        return notes

    def _sources_by_target(self) -> dict[Path, Path]:
        """Map the place of each file here to its unpacked copy. The backup's main file may have had another name."""
        root, folder = self._unpacked / CONFIG, self._main.parent
        sources = {folder / path.relative_to(root): path for path in sorted(root.rglob("*")) if path.is_file()}
        if self._manifest.config_file:
            sources[self._main] = sources.pop(folder / self._manifest.config_file)
        return sources

    def _leave_unused(self, source: Path, target: Path, problem: str) -> None:
        self._unused.append(_Unused(source, target.relative_to(self._main.parent), f"{target} {problem}"))

    def _save(self, file: _Unused, writable_folder: Path) -> Path:
        """Copy a file into the configuration's folder, or if that fails into ``writable_folder``. Return the copy."""
        name = f"{file.name}{SUFFIX}"
        with suppress(OSError):
            return _copy(file.source, self._main.parent / name)
        make_folder(writable_folder / COPIES_FOLDER, 0o700)
        return _copy(file.source, writable_folder / COPIES_FOLDER / name)


def _is_same(path: Path, other: Path) -> bool:
    return path.is_file() and filecmp.cmp(path, other, shallow=False)


def _copy(source: Path, target: Path) -> Path:
    """Copy a file with its mode, wholly or not at all."""
    make_folder(target.parent)
    with source.open("rb") as original, replacing(target, mode=0o600) as copy:
        shutil.copyfileobj(original, copy)
    shutil.copymode(source, target)
    return target
