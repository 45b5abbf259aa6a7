"""Send notifications through the Apprise library: Telegram, Teams, Matrix, SMS and many more (shell).

A destination can have several *receivers*, such as two Telegram chats. Each receiver is served by its own ``Plugin``,
Apprise's client for that service. Apprise's calls block, so each runs in a thread of its own, and a stuck receiver
holds up no other.
"""

import asyncio
import logging
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any

from cfa.config import CfaConfig
from cfa.config.destinations import Destination
from cfa.delivery.destinations.apprise_failure import combined
from cfa.delivery.destinations.apprise_plugin import Plugin, read_receivers
from cfa.delivery.destinations.apprise_receivers import is_owed
from cfa.delivery.destinations.http import SecretSource, SecretText
from cfa.delivery.destinations.layout import WordedNotification, digest_entries
from cfa.delivery.destinations.mail_greeting import correct_smtplib_greeting
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.incidents.notification import Notification
from cfa.messages.message import MessageContext

REMEDY = "kind: apprise needs its package: python -m pip install 'apprise>=2.1'"


class MissingPackage(RuntimeError):
    """A package is not installed. The message says how to install it."""


def import_apprise() -> Any:
    """Import and return the Apprise package. Raises :class:`MissingPackage` if it is not installed."""
    try:
        import apprise  # noqa: PLC0415 -- it is large, and most set-ups do not use it
    except ImportError as error:
        raise MissingPackage(REMEDY) from error
    for logger in ("apprise", "urllib3"):  # both log URLs, which are secrets
        logging.getLogger(logger).setLevel(logging.CRITICAL)
    correct_smtplib_greeting()
    return apprise


class AppriseDestination:
    """A destination for one or more Apprise URLs, which are secrets."""

    refresh_seconds: float | None = None
    """None, because an open incident need not be resent periodically to these services."""

    def __init__(self, name: str, url: SecretSource, context: MessageContext, *, dedup_prefix: str = "") -> None:
        """Create the destination. Raises :class:`MissingPackage` if Apprise is not installed."""
        self.name = name
        self._url = url
        self._context = context
        self._dedup_prefix = dedup_prefix
        self._library = import_apprise()
        self._next_turns: dict[tuple[str, bool], float] = {}
        """The earliest time of the next request, by the receiver's name and by whether the request has a page.

        Pages are paced separately, so that a page never waits behind less urgent messages.
        """
        self._pauses: dict[str, tuple[float, str]] = {}
        """For each receiver that has failed: when the pause that it requested (``Retry-After``) ends, and its error."""

    async def send(self, notification: Notification, now: float) -> None:
        """Send one message. Raises ``DeliveryFailed``."""
        await self.send_together([notification], now)

    async def send_together(self, notifications: Sequence[Notification], now: float) -> None:  # noqa: ARG002
        """Send each receiver what it has yet to get, in as few messages as it allows. Raises ``DeliveryFailed``."""
        entries = digest_entries(notifications, self._context)
        plugins = await _in_thread(partial(read_receivers, self._library, self._url, self._dedup_prefix))
        names = [plugin.name for plugin in plugins]
        # For each receiver, the entries (notifications with their text) that it still needs, by notification key. After
        # a partial delivery, a notification's ``only`` names the receivers that it has not reached.
        owed_by_receiver = [
            {entry.notification.key: entry for entry in entries if is_owed(name, entry.notification.only, names)}
            for name in names
        ]
        results = await asyncio.gather(*map(self._send_to, plugins, owed_by_receiver, strict=True))
        # The receivers are numbered from 1, for error messages such as "receiver 2 of 3".
        failures = {number: failure for number, failure in enumerate(results, 1) if failure}
        if not failures:
            return
        # ``_send_to`` has removed the delivered entries from ``owed_by_receiver``, so whatever remains must be retried.
        receivers_left = {
            notification.key: tuple(
                name for name, owed in zip(names, owed_by_receiver, strict=True) if notification.key in owed
            )
            for notification in notifications
        }
        raise combined(failures, receivers_left, count=len(names))  # one DeliveryFailed for all receivers

    async def _send_to(self, plugin: Plugin, owed: dict[str, WordedNotification]) -> DeliveryFailed | None:
        """Send one receiver its notifications, remove from ``owed`` those that it accepts, and return any failure."""
        if not owed:
            return None
        clock = asyncio.get_running_loop().time
        if plugin.name in self._pauses:
            paused_until, refusal = self._pauses[plugin.name]
            if clock() < paused_until:
                return DeliveryFailed(refusal, wait_seconds=paused_until - clock())
        has_page = any(entry.notification.notify == "trigger" for entry in owed.values())
        pacing_key = (plugin.name, has_page)
        try:
            # A step is one request to the service. ``completes`` has the keys of the notifications that it finishes.
            steps = await _in_thread(partial(plugin.steps, list(owed.values())))
            for step in steps:
                turn = max(clock(), self._next_turns.get(pacing_key, 0.0))
                self._next_turns[pacing_key] = turn + plugin.interval_seconds
                await asyncio.sleep(turn - clock())
                await _in_thread(step.run)
                for key in step.completes:
                    del owed[key]
        except DeliveryFailed as failure:
            self._pauses[plugin.name] = (clock() + failure.wait_seconds, str(failure))
            return failure
        return None

    async def close(self) -> None:
        """Do nothing: no connection or thread is kept between attempts."""


async def _in_thread[T](call: Callable[[], T]) -> T:
    """Make a blocking call in a new thread. A shared pool is avoided, because stuck receivers could fill it."""
    thread = ThreadPoolExecutor(max_workers=1, thread_name_prefix="cfa-apprise")
    result = asyncio.get_running_loop().run_in_executor(thread, call)
    thread.shutdown(wait=False)  # the call goes on, and the thread ends with it
    return await result


def build(name: str, settings: Destination, config: CfaConfig, context: MessageContext) -> AppriseDestination:
    """Return the client for these settings."""
    return AppriseDestination(name, _source_of(settings), context, dedup_prefix=config.dedup_prefix)


def url_problem(settings: Destination) -> str | None:
    """Return the reason why Apprise cannot use a destination's URLs, if there is one. Nothing is sent."""
    try:
        receivers = _receivers_of(settings)
    except (MissingPackage, DeliveryFailed) as error:
        return str(error)
    if any(receiver.lacks_target for receiver in receivers):
        return f"{_source_of(settings)} holds an Apprise URL without a valid target, such as a topic or a phone number"
    return None


def has_pager(settings: Destination) -> bool:
    """Return whether one of a destination's URLs leads to a pager."""
    try:
        return any(receiver.is_pager for receiver in _receivers_of(settings))
    except DeliveryFailed:
        return True  # the file may be repaired later, and a page too many is better than one too few


def _receivers_of(settings: Destination) -> list[Plugin]:
    return read_receivers(import_apprise(), _source_of(settings), dedup_prefix="")


def _source_of(settings: Destination) -> SecretSource:
    return settings.url_file or SecretText(settings.url)
