"""Run a program in a process group that never outlives the call, and keep the end of its output (shell)."""

import asyncio
import contextlib
import os
import signal
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from fivenines_core.io.open_files import limit_restorer

SHELL = "/bin/sh"
GRACE_SECONDS = 1.0
"""The time between SIGTERM and SIGKILL, in which a test runner can close its browser."""
MAX_OUTPUT_BYTES = 16 * 1024
_PIPE_BYTES = 1024 * 1024
"""The most that a pipe holds on Linux."""
_GUARD = "trap '' TERM HUP; read _; kill -s KILL 0"
"""A shell script that leads the process group, so that the group's id is not reused.

It kills the group when its standard input closes, which also happens if the canary dies.
"""


def start_guard() -> subprocess.Popen[bytes]:
    """Start a process group that is killed when the returned process's input is closed."""
    return subprocess.Popen((SHELL, "-c", _GUARD), stdin=subprocess.PIPE, env={}, process_group=0)  # noqa: S603


async def run_in_group(argv: Sequence[str], env: Mapping[str, str], cwd: Path | None, output: bytearray) -> int:
    """Return the program's exit status, or minus the signal that ended it. Raises ``OSError`` if it cannot start.

    ``output`` receives the end of its standard output and error. Whatever is left of the group is killed when the
    program ends or the task is cancelled.
    """
    loop = asyncio.get_running_loop()
    waiter = ThreadPoolExecutor(1, "wait for command")
    guard = start_guard()
    groups = [guard.pid]
    try:
        with _collected(output) as pipe:
            process = subprocess.Popen(  # noqa: S603, ASYNC220 -- uvloop cannot join a process group
                argv,
                stdin=subprocess.DEVNULL,
                stdout=pipe,
                stderr=pipe,
                env=env,
                cwd=cwd,
                process_group=guard.pid,
                preexec_fn=limit_restorer(),  # noqa: PLW1509
            )
            groups.append(process.pid)  # some programs, such as timeout(1), start a group of their own
            exited = loop.run_in_executor(waiter, process.wait)
            try:
                return await asyncio.shield(exited)
            except asyncio.CancelledError:
                _signal(groups, signal.SIGTERM)
                await asyncio.wait({exited}, timeout=GRACE_SECONDS)
                raise
    finally:
        _signal(groups, signal.SIGKILL)
        reaped = loop.run_in_executor(waiter, _reap, guard, groups)
        waiter.shutdown(wait=False)
        await asyncio.wait({reaped}, timeout=GRACE_SECONDS)


def _signal(groups: Sequence[int], number: signal.Signals) -> None:
    for group in groups:
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(group, number)


def _reap(guard: subprocess.Popen[bytes], groups: Sequence[int]) -> None:
    """Wait for the guard, and for the command's orphans, which are ours if this is a container's first process."""
    guard.communicate()
    for group in groups:
        with contextlib.suppress(ChildProcessError):
            while True:
                os.waitpid(-group, 0)


@contextlib.contextmanager
def _collected(output: bytearray) -> Iterator[int]:
    """Yield the writing end of a pipe, and keep the last bytes that are written to it in ``output``."""
    loop = asyncio.get_running_loop()
    reading, writing = os.pipe()
    os.set_blocking(reading, False)

    def read() -> None:
        with contextlib.suppress(BlockingIOError):
            output.extend(os.read(reading, _PIPE_BYTES))
            del output[:-MAX_OUTPUT_BYTES]

    loop.add_reader(reading, read)
    try:
        yield writing
    finally:
        loop.remove_reader(reading)
        read()
        os.close(reading)
        os.close(writing)
