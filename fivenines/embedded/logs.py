"""Log handlers for a process that runs unattended: bounded in size and rate, and quiet on a full disk (shell)."""

import logging
import os
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import TextIO

from fivenines_core.io.optional_output import BackgroundWriter, text_stream

LOG_BYTES = 10_000_000
REPEAT_SECONDS = 600.0
MAX_REPEATS = 5
MAX_TRACKED_LINES = 1000


@dataclass(slots=True)
class _Repeats:
    since: float
    count: int = 0


class RepeatLimit(logging.Filter):
    """Passes the same warning or error ``MAX_REPEATS`` times in ``REPEAT_SECONDS``, and then counts it."""

    def __init__(self) -> None:
        super().__init__()
        self._lines: dict[str, _Repeats] = {}

    def filter(self, record: logging.LogRecord) -> bool:
        """Return False for a surplus repeat. The first line of the next period says how many there were."""
        if record.levelno < logging.WARNING:
            return True
        try:
            line = record.getMessage()
        except TypeError, ValueError:  # the handler reports a malformed call; a filter would raise it to the caller
            return True
        repeats = self._lines.get(line)
        if repeats is None or not 0 <= record.created - repeats.since < REPEAT_SECONDS:
            if repeats and repeats.count > MAX_REPEATS:
                record.msg, record.args = f"{line} ({repeats.count - MAX_REPEATS} repeats were not logged)", None
            if len(self._lines) >= MAX_TRACKED_LINES:
                self._lines.clear()
            repeats = self._lines[line] = _Repeats(record.created)
        repeats.count += 1
        return repeats.count <= MAX_REPEATS


class LogFile(logging.StreamHandler[TextIO]):
    """A log that only its owner can read, with one older file next to it. Writing to it never blocks or fails."""

    def __init__(self, path: Path, max_bytes: int = LOG_BYTES) -> None:
        self._path, self._max_bytes = path.absolute(), max_bytes
        self._descriptor: int | None = None
        self._has_reported = False
        self.writer = BackgroundWriter(self._send)
        super().__init__(text_stream(self.writer))

    def _send(self, data: bytes) -> int:
        """Append some of ``data``, and say once on standard error if that fails."""
        try:
            return self._append(data)
        except OSError as error:
            if not self._has_reported:
                self._has_reported = True
                sys.stderr.write(f"cannot write to {self._path}: {error.strerror}; its lines are dropped meanwhile\n")
            raise

    def _append(self, data: bytes) -> int:
        """Append the lines that fit into the file, or into a new one if none does."""
        if self._descriptor is None:
            self._descriptor = _open_private(self._path)
        size = os.fstat(self._descriptor).st_size
        room = max(0, self._max_bytes - size)
        end = len(data) if len(data) <= room else data.rfind(b"\n", 0, room) + 1
        if end:
            return os.write(self._descriptor, data[:end])
        if size == 0:  # the first line is longer than a whole file, so a new file would not help
            return os.write(self._descriptor, data)
        os.close(self._descriptor)
        self._descriptor = None
        self._path.replace(f"{self._path}.1")
        return self._append(data)


def _open_private(path: Path) -> int:
    path.parent.mkdir(exist_ok=True)
    for existing in path.parent.glob(f"{path.name}*"):
        if existing.stat().st_uid == os.geteuid():
            existing.chmod(0o600)
    return os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
