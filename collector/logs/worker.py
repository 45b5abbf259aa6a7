"""Keep an object in a child process, and call its methods there (shell).

A regular expression holds the interpreter's lock. In a thread, a flood of lines would therefore delay probes and pages.
"""

import asyncio
import gc
import traceback
from collections.abc import Callable
from typing import Any, Concatenate

from collector.logs.files import LogFileError
from fivenines_core.io.child_process import Child, ChildFailed
from fivenines_core.io.open_files import raise_file_limit

CALL_SECONDS = 120.0
NICENESS = 5

_held: object = None
"""The object, in the child."""


class Worker[Held]:
    """A child that is started at the first call, and again after a failure. Make one call at a time.

    ``recipe`` returns a function that can be pickled, and that creates the object from what the ledger has then.
    """

    def __init__(self, recipe: Callable[[], Callable[[], Held]]) -> None:
        self._recipe = recipe
        self._child = Child(f"{__name__}:call_held", niceness=NICENESS)

    async def call[Result, **Arguments](
        self, method: Callable[Concatenate[Held, Arguments], Result], *args: Arguments.args, **kwargs: Arguments.kwargs
    ) -> Result:
        """Return the result of a method. Raises :class:`~collector.logs.files.LogFileError`."""
        create = None if self._child.is_started else self._recipe()
        try:
            async with asyncio.timeout(CALL_SECONDS):
                result: Result | LogFileError = await self._child.call(create, method, args, kwargs)
        except (OSError, ChildFailed) as error:
            raise LogFileError("the process that reads the log has ended or does not respond") from error
        if isinstance(result, LogFileError):
            await self.close()
            raise result
        return result

    async def close(self) -> None:
        """End the child. It holds nothing that the ledger's bookmarks cannot restore."""
        await self._child.close()


def call_held(
    create: Callable[[], object] | None, method: Callable[..., object], args: tuple[Any, ...], kwargs: dict[str, Any]
) -> object:
    """In the child, return a method's result or a ``LogFileError``. The first call brings ``create``."""
    global _held
    try:
        if create is not None:
            raise_file_limit()
            _held = create()
            # Each line makes tuples without cycles, which the garbage collector would examine again and again.
            gc.disable()
            gc.freeze()
        return method(_held, *args, **kwargs)
    except LogFileError as error:
        return error
    except Exception as error:  # noqa: BLE001 -- its message is not passed on, because it may quote a line
        frame = traceback.extract_tb(error.__traceback__)[-1]
        return LogFileError(f"fivenines has a fault: {type(error).__name__} in {frame.filename}, line {frame.lineno}")
