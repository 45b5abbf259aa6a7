"""Log handlers for a process that runs unattended: bounded in size and rate, and quiet on a full disk (shell)."""

import logging
import os
import sys
from dataclasses import dataclass
from io import TextIOWrapper
from logging.handlers import RotatingFileHandler
from pathlib import Path
from typing import TextIO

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
        except (TypeError, ValueError):  # the handler reports a malformed call; a filter would raise it to the caller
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


class StandardErrorLog(logging.StreamHandler[TextIO]):
    """Logs to standard error, and drops the lines that cannot be written."""

    def handleError(self, record: logging.LogRecord) -> None:  # noqa: N802
        """Report only errors other than those of writing."""
        if not isinstance(sys.exception(), OSError):
            super().handleError(record)


class LogFile(RotatingFileHandler):
    """A log that only its owner can read, with one older file next to it. Lines that cannot be written are dropped."""

    def __init__(self, path: Path, max_bytes: int = LOG_BYTES) -> None:
        super().__init__(path, maxBytes=max_bytes, backupCount=1, encoding="utf-8", delay=True)
        self._has_reported = False

    def _open(self) -> TextIOWrapper:
        path = Path(self.baseFilename)
        path.parent.mkdir(exist_ok=True)
        for existing in path.parent.glob(f"{path.name}*"):
            if existing.stat().st_uid == os.geteuid():
                existing.chmod(0o600)
        file = open(path, "ab", buffering=0, opener=lambda name, flags: os.open(name, flags, 0o600))  # noqa: SIM115
        return TextIOWrapper(file, encoding="utf-8", errors="backslashreplace", write_through=True)

    def handleError(self, record: logging.LogRecord) -> None:  # noqa: N802
        """Say once on standard error that the log cannot be written."""
        error = sys.exception()
        if not isinstance(error, OSError):
            super().handleError(record)
        elif not self._has_reported:
            self._has_reported = True
            line = f"cannot write to {self.baseFilename}: {error.strerror}; its lines are dropped meanwhile"
            StandardErrorLog().emit(logging.makeLogRecord({"msg": line}))
