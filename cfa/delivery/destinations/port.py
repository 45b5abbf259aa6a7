"""The interface that every notification destination implements, and the error it raises on failure (pure)."""

from collections.abc import Sequence
from typing import Protocol, runtime_checkable

from cfa.incidents.notification import Notification

MAX_RETRY_AFTER_SECONDS = 300.0


class DeliveryFailed(Exception):
    """The destination did not accept the notification. The message gives the reason, without secrets.

    The attributes tell the outbox, which queues and retries notifications, how to go on:

    * ``wait_seconds`` is the delay that the destination requested (``Retry-After``), capped at
      :data:`MAX_RETRY_AFTER_SECONDS`.
    * ``permanent`` means that retries will fail until the configuration changes. The outbox still retries, but the
      fallback destination is notified at once.
    * ``only`` lists the recipients that still need the message after a partial delivery. Empty means all.

    A client that was given several notifications at once may set two more attributes before it raises the error:

    * ``accepted`` holds the keys (``Notification.key``) of the notifications that were delivered despite the failure.
    * ``left`` maps a notification's key to the recipients that still need that notification. For a notification
      without an entry, ``only`` applies.
    """

    def __init__(
        self, reason: str, *, wait_seconds: float = 0.0, permanent: bool = False, only: tuple[str, ...] = ()
    ) -> None:
        super().__init__(reason)
        self.wait_seconds = min(MAX_RETRY_AFTER_SECONDS, max(0.0, wait_seconds))
        self.permanent = permanent
        self.only = only
        self.accepted: frozenset[str] = frozenset()
        self.left: dict[str, tuple[str, ...]] = {}


class AccountRefused(DeliveryFailed):
    """A mail server has refused the session or the sender. The same mail can go once an operator has repaired that."""


class DestinationClient(Protocol):
    """A client that delivers notifications to one destination."""

    @property
    def name(self) -> str:
        """The destination's unique name, which is stored with each of its notifications."""
        ...

    @property
    def refresh_seconds(self) -> float | None:
        """The interval for resending an incident while it is open and shortly after; None if once is enough.

        Alertmanager needs this, because it lets an alert expire unless the alert is repeated.
        """
        ...

    async def send(self, notification: Notification, now: float) -> str | None:
        """Make one delivery attempt at ``now`` (UTC epoch seconds). Raises :class:`DeliveryFailed`.

        Return a description of the problem if the notification was accepted despite one.
        """
        ...

    async def close(self) -> None:
        """Release connections and files."""
        ...


@runtime_checkable
class BatchingDestination(Protocol):
    """A destination that can send several notifications in one message."""

    async def send_together(self, notifications: Sequence[Notification], now: float) -> str | None:
        """Make one attempt to deliver all notifications in as few messages as possible.

        The result and the errors are those of :meth:`DestinationClient.send`.
        """
        ...
