"""Keep the retries that a host still owes in a file, so that a restart neither drops nor repeats them (shell).

Each change appends a line, and a check's last line holds. A retry is written down before it is sent. If the file cannot
be written, it is removed, because an outdated line could allow a request that was already sent.
"""

import contextlib
from collections.abc import Container, Iterator
from pathlib import Path

import msgspec

from canary.schedule.retry_state import RetryState
from fivenines_core.io.durable_files import replacing

SPARE_LINES = 1_000
"""The file is written anew once its outdated lines outnumber the others by this many."""


class _Line(msgspec.Struct, frozen=True):
    """A check's state at a moment, which is given on the monotonic clock of the state's times and in UTC."""

    check: str
    monotonic: float
    utc: float
    state: RetryState | None


class RetryJournal:
    """The file of one host. With a ``path`` of None, nothing is remembered."""

    def __init__(self, path: Path | None) -> None:
        self._path = path
        self._lines: dict[str, bytes] = {}
        self._appended: int | None = None
        """The lines added since the file was written anew, or None if it must be."""

    def read(self, checks: Container[str], monotonic: float, utc: float) -> Iterator[tuple[str, RetryState, float]]:
        """Yield the name and the stored state of each of these checks that has one, and the state's *shift*.

        ``monotonic`` and ``utc`` are the present time on the two clocks. A state's times are on the monotonic clock of
        an earlier run, which a reboot resets. Adding the shift converts them to the present run's clock.
        """
        latest: dict[str, _Line] = {}
        with contextlib.suppress(OSError):
            for text in self._path.read_bytes().splitlines() if self._path else ():
                with contextlib.suppress(msgspec.DecodeError):  # the last line may be torn
                    line = msgspec.json.decode(text, type=_Line)
                    latest[line.check] = line
        for line in latest.values():
            if line.state and line.check in checks:
                self._lines[line.check] = msgspec.json.encode(line) + b"\n"
                age_seconds = max(0.0, utc - line.utc)
                written_at = monotonic - age_seconds  # the moment ``line.monotonic``, on the present run's clock
                yield line.check, line.state, written_at - line.monotonic

    def __contains__(self, check: str) -> bool:
        """Return whether something is stored for a check."""
        return check in self._lines

    def write(self, check: str, state: RetryState | None, monotonic: float, utc: float) -> None:
        """Store a check's state; None if there is nothing to remember."""
        if self._path is None:
            return
        line = self._lines[check] = msgspec.json.encode(_Line(check, monotonic, utc, state)) + b"\n"
        if state is None:
            del self._lines[check]
        try:
            if self._appended is None or self._appended > len(self._lines) + SPARE_LINES:
                with replacing(self._path, mode=0o600, durable=False) as file:
                    file.writelines(self._lines.values())
                self._appended = 0
            else:
                with self._path.open("ab") as file:
                    file.write(line)
                self._appended += 1
        except OSError:
            self._appended = None
            with contextlib.suppress(OSError):
                self._path.unlink()
