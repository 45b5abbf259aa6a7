"""Start one process of :mod:`canary.probes.child`, and exchange messages with it (shell).

Threads do all the waiting, so nothing that the process does or leaves undone holds up the caller. One thread sends the
requests, one logs the function's output, and one receives the replies and cleans up once the process has ended.

The process runs in the process group of a *guard*, a small shell script that kills the whole group when its standard
input is closed. That happens in ``_stop``, and also if the canary dies.
"""

import contextlib
import itertools
import json
import logging
import os
import socket
import subprocess
import sys
import time
from concurrent.futures import Future
from functools import partial
from queue import SimpleQueue
from threading import Lock, Thread
from typing import NamedTuple

from canary.probes.child import IMPORT, TIMED_OUT
from canary.probes.python import ProbeContext
from canary.protocols.process_group import start_guard
from fivenines_core.model.masking import without_secrets

logger = logging.getLogger("fivenines")

MAX_LINE_BYTES = 4096
READ_BYTES, LINES_PER_READ, READ_PAUSE_SECONDS = 65_536, 20, 0.005
"""A function that prints a flood loses lines, so that neither it nor the canary is slowed down."""
_PROGRAM = "import sys; sys.path[:] = sys.argv[2:]; from canary.probes.child import serve; serve(int(sys.argv[1]))"


class Code(NamedTuple):
    """A function's name, with the path and the contents of its file. Both are empty for an entry point."""

    name: str
    path: str = ""
    source: bytes = b""


class Reply(NamedTuple):
    """The outcome of a call or of the import. ``reason`` is empty if all is well."""

    reason: str
    detail: str = ""


class FunctionProcess:
    """A process that runs one function, and never outlives the canary. Raises ``OSError`` if it cannot start."""

    def __init__(self, code: Code) -> None:
        self.started = time.monotonic()
        self.imported: Future[Reply] = Future()
        self.ending: Reply | None = None
        """The reply to all calls that are left, once the process is ending."""
        self._replies = {IMPORT: self.imported}
        """The replies that are still awaited, by the number of the call."""
        self._numbers = itertools.count(IMPORT + 1)
        self._lock = Lock()
        self._outbox: SimpleQueue[object] = SimpleQueue()
        """The requests to send. None ends the thread that sends them."""
        # Latin-1 maps each byte to one character, so that JSON can carry the file in whatever encoding it has.
        self._outbox.put([code.name, code.path, code.source.decode("latin-1")])
        self._channel, theirs = socket.socketpair()
        with theirs:
            self._guard = start_guard()
            try:
                self._process = subprocess.Popen(  # noqa: S603
                    (sys.executable, "-u", "-c", _PROGRAM, str(theirs.fileno()), *sys.path),
                    stdin=subprocess.DEVNULL,
                    stdout=subprocess.PIPE,
                    stderr=subprocess.STDOUT,
                    pass_fds=(theirs.fileno(),),
                    process_group=self._guard.pid,
                )
            except OSError:
                self._guard.communicate()
                raise
        for work in (self._send_requests, self._receive_replies, partial(self._log_output, code.name)):
            Thread(target=work, name=f"check {code.name}", daemon=True).start()

    def call(self, context: ProbeContext) -> tuple[int, Future[Reply]]:
        """Start a call, and return its number and its reply."""
        number, reply = next(self._numbers), Future[Reply]()
        reply.set_running_or_notify_cancel()  # only the process can end it
        with self._lock:
            if self.ending is not None:
                reply.set_result(self.ending)
            else:
                self._replies[number] = reply
                self._outbox.put([number, {name: getattr(context, name) for name in context.__dataclass_fields__}])
        return number, reply

    def cancel(self, number: int) -> None:
        """Ask the process to cancel a call."""
        self._outbox.put([number, None])

    def kill(self) -> None:
        """Kill the process and those that it started. Its calls time out."""
        self.ending = self.ending or Reply(TIMED_OUT)
        self._stop()

    def _stop(self) -> None:
        assert self._guard.stdin is not None
        self._process.kill()
        self._guard.stdin.close()

    def _send_requests(self) -> None:
        with contextlib.suppress(OSError):
            for request in iter(self._outbox.get, None):
                self._channel.sendall(json.dumps(request).encode() + b"\n")

    def _receive_replies(self) -> None:
        with contextlib.suppress(OSError, ValueError, KeyError), self._channel.makefile("rb") as lines:
            for number, reason, detail in map(json.loads, lines):
                if number == IMPORT and reason:
                    self.ending = Reply(reason, detail)
                    break
                self._replies.pop(number).set_result(Reply(reason, detail))
        # The import has failed, or the channel is closed or garbled. End the process and every call that is left.
        with contextlib.suppress(subprocess.TimeoutExpired):
            self._process.wait(1)  # for its own exit status
        self._stop()
        status = self._process.wait()
        how = f"with status {status}" if status >= 0 else f"by signal {-status}"
        with self._lock:
            self.ending = ending = self.ending or Reply("check_raised", f"the function's process ended {how}")
        for reply in self._replies.values():
            reply.set_result(ending)
        self._outbox.put(None)
        self._channel.close()
        self._guard.wait()

    def _log_output(self, name: str) -> None:
        """Log what the function prints. If it wrote to the terminal itself, a paused one would make it time out."""
        assert self._process.stdout is not None
        rest = b""
        with self._process.stdout as output:
            while piece := os.read(output.fileno(), READ_BYTES):
                lines, _, rest = (rest + piece).rpartition(b"\n")
                rest = rest[:MAX_LINE_BYTES]
                first_lines = lines.split(b"\n", LINES_PER_READ)[:LINES_PER_READ] if lines else []
                for line in first_lines:
                    logger.warning("%s: %s", name, without_secrets(line[:MAX_LINE_BYTES].decode(errors="replace")))
                time.sleep(READ_PAUSE_SECONDS)
