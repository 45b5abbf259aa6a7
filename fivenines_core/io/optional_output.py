"""Output that never blocks or fails: a paused terminal, a closed pipe or a full disk costs only lines (shell).

A thread does the writing. ``O_NONBLOCK`` would not help with files, and would affect the shell that shares a terminal.
"""

import atexit
import contextlib
import io
import os
import select
import signal
import sys
import threading
import time
from collections.abc import Callable
from functools import partial
from typing import IO, Any

BACKLOG_BYTES = 1024 * 1024
EXIT_SECONDS = 2.0
"""How long an exiting process waits for all of its output."""

_writers: list[BackgroundWriter] = []


class BackgroundWriter(io.RawIOBase):
    """A binary stream that passes its bytes to ``send`` in a thread of its own.

    ``send`` works like ``os.write``: it may block, write only a part, or raise ``OSError``. Lines that it refuses are
    dropped, and so are the oldest beyond ``BACKLOG_BYTES``. The next output first says how many were lost.
    """

    name = "<output>"

    def __init__(self, send: Callable[[bytes], int]) -> None:
        self._send = send
        self._changed = threading.Condition()
        self._backlog = bytearray()
        self._lost_lines = 0
        self._has_thread = self._is_sending = self._is_mid_line = False
        _writers.append(self)

    def writable(self) -> bool:
        """Return True."""
        return True

    def close(self) -> None:
        """Stay open, since several text streams may share this one."""

    def write(self, data: Any) -> int:
        """Add ``data`` to the backlog, and return at once."""
        with self._changed:
            self._backlog += data
            if (excess := len(self._backlog) - BACKLOG_BYTES) > 0:
                # Drop up to the end of a line, or everything if no line ends after the excess.
                end = self._backlog.find(b"\n", excess - 1) + 1 or len(self._backlog)
                self._lost_lines += self._backlog.count(b"\n", 0, end)
                del self._backlog[:end]
            # The thread starts only now, because the process must configure malloc before its first thread starts.
            if not self._has_thread:
                with contextlib.suppress(RuntimeError):  # out of threads: the next write tries again
                    threading.Thread(target=self._run, name="output", daemon=True).start()
                    self._has_thread = True
            self._changed.notify_all()
        return len(data)

    def wait_until_idle(self, seconds: float) -> bool:
        """Wait until everything is written or dropped. Return False if that takes more than ``seconds``."""
        with self._changed:
            return self._changed.wait_for(lambda: not self._backlog and not self._is_sending, seconds)

    def _run(self) -> None:
        # Under `stty tostop`, SIGTTOU would stop the whole process when it writes to the terminal from the background.
        signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTTOU})
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self._backlog)
                data, lost = bytes(self._backlog), self._lost_lines
                self._backlog, self._lost_lines, self._is_sending = bytearray(), 0, True
            unreported = self._send_after_notice(data, lost)
            with self._changed:
                self._lost_lines += unreported
                self._is_sending = False
                self._changed.notify_all()

    def _send_after_notice(self, data: bytes, lost: int) -> int:
        """Say that ``lost`` lines are missing, and send ``data``. Return the lost lines that are still to be reported."""
        if lost:
            refused_notice = self._send_all(self._notice(lost))
            if refused_notice:  # no output may come before the notice, so the data is lost too
                return lost + data.count(b"\n")
        refused_data = self._send_all(data)
        return refused_data.count(b"\n")

    def _notice(self, lost: int) -> bytes:
        lines = "1 line of output was" if lost == 1 else f"{lost} lines of output were"
        return (b"\n" if self._is_mid_line else b"") + f"fivenines: {lines} lost here\n".encode()

    def _send_all(self, data: bytes) -> bytes:
        """Send ``data``, and return the part that was refused."""
        with contextlib.suppress(OSError):
            while data:
                count = self._send(data)
                self._is_mid_line, data = data[count - 1 : count] != b"\n", data[count:]
        return data


class DescriptorWriter(BackgroundWriter):
    """A background writer for an open terminal, pipe or file. By default, it writes straight to it."""

    def __init__(self, descriptor: int, send: Callable[[bytes], int] | None = None) -> None:
        super().__init__(send or self._write_blocking)
        self._descriptor = descriptor

    def fileno(self) -> int:
        """Return the descriptor."""
        return self._descriptor

    def isatty(self) -> bool:
        """Return True for a terminal."""
        return os.isatty(self._descriptor)

    def _write_blocking(self, data: bytes) -> int:
        while True:
            try:
                return os.write(self._descriptor, data)
            except BlockingIOError:  # another program has set O_NONBLOCK
                select.select((), (self._descriptor,), ())


def text_stream(writer: BackgroundWriter, encoding: str = "utf-8") -> io.TextIOWrapper:
    """Return a text stream that passes each line to ``writer``."""
    return io.TextIOWrapper(writer, encoding, "backslashreplace", line_buffering=True)


def make_output_optional() -> None:
    """Put ``sys.stdout`` and ``sys.stderr`` on background writers for the rest of the process's life.

    A long-running command calls this before it prints anything or loads a check. A stream that other code has
    already replaced is left alone.
    """
    writers: dict[tuple[int, int], DescriptorWriter] = {}
    for name in ("stdout", "stderr"):
        stream = getattr(sys, name)
        if stream is None:  # it was closed before the start
            # As the ``send`` function, ``len`` reports all bytes as written and discards them.
            setattr(sys, name, text_stream(BackgroundWriter(len)))
        elif stream is getattr(sys, f"__{name}__"):
            status = os.fstat(stream.fileno())
            file = (status.st_dev, status.st_ino)  # one writer for each file keeps the two streams' lines in order
            writers[file] = writers.get(file) or DescriptorWriter(stream.fileno())
            setattr(sys, name, text_stream(writers[file], stream.encoding))
            # Flush an unfinished last line. Exit handlers run in reverse order, so this precedes _finish_output.
            atexit.register(getattr(sys, name).flush)
            os.register_at_fork(after_in_child=partial(setattr, sys, name, stream))  # a fork has no writing thread


def is_behind(stream: IO[str]) -> bool:
    """Return True if earlier output to ``stream`` has not been written yet."""
    writer = getattr(stream, "buffer", None)
    return isinstance(writer, BackgroundWriter) and not writer.wait_until_idle(0)


@atexit.register
def _finish_output() -> None:
    deadline = time.monotonic() + EXIT_SECONDS
    # Wait for the oldest writers last: a log file's writer, created later, reports its failures on standard error.
    for writer in reversed(_writers):
        writer.wait_until_idle(deadline - time.monotonic())
