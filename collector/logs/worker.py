"""Keep an object in a child process, and call its methods there (shell).

A regular expression holds the interpreter's lock. In a thread, a flood of lines would therefore delay probes and pages.
"""

import asyncio
import pickle
import sys
from asyncio.subprocess import PIPE, Process
from collections.abc import Callable
from typing import Any, Concatenate

from collector.logs.files import LogFileError
from fivenines_core.io.child_process import kill

CALL_SECONDS = 120.0
LENGTH_BYTES = 8
_PROGRAM = "import sys; sys.path[:] = sys.argv[1:]; from collector.logs.worker_main import serve; serve()"


class Worker[Held]:
    """A child that is started at the first call, and again after a failure. Make one call at a time.

    ``recipe`` returns a function that can be pickled, and that creates the object from what the ledger has then.
    """

    def __init__(self, recipe: Callable[[], Callable[[], Held]]) -> None:
        self._recipe = recipe
        self._process: Process | None = None

    async def call[Result, **Arguments](
        self, method: Callable[Concatenate[Held, Arguments], Result], *args: Arguments.args, **kwargs: Arguments.kwargs
    ) -> Result:
        """Return the result of a method. Raises :class:`~collector.logs.files.LogFileError`."""
        try:
            async with asyncio.timeout(CALL_SECONDS):
                result: Result | LogFileError = await self._exchange((method, args, kwargs))
        except (OSError, EOFError) as error:
            await self.close()
            raise LogFileError("the process that reads the log has ended or does not respond") from error
        if isinstance(result, LogFileError):
            await self.close()
            raise result
        return result

    async def _exchange(self, call: object) -> Any:
        message = pickle.dumps(call)
        if self._process is None:
            # In a session of its own it gets no Ctrl-C. It ends when its input does, even after a kill -9 of the collector.
            self._process = await asyncio.create_subprocess_exec(
                sys.executable, "-P", "-c", _PROGRAM, *sys.path, stdin=PIPE, stdout=PIPE, start_new_session=True
            )
            message = pickle.dumps(self._recipe()) + message
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        self._process.stdin.write(message)
        await self._process.stdin.drain()
        length = int.from_bytes(await self._process.stdout.readexactly(LENGTH_BYTES))
        return pickle.loads(await self._process.stdout.readexactly(length))  # noqa: S301 -- from our own child

    async def close(self) -> None:
        """End the child. It holds nothing that the ledger's bookmarks cannot restore."""
        process = self._process
        self._process = None
        if process is not None:
            await kill(process)
