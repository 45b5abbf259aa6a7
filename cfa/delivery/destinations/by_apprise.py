"""Send notifications through the optional Apprise library: Telegram, Teams, Matrix, SMS and many more (shell).

Apprise is synchronous, so each destination runs it in its own thread: one attempt at a time, and a stuck one delays no
other destination.
"""

import asyncio
import logging
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from cfa.delivery.destinations.apprise_plugin import Plugin, Step
from cfa.delivery.destinations.http import SecretSource, read_secret
from cfa.delivery.destinations.layout import Entry, digest_entries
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
    """A destination for one or more Apprise URLs, which are secrets."""

    refresh_seconds: float | None = None

    def __init__(self, name: str, url: SecretSource, context: MessageContext, *, dedup_prefix: str = "") -> None:
        """Create the destination. Raises :class:`MissingPackage` if Apprise is not installed."""
        self.name = name
        self._url = url
        self._context = context
        self._dedup_prefix = dedup_prefix
        self._library = import_apprise()
        for logger in ("apprise", "urllib3"):  # both log URLs, which are secrets
            logging.getLogger(logger).setLevel(logging.CRITICAL)
        self._thread = ThreadPoolExecutor(max_workers=1, thread_name_prefix="cfa-apprise")

    async def send(self, notification: Notification, now: float) -> None:
        """Send one message. Raises ``DeliveryFailed``."""
        await self.send_together([notification], now)

    async def send_together(self, notifications: Sequence[Notification], now: float) -> None:  # noqa: ARG002
        """Send notifications in as few messages as each service allows. Raises ``DeliveryFailed``.

        One service's failure does not keep them from the others in the file.
        """
        loop, entries = asyncio.get_running_loop(), digest_entries(notifications, self._context)
        accepted, failures = {notification.key for notification in notifications}, []
        for steps in await loop.run_in_executor(self._thread, self._plan, entries):
            completed: set[str] = set()
            try:
                for step in steps:
                    await loop.run_in_executor(self._thread, step.run)
                    completed.update(step.completes)
            except DeliveryFailed as failure:
                failures.append(failure)
            accepted &= completed
        if failures:
            failures[0].accepted = frozenset(accepted)
            raise failures[0]

    def _plan(self, entries: Sequence[Entry]) -> list[list[Step]]:
        """Read the file, and return the steps for each of its services."""
        url, library = read_secret(self._url), self._library
        client = library.Apprise(
            asset=library.AppriseAsset(app_id="fivenines", app_desc="fivenines", image_url_mask="")
        )
        if not client.add(url):
            raise DeliveryFailed(f"{self._url} does not hold a valid Apprise URL", permanent=True)
        return [Plugin(library, plugin, url, self._dedup_prefix).steps(entries) for plugin in client]

    async def close(self) -> None:
        """Shut down the worker thread."""
        self._thread.shutdown(wait=False, cancel_futures=True)
