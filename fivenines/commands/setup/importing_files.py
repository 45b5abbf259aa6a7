"""The files that ``fivenines import`` reads, and the secret files that it writes (shell)."""

import json
import os
import re
from collections.abc import Iterator, Sequence
from contextlib import closing, suppress
from fnmatch import fnmatch
from itertools import count
from pathlib import Path, PurePosixPath
lazy import sqlite3

from fivenines.importing.model import Secret, Settings
from fivenines.importing.texts import service_name
from fivenines_core.io.text_file import read_text_file

_SUFFIXES = (".yaml", ".yml")
_KUMA_TABLES = {
    "monitor": "monitorList",
    "notification": "notificationList",
    "monitor_notification": "monitorNotificationList",
    "tag": "tagList",  # AutoKuma can be recognised by its tag
    "status_page": "statusPageList",
    "group": "sectionList",
    "monitor_group": "sectionMonitorList",
}
"""The tables of Uptime Kuma that are read, each with the key under which its rows are passed on."""
_BINARY_FORMATS = {
    rb"PK\x03\x04": "a spreadsheet, document or ZIP archive; save the sheet as CSV, or unpack the archive",
    rb"\xd0\xcf\x11\xe0": "an Excel or Word file; save its URLs as CSV",
    rb"\x1f\x8b|BZh\d|\xfd7zXZ|\x28\xb5\x2f\xfd|7z\xbc|.{257}ustar[ \0]": "an archive; unpack it first",
    rb"%PDF": "a PDF document; copy its URLs into a text file",
    rb"\x89PNG|\xff\xd8\xff|GIF8": "an image; write its URLs into a text file",
    rb"\x37\x7f\x06|\x18\xe2\x2d\0": "a companion of an SQLite database; leave it there, and name only the database",
    # Any other binary file: it has a run of zero bytes, control characters, or a zero byte without beginning like
    # UTF-16 text.
    rb".*\0{7}|[^\0]*[\1-\6][^\0]*\Z|(?!\xff\xfe|\xfe\xff)[^\0]{2}.*\0": "a binary file; export its URLs as CSV",
}
"""Maps a pattern for the first bytes of a file that cannot be imported to its description and the remedy."""


class SourceFiles:
    """The files and folders on the command line, and the files that those refer to.

    ``named`` lists the files that were named directly, and ``found`` the possible sources within the named folders.
    """

    def __init__(self, paths: Sequence[Path], output: Path) -> None:
        """List the folders among ``paths``. ``output``, the file that the import writes, is skipped in them."""
        self._spellings: dict[Path, str] = {}
        self.named = [self._spelling(path) for path in paths if not path.is_dir()]
        self._in_folders = [file for path in paths if path.is_dir() for file in _walk(path)]
        sources = (file for file in self._in_folders if file.suffix in _SUFFIXES or file.name == "kuma.db")
        self.found = [self._spelling(file) for file in sources if file.resolve() != output.resolve()]

    def read(self, file: str) -> str:
        """Return a file's text; for Uptime Kuma's database, that of a JSON backup. Raises ``ValueError``."""
        path, start = Path(file), b""
        with suppress(OSError):  # reported below
            if path.is_file():  # a pipe can be read only once
                with path.open("rb") as opened:
                    start = opened.read(512)
        if start.startswith(b"SQLite format 3\0"):
            return json.dumps(_read_kuma_database(path), default=repr)
        for pattern, kind in _BINARY_FORMATS.items():
            if re.match(pattern, start, re.DOTALL):
                raise ValueError(f"{file} is {kind}")
        return read_text_file(path)

    def find(self, pattern: str, near: str) -> list[str]:
        """Return the local files for a path or glob that is written in the file ``near``.

        The path may be one inside a container, so leading folders are dropped until something matches:
        ``/etc/tls/ca.pem`` is also sought as ``tls/ca.pem`` and ``ca.pem``, beside ``near`` and among the given files.
        """
        parts = PurePosixPath(pattern).parts
        for start in range(len(parts)):
            tail = PurePosixPath(*parts[start:])
            has_lost_all_folders = start > 0 and len(tail.parts) == 1
            if has_lost_all_folders and tail.name.startswith("*"):
                break  # without its folder, *.yml would match unrelated files
            folder = Path(near).parent / tail.parent
            matches = []
            with suppress(OSError, ValueError):
                matches = sorted(file for file in folder.iterdir() if fnmatch(file.name, tail.name) and file.is_file())
            if not matches:
                given = (*map(Path, self.named), *self._in_folders)
                matches = [file for file in given if file.absolute().match(str(tail))]
            if matches:
                return list(dict.fromkeys(map(self._spelling, matches)))
        return []

    def _spelling(self, path: Path) -> str:
        """Return one name for all paths to a file, so that it is read once."""
        return self._spellings.setdefault(path.resolve(), str(path))


def _read_kuma_database(path: Path) -> Settings:
    """Return the monitors, notifications and status pages, including those that are still in the write-ahead log."""
    lacks_log = not Path(f"{path.resolve()}-wal").exists()
    # A database without a write-ahead log is opened as immutable, or else SQLite would create one beside it.
    uri = f"{path.resolve().as_uri()}?mode=ro&immutable={lacks_log:d}"
    try:
        with closing(sqlite3.connect(uri, uri=True)) as database:
            database.row_factory = sqlite3.Row
            database.text_factory = lambda text: text.decode(errors="replace")  # or one bad byte would hide every row
            database.execute("BEGIN")
            tables = {row["name"] for row in database.execute("SELECT name FROM sqlite_master WHERE type = 'table'")}
            lists = {
                key: list(map(dict, database.execute(f"SELECT * FROM `{table}`"))) if table in tables else []  # noqa: S608
                for table, key in _KUMA_TABLES.items()
            }
    except sqlite3.Error as error:
        remedy = f"stop its program, and import a copy of it and of {path.name}-wal"
        raise ValueError(f"{path} is an SQLite database that cannot be read ({error}); {remedy}") from error
    monitors, links = lists["monitorList"], lists["monitorNotificationList"]
    if not monitors or not {"id", "maxretries"} <= monitors[0].keys():
        raise ValueError(f"{path} is an SQLite database without monitors of Uptime Kuma; is {path.name}-wal missing?")
    for row in monitors:
        row["notificationIDList"] = {link["notification_id"]: True for link in links if link["monitor_id"] == row["id"]}
    return lists | {"lacksLog": lacks_log}


def _walk(folder: Path) -> Iterator[Path]:
    """Yield the files below ``folder``, without hidden folders such as .git or the ..data of a ConfigMap."""
    for parent, folders, names in os.walk(folder):
        folders[:] = sorted(name for name in folders if not name.startswith(".") and name != "node_modules")
        yield from (file for name in sorted(names) if (file := Path(parent, name)).is_file())


class SecretFiles:
    """A folder for the secrets that the sources spell out. Existing files are never overwritten."""

    def __init__(self, folder: Path) -> None:
        """Use ``folder``, which is created when a secret is written."""
        self._folder = folder
        self._pending: dict[str, bytes] = {}

    def path_for(self, secret: Secret) -> str:
        """Return the path of a file that holds the secret, or reserve a path for :meth:`write` to create.

        The names NAME, NAME-2, NAME-3 and so on are tried, until one is free or already stands for the same secret.
        """
        stem, content = service_name(secret.name), f"{secret.value}\n".encode(errors="replace")
        for number in count(1):
            path = self._folder / (stem if number == 1 else f"{stem}-{number}")
            if not os.path.lexists(path):
                reserved_for = self._pending.setdefault(str(path), content)
                if reserved_for == content:
                    break
            elif path.is_file() and os.access(path, os.R_OK) and path.read_bytes() == content:
                break
        return str(path)

    def missing(self, paths: Sequence[str]) -> list[str]:
        """Return those of ``paths`` that have yet to be written."""
        return [path for path in dict.fromkeys(paths) if path in self._pending]

    def write(self, paths: Sequence[str]) -> None:
        """Create the files, readable by their owner only. Raises ``OSError``."""
        if paths and not self._folder.exists():
            self._folder.mkdir(0o700)
            (self._folder / ".gitignore").write_text("*\n")
        for path in paths:
            with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as file:
                file.write(self._pending[path])
