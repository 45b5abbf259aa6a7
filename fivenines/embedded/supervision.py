"""Show that this process is alive: to systemd, to the watchdog of a container, and to ``fivenines health`` (shell)."""

import asyncio
import contextlib
import logging
from collections.abc import AsyncIterator
from pathlib import Path

from fivenines.clients.health import forget_crashed, health_folder
from fivenines.embedded.local_socket import serving_socket
from fivenines.embedded.systemd import SystemdNotifier
from fivenines.embedded.watchdog import start_watchdog

logger = logging.getLogger("fivenines")


class Supervision:
    """The signs of life of a long-running process. Create it before any check runs (see ``SystemdNotifier``)."""

    def __init__(self, name: str, state_dir: Path) -> None:
        self._name = name
        self._folder = health_folder(state_dir)
        self._systemd = SystemdNotifier()

    @contextlib.asynccontextmanager
    async def started(self) -> AsyncIterator[None]:
        """Give the signs during the block. Enter it after the start, which may convert stored data for a long time."""
        async with contextlib.AsyncExitStack() as stack:
            try:
                forget_crashed(self._folder, self._name)
                await stack.enter_async_context(serving_socket(self._folder, self._name, _respond))
            except OSError as error:
                logger.warning("`fivenines health` cannot reach this process: %s", error)
            start_watchdog()
            with self._systemd.ready():
                yield


def _respond(_reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    writer.write(b"ok\n")
    writer.close()
