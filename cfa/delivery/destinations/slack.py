"""Slack, by an incoming webhook, whose address is a secret and comes from a file (shell)."""

from collections.abc import Sequence
from pathlib import Path

from cfa.config.destinations import OPEN, Access
from cfa.delivery.destinations.http import JsonPoster
from cfa.delivery.destinations.slack_message import message, together
from cfa.incidents.notification import Notification


class SlackDestination:
    """One message for each notification, or one for several."""

    refresh_seconds: float | None = None

    def __init__(self, name: str, url_file: Path, console_url: str, access: Access = OPEN) -> None:
        self.name = name
        self._console_url = console_url
        self._poster = JsonPoster(url_file, access)

    async def send(self, notification: Notification, now: float) -> None:  # noqa: ARG002 -- the port's signature
        """One message; raises ``DeliveryFailed``."""
        await self._poster.post(message(notification, self._console_url))

    async def send_together(self, notifications: Sequence[Notification], now: float) -> None:  # noqa: ARG002
        """One message about all of them; raises ``DeliveryFailed``."""
        await self._poster.post(together(notifications, self._console_url))

    async def close(self) -> None:
        """Closes the connections."""
        await self._poster.close()
