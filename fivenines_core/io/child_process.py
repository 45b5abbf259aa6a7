"""Run one of our modules in a child process, and end child processes (shell)."""

import asyncio
import contextlib
import os
import pickle
import sys
from asyncio.subprocess import PIPE, Process
from collections.abc import Awaitable, Callable, Sequence

STOP_SECONDS = 3.0


class ChildFailed(Exception):
    """A child ended with a ``status`` other than 0. ``last_line`` is that of its standard error."""

    def __init__(self, status: int, errors: bytes) -> None:
        self.status = status
        self.last_line = errors.decode(errors="replace").strip().rpartition("\n")[2]


def module_command(module: str, *arguments: str) -> list[str]:
    """Return the command that runs one of our modules as a program."""
    # -P: a collector.py or canary.py in the current folder must not replace our package.
    return [sys.executable, "-P", "-m", module, *arguments]


async def run_module(
    command: Sequence[str],
    arguments: object,
    timeout_seconds: float,
    *,
    end: Callable[[Process], Awaitable[None]],
    niceness: int = 0,
) -> bytes:
    """Run ``python -m COMMAND`` with the pickled ``arguments`` as its input, and return its output.

    Raises :class:`ChildFailed` or ``TimeoutError``. After a timeout or a cancellation, ``end`` ends the child.
    """
    child = await asyncio.create_subprocess_exec(*module_command(*command), stdin=PIPE, stdout=PIPE, stderr=PIPE)
    try:
        if niceness:
            with contextlib.suppress(OSError):
                os.setpriority(os.PRIO_PROCESS, child.pid, os.getpriority(os.PRIO_PROCESS, 0) + niceness)
        output, errors = await asyncio.wait_for(child.communicate(pickle.dumps(arguments)), timeout_seconds)
    except BaseException:
        await end(child)
        raise
    if child.returncode:
        raise ChildFailed(child.returncode, errors)
    return output


async def kill(child: Process) -> None:
    """End a child at once, and wait until it is gone."""
    with contextlib.suppress(ProcessLookupError):
        child.kill()
    await child.communicate()  # unread output would keep its pipes open


async def stop(child: Process) -> None:
    """Let a child clean up, and then kill it. One that hangs on a dead network disk is not awaited for long."""
    for send_signal in (child.terminate, child.kill):
        if child.returncode is None:
            with contextlib.suppress(ProcessLookupError, TimeoutError):
                send_signal()
                await asyncio.wait_for(child.wait(), STOP_SECONDS)
