"""Send notifications through the optional Apprise library: Telegram, Teams, Matrix, SMS and many more (shell).

Apprise is synchronous, so each destination runs it in its own thread: one attempt at a time, and a stuck one delays no
other destination.
"""

import asyncio
import contextlib
import logging
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from cfa.delivery.destinations.http import read_secret
from cfa.delivery.destinations.layout import digest_entries, digest_headline, message_of, tone_of
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.incidents.notification import Notification
from cfa.messages.message import MessageContext

REMEDY = "kind: apprise needs its package: python -m pip install 'apprise>=1.9'"


class MissingPackage(RuntimeError):
    """An optional package is not installed. The message says how to install it."""


def import_apprise() -> Any:
    """Import and return the Apprise package. Raises :class:`MissingPackage` if it is not installed."""
    try:
        import apprise  # noqa: PLC0415 -- an extra
    except ImportError as error:
        raise MissingPackage(REMEDY) from error
    return apprise


class AppriseDestination:
    """A destination for one Apprise URL, which is read from a file because it contains a secret."""

    refresh_seconds: float | None = None

    def __init__(self, name: str, url_file: Path, context: MessageContext) -> None:
        """Create the destination. Raises :class:`MissingPackage` if Apprise is not installed."""
        self.name = name
        self._url_file = url_file
        self._context = context
        self._library = import_apprise()
        logging.getLogger("apprise").setLevel(logging.CRITICAL)  # it logs addresses, which are secrets
        self._thread = ThreadPoolExecutor(max_workers=1, thread_name_prefix="cfa-apprise")

    async def send(self, notification: Notification, now: float) -> None:  # noqa: ARG002 -- the port's signature
        """Send one message. Raises ``DeliveryFailed``."""
        message = message_of(notification, self._context)
        await self._notify(message.first_line, message.body, tone_of(notification))

    async def send_together(self, notifications: Sequence[Notification], now: float) -> None:  # noqa: ARG002
        """Send several notifications as one message. Raises ``DeliveryFailed``."""
        entries = digest_entries(notifications, self._context)
        headline = digest_headline(entries)
        await self._notify(
            headline.message.first_line, "\n".join(entry.message.first_line for entry in entries), headline.tone
        )

    async def _notify(self, title: str, body: str, kind: str) -> None:
        address = read_secret(self._url_file)
        client = self._library.Apprise()
        if not client.add(address):
            raise DeliveryFailed(f"{self._url_file} does not hold an address that Apprise knows", permanent=True)
        work = asyncio.get_running_loop().run_in_executor(
            self._thread, lambda: bool(client.notify(title=title, body=body, notify_type=kind, body_format="text"))
        )
        with contextlib.suppress(TypeError):
            if await work:
                return
        raise DeliveryFailed("Apprise could not deliver it")

    async def close(self) -> None:
        """Shut down the worker thread."""
        self._thread.shutdown(wait=False, cancel_futures=True)
