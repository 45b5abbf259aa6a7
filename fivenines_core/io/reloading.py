"""Cache a value built from files, such as a certificate or token, and rebuild it when they change (shell)."""

import logging
from collections.abc import Callable
from pathlib import Path

logger = logging.getLogger("fivenines")

type FileStates = tuple[tuple[int, int, int] | None, ...]


class ReloadingValue[T]:
    """A callable that returns a value built from files, and rebuilds it when they change.

    While the files are unusable the previous value is kept, since a certificate and its key are not replaced at the
    same instant.
    """

    def __init__(self, make: Callable[[], T], *files: Path | None) -> None:
        """Build the first value. An ``OSError`` or ``ValueError`` from ``make`` propagates."""
        self._make = make
        self._files = tuple(file for file in files if file is not None)
        self._state = self._stat_files()
        self._value = make()

    def __call__(self) -> T:
        """Return the value, rebuilding it first if a file's modification time, size or inode has changed."""
        state = self._stat_files()
        if state != self._state:
            self._state = state
            try:
                self._value = self._make()
                logger.info("reloaded: %s", self._file_names())
            except (OSError, ValueError) as error:
                logger.warning("%s cannot be used, so the previous value stays in use: %s", self._file_names(), error)
        return self._value

    def _file_names(self) -> str:
        return ", ".join(map(str, self._files))

    def _stat_files(self) -> FileStates:
        return tuple(map(_state_of, self._files))


def _state_of(file: Path) -> tuple[int, int, int] | None:
    try:
        status = file.stat()
    except OSError:
        return None
    return status.st_mtime_ns, status.st_size, status.st_ino
