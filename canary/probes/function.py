"""Keep a process running for a Python check's function, and replace it when it is stuck or has ended (shell).

A thread could not be stopped, and would contain neither a crash nor a call that holds the interpreter's lock.
"""

import asyncio
import concurrent.futures
import contextlib
import threading
import weakref
from time import monotonic

from canary.probes.child import TIMED_OUT
from canary.probes.process import Code, FunctionProcess, Reply
from canary.probes.python import ProbeContext

MAX_PROCESSES = 64
"""Beyond this number, checks that call the same function share processes, each of which takes about 10 MB."""
IMPORT_WAIT_SECONDS = 5.0
"""A start or a reload waits this long for an import. A slower one is accepted, and the check's probes wait for it."""
MAX_IMPORT_SECONDS = 60.0
"""A process that is still importing does not count as stuck before it is this old."""
CANCEL_SECONDS = 5.0
"""A call that has not ended this long after it was cancelled is stuck."""
STOP_SECONDS = 1.0
"""The time in which a call can clean up when the canary stops."""


class Function:
    """A function in its process, which is started at first use and killed when this object is dropped."""

    def __init__(self, code: Code) -> None:
        self.code = code
        self._process: FunctionProcess | None = None
        self._is_accepted = False
        """True once ``prepare`` has seen the import succeed, or has stopped waiting for it."""
        self._lock = threading.Lock()  # a reload prepares checks in another thread

    def __del__(self) -> None:
        if self._process is not None:
            self._process.kill()

    def prepare(self) -> None:
        """Import the function, unless it was accepted before. Raises ``ValueError`` if it cannot be used."""
        if self._is_accepted:
            return
        try:
            process = self._running_process()
        except RuntimeError as error:
            raise ValueError(str(error)) from error
        # The wait counts from the file's earliest unfinished import, so that many checks of one slow file do not each
        # add their own wait.
        file = self.code.path or self.code.name
        began = min(each.importing_since() for each in _live_functions() if (each.code.path or each.code.name) == file)
        with contextlib.suppress(TimeoutError):
            reply = process.imported.result(max(0.0, began + IMPORT_WAIT_SECONDS - monotonic()))
            if reply.reason:
                raise ValueError(reply.detail)
        self._is_accepted = True

    def importing_since(self) -> float:
        """Return the monotonic time at which an import that has not ended began, or else the present."""
        process = self._process
        return monotonic() if process is None or process.imported.done() else process.started

    async def call(self, context: ProbeContext) -> Reply:
        """Call the function. Cancelling this cancels the call. Raises ``TimeoutError`` if the call timed out."""
        process = self._running_process()
        number, reply = process.call(context)
        try:
            result = await asyncio.wrap_future(reply)
        except asyncio.CancelledError:
            process.cancel(number)
            # The process is stuck if the call does not end soon. One that is still importing may need longer.
            import_seconds_left = 0 if process.imported.done() else process.started + MAX_IMPORT_SECONDS - monotonic()
            wait = max(CANCEL_SECONDS, import_seconds_left)
            timer = asyncio.get_running_loop().call_later(wait, self._replace_if_stuck, process, reply)
            ended = asyncio.wrap_future(reply)
            ended.add_done_callback(lambda _: timer.cancel())
            # A call that is cancelled before its deadline gets time to clean up. The margin is for the deadline's
            # timer, which may fire a little early.
            if monotonic() < context.deadline - 0.01:
                await asyncio.wait({ended}, timeout=STOP_SECONDS)
            raise
        if result.reason == TIMED_OUT:
            raise TimeoutError
        return result

    def _replace_if_stuck(self, process: FunctionProcess, reply: concurrent.futures.Future[Reply]) -> None:
        if not reply.done():
            process.kill()
            with contextlib.suppress(RuntimeError):  # the next call tries again, and reports it
                self._running_process()  # now, so that the next call does not wait for the import

    def _running_process(self) -> FunctionProcess:
        with self._lock:
            if self._process is None or self._process.ending is not None:
                try:
                    self._process = FunctionProcess(self.code)
                except OSError as error:  # a probe would take an OSError for a failure of the service
                    raise RuntimeError(f"cannot start a process for {self.code.name}: {error}") from error
            return self._process


_functions: weakref.WeakValueDictionary[tuple[Code, str], Function] = weakref.WeakValueDictionary()
_functions_lock = threading.Lock()


def function_of(code: Code, check: str) -> Function:
    """Return the check's function. It is the same one while any configuration holds it, so its state outlasts reloads."""
    with _functions_lock:
        if (function := _functions.get((code, check))) is None:
            # A shared function appears once for each of its checks, so ``users.count`` finds the least used one.
            users = [each for each in _functions.values() if each.code == code]
            has_room = len(set(users)) < MAX_PROCESSES
            function = _functions[code, check] = Function(code) if has_room else min(users, key=users.count)
        return function


def _live_functions() -> list[Function]:
    with _functions_lock:
        return list(_functions.values())
