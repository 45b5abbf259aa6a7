"""The program that imports one Python check's function and calls it, in a process of its own (shell).

Messages are lines of JSON on a socket. The canary sends the function's name and its file, then ``[number, context]`` for
each call, and ``[number, null]`` to cancel it. Each reply is ``[number, reason, detail]``, without a reason if all is
well. The reply with the number ``IMPORT`` is about the import.
"""

import asyncio
import hashlib
import inspect
import json
import socket
import sys
import threading
from annotationlib import Format
from collections.abc import Iterable
from functools import partial
from pathlib import Path
from time import monotonic
from types import ModuleType
from typing import Any
lazy from importlib.metadata import entry_points

from canary.probes.python import GROUP, Probe, ProbeContext, ProbeFailed

IMPORT = 0
TIMED_OUT = "deadline"
MAX_DETAIL_CHARS = 4000
"""Far more than is shown. The canary masks secrets afterwards, and would not recognize one that was cut in half."""


def serve(descriptor: int) -> None:
    """Import the function, and call it as the canary asks until the canary kills this process."""
    channel = socket.socket(fileno=descriptor)
    channel.set_inheritable(False)
    requests, loop = channel.makefile("rb"), asyncio.new_event_loop()
    asyncio.set_event_loop(loop)
    name, path, source = json.loads(requests.readline())
    try:
        function = _load(name, path, source.encode("latin-1"))
    except ValueError as error:
        _reply(channel, IMPORT, "check_raised", str(error))
        return
    _reply(channel, IMPORT, "", "")
    # A function from a file may fail its check by returning False. An entry point, which has no path, must raise.
    calls = _Calls(function, channel, loop, may_return_false=bool(path))
    threading.Thread(target=calls.read, args=(requests,), daemon=True).start()
    loop.run_forever()


class _Calls:
    """The calls of the function that have not ended."""

    def __init__(
        self, function: Probe, channel: socket.socket, loop: asyncio.AbstractEventLoop, *, may_return_false: bool
    ) -> None:
        self._function, self._channel, self._loop, self._may_return_false = function, channel, loop, may_return_false
        self._tasks: dict[int, asyncio.Task[tuple[str, str]]] = {}

    def read(self, requests: Iterable[bytes]) -> None:
        """Pass each request to the event loop."""
        for line in requests:
            self._loop.call_soon_threadsafe(self._handle, *json.loads(line))

    def _handle(self, number: int, context: dict[str, Any] | None) -> None:
        if context is not None:
            self._tasks[number] = self._loop.create_task(self._call(ProbeContext(**context)))
            self._tasks[number].add_done_callback(partial(self._end, number))
        elif number in self._tasks:
            self._tasks[number].cancel()

    async def _call(self, context: ProbeContext) -> tuple[str, str]:
        if monotonic() >= context.deadline:  # it waited behind a call that blocked
            return TIMED_OUT, ""
        try:
            returned = await self._function(context)
        except ProbeFailed as failure:
            return "check_failed", str(failure)
        except TimeoutError:
            return TIMED_OUT, ""
        except BaseException as error:  # noqa: BLE001 -- SystemExit, too, only fails the check
            return "check_raised", _describe(error)
        has_failed = returned is False and self._may_return_false
        return ("check_failed", "the function returned False") if has_failed else ("", "")

    def _end(self, number: int, task: asyncio.Task[tuple[str, str]]) -> None:
        del self._tasks[number]
        reason, detail = (TIMED_OUT, "") if task.cancelled() else task.result()
        _reply(self._channel, number, reason, detail)


def _reply(channel: socket.socket, number: int, reason: str, detail: str) -> None:
    text = detail[:MAX_DETAIL_CHARS].encode(errors="replace").decode()
    channel.sendall(json.dumps([number, reason, text]).encode() + b"\n")


def _describe(error: BaseException) -> str:
    return f"{type(error).__name__}: {error}"


def _load(name: str, path: str, source: bytes) -> Probe:
    """Load the async function ``FILE.py:FUNCTION``, or an entry point. Raises ``ValueError`` with the remedy."""
    function = _from_file(name, Path(path), source) if path else _from_entry_point(name)
    if not inspect.iscoroutinefunction(function):
        raise ValueError(f"probe {name!r} is not an async function; write `async def`, or start a script with `run`")
    try:
        # Its annotations may use names that are imported only for a type checker.
        inspect.signature(function, annotation_format=Format.FORWARDREF).bind(None)
    except TypeError:
        raise ValueError(f"probe {name!r} must take one argument, the context") from None
    return function


def _from_entry_point(name: str) -> object:
    offered = {entry.name: entry for entry in entry_points(group=GROUP)}
    if name not in offered:
        raise ValueError(
            f"no probe {name!r} in the entry point group {GROUP}; it has: {', '.join(sorted(offered)) or 'none'}. "
            "For a function in a file, write FILE.py:FUNCTION"
        )
    try:
        return offered[name].load()
    except BaseException as error:
        raise ValueError(f"probe {name!r} cannot be imported: {_describe(error)}") from error


def _from_file(name: str, path: Path, source: bytes) -> object:
    """Execute the file. As a script can, it may import the modules beside it."""
    file, _, function = name.rpartition(":")
    module = ModuleType(f"fivenines_check_{hashlib.sha256(bytes(path)).hexdigest()[:12]}")
    module.__file__, sys.modules[module.__name__] = str(path), module  # dataclasses look their module up
    sys.path.append(str(path.parent))
    try:
        exec(compile(source, path, "exec"), vars(module))  # noqa: S102 -- the user's own check
    except BaseException as error:
        raise ValueError(f"{path.name} cannot be imported: {_describe(error)}") from error
    if not hasattr(module, function):
        offered = ", ".join(name for name, _ in inspect.getmembers(module, inspect.iscoroutinefunction))
        raise ValueError(f"{file} has no function {function!r}; its async functions: {offered or 'none'}")
    return getattr(module, function)
