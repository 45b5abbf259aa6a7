"""The built-in ``log`` destination: append each page's text to a file and write it to the process log (shell)."""

import asyncio
import logging
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cfa.delivery.destinations.page_text import headline, page_text
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.incidents.notification import LOG, Notification

logger = logging.getLogger("cfa.pages")

TAIL_BYTES = 256 * 1024
"""Size of the file's tail that is searched for an earlier copy of a notification."""


class LogDestination:
    """A destination that appends to ``path``. A delivery repeated after a crash is detected and not written twice.

    It has its own thread, because other destinations' DNS lookups may occupy all of the loop's default executor.
    """

    refresh_seconds: float | None = None

    def __init__(self, path: Path, console_url: str, name: str = LOG) -> None:
        self.name = name
        self._path = path
        self._console_url = console_url
        self._thread = ThreadPoolExecutor(max_workers=1, thread_name_prefix="cfa-pages")

    async def send(self, notification: Notification, now: float) -> None:  # noqa: ARG002 -- the port's signature
        """Append the page. Raises :class:`DeliveryFailed` if the file cannot be written."""
        text = page_text(notification, self._console_url)
        try:
            loop = asyncio.get_running_loop()
            written = await loop.run_in_executor(self._thread, _append_once, self._path, headline(notification), text)
        except OSError as error:
            raise DeliveryFailed(f"{self._path}: {error.strerror or error}") from error
        if written:
            logger.warning("%s", text)

    async def close(self) -> None:
        """Shut down the worker thread. No file is held open between pages."""
        self._thread.shutdown(wait=False)


def _append_once(path: Path, first_line: str, text: str) -> bool:
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("a+b") as file:
        end = file.seek(0, 2)
        file.seek(max(0, end - TAIL_BYTES))
        if (first_line + "\n").encode() in file.read():
            return False
        file.write((text + "\n\n").encode())
    return True
