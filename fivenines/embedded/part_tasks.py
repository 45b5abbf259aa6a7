"""Parts as tasks of this process, which can be stopped and started one by one (shell)."""

import asyncio
import contextlib
from abc import abstractmethod
from collections.abc import AsyncIterator

from fivenines.config import Config
from fivenines.embedded.parts import Part
from fivenines.embedded.reloading import Reloader, Running

PATIENCE_SECONDS = 10.0


class PartTasks(Running):
    """A part that fails while it starts raises in :meth:`start`; one that fails later ends :meth:`running`."""

    def __init__(self) -> None:
        self._tasks: dict[str, asyncio.Task[None]] = {}
        self._group = asyncio.TaskGroup()

    @abstractmethod
    async def run(self, part: Part, config: Config, ready: asyncio.Event) -> None:
        """The part, until it is cancelled."""

    @contextlib.asynccontextmanager
    async def running(self, reloader: Reloader) -> AsyncIterator[None]:
        """All parts run while the block does. Their errors are raised in an ``ExceptionGroup``."""
        config = self.resolve(reloader.config)
        async with self._group:
            try:
                for part in self.parts(config):
                    await self.start(part, config)
                async with reloader.serving(self):
                    yield
            finally:
                for name in reversed(list(self._tasks)):  # canaries end before the collector
                    await self._end(name)

    async def start(self, part: Part, config: Config) -> None:
        """Until it is ready, or goes on trying: it may be waiting for the very outage that it has to report."""
        ready = asyncio.Event()
        task = self._tasks[part.name] = asyncio.create_task(self.run(part, config, ready))
        task.add_done_callback(lambda _: ready.set())
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(PATIENCE_SECONDS):
                await ready.wait()
        if task.done():
            self._tasks.pop(part.name).result()
        self._group.create_task(_watch(task))

    async def stop(self, part: Part) -> None:
        """Waits for its end, if it runs."""
        await self._end(part.name)

    async def _end(self, name: str) -> None:
        if task := self._tasks.get(name):
            if not task.cancelling():  # a second cancellation would cut its last writes short
                task.cancel()
            await asyncio.wait([task])
            del self._tasks[name]


async def _watch(task: asyncio.Task[None]) -> None:
    await asyncio.shield(task)
