"""Call one of our functions in a child process (shell).

:class:`Child` is the parent's side, and :mod:`fivenines_core.io.child_main` the child's. The child's standard input is
a socket. The parent writes pickled arguments to it, and the child writes back the length of the pickled result and
then the result.
"""

import asyncio
import contextlib
import pickle
import socket
import sys
from asyncio.subprocess import DEVNULL, PIPE, Process
from typing import Any, NamedTuple

from fivenines_core.io.child_main import LENGTH_BYTES

STOP_SECONDS = 3.0
KEPT_ERROR_BYTES = 65_536


class ChildFailed(Exception):
    """A child ended with ``status`` before it had answered. ``last_line`` is that of its standard error."""

    def __init__(self, status: int, errors: bytes) -> None:
        self.status = status
        self.last_line = errors.decode(errors="replace").strip().rpartition("\n")[2]


class _Running(NamedTuple):
    process: Process
    results: asyncio.StreamReader
    calls: asyncio.StreamWriter
    reading_errors: asyncio.Task[None]


def module_command(module: str, *arguments: str) -> list[str]:
    """Return the command that runs one of our modules as a program."""
    # -P: a collector.py or canary.py in the current folder must not replace our package.
    return [sys.executable, "-P", "-m", module, *arguments]


class Child:
    """A process that runs ``function``, written ``MODULE:NAME`` so that the parent need not import it.

    ``words`` are the first arguments of every call. They are on the command line, so they must not be secret.
    The process starts at the first call, and again after a call that has failed. Make one call at a time.
    """

    def __init__(self, function: str, *words: str, niceness: int) -> None:
        self._command = module_command("fivenines_core.io.child_main", str(niceness), function, *words)
        self._running: _Running | None = None
        self._errors = b""

    @property
    def is_started(self) -> bool:
        """True if the next call goes to the same process as the last one."""
        return self._running is not None

    async def call(self, *arguments: object) -> Any:
        """Return the function's result, or raise :class:`ChildFailed`. Cancelling the call stops the process."""
        message = pickle.dumps(arguments)
        self._errors = b""
        if self._running is None:
            self._running = await self._start()
        try:
            return await self._exchange(self._running, message)
        except BaseException:
            await self.close()
            raise

    async def call_once(self, *arguments: object) -> Any:
        """Make one call, and stop the process."""
        result = await self.call(*arguments)
        await self.close()
        return result

    async def close(self) -> None:
        """Stop the process. A call that is under way fails."""
        running = self._running
        self._running = None
        if running is not None:
            with contextlib.closing(running.calls):
                await _stop(running.process)

    async def _start(self) -> _Running:
        ours, theirs = socket.socketpair()
        with theirs:
            results, calls = await asyncio.open_unix_connection(sock=ours)
            try:
                process = await asyncio.create_subprocess_exec(
                    *self._command, stdin=theirs.fileno(), stdout=DEVNULL, stderr=PIPE
                )
            except BaseException:
                calls.close()
                raise
        return _Running(process, results, calls, asyncio.create_task(self._read_errors(process)))

    async def _exchange(self, running: _Running, message: bytes) -> Any:
        try:
            running.calls.write(message)
            length = int.from_bytes(await running.results.readexactly(LENGTH_BYTES))
            result = await running.results.readexactly(length)
        except EOFError, ConnectionError:
            await running.reading_errors
            raise ChildFailed(await running.process.wait(), self._errors) from None
        return pickle.loads(result)  # noqa: S301 -- from our own child

    async def _read_errors(self, process: Process) -> None:
        """Keep the end of what the child prints. It would block if nobody read it."""
        assert process.stderr is not None
        while more := await process.stderr.read(KEPT_ERROR_BYTES):
            self._errors = self._errors[-KEPT_ERROR_BYTES:] + more


async def _stop(process: Process) -> None:
    """Let a child clean up, and then kill it. One that hangs on a dead network disk is not awaited for long."""
    for send_signal in (process.terminate, process.kill):
        if process.returncode is None:
            with contextlib.suppress(ProcessLookupError, TimeoutError):
                send_signal()
                await asyncio.wait_for(process.wait(), STOP_SECONDS)
