"""The places that keep backups: a folder or an S3 bucket (shell). Methods raise ``OSError``."""

import contextlib
import hashlib
import shutil
from pathlib import Path
from typing import Any, Protocol

lazy from pyarrow.fs import FileSelector

from fivenines.backup.archive import CHUNK_BYTES, looks_like_backup
from fivenines.backup.manifest import BackupError
from fivenines.backup.naming import newest_of_each_ledger
from fivenines.backup.scratch import require_space
from fivenines_core.io.buckets import connect_to_bucket
from fivenines_core.io.durable_files import make_folder, sync_folder


class UnconfirmedBackup(BackupError):
    """An archive was stored, but is not known to be safe there."""


class Storage(Protocol):
    """A flat collection of archives. ``prepare`` gets None for a name that will be generated later."""

    def address(self, name: str) -> str:
        """Return the path or URL of an archive."""

    def prepare(self, name: str | None, state_dir: Path) -> Path:
        """Check that an archive can be stored under ``name``, and return the folder in which to build it."""

    def put(self, archive: Path, name: str) -> None:
        """Store an archive atomically and durably."""

    def fetch(self, name: str, scratch: Path) -> Path:
        """Return an archive as a local file, downloading it to ``scratch`` if need be."""

    def names(self) -> list[str]:
        """Return the names of all files."""

    def delete(self, name: str) -> None:
        """Delete an archive."""


class Folder(Storage):
    """A folder on this machine. Archives are built in it, so that they take no space on the state's disk."""

    def __init__(self, path: Path) -> None:
        self._path = path

    def address(self, name: str) -> str:
        """Return the archive's path."""
        return str(self._path / name)

    def prepare(self, name: str | None, state_dir: Path) -> Path:  # noqa: ARG002 -- only a bucket needs it
        """Create the folder, and refuse to replace a file that is not a backup."""
        make_folder(self._path, 0o700)
        if name and (path := self._path / name).exists():
            is_replaceable = path.is_file() and (not path.stat().st_size or looks_like_backup(path))
            if not is_replaceable:
                raise BackupError(f"{path} exists and is not a backup; choose another name")
        return self._path

    def put(self, archive: Path, name: str) -> None:
        """Rename the archive into place."""
        archive.replace(self._path / name)
        try:
            sync_folder(self._path)
        except OSError as error:
            raise UnconfirmedBackup(f"{self.address(name)} was written, but may not be on disk: {error}") from error

    def fetch(self, name: str, scratch: Path) -> Path:  # noqa: ARG002 -- only a bucket needs it
        """Return the archive's own path."""
        return self._path / name

    def names(self) -> list[str]:
        """Return the names of all files."""
        return [path.name for path in self._path.iterdir()]

    def delete(self, name: str) -> None:
        """Delete an archive."""
        (self._path / name).unlink(missing_ok=True)


class Bucket(Storage):
    """A prefix in an S3 bucket. Archives are built in the state folder, which may be the only writable one."""

    def __init__(self, url: str, filesystem: Any) -> None:
        self._root, self._filesystem = url.removeprefix("s3://").rstrip("/"), filesystem

    def address(self, name: str) -> str:
        """Return the archive's URL."""
        return f"s3://{self._root}/{name}"

    def prepare(self, name: str | None, state_dir: Path) -> Path:  # noqa: ARG002 -- a PUT replaces any object
        """Return the state folder."""
        make_folder(state_dir, 0o700)
        return state_dir

    def put(self, archive: Path, name: str) -> None:
        """Upload the archive, and read it back."""
        key, sent, stored = f"{self._root}/{name}", hashlib.sha256(), hashlib.sha256()
        # Without compression=None, pyarrow would compress a file whose name ends in .gz a second time.
        with archive.open("rb") as file, self._filesystem.open_output_stream(key, compression=None) as upload:
            while chunk := file.read(CHUNK_BYTES):
                sent.update(chunk)
                upload.write(chunk)
        try:
            with self._filesystem.open_input_stream(key, compression=None) as download:
                while chunk := download.read(8 * CHUNK_BYTES):
                    stored.update(chunk)
        except OSError as error:
            raise UnconfirmedBackup(f"{self.address(name)} was uploaded, but cannot be read back: {error}") from error
        if stored.digest() != sent.digest():
            with contextlib.suppress(OSError):
                self.delete(name)
            raise BackupError(f"{self.address(name)} differs from what was uploaded")

    def fetch(self, name: str, scratch: Path) -> Path:
        """Download the archive."""
        path = scratch / "download"
        with self._filesystem.open_input_file(f"{self._root}/{name}") as download, path.open("xb") as file:
            require_space(scratch, download.size())
            shutil.copyfileobj(download, file, 8 * CHUNK_BYTES)
        return path

    def names(self) -> list[str]:
        """Return the names of the objects directly under the prefix."""
        return [entry.base_name for entry in self._filesystem.get_file_info(FileSelector(self._root)) if entry.is_file]

    def delete(self, name: str) -> None:
        """Delete an archive."""
        self._filesystem.delete_file(f"{self._root}/{name}")


def open_storage(folder: str, endpoint_url: str | None = None, region: str | None = None) -> Storage:
    """Open a folder or ``s3://BUCKET/PREFIX``."""
    if folder.startswith("s3://"):
        return Bucket(folder, connect_to_bucket(folder, endpoint_url, region))
    return Folder(Path(folder))


def split_location(location: str) -> tuple[str, str | None]:
    """Split a path or URL into its folder and its file name, which is None if it names a folder.

    In a bucket, a last part without a dot is a folder.
    """
    if location.startswith("s3://"):
        folder, _, name = location.rpartition("/")
        # "s3:/" remains if the URL names only a bucket, whose name may have a dot.
        return (folder, name) if folder != "s3:/" and "." in name else (location, None)
    path = Path(location)
    return (location, None) if location.endswith("/") or path.is_dir() else (str(path.parent), path.name)


def find_newest(storage: Storage) -> str:
    """Return the name of the newest backup. Raises :class:`BackupError` if there is none, or the choice is unclear."""
    candidates = newest_of_each_ledger(storage.names())
    if not candidates:
        raise BackupError(f"{storage.address('')} holds no backup with a generated name; name the file")
    if len(candidates) > 1:
        lines = [f"  {storage.address(name)}" for name in candidates]
        raise BackupError("\n".join(["there are backups of several ledgers; name one. The newest of each:", *lines]))
    return candidates[0]
