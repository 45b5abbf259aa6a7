"""The built-in ``log`` destination: append each page's text to a file and write it to the process log (shell)."""

import asyncio
import datetime as dt
import logging
import os
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from cfa.config import CfaConfig
from cfa.config.destinations import Destination
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.incidents.notification import LOG, Notification
from cfa.messages.compose import compose, heading
from cfa.messages.message import MessageContext
from fivenines_core.model.plain_text import one_line

logger = logging.getLogger("cfa.pages")

MAX_BYTES = 5_000_000
"""A larger file is renamed to ``pages.log.1``, which replaces the one before."""
TAIL_BYTES = 256 * 1024
"""Size of the file's tail that is searched for an earlier copy of a notification."""
PAGES_FILE = "pages.log"


class LogDestination:
    """A destination that appends to ``path``. A delivery repeated after a crash is detected and not written twice.

    It has its own thread, because other destinations' DNS lookups may occupy all of the loop's default executor.
    """

    refresh_seconds: float | None = None
    """None, because an open incident need not be written again periodically."""

    def __init__(self, path: Path, context: MessageContext, name: str = LOG) -> None:
        self.name = name
        self._path = path
        self._context = context
        self._thread = ThreadPoolExecutor(max_workers=1, thread_name_prefix="cfa-pages")

    async def send(self, notification: Notification, now: float) -> None:  # noqa: ARG002 -- part of the interface
        """Append the page. Raises :class:`DeliveryFailed` if the file cannot be written."""
        text = log_entry(notification, self._context)
        try:
            loop = asyncio.get_running_loop()
            is_new = await loop.run_in_executor(self._thread, _append_once, self._path, _stamp(notification), text)
        except OSError as error:
            raise DeliveryFailed(f"{self._path}: {error.strerror or error}") from error
        if is_new:
            logger.warning("%s", text)

    async def close(self) -> None:
        """Shut down the worker thread. No file is held open between pages."""
        self._thread.shutdown(wait=False)


def log_entry(notification: Notification, context: MessageContext) -> str:
    """Return a notification's text in the log. Scripts parse its first line: ``HEADING subject · TIME · KEY``.

    If the incident is about the user's services, slowness or the monitoring as a whole, the subject is the message's
    title. Otherwise the subject is the incident's scope, which says where the problem is (such as ``zone az1``), and
    the title follows on the next line.
    """
    incident = notification.incident
    message = compose(notification, context)
    # A check that no location runs, for example, has only the region as its scope, which tells the reader nothing.
    is_about_all_monitoring = incident.category == "monitoring" and set(incident.scope) == {"region"}
    if incident.is_about_services or incident.finding == "slow" or is_about_all_monitoring:
        return f"{heading(notification)} {message.title}{_stamp(notification)}\n{message.body}"
    labels = {key: "location" if key == "observer_zone" else key.replace("_", " ") for key in incident.scope}
    scope = ", ".join(f"{label} {incident.scope[key]}" for key, label in labels.items()) or "scope unknown"
    return f"{heading(notification)} {one_line(scope)}{_stamp(notification)}\n{message.title}\n{message.body}"


def _stamp(notification: Notification) -> str:
    """Return the end of the first line, which identifies the notification even if its title has been changed."""
    return f" · {dt.datetime.fromtimestamp(notification.at, tz=dt.UTC):%Y-%m-%d %H:%M:%S}Z · {notification.key}"


def _append_once(path: Path, stamp: str, text: str) -> bool:
    """Append a text unless it is there already, and return whether it was appended.

    An earlier copy is recognised by a line near the end of the file that ends with ``stamp``.
    """
    path.parent.mkdir(parents=True, exist_ok=True)
    # The opener makes a new file readable only by its owner.
    with open(path, "a+b", buffering=0, opener=partial(os.open, mode=0o600)) as file:
        end = file.seek(0, os.SEEK_END)
        file.seek(max(0, end - TAIL_BYTES))
        if f"{stamp}\n".encode() in file.read():
            return False
        if end >= MAX_BYTES:
            path.replace(f"{path}.1")
            return _append_once(path, stamp, text)  # starts a new, empty file
        data = (text + "\n\n").encode()
        try:
            while data:  # an unbuffered write may take only a part of the data
                written = file.write(data)
                data = data[written:]
        except OSError:
            file.truncate(end)  # half a page would pass for a whole one at the next attempt
            raise
    return True


def build(name: str, settings: Destination, config: CfaConfig, context: MessageContext) -> LogDestination:
    """Return the client for these settings."""
    path = Path(settings.url.removeprefix("file://")) if settings.url else config.data_dir / PAGES_FILE
    return LogDestination(path, context, name)
