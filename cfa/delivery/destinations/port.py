"""What the outbox needs of a destination (pure)."""

from collections.abc import Sequence
from typing import Protocol, runtime_checkable

from cfa.incidents.notification import Notification

WAIT_SECONDS_MOST = 300.0


class DeliveryFailed(Exception):
    """The destination did not take the notification; the text says why, without secrets.

    ``wait_seconds``: how long it asks to be left alone (``Retry-After``), at most :data:`WAIT_SECONDS_MOST`. ``for_good``: it will not take it however often it
    is asked, as long as nobody changes the configuration; it is still asked again, but the second route need not wait.
    ``only``: those whom it has not reached, when others have it.
    """

    def __init__(
        self, reason: str, *, wait_seconds: float = 0.0, for_good: bool = False, only: tuple[str, ...] = ()
    ) -> None:
        super().__init__(reason)
        self.wait_seconds = min(WAIT_SECONDS_MOST, max(0.0, wait_seconds))
        self.for_good = for_good
        self.only = only


class Destination(Protocol):
    """One place that people or programs read."""

    @property
    def name(self) -> str:
        """Unique among the configured destinations; kept beside every notification."""
        ...

    @property
    def refresh_seconds(self) -> float | None:
        """How often an incident must be told again while it is open, and for a while after its end; None: once is enough."""
        ...

    async def send(self, notification: Notification, now: float) -> str | None:
        """One attempt; raises :class:`DeliveryFailed`. ``now`` is UTC epoch seconds. What is wrong although it was taken, if anything."""
        ...

    async def close(self) -> None:
        """Lets go of connections and files."""
        ...


@runtime_checkable
class Gathering(Protocol):
    """A destination that can tell several notifications in one message."""

    async def send_together(self, notifications: Sequence[Notification], now: float) -> str | None:
        """One attempt with all of them, as :meth:`Destination.send`."""
        ...
