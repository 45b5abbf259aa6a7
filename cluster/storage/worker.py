"""A thread for a storage node's blocking work, such as fsyncs, which would stall the event loop (shell)."""

import asyncio
import contextlib
import threading
from collections.abc import Callable
from queue import SimpleQueue
from typing import Any, Protocol

import msgspec


class Worker(Protocol):
    """Runs blocking work for one node, in the order of the calls, off the event loop."""

    async def run[T](self, work: Callable[[], T]) -> T:
        """Run ``work`` after all earlier work, and return its result or raise its exception."""
        ...

    async def close(self) -> None:
        """Wait for all queued work to finish, and stop. Do not call :meth:`run` afterwards."""
        ...


class ThreadWorker:
    """A worker with its own thread. A ThreadPoolExecutor with one thread would cost twice as much for each call."""

    def __init__(self, name: str) -> None:
        self._jobs: SimpleQueue[_Job | None] = SimpleQueue()
        self._name = name
        self._thread: threading.Thread | None = None

    async def run[T](self, work: Callable[[], T]) -> T:
        """See :class:`Worker`."""
        loop = asyncio.get_running_loop()
        future: asyncio.Future[T] = loop.create_future()
        if self._thread is None:
            self._thread = threading.Thread(target=self._work, name=f"disk-{self._name}", daemon=True)
            self._thread.start()
        self._jobs.put(_Job(work, loop, future))
        return await future

    def _work(self) -> None:
        while (job := self._jobs.get()) is not None:
            job.do()

    async def close(self) -> None:
        """See :class:`Worker`."""
        # Jobs run in order, so an empty one waits for all the others. None then ends the thread.
        await self.run(lambda: None)
        self._jobs.put(None)


class _Job(msgspec.Struct):
    work: Callable[[], Any]
    loop: asyncio.AbstractEventLoop
    future: asyncio.Future[Any]

    def do(self) -> None:
        """Run the work in the worker thread, unless it was cancelled, and pass the result to the event loop."""
        if self.future.cancelled():
            return
        result: Any = None
        error: BaseException | None = None
        try:
            result = self.work()
        except BaseException as raised:  # noqa: BLE001  # whoever waits gets it, whatever it is
            error = raised
        with contextlib.suppress(RuntimeError):  # the loop is closed: nobody waits
            self.loop.call_soon_threadsafe(self._on_result, result, error)

    def _on_result(self, result: Any, error: BaseException | None) -> None:
        if self.future.cancelled():
            return
        if error is None:
            self.future.set_result(result)
        else:
            self.future.set_exception(error)
