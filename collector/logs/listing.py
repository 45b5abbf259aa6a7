"""Find the files of a log, with those that rotation has made of them, and keep them open (shell)."""

import glob
import os
import stat
from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from fnmatch import fnmatchcase
from pathlib import Path

from collector.logs.files import LogFileError, describe_broken_link, explaining_errors
from collector.logs.open_file import OpenFile
from collector.logs.positions import SeenFile, before_rotation

FILES_MAX = 5_000


def paths_of(pattern: Path) -> list[Path]:
    """Return the files that a name or a glob pattern selects, and their rotated ones. Raises ``LogFileError``."""
    pattern = pattern.expanduser()
    with explaining_errors(pattern):
        if pattern.is_dir():
            raise LogFileError(f"{pattern} is a folder; name its log, as in {pattern / 'access.log'}")
        folders = glob.glob(f"{pattern.parent}/", recursive=True) or [str(pattern.parent)]  # noqa: PTH207 -- it may be absolute
        paths = (path for folder in folders for path in Path(folder).iterdir() if _matches(path.name, pattern.name))
        return sorted(paths, key=str)


def _matches(name: str, pattern: str) -> bool:
    # As in a shell, a pattern selects hidden files only if it begins with a dot.
    if name.startswith(".") and not pattern.startswith("."):
        return False
    return any(each == pattern or fnmatchcase(each, pattern) for each in (name, before_rotation(name)))


def _rotated_behind(links: Iterable[Path]) -> dict[Path, Path]:
    """Return the rotated files that lie beside the links' targets, each with the path under which to list it.

    In Kubernetes, ``containers/web.log`` may link to ``pods/web/0.log``. The rotated ``pods/web/0.log.1`` is then
    listed as ``containers/web.log.1``, so that it belongs to the same log.
    """
    by_folder: dict[Path, dict[str, Path]] = defaultdict(dict)
    for link in links:
        target = Path(os.path.realpath(link))
        by_folder[target.parent][target.name] = link
    rotated = {}
    for folder, links_by_target in by_folder.items():
        with suppress(OSError):  # what is wrong with a target is reported for its link
            for path in folder.iterdir():
                name = before_rotation(path.name)
                if name in links_by_target and path.name != name and path.name.startswith(name):
                    rotated[path] = Path(f"{links_by_target[name]}{path.name.removeprefix(name)}")
    return rotated


class Listing:
    """The open files of some ``patterns``.

    Each :meth:`look` renews three lists. ``problems`` say why a current file cannot be read, ``warnings`` why a rotated
    one cannot, and ``unmatched`` has the patterns that select no file. A link that leads nowhere is only a warning for
    its first ``broken_link_seconds``.
    """

    def __init__(self, patterns: Iterable[Path], broken_link_seconds: float = 0.0) -> None:
        self._patterns = list(patterns)
        self._broken_link_seconds = broken_link_seconds
        self._broken_since: dict[Path, float] = {}
        self._open: dict[tuple[int, int], OpenFile] = {}
        """The files by device and inode, which a rename does not change."""
        self.problems: list[str] = []
        self.warnings: list[str] = []
        self.unmatched: list[Path] = []

    def look(self, now: float = 0.0) -> dict[SeenFile, OpenFile]:
        """Return all files as they are now, including those that have lost their name but are still open."""
        self.problems = []
        self.warnings = []
        self.unmatched = []
        listed: set[OpenFile] = set()
        paths = self._paths()
        links = list(filter(os.path.islink, paths))
        self._note_broken(links, now)
        under_own_name = [(path, path) for path in paths]
        for path, listed_as in [*_rotated_behind(links).items(), *under_own_name]:
            with self.noting_errors(path):
                if file := self._file_at(path):
                    file.listed_as = listed_as
                    listed.add(file)
        seen = {}
        for file in list(self._open.values()):
            try:
                seen[file.look(is_listed=file in listed)] = file
            except LogFileError as error:
                self._note(file.path, error)
                # A listed file whose content was refused stays open, so that it is not examined again in each round.
                if file not in listed or not file.refusal:
                    self.release(file)
        return seen

    def _note_broken(self, links: Iterable[Path], now: float) -> None:
        earlier = self._broken_since
        self._broken_since = {}
        for link in links:
            with suppress(OSError):  # opening it reports that
                if not link.exists():
                    self._broken_since[link] = earlier.get(link, now)
        for link, since in self._broken_since.items():
            if now - since < self._broken_link_seconds:
                self.warnings.append(describe_broken_link(link))
            else:
                self._note(link, LogFileError(describe_broken_link(link)))

    def _paths(self) -> list[Path]:
        paths: list[Path] = []
        for pattern in self._patterns:
            with self.noting_errors(pattern):
                found = paths_of(pattern)
                paths += found
                if not found:
                    self.unmatched.append(pattern)
        if len(paths) > FILES_MAX:
            self.problems.append(
                f"the log has {len(paths):,} files, but at most {FILES_MAX:,} are followed; move old ones away"
            )
            return []
        return paths

    def _file_at(self, path: Path) -> OpenFile | None:
        with explaining_errors(path):
            try:
                status = path.stat()
            except FileNotFoundError:  # it has just been rotated
                return None
        if stat.S_ISDIR(status.st_mode):
            return None
        if not stat.S_ISREG(status.st_mode):
            raise LogFileError(f"{path} is a pipe or a device, such as /dev/stdout; have the server write a real file")
        file = self._open.get((status.st_dev, status.st_ino)) or OpenFile(path)
        known = self._open.setdefault(file.key, file)
        if known is not file:  # an open file was renamed to this path between stat and open
            file.close()
        known.path = path
        return known

    @contextmanager
    def noting_errors(self, path: Path) -> Iterator[None]:
        """Keep one file's error from stopping the others."""
        try:
            yield
        except LogFileError as error:
            self._note(path, error)

    def _note(self, path: Path, error: LogFileError) -> None:
        is_named = any(path.name == pattern.name for pattern in self._patterns)  # as access.log.gz may be
        is_current = is_named or before_rotation(path.name) == path.name
        (self.problems if is_current else self.warnings).append(str(error))

    def release(self, file: OpenFile) -> None:
        """Close one file."""
        self._open.pop(file.key).close()

    def close(self) -> None:
        """Close all files."""
        for file in list(self._open.values()):
            self.release(file)
