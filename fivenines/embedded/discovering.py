"""Connect discovery to ``up``, and import it only once the configuration has ``discover`` (shell)."""

import contextlib
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import cached_property

from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines.config import Config
from fivenines.embedded.reloading import Reloader
from fivenines_core.io.restarts import keep_running
from fivenines_core.io.tasks import in_background
lazy from fivenines.kubernetes.polling import Discovery, RunningUp


class Discovering:
    """The discovery of one ``up``."""

    def __init__(self, reloader: Reloader) -> None:
        self._reloader = reloader

    @cached_property
    def _discovery(self) -> Discovery:
        return Discovery(self._reloader.config.state_dir)

    def join(self, config: Config) -> Config:
        """Return the file's configuration with the discovered services, if it asks for any."""
        return self._discovery.join(config) if config.discover else config

    @contextlib.asynccontextmanager
    async def polling(
        self, engine: Callable[[], AlarmEngineClient], reload: Callable[[], Awaitable[list[str]]]
    ) -> AsyncIterator[None]:
        """Poll during the block, whenever the configuration has ``discover``."""

        async def poll() -> None:
            while True:
                await self._reloader.wait_for(lambda config: config.discover is not None)
                await self._discovery.run(RunningUp(lambda: self._reloader.config, engine, reload))

        async with in_background(keep_running("discovery", poll), name="discovery"):
            yield
